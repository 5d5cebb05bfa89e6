package herder

import (
	"strings"
	"testing"

	"github.com/penstockio/penstock/runtime/plugins"
)

func TestASinkIsWarnedOfWhatItsSourceDoesNotSend(t *testing.T) {
	const (
		deletes = "behavior.on.null.values=DELETE "
		unwraps = "transforms=u transforms.u.type=io.debezium.transforms.ExtractNewRecordState "
		mode    = "transforms.u.delete.tombstone.handling.mode="
	)
	configOf := func(text string) map[string]string {
		config := map[string]string{}
		for pair := range strings.FieldsSeq(text) {
			key, value, _ := strings.Cut(pair, "=")
			config[key] = value
		}
		return config
	}

	for _, c := range []struct{ source, sink, want string }{
		{"", deletes, ""},
		{unwraps, deletes, ""},
		{"tombstones.on.delete=false", "", ""},
		{"tombstones.on.delete=false", deletes + unwraps, ""},
		{"tombstones.on.delete=false " + unwraps, deletes, ""},
		{"", deletes + unwraps + mode + "drop", ""}, // the sink's own validation says that
		{unwraps + "transforms.u.predicate=p", deletes + unwraps, ""},

		{"tombstones.on.delete=false", deletes, "sends no tombstones"},
		{"skipped.operations=t,d", deletes + unwraps, "sends no tombstones"},
		{unwraps + mode + "drop", deletes, "sends no tombstones"},
		{"tombstones.on.delete=false " + unwraps + mode + "rewrite-with-tombstone", deletes, "sends no tombstones"},
		{"transforms=f transforms.f.type=Filter transforms.f.predicate=p predicates.p.type=RecordIsTombstone", deletes, "sends no"},
		{unwraps, unwraps, "adds no field"},
		{unwraps, deletes + unwraps, "drops the tombstones"},
	} {
		can := plugins.CapabilitiesOf(nil)
		got := mismatch(can.Changes, changesOf(can, configOf(c.source)), can.DeletesOnTombstones, configOf(c.sink))

		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("source %q, sink %q: the warning is %q, want %q", c.source, c.sink, got, c.want)
		}
	}
}
