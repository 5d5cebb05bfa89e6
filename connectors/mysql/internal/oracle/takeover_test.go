package oracle

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/cdctest"
	"github.com/penstockio/penstock/connectors/internal/debeziumtest"
	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

var recordsAgain = flag.Bool("record", false, "run Debezium to write the files in testdata/takeover again")

// TestTakesOverAtEveryOffset lets Debezium read a script. Each of its offsets is a place where it could have stopped.
// Started there, our connector must send exactly the records that Debezium has sent afterwards.
func TestTakesOverAtEveryOffset(t *testing.T) {
	tier.In(t, tier.Oracle)

	servers := map[string]struct {
		flavor mysqltest.Flavor
		args   []string
	}{
		"mysql":               {mysqltest.MySQL, nil},
		"mysql-without-gtids": {mysqltest.MySQL, []string{"--gtid-mode=OFF"}},
		"mariadb":             {mysqltest.MariaDB, nil},
	}
	variants := []variant{
		{name: "default"},
		{name: "queries", config: map[string]string{"include.query": "true"}},
		{name: "transactions", config: map[string]string{"provide.transaction.metadata": "true"}},
		{name: "heartbeats", config: map[string]string{"heartbeat.interval.ms": "1"}},
		{name: "filters", config: map[string]string{
			"table.exclude.list": `shop\.t.*[02468]`,
			"skipped.operations": "u",
		}},
	}

	for name, s := range servers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			debezium := debeziumtest.Start(t, string(s.flavor))
			server := startServer(t, s.flavor, append(s.args, "--binlog-row-event-max-size=512")...)

			for i, v := range variants {
				t.Run(v.name, func(t *testing.T) {
					script := newScript(t, server, testenv.Seed(t)+uint64(i))
					checkTakeOvers(script, debezium, server, v.config)
				})
			}
		})
	}
}

func checkTakeOvers(s *script, debezium *debeziumtest.Process, server *mysqltest.Server, config map[string]string) {
	s.fill()
	theirs := startTask(s.t, debezium, newConnector(s.t, server, config).Config)
	theirs.ReadUntil(record.EndsSnapshot)
	endOfSnapshot := len(theirs.Records) - 1

	s.transaction()
	s.session.Exec("FLUSH BINARY LOGS")
	s.change(15)
	theirs.ReadUntil(endsScript)

	// This history is ahead of most offsets so far, and lacks the statements that follow.
	history, stop := readFile(s.t, theirs.historyFile), len(theirs.Records)
	s.change(8)
	theirs.ReadUntil(endsScript)

	for i := endOfSnapshot; i < stop; i++ {
		offset := theirs.Records[i].Offset
		if i > endOfSnapshot && placeOf(offset) == placeOf(theirs.Records[i-1].Offset) {
			continue // only the first record from a place was sent for certain
		}

		s.t.Run(fmt.Sprint(i), func(t *testing.T) {
			t.Logf("after %.60q at %s", theirs.Records[i], offset)
			ours := newConnector(t, server, config)

			takeOver(ours, offset, history)
			records := debeziumtest.Describe(t, awaitEndRow(t, ours, 3))

			want := withoutExtraRecords(theirs.Records, nextAfter(theirs.Records, i))
			debeziumtest.Compare(t, rules, ours.Config, withoutMetadata(want), withoutMetadata(records))
		})
	}
}

// nextAfter returns the index of the first record that the offset of a record does not cover. That is the next one,
// except after a heartbeat or an END inside a transaction: their offsets point at the start of the current event.
func nextAfter(records []record, i int) int {
	place := placeOf(records[i].Offset)
	if isStatement(records[i]) || !strings.Contains(place, `"event"`) || strings.Contains(place, `"row"`) {
		return i + 1
	}
	return slices.IndexFunc(records, func(r record) bool { return strings.HasPrefix(placeOf(r.Offset), place) })
}

// withoutMetadata drops heartbeats, which depend on a clock, and a BEGIN at the start, which may be repeated.
func withoutMetadata(records []record) []record {
	records = slices.DeleteFunc(slices.Clone(records), record.IsHeartbeat)
	for records[0].Text("value/status") == "BEGIN" {
		records = records[1:]
	}
	return records
}

var placeFields = regexp.MustCompile(`"(file|pos|event|row|gtids)":[^,}]*`)

// placeOf returns the fields of an offset that say where it is in the log.
func placeOf(offset string) string {
	return strings.Join(placeFields.FindAllString(offset, -1), ",")
}

// takeOver starts a connector from an offset and a history of Debezium.
func takeOver(connector *mysqltest.Connector, offset, history string) {
	connector.Config["schema.history.internal.kafka.topic"] = "history"
	for line := range strings.Lines(history) {
		connector.Append("history", nil, []byte(line))
	}

	connector.Commit(connectapi.NewPartition("server", "test"), connectapi.Offset(offset))
	connector.Start()
}

// TestTakesOverFromRecordedOffset needs no JVM: the same statements give a new server the same positions. After a
// change of the statements or of MySQL's version, run it with -record.
func TestTakesOverFromRecordedOffset(t *testing.T) {
	const offsetFile, historyFile = "testdata/takeover/offset.json", "testdata/takeover/history.jsonl"
	t.Parallel()

	server := startServer(t, mysqltest.MySQL, "--gtid-mode=OFF")
	ours := newConnector(t, server, map[string]string{"include.schema.changes": "false"})
	session := server.Session(t)
	session.Exec("CREATE DATABASE shop", "USE shop",
		"CREATE TABLE t (id INT PRIMARY KEY, a TEXT)", "INSERT INTO t VALUES (1, 'a')")
	server.ResetLog(t)

	var theirs *debeziumTask
	if *recordsAgain {
		theirs = startTask(t, debeziumtest.Start(t, string(mysqltest.MySQL)), ours.Config)
		theirs.ReadUntil(record.EndsSnapshot)
	}

	session.Exec("ALTER TABLE t RENAME COLUMN a TO b",
		"BEGIN", "INSERT INTO t VALUES (2, 'b')", "INSERT INTO t VALUES (3, 'c'), (4, 'd')", "COMMIT",
		"ALTER TABLE t RENAME COLUMN b TO c", "INSERT INTO t VALUES (5, 'e')")
	if *recordsAgain {
		theirs.ReadUntil(func(r record) bool { return r.Text("key/id") == "5" })
		third := slices.IndexFunc(theirs.Records, func(r record) bool { return r.Text("key/id") == "3" })
		must(t, os.WriteFile(offsetFile, []byte(theirs.Records[third].Offset), 0o644))
		must(t, os.WriteFile(historyFile, []byte(readFile(t, theirs.historyFile)), 0o644))
	}
	session.Exec("ALTER TABLE t DROP COLUMN c", "INSERT INTO t VALUES (6)")

	takeOver(ours, readFile(t, offsetFile), readFile(t, historyFile))

	var rows []string
	for _, r := range awaitEndRow(t, ours, 6) {
		rows = append(rows, cdctest.FormatRow(r.After()))
	}
	if want := []string{"id=4 b='d'", "id=5 c='e'", "id=6"}; !slices.Equal(rows, want) {
		t.Errorf("the rows are %q, want %q", rows, want)
	}
}
