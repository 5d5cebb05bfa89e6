package oracle

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/debeziumtest"
	"github.com/penstockio/penstock/internal/test/tier"
)

// In these tests, the first connector reads the whole workload and leaves its slot where it was made. Each of its offsets
// is a place where it could have stopped. The second connector starts there with a copy of the slot.

// wideRows is the number of rows in each large transaction. They fill several batches.
const wideRows = 500

// runWorkload makes changes of all kinds. It calls catchUp, which commits a mark, after each step.
func runWorkload(db *database, catchUp func()) {
	session, note := db.Session(), strings.Repeat("x", 1500)
	step := func(statements ...string) {
		session.Exec(statements...)
		catchUp()
	}

	step(fmt.Sprintf("INSERT INTO t SELECT 10000 + i, '%s' FROM generate_series(1, %d) i", note, wideRows))

	// COPY writes several rows at one position of the log.
	var rows strings.Builder
	for i := range wideRows {
		fmt.Fprintf(&rows, "%d\t%s\n", 20000+i, note)
	}
	session.CopyFrom("COPY t FROM STDIN", strings.NewReader(rows.String()))
	catchUp()

	step("BEGIN", "UPDATE t SET note = 'b' WHERE id = 1", "UPDATE t SET id = 4 WHERE id = 2", "DELETE FROM t WHERE id = 3",
		"SELECT pg_logical_emit_message(true, 'outbox', 'a')", "TRUNCATE t, u", "INSERT INTO t VALUES (5)", "COMMIT")
	step("SELECT pg_logical_emit_message(false, 'audit', 'b')")

	// The second change of this transaction is at the very position where the mark's transaction has ended.
	step("BEGIN", "INSERT INTO t VALUES (6)")
	step("INSERT INTO t VALUES (7)", "INSERT INTO t VALUES (8)", "COMMIT")

	step("BEGIN", "INSERT INTO t VALUES (9)", "PREPARE TRANSACTION 'takeover'")
	step("COMMIT PREPARED 'takeover'")
}

func newTakeOverDatabase(t *testing.T) *database {
	db := newDatabase(t)
	db.Exec("CREATE TABLE t (id int PRIMARY KEY, note text)", "CREATE TABLE u (id int PRIMARY KEY)",
		"INSERT INTO t VALUES (1), (2), (3)")
	return db
}

var takeOverVariants = []variant{
	{name: "plain", config: map[string]string{"skipped.operations": "none"}},
	{name: "transactions", config: map[string]string{"skipped.operations": "none", "provide.transaction.metadata": "true"}},
	{name: "heartbeats", config: map[string]string{"skipped.operations": "none", "heartbeat.interval.ms": "1"}},
}

// TestTakesOverFromDebezium shows that nothing is lost, and that only records from the offset's own position are repeated.
func TestTakesOverFromDebezium(t *testing.T) {
	tier.In(t, tier.Oracle)
	debezium := debeziumtest.Start(t, "postgres")

	for _, v := range takeOverVariants {
		t.Run(v.name, func(t *testing.T) {
			db := newTakeOverDatabase(t)
			theirs := debezium.StartTask(t, withSlot(db.newConnector(v.config).Config, "debezium"), "")
			theirs.ReadUntil(record.EndsSnapshot)
			snapshotEnd := len(theirs.Records) - 1
			runWorkload(db, func() {
				db.mark()
				theirs.ReadUntil(db.isLastMark)
			})
			theirs.Stop()

			all, offsets, repeated := summarize(theirs.Records), 0, 0
			for i := snapshotEnd; i < len(theirs.Records)-1; i++ {
				if isWorthTrying(theirs.Records, i) {
					repeated += takeOver(db, v, theirs.Records[:i+1], all)
					offsets++
				}
			}
			t.Logf("%d records were repeated after %d offsets", repeated, offsets)
		})
	}
}

// isWorthTrying leaves out most offsets in the large transactions, and heartbeats that repeat an offset. It also leaves
// out the heartbeat that Debezium may send before a message outside a transaction, which has the offset of the message.
func isWorthTrying(records []record, i int) bool {
	if records[i].IsHeartbeat() {
		return records[i].Offset != records[i-1].Offset && !strings.Contains(records[i].Offset, `"MESSAGE"`)
	}
	id := records[i].Text("key/id")
	return records[i].Text("value/op") != "c" || len(id) < 5 || slices.Contains([]string{"10001", "10300", "20000", "20302"}, id)
}

// takeOver starts our connector after some records of Debezium, and returns how many it has repeated.
func takeOver(db *database, v variant, sent []record, all []string) int {
	offset := connectapi.Offset(sent[len(sent)-1].Offset)
	ours := db.newConnector(v.config)
	defer db.copySlot("debezium", ours.Slot(), offset)()

	ours.Commit(connectapi.NewPartition("server", "test"), offset)
	ours.Start()
	defer ours.Stop()
	got := summarize(debeziumtest.Describe(db.t, db.awaitMark(ours)))

	repeated := countRepeated(db.t, offset, all, len(summarize(sent)), got)
	if limit := mayRepeat(sent); repeated > limit {
		db.t.Errorf("after %.300s, %d records are repeated, want at most %d", offset, repeated, limit)
	}
	return repeated
}

