package runtime

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/runtime/plugins"
)

// configOf reads key=value pairs that are separated by spaces.
func configOf(text string) map[string]string {
	cfg := map[string]string{}
	for pair := range strings.FieldsSeq(text) {
		key, value, _ := strings.Cut(pair, "=")
		cfg[key] = value
	}
	return cfg
}

func TestAChangeIsJudgedByWhatItAltersInRecords(t *testing.T) {
	keys, err := connectapi.NewConfigDef(
		connectapi.ConfigKey{Name: "exclude", OldName: "blacklist", Affects: connectapi.AffectsColumns},
		connectapi.ConfigKey{Name: "mode", Default: new("exact"), Suggested: []string{"exact"}, Affects: connectapi.AffectsValues},
		connectapi.ConfigKey{Name: "threads"},
	)
	if err != nil {
		t.Fatal(err)
	}
	class := &plugins.ConnectorClass{}
	class.Config = keys
	class.OtherKeys = []connectapi.OtherKey{{Pattern: `hash\..*`, Affects: connectapi.AffectsColumns}}

	const mask = "transforms=m transforms.m.type=MaskField$Value transforms.m.predicate=p "
	for _, c := range []struct{ before, after, want string }{
		{"", "threads=2 mode=EXACT", ""},
		{"blacklist=a", "exclude=a", ""},
		{"", "transforms.m.type=MaskField$Value", ""},
		{"", "value.converter.schema.registry.url=x", ""},
		{"", "topic.creation.default.partitions=6", "creation: topic.creation.default.partitions"},
		{"", "exclude=a", "columns: exclude"},
		{"blacklist=a", "", "columns: exclude"},
		{"", "mode=text", "values: mode"},
		{"hash.with.salt.old=a", "hash.with.salt.new=a", "columns: hash.with.salt.[hidden]"},
		{"", mask, "columns: transforms.m"},
		{mask + "predicates.p.pattern=a", mask + "predicates.p.pattern=b", "columns: transforms.m"},
		{"transforms=r transforms.r.type=org.apache.kafka.connect.transforms.RegexRouter", "", "topics: transforms.r"},
		{"transforms=a,b", "transforms=b,a", "values: transforms"},
		{"", "key.converter.schemas.enable=false", "keys: key.converter.schemas.enable"},
	} {
		changed := Change{Before: configOf(c.before), After: configOf(c.after)}.keysByEffect(class)

		var got []string
		for _, effect := range append(effectsOnRecords, connectapi.AffectsCreation) {
			if len(changed[effect]) > 0 {
				got = append(got, string(effect)+": "+strings.Join(changed[effect], ", "))
			}
		}
		if diff := cmp.Diff(c.want, strings.Join(got, "; ")); diff != "" {
			t.Errorf("from %q to %q: %s", c.before, c.after, diff)
		}
	}
}

func TestAChangeOfASinkWarnsOfWhatStaysInItsTarget(t *testing.T) {
	tier.In(t, tier.Full)
	r := newTestRuntime(t)
	const sink = "name=out connector.class=file-sink topics=t file=/dev/null "

	for added, want := range map[string]string{
		"transforms=m transforms.m.type=MaskField$Value transforms.m.fields=ssn": "still readable in the target",
		"transforms=k transforms.k.type=ValueToKey transforms.k.fields=id":       "keep their form", // it only appends
		"value.converter=StringConverter tasks.max=2":                            "",
	} {
		v, err := r.Validate(t.Context(), configOf(sink+added))
		if err != nil {
			t.Fatal(err)
		}

		r.AddChange(v, Change{Before: configOf(sink), After: configOf(sink + added)})
		got := strings.Join(v.Warnings(), "\n")

		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: the warnings are %q, want %q", added, got, want)
		}
	}
}

func TestAWarningAboutAChangeNamesTheSinksThatHaveTheOldRecords(t *testing.T) {
	r := newTestRuntime(t)
	before := fileSource(newSourceFile(t))
	after := configOf("transforms=m transforms.m.type=MaskField$Value transforms.m.fields=ssn")
	maps.Copy(after, before)
	v, err := r.Validate(t.Context(), after)
	if err != nil {
		t.Fatal(err)
	}

	r.AddChange(v, Change{
		Before: before,
		After:  after,
		Topics: []string{"lines"},
		Others: map[string]map[string]string{"search": {"topics.regex": "li.*"}, "other": {"topics": "orders"}},
	})

	warnings := v.Warnings()
	if len(warnings) != 1 || !strings.Contains(warnings[0], "still readable in the topics and in the sinks (search)") {
		t.Errorf("the warnings are %q", warnings)
	}
	if diff := cmp.Diff(warnings, v.Lasting); diff != "" {
		t.Errorf("other warnings last: %s", diff)
	}
}

func TestAChangeOfKeysOnlyLastsInASinkThatMayGoByThem(t *testing.T) {
	r := newTestRuntime(t)
	const sink = "name=out connector.class=file-sink topics=t file=/dev/null "
	after := configOf(sink + "transforms=k transforms.k.type=ValueToKey transforms.k.fields=id")

	for appends, lasts := range map[connectapi.Rule]bool{connectapi.Always: false, "": true} {
		v, err := r.Validate(t.Context(), after)
		if err != nil {
			t.Fatal(err)
		}
		v.Class = new(*v.Class)
		v.Class.Capabilities = &connectapi.Capabilities{AppendsOnly: appends}

		r.AddChange(v, Change{Before: configOf(sink), After: after, Topics: []string{"t"}})

		if strings.Contains(strings.Join(v.Lasting, "\n"), "under their old keys") != lasts {
			t.Errorf("with AppendsOnly %q, the lasting warnings are %q", appends, v.Lasting)
		}
	}
}

// invalidates reports whether a change of a source with Debezium's settings gets a warning at a setting.
func invalidates(c Change, setting string) bool {
	return slices.ContainsFunc(plugins.CapabilitiesOf(nil).Invalidations, func(i connectapi.Invalidation) bool {
		return i.Setting == setting && i.Applies(c.Before, c.After, len(c.Topics) > 0)
	})
}

func TestAnotherHistoryTopicNeedsARecovery(t *testing.T) {
	const history = " schema.history.internal.kafka.topic="

	for after, want := range map[string]bool{
		"topic.prefix=a" + history + "b":                        true,
		"topic.prefix=a" + history + "a.schema-history":         false,
		"topic.prefix=a snapshot.mode=recovery" + history + "b": false,
		"topic.prefix=b": false,
	} {
		change := Change{Before: configOf("topic.prefix=a"), After: configOf(after), Topics: []string{"a.shop.orders"}}

		if got := invalidates(change, "schema.history.internal.kafka.topic"); got != want {
			t.Errorf("%s: got %v, want %v", after, got, want)
		}
	}
}

func TestASnapshotModeThatComesTooLateIsNamed(t *testing.T) {
	for _, c := range []struct {
		before, after string
		want          bool
	}{
		{"snapshot.mode=no_data", "snapshot.mode=initial", true},
		{"snapshot.mode=SCHEMA_ONLY", "", true},
		{"snapshot.mode=no_data", "snapshot.mode=always", false},
		{"snapshot.mode=no_data", "snapshot.mode=initial topic.prefix=b", false},
		{"snapshot.mode=recovery", "snapshot.mode=initial", false},
		{"", "snapshot.mode=when_needed", false},
	} {
		change := Change{Before: configOf(c.before), After: configOf(c.after)}

		if got := invalidates(change, "snapshot.mode"); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
