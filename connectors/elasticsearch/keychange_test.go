package elasticsearch

import (
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/action"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/conditions"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/notes"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// writeWithKey writes a record whose key is a struct of the given fields.
func (r *run) writeWithKey(t *testing.T, fields ...string) {
	t.Helper()
	builder, values := connectapi.NewStruct("key"), map[string]any{}
	for _, field := range fields {
		builder, values[field] = builder.Field(field, connectapi.Int32Schema), int32(1)
	}
	r.write(t, rec{key: structOf(t, builder.MustBuild(), values), value: jsonValue(`{}`)})
	r.flush(t)
}

// warning returns what the status of the task shows now.
func (r *run) warning() string {
	lines := strings.Split(strings.TrimSuffix(r.host.activity.String(), "\n"), "\n")
	return lines[len(lines)-1]
}

func (r *run) checkNoWarning(t *testing.T) {
	t.Helper()
	if warning := r.warning(); warning != "" {
		t.Fatalf("the status has the warning %q", warning)
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestChangedKeyFieldsAreShownUntilTheIndexIsRebuilt(t *testing.T) {
	es, ix := realServer(t), index(t)
	start := func(history string, more map[string]string) *run {
		settings := map[string]string{"name": ix}
		maps.Copy(settings, more)
		r := newRun(t, ix, es.URL, settings)
		r.history = history
		return r
	}

	before := start("first", nil)
	before.writeWithKey(t, "id")
	before.checkNoWarning(t)

	after := start("second", nil) // noting a history must keep the note of the key
	after.writeWithKey(t, "id", "r")
	contains(t, after.warning(), "from (id) to (id, r)", "from a snapshot")
	after.expectCondition(t, conditions.KeyChanged, conditions.SubjectOf(ix, ix))
	contains(t, after.host.text.String(), "from (id) to (id, r)")
	contains(t, fmt.Sprint(do(t, es, "GET", "/"+ix+"/_mapping", "", 200)), "first:0", "second:1")

	for _, subscription := range []string{"topics", "topics.regex"} {
		idle := start("second", map[string]string{subscription: ix})
		if _, err := idle.Assigned(t.Context(), nil); err != nil {
			t.Fatal(err)
		}
		testenv.Eventually(t, 20*time.Second, "a task without records warns, with "+subscription, func() bool {
			return strings.Contains(idle.warning(), "from (id) to (id, r)")
		})
	}

	namesake := start("second", map[string]string{"topics": "", "topics.regex": "other.*"})
	namesake.indices.RecallWarnings(t.Context(), 0)
	namesake.checkNoWarning(t)

	reload := reloadConfig(es.URL, ix, "keys")
	reload[connectapi.RebuildSourceKey], reload["behavior.on.null.values"] = "source", "delete"
	start("second", reload).writeWithKey(t, "id", "r")
	mustFinishReload(t, reload)

	rebuilt := start("second", nil)
	rebuilt.indices.RecallWarnings(t.Context(), 0)
	rebuilt.writeWithKey(t, "id", "r")
	rebuilt.checkNoWarning(t)
}

//tier:long It runs a hand-written connector with real servers.
func TestOnlyKeyFieldsThatMakeTheIDCountAsAChange(t *testing.T) {
	es := realServer(t)
	all, chosen := newRun(t, index(t), es.URL, nil), newRun(t, index(t), es.URL, map[string]string{"key.fields": "id"})

	for _, r := range []*run{all, chosen} {
		r.writeWithKey(t, "id")
		r.writeWithKey(t, "id", "r")
	}

	contains(t, all.warning(), "from (id) to (id, r)")
	contains(t, chosen.warning(), "key.fields leaves r out of the key of topic")
	chosen.expectDataLoss(t, conditions.PartialKey, conditions.SubjectOf(chosen.topic, chosen.topic), connectapi.ActionRebuild)
	if shown := chosen.host.activity.String(); strings.Contains(shown, "from (id)") {
		t.Errorf("the status shows a change of the key: %s", shown)
	}
}

func TestWhichChangesOfAKeysTypeAreShown(t *testing.T) {
	inStruct := func(schema *connectapi.Schema, value any) connectapi.Value {
		return structOf(t, connectapi.NewStruct("key").Field("id", schema).MustBuild(), map[string]any{"id": value})
	}
	decimal := func(scale int, unscaled int64) connectapi.Value {
		return inStruct(connectapi.NewDecimal(scale).MustBuild(), connectapi.Decimal{Unscaled: big.NewInt(unscaled), Scale: scale})
	}
	named := func(name string) *connectapi.Schema {
		return connectapi.NewSchema(connectapi.TypeInt64).Name(debeziumTime + name).MustBuild()
	}
	seven, millis, micros := inStruct(connectapi.Int32Schema, int32(7)), named("Timestamp"), named("MicroTimestamp")

	for _, c := range []struct {
		before, after connectapi.Value
		want          string // empty if the id stays
	}{
		{seven, inStruct(connectapi.Int64Schema, int64(7)), ""},
		{seven, inStruct(connectapi.StringSchema, "7"), ""},
		{seven, decimal(0, 7), ""},
		{seven, number(7), ""},
		{seven, jsonValue(`{"id":7}`), ""},
		{inStruct(millis, int64(1)), inStruct(micros, int64(1000)), ""},
		{seven, decimal(2, 700), "(id as number) to (id as decimal of scale 2)"},
		{decimal(1, 70), decimal(2, 700), "scale 1) to"},
		{seven, inStruct(connectapi.Float64Schema, 7.0), "FLOAT64"},
		{inStruct(connectapi.StringSchema, "007"), seven, "(id as string) to (id as number)"},
		{inStruct(connectapi.StringSchema, "a"), inStruct(connectapi.BytesSchema, []byte("a")), "BYTES"},
		{inStruct(millis, int64(1)), seven, "date and time"},
		{encoded(t, millis, int64(1)), encoded(t, micros, int64(1000)), "(the key as Timestamp) to (the key as MicroTimestamp)"},
		{jsonValue(`{"id":"007"}`), jsonValue(`{"id":7}`), "(id as string) to (id as number)"},
		{jsonValue(`7`), jsonValue(`{"id":7,"r":1}`), "(the key) to (id, r)"},
	} {
		trans := action.NewTranscoder(settingsOf(t, nil))
		var note notes.Key
		var ids []string
		for _, key := range []connectapi.Value{c.before, c.after} {
			var a action.Action
			err := trans.Begin(&a, &connectapi.Record{Topic: "t", Key: key, Value: jsonValue(`{}`)})
			if err != nil {
				t.Fatal(err)
			}
			ids, note.Fields = append(ids, a.ID), append(note.Fields, slices.Clone(trans.Keys.IDFields))
		}

		isChanged := ids[0] != ids[1]
		if note.HasOtherIDs() != isChanged || isChanged != (c.want != "") || !strings.Contains(note.String(), c.want) {
			t.Errorf("%s: the ids are %q, and the note says that they differ: %t", note, ids, note.HasOtherIDs())
		}
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestAChangedTypeOfTheKeyIsShownAfterARestart(t *testing.T) {
	es, ix := realServer(t), index(t)
	var r *run

	for _, key := range []connectapi.Value{text("007"), number(7)} {
		r = newRun(t, ix, es.URL, nil)
		r.write(t, rec{key: key, value: jsonValue(`{}`)})
	}

	contains(t, r.warning(), "from (the key as string) to (the key as number)")
}
