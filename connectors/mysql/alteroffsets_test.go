package mysql_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run hand-written connectors with real servers.

// All versions of this table look the same in the log, so a wrong definition puts values under wrong columns.
const (
	createTable = "CREATE TABLE t (id INT PRIMARY KEY, a INT, b INT)"
	moveALast   = "ALTER TABLE t MODIFY a INT AFTER b"
	moveBLast   = "ALTER TABLE t MODIFY b INT AFTER a"
)

var testPartition = connectapi.NewPartition("server", "test")

func insertRow(id int) string {
	return fmt.Sprintf("INSERT INTO t SET id = %d, a = 10, b = 20", id)
}

// TestOffsets runs its cases one after the other, because they need a log that nobody else writes to.
func TestOffsets(t *testing.T) {
	tier.In(t, tier.Full, tier.Oracle)
	t.Run("mariadb", func(t *testing.T) { runOffsetCases(t, mysqltest.SharedServer(t, mysqltest.MariaDB)) })
	if !tier.IsLong() {
		return // the other cases need servers of their own
	}

	for _, mode := range []string{"ON", "OFF"} {
		t.Run("mysql with GTIDs "+mode, func(t *testing.T) {
			t.Parallel()
			runOffsetCases(t, mysqltest.StartServer(t, mysqltest.MySQL, "--gtid-mode="+mode))
		})
	}
}

func runOffsetCases(t *testing.T, server *mysqltest.Server) {
	for name, test := range map[string]func(*fixture){
		"back over changes":             testBackOverChanges,
		"forward over an unread change": testForwardOverUnreadChange,
		"forward to before a change":    testForwardToBeforeChange,
		"between unread changes":        testBetweenUnreadChanges,
		"before the history":            testBeforeHistory,
		"after a purge":                 testAfterPurge,
		"after a reset of the log":      testAfterLogReset,
		"during a snapshot":             testDuringSnapshot,
		"over renames of a secret":      testOverRenamesOfSecret,
		"to a time":                     testToTime,
		"in the form of Debezium":       testFormOfDebezium,
		"mistakes are refused":          testMistakesAreRefused,
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, server)
			f.session.Exec("FLUSH BINARY LOGS", createTable)
			test(f)
		})
	}
}

func testBackOverChanges(f *fixture) {
	f.run()
	first := f.endAfter(insertRow(1))
	second := f.endAfter(insertRow(2), moveALast)
	f.session.Exec(insertRow(3), moveBLast, insertRow(4), "DROP TABLE t")
	f.MustCatchUp()

	f.wantRowsFrom(bare(second), "c3 c4")
	f.wantRowsFrom(first, "c2 c3 c4")
	f.wantRowsFrom(second, "c3 c4")
}

func testForwardOverUnreadChange(f *fixture) {
	f.runAndStop()
	to := f.endAfter(insertRow(1), moveALast)
	f.session.Exec(insertRow(2))

	f.wantRowsFrom(bare(to), "c2")
	f.wantRowsFrom(f.committed(), "") // its GTIDs fit the log
}

func testForwardToBeforeChange(f *fixture) {
	f.runAndStop()
	to := f.endAfter(insertRow(1))
	f.session.Exec(insertRow(2), moveALast, insertRow(3))

	f.wantRowsFrom(to, "c2 c3")
}

func testBetweenUnreadChanges(f *fixture) {
	f.runAndStop()
	to := f.endAfter(moveALast)
	f.session.Exec(insertRow(1), moveBLast)

	f.wantUnknownSchemaFrom(to)
	f.wantRowsFrom("", "r1")
}

func testBeforeHistory(f *fixture) {
	beforeCreate := f.endAfter("DROP TABLE t")
	beforeChange := f.endAfter(createTable)
	afterChange := f.endAfter(insertRow(1), moveALast)
	f.session.Exec(insertRow(2))
	f.runAndStop()
	f.session.Exec(moveBLast, insertRow(3))

	f.wantRowsFrom(afterChange, "c2 c3")
	f.wantUnknownSchemaFrom(beforeChange)
	f.wantRowsFrom(beforeCreate, "c1 c2 c3")
}

// No record of the history is in the log any more, so only the edited offset tells how far the history is valid.
func testAfterPurge(f *fixture) {
	f.run()
	purged := f.endAfter(insertRow(1))
	f.session.Exec("FLUSH BINARY LOGS")
	f.MustCatchUp()
	f.Stop()
	file, pos := positionOf(f.endAfter(insertRow(2)))
	testenv.Eventually(f.t, time.Minute, "the log is purged", func() bool {
		f.session.Exec("FLUSH LOCAL ENGINE LOGS", "PURGE BINARY LOGS TO '"+file+"'")
		return len(f.session.Query("SHOW BINARY LOGS")) == 1
	})
	f.session.Exec(insertRow(3), moveALast)

	f.wantError(f.AlterOffset(testPartition, purged), "purged")
	f.wantRowsFrom(f.edit(f.committed(), "pos", pos, "gtids", nil), "c3")
}