// mayRepeat returns how many of Debezium's last records its offset does not prove to be sent. Those are the ones that
// follow the first change at its position, or else a BEGIN or the events of a TRUNCATE.
func mayRepeat(sent []record) int {
	place := func(r record) [2]int64 {
		lsn, _ := connectapi.Offset(r.Offset).Int64("lsn")
		xid, _ := connectapi.Offset(r.Offset).Int64("txId")
		return [2]int64{lsn, xid}
	}
	last := place(sent[len(sent)-1])
	atPlace := slices.DeleteFunc(slices.Clone(sent), func(r record) bool { return r.IsHeartbeat() || place(r) != last })

	first := slices.IndexFunc(atPlace, func(r record) bool {
		return r.Text("value/status") != "BEGIN" && r.Text("value/op") != "t"
	})
	if first < 0 {
		return len(atPlace)
	}
	return len(atPlace[first+1:])
}

// TestDebeziumTakesOver shows that nothing is lost, and that records are repeated only inside a transaction.
func TestDebeziumTakesOver(t *testing.T) {
	tier.In(t, tier.Oracle)
	debezium := debeziumtest.Start(t, "postgres")

	for _, v := range takeOverVariants[:2] {
		t.Run(v.name, func(t *testing.T) {
			db := newTakeOverDatabase(t)
			ours := db.newConnector(v.config)
			ours.WithholdAcks(true)
			ours.Start()
			ours.MustCatchUp()
			snapshotRows := len(ours.Records())
			runWorkload(db, func() {
				db.mark()
				db.awaitMark(ours)
			})
			ours.Stop()

			records := debeziumtest.Describe(t, ours.Records())
			end, offsets := slices.IndexFunc(records, db.isLastMark)+1, map[int]connectapi.Offset{}
			for _, p := range ours.Positions() {
				if p.RecordsBefore >= snapshotRows && p.RecordsBefore < end && offsets[p.RecordsBefore] == "" {
					offsets[p.RecordsBefore] = p.Offset
				}
			}

			all, inside, total := summarize(records[:end]), 0, 0
			for _, sent := range slices.Sorted(maps.Keys(offsets)) {
				offset := offsets[sent]
				dropSlot := db.copySlot(ours.Slot(), "debezium", offset)
				theirs := debezium.StartTask(t, withSlot(ours.Config, "debezium"), string(offset))
				theirs.ReadUntil(db.isLastMark)
				theirs.Stop()
				dropSlot()

				got, limit := theirs.Records, 0
				if !strings.Contains(string(offset), `"COMMIT"`) {
					got, limit = withoutFirstBegin(got), rowsAtOnePosition
					inside++
				}
				repeated := countRepeated(t, offset, all, sent, summarize(got))
				total += repeated
				if repeated > limit {
					t.Errorf("after %.300s, %d records are repeated, want at most %d", offset, repeated, limit)
				}
			}

			t.Logf("%d records were repeated after %d offsets, of which %d are inside a transaction", total, len(offsets), inside)
			if inside < 2 {
				t.Errorf("only %d offsets are inside a transaction", inside)
			}
		})
	}
}

// withoutFirstBegin drops the BEGIN that Debezium makes up when it resumes inside a transaction.
func withoutFirstBegin(records []record) []record {
	if records[0].Text("value/status") == "BEGIN" {
		return records[1:]
	}
	return records
}

// rowsAtOnePosition is how many wide rows fit into a page of the table, and so into one record of the log.
const rowsAtOnePosition = 5

// copySlot makes a slot that is confirmed as far as an offset allows. It returns a function that drops it.
func (db *database) copySlot(from, to string, offset connectapi.Offset) (drop func()) {
	db.session.Exec(fmt.Sprintf("SELECT pg_copy_logical_replication_slot('%s', '%s')", from, to))
	if lsn, err := offset.Int64("lsn_commit"); err == nil {
		db.session.Exec(fmt.Sprintf("SELECT pg_replication_slot_advance('%s', '0/0'::pg_lsn + %d)", to, lsn))
	}

	return func() {
		db.session.Await("SELECT NOT active FROM pg_replication_slots WHERE slot_name = '" + to + "'")
		db.session.Exec("SELECT pg_drop_replication_slot('" + to + "')")
	}
}

// summarize returns a text for each record that tells it from the others. It leaves out heartbeats.
func summarize(records []record) (texts []string) {
	for _, r := range records {
		if !r.IsHeartbeat() {
			texts = append(texts, fmt.Sprint(r, " ", r.At("key"), " ", r.Text("value/source/lsn")))
		}
	}
	return texts
}

// countRepeated fails the test unless got is the end of all records, and has all that follow the first few, which were
// sent before. It returns how many of those it has, too.
func countRepeated(t *testing.T, offset connectapi.Offset, all []string, sent int, got []string) int {
	repeated := len(got) - len(all[sent:])
	if repeated < 0 {
		t.Errorf("after %.300s, %d records are lost: the first is %q, want %q", offset, -repeated, got[0], all[sent])
	} else if repeated > sent || !slices.Equal(got, all[sent-repeated:]) {
		t.Errorf("after %.300s, the records are others: they begin with %q, want %q", offset, got[:min(3, len(got))], all[sent])
	}
	return repeated
}
