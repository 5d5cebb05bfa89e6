package registry

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/runtime/schemas"
)

func TestEverythingThatClientsStoreCountsOnceAndUntilItIsDeleted(t *testing.T) {
	long := strings.Repeat("x", 8000)
	for _, subject := range []string{long, ":." + long + ":s"} {
		version := newSchemaRecord(schemaValue{Subject: subject, Version: 1, ID: 1, Schema: `"int"`})
		for name, r := range map[string]*kgo.Record{
			"version": {Key: version.Key, Value: version.Value},
			"level": {
				Key:   recordKey{Type: levelRecord, Subject: subject}.encode(),
				Value: encodeJSON(levelValue{Level: None}),
			},
			"mode": {
				Key:   recordKey{Type: modeRecord, Subject: subject}.encode(),
				Value: encodeJSON(modeValue{Mode: ReadWrite}),
			},
		} {
			v := newView(slog.New(slog.DiscardHandler))

			v.apply(r)
			once := v.bytes
			v.apply(r)
			twice := v.bytes
			v.apply(&kgo.Record{Key: r.Key})

			left := 0
			for context := range v.contexts {
				left += contextOverhead + len(context)
			}
			if once < left+len(long) || twice != once || v.bytes != left {
				t.Errorf("a %s of %.10s takes %d bytes, then %d, and %d when it is deleted", name, subject, once, twice, v.bytes)
			}
		}
	}
}

// Each case takes a fraction of a second, and minutes if one of its steps is quadratic.
func TestWorkOfTheViewGrowsOnlyWithWhatIsStored(t *testing.T) {
	tier.In(t, tier.Full)
	used, user := subjectName{DefaultContext, "used"}, subjectName{DefaultContext, "user"}
	for name, c := range map[string]struct{ versions, references int }{
		"many versions":            {150_000, 0},
		"many users of a version":  {100_000, 1},
		"many repeated references": {20, 24_000},
	} {
		t.Run(name, func(t *testing.T) {
			v := newView(slog.New(slog.DiscardHandler))
			value := schemaValue{Version: 1, ID: 1, Schema: `"int"`}
			_ = v.putVersion(used, value)
			value.ID = 2
			value.References = slices.Repeat([]schemas.Reference{{Subject: "used", Version: 1}}, c.references)
			deadline := time.Now().Add(20 * time.Second)
			forEachVersion := func(step string, do func(number int)) {
				for number := 1; number <= c.versions; number++ {
					if do(number); time.Now().After(deadline) {
						t.Fatalf("%s has only come to version %d", step, number)
					}
				}
			}

			forEachVersion("adding", func(number int) {
				value.Version = number
				_ = v.putVersion(user, value)
			})
			forEachVersion("finding", func(number int) { _, _ = v.version(user, number, false) })
			v.deleteVersions(user, c.versions)
			forEachVersion("removing", func(number int) { v.removeVersion(user, number) })

			if len(v.users) > 0 || len(v.versionsOf(user)) > 0 {
				t.Errorf("%d used versions and %d users are left", len(v.users), len(v.versionsOf(user)))
			}
		})
	}
}

func TestVersionsStayInOrderWhicheverIsRemoved(t *testing.T) {
	name, all := subjectName{DefaultContext, "s"}, []int{1, 2, 3, 4, 5, 6}
	for i, removed := range all {
		v := newView(slog.New(slog.DiscardHandler))
		for _, number := range all {
			_ = v.putVersion(name, schemaValue{Version: number, ID: 1, Schema: `"int"`})
		}

		v.removeVersion(name, removed)

		var left []int
		for _, version := range v.versionsOf(name) {
			left = append(left, version.number)
		}
		if !slices.Equal(left, slices.Concat(all[:i], all[i+1:])) {
			t.Errorf("without version %d there are %v", removed, left)
		}
	}
}