func testAfterLogReset(f *fixture) {
	resetLog := func() {
		f.Server.KillConnections(f.t)
		f.Server.ResetLog(f.t)
		f.session = f.Server.Session(f.t)
		f.session.Exec("USE " + f.database)
	}
	resetLog()
	f.runAndStop()
	f.session.Exec(moveALast)
	awaitNextSecond(f.t) // files are told apart by their times
	resetLog()
	to := f.endAfter(insertRow(1), insertRow(2), insertRow(3), insertRow(4))
	f.session.Exec(insertRow(5), moveBLast)

	f.wantUnknownSchemaFrom(to)
}

func testDuringSnapshot(f *fixture) {
	f.session.Exec(insertRow(1), insertRow(2), insertRow(3))
	f.run("snapshot.chunk.size", "1")
	f.crashAfter(1)
	unfinished := f.committed()
	end := f.endAfter(moveALast)
	_, pos := positionOf(end)

	f.wantError(f.AlterOffset(testPartition, f.edit(unfinished, "pos", pos, "gtids", nil)), "middle of a snapshot")
	f.wantRowsFrom(unfinished, "r2 r3")
	f.wantRowsFrom("", "r1 r2 r3")
}

func testOverRenamesOfSecret(f *fixture) {
	const key = "column.mask.with.3.chars"
	f.session.Exec("CREATE TABLE u (id INT PRIMARY KEY, pin TEXT)")
	f.run(key, "$db.u.pin")
	f.Stop()

	for id, c := range []struct {
		rename, table, column string
		isPurged              bool
	}{
		{"ALTER TABLE u RENAME COLUMN pin TO code", "u", "code", false},
		{"RENAME TABLE u TO v", "v", "code", false},
		{"ALTER TABLE v RENAME COLUMN code TO word", "v", "word", true},
		{"RENAME TABLE v TO w", "w", "word", true},
	} {
		f.session.Exec(c.rename)
		if c.isPurged {
			f.Server.PurgeLog(f.t)
		}
		to := f.endAfter()
		f.session.Exec(fmt.Sprintf("INSERT INTO %s VALUES (%d, 'secret')", c.table, id))

		if !c.isPurged { // the mask follows the statements that were skipped
			f.wantRowsFrom(to, fmt.Sprintf("c%d %s='***'", id, c.column))
			continue
		}

		got, err := f.readFrom(to)
		if got != "" {
			f.t.Errorf("after %s: got the events %q", c.rename, got)
		}
		f.wantError(err, "would be sent in clear")

		f.Config[key] = f.expand("$db." + c.table + "." + c.column)
		f.wantRowsFrom(f.committed(), fmt.Sprintf("c%d %s='***'", id, c.column))
	}
}

// The connector has never run, so there is no history.
func testToTime(f *fixture) {
	f.session.Exec(insertRow(1), "FLUSH BINARY LOGS", insertRow(2))
	at := awaitNextSecond(f.t)
	f.session.Exec(insertRow(3), "FLUSH BINARY LOGS", insertRow(4))

	f.wantRowsFrom(f.offsetAt(at), "c3 c4")
	f.wantRowsFrom(f.offsetAt(at.Add(time.Hour)), "")
	_, err := f.OffsetAt(at.AddDate(-1, 0, 0))
	f.wantError(err, "does not reach back")
}

func testFormOfDebezium(f *fixture) {
	f.runAndStop()
	start := f.edit(f.endAfter(insertRow(1)), "penstock", nil, "transaction_id", nil, "server_id", 1)
	f.session.Exec("INSERT INTO t VALUES (2, 10, 20), (3, 10, 20)")
	file, pos := positionOf(start)
	events := f.session.Query(fmt.Sprintf("SHOW BINLOG EVENTS IN '%s' FROM %d", file, pos))
	begin := events[slices.IndexFunc(events, func(e []string) bool { return strings.HasPrefix(e[5], "BEGIN") })]

	f.wantRowsFrom(start, "c2 c3")
	f.wantRowsFrom(f.edit(start, "pos", begin[1], "event", 2, "row", 1), "c3")
	f.wantRowsFrom(connectapi.NewOffset("file", file, "pos", 4), "c1 c2 c3")
}

