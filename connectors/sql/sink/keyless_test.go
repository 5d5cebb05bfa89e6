package sink

import (
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

func keylessEvent(id int) record {
	r := inEnvelope("c", row(id, "keyless"))
	r.key = connectapi.Value{}
	return r
}

//tier:long It runs a hand-written connector with real servers.
func TestTableThatLosesItsKeyStopsNoOther(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		r := db.start(keepsCopy + "delivery.guarantee=exactly_once errors.tolerance=none")
		_, err := r.task.Assigned(t.Context(), connectapi.Offsets{{Topic: "other"}: -1})
		must(t, err)
		other := func(id int) record {
			event := inEnvelope("c", row(id, "other"))
			event.topic = "other"
			return event
		}
		r.write(other(1))
		db.MustExec("ALTER TABLE other ADD extra INT") // the next batch is then written a second time

		r.write(inEnvelope("c", row(1, "keyed")), keylessEvent(2), other(2), inEnvelope("c", row(3, "later")))
		r.write(keylessEvent(4), other(3))

		db.Expect("SELECT id FROM other ORDER BY id", "1 2 3")
		db.Expect("SELECT id FROM t", "1")
		db.Expect("SELECT topic, next_offset FROM penstock_offsets ORDER BY topic", "other,7 t,2")
		expectText(t, r.activity, "table-suspended", "topic t waits at offset 2", "message.key.columns")
		if len(r.withheld) != 1 || r.withheld[0].Offset != 2 {
			t.Errorf("%v are withheld, want the record at offset 2", r.withheld)
		}
	}, sqldb.PostgreSQL, sqldb.SQLite)
}

func TestOtherRecordsWithoutAKeyFail(t *testing.T) {
	for name, test := range map[string]struct {
		tolerance string
		record    record
	}{
		"no change event":      {"none", record{value: row(1, "plain").value}},
		"failures are skipped": {"all", keylessEvent(1)},
	} {
		t.Run(name, func(t *testing.T) {
			r := newDatabase(t, sqldb.SQLite).start(keepsCopy + "errors.tolerance=" + test.tolerance)

			r.writeWithFailures([]int{0}, test.record)
		})
	}
}