func testMistakesAreRefused(f *fixture) {
	f.Server.PurgeLog(f.t) // afterwards MariaDB logs no checkpoint between the transactions
	first, second := f.endAfter(insertRow(1)), f.endAfter(insertRow(2))
	_, start := positionOf(first)
	_, end := positionOf(second)
	refusals := map[connectapi.Offset]string{
		f.edit(first, "pos", nil):             "no pos",
		f.edit(first, "pos", -1):              "whole number",
		f.edit(first, "position", 4):          `"position" is not known`,
		f.edit(first, "gtids", "x"):           "as GTIDs",
		f.edit(first, "file", "other.999999"): "never existed",
		f.edit(first, "pos", 1<<30):           "beyond the end",
		f.edit(first, "pos", 5):               "Use pos 4",
		f.edit(first, "pos", end-1):           fmt.Sprintf("pos %d to read it, or pos %d to skip it", start, end),
		f.edit(first, "ts_sec", 1):            "--to TIME",
		f.edit(bare(first), "snapshot", true): "middle of a snapshot",
	}
	if gtids, err := first.Text("gtids"); err == nil {
		refusals[f.edit(second, "pos", start)] = "leave gtids out"
		refusals[f.edit(second, "gtids", gtids)] = fmt.Sprintf(`"pos": %d}`, start)
		refusals[connectapi.NewOffset("gtids", gtids)] = fmt.Sprintf(`"pos": %d}`, start)
	}

	for offset, want := range refusals {
		f.wantError(f.AlterOffset(testPartition, offset), want)
	}
	f.wantError(f.AlterOffset(connectapi.NewPartition("server", "other"), first), "topic.prefix")

	f.Config["database.port"] = "1"
	f.wantError(f.AlterOffset(testPartition, first), "cannot be reached")
	f.must(f.AlterOffset(testPartition, ""))
}

func awaitNextSecond(t *testing.T) time.Time {
	next := time.Now().Truncate(time.Second).Add(time.Second)
	const coarseClockLag = 20 * time.Millisecond
	testenv.Eventually(t, time.Minute, "the next second begins", func() bool { return time.Since(next) > coarseClockLag })
	return next
}

func positionOf(o connectapi.Offset) (file string, pos int64) {
	file, _ = o.Text("file")
	pos, _ = o.Int64("pos")
	return file, pos
}

func (f *fixture) runAndStop() {
	f.run()
	f.Stop()
}

func (f *fixture) committed() connectapi.Offset {
	positions := f.Positions()
	return positions[len(positions)-1].Offset
}

// endAfter runs statements, and returns the offset at the end of the log.
func (f *fixture) endAfter(statements ...string) connectapi.Offset {
	f.session.Exec(statements...)
	return f.offsetAt(time.Time{})
}

func (f *fixture) offsetAt(at time.Time) connectapi.Offset {
	o, err := f.OffsetAt(at)
	f.must(err)
	return o
}

// bare returns only the file and pos of an offset.
func bare(o connectapi.Offset) connectapi.Offset {
	file, pos := positionOf(o)
	return connectapi.NewOffset("file", file, "pos", pos)
}

// edit returns an offset with other values for some fields.
func (f *fixture) edit(o connectapi.Offset, namesAndValues ...any) connectapi.Offset {
	fields, err := o.Fields()
	f.must(err)
	for name, value := range fields {
		if !slices.Contains(namesAndValues, any(name)) {
			namesAndValues = append(namesAndValues, name, value)
		}
	}
	return connectapi.NewOffset(namesAndValues...)
}

// readFrom moves the offset, and returns the operations and ids of the events from there, such as "c1 c2".
func (f *fixture) readFrom(o connectapi.Offset) (string, error) {
	f.t.Helper()
	f.must(f.AlterOffset(testPartition, o))
	earlier := len(f.events())

	f.Start()
	err := f.CatchUp()
	f.Stop()

	shorten := strings.NewReplacer(" id=", "", " a=10", "", " b=20", "") // wrong values remain
	return shorten.Replace(strings.Join(f.events()[earlier:], " ")), err
}

func (f *fixture) wantRowsFrom(o connectapi.Offset, want string) {
	f.t.Helper()
	if got, err := f.readFrom(o); err != nil || got != want {
		f.t.Fatalf("got %q, %v; want %q", got, err, want)
	}
}

func (f *fixture) wantUnknownSchemaFrom(o connectapi.Offset) {
	f.t.Helper()
	got, err := f.readFrom(o)
	if got != "" {
		f.t.Errorf("got the events %q", got)
	}
	f.wantError(err, "the offset can be set after its last change")
}

func (f *fixture) wantError(err error, part string) {
	f.t.Helper()
	if err == nil || !strings.Contains(err.Error(), part) {
		f.t.Errorf("got %v, want an error with %q", err, part)
	}
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}
