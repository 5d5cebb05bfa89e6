package sink

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/penstockio/penstock/bench/process"
	"github.com/penstockio/penstock/bench/stats"
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/sql/internal/dbtest"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// debezium is a task of Debezium's JDBC sink that has records in its memory; see testdata/Put.java.
type debezium struct {
	t      testing.TB
	cmd    *exec.Cmd
	input  io.Writer
	output *bufio.Scanner
	log    bytes.Buffer
}

func startDebezium(db *database, pairs string, records []record) *debezium {
	t := db.T
	jars, err := testenv.DebeziumJars("jdbc")
	must(t, err)

	var lines []byte
	for _, r := range records {
		lines = fmt.Appendf(lines, "%s\t%s\n", withSchema(t, r.key), withSchema(t, r.value))
	}
	file := filepath.Join(t.TempDir(), "records")
	must(t, os.WriteFile(file, lines, 0o600))

	args := []string{"-Duser.timezone=UTC", "-cp", jars + "/*", "testdata/Put.java", file}
	for key, value := range db.config("connection.username=" + db.Keys["connection.user"] + " " + pairs) {
		args = append(args, key+"="+value)
	}
	d := &debezium{t: t, cmd: exec.Command("java", args...)}
	d.input, _ = d.cmd.StdinPipe()
	output, _ := d.cmd.StdoutPipe()
	d.output, d.cmd.Stderr = bufio.NewScanner(output), &d.log
	must(t, d.cmd.Start())
	t.Cleanup(d.stop)

	d.await("ready")
	return d
}

func (d *debezium) stop() {
	d.cmd.Process.Kill()
	d.cmd.Wait()
}

func (d *debezium) await(line string) {
	for d.output.Scan() {
		if d.output.Text() == line {
			return
		}
	}
	d.stop()
	d.t.Fatalf("Debezium has ended:\n%s", &d.log)
}

func (d *debezium) write() {
	fmt.Fprintln(d.input)
	d.await("done")
}

// withSchema returns a value as Kafka's JsonConverter writes it.
func withSchema(t testing.TB, v connectapi.Value) []byte {
	payload, err := jsonvalue.Format{}.Append(nil, v)
	must(t, err)
	text, err := json.Marshal(map[string]any{"schema": schemaAsJSON(v.Schema()), "payload": json.RawMessage(payload)})
	must(t, err)
	return text
}

func schemaAsJSON(s *connectapi.Schema) map[string]any {
	javaNames := map[connectapi.Type]string{connectapi.TypeFloat32: "float", connectapi.TypeFloat64: "double"}
	object := map[string]any{"type": cmp.Or(javaNames[s.Type()], s.Type().String()), "optional": s.Optional()}
	if s.Name() != "" {
		object["name"] = s.Name()
	}
	if s.HasDefault() {
		object["default"] = s.Default()
	}

	parameters := map[string]string{}
	for _, p := range s.Parameters() {
		parameters[p.Key], object["parameters"] = p.Value, parameters
	}

	switch s.Type() {
	case connectapi.TypeArray:
		object["items"] = schemaAsJSON(s.Elem())
	case connectapi.TypeMap:
		object["keys"], object["values"] = schemaAsJSON(s.Keys()), schemaAsJSON(s.Elem())
	case connectapi.TypeStruct:
		var fields []any
		for _, f := range s.Fields() {
			field := schemaAsJSON(f.Schema)
			field["field"], fields = f.Name, append(fields, field)
		}
		object["fields"] = fields
	}
	return object
}

const debeziumKeys = "connector.class=" + debeziumClass +
	" primary.key.mode=record_key insert.mode=upsert schema.evolution=basic "

// newTableName returns a name that no other test uses. Debezium finds a table in any database of the server.
func newTableName() string {
	return fmt.Sprint("compared", dbtest.NextNumber())
}

// Our sink writes twice: into a table that it creates, and into one that Debezium has created.
// connectors/sql/DIFFERENCES.md explains the differences.
func TestTablesEqualThoseOfDebezium(t *testing.T) {
	tier.In(t, tier.Oracle)

	onEach(t, func(t *testing.T, theirs *database) {
		isMySQL := theirs.Dialect.IsMySQL()
		cases := slices.DeleteFunc(typeCases(), func(c typeCase) bool { // Debezium fails for these
			isArray := c.schema.MustBuild().Type() == connectapi.TypeArray
			return isMySQL && (isArray || c.name == "zoned_time") || theirs.Dialect == sqldb.MariaDB &&
				c.name == "pairs"
		})
		records := recordsOfTypes(cases)
		ours := newDatabase(t, theirs.Dialect)
		table := newTableName()
		keys := debeziumKeys + "collection.name.format=" + table

		startDebezium(theirs, keys, records).write()
		want := map[string][]string{}
		for _, c := range cases {
			_, want[c.name] = theirs.column(table, c.name)
		}
		theirs.MustExec("DELETE FROM " + table)
		ours.start(keys).write(records...)
		theirs.start(keys).write(records...)

		for _, c := range cases {
			theirType, inTheirs := theirs.column(table, c.name)
			ourType, inOurs := ours.column(table, c.name)

			// It takes the bytes of bits in the wrong order. The other two have a column of another type.
			differsInTheirs := c.name == "bits12"
			differsInOurs := differsInTheirs || c.name == "dec_variable" && isMySQL || c.name == "pairs" && !isMySQL
			if slices.Equal(inTheirs, want[c.name]) == differsInTheirs ||
				slices.Equal(inOurs, want[c.name]) == differsInOurs {
				t.Errorf("%s: Debezium has written %q into %s; we have written %q there, and %q into %s",
					c.name, want[c.name], theirType, inTheirs, inOurs, ourType)
			}
		}
	}, servers...)
}

// BenchmarkAgainstDebezium writes 40,000 rows of 10 columns in batches of 2,000. Debezium's task gets them from its
// memory, and our plugin through its protocol. They take turns, and the first rounds warm up the JVM. The CPU is that
// of their processes.
func BenchmarkAgainstDebezium(b *testing.B) {
	const rows, warmUps, rounds = 40_000, 3, 5
	price, stamp := connectapi.NewDecimal(2).Parameter("connect.decimal.precision", "10"), connectapi.NewTimestamp()
	schema := structOf("id", integer, "customer", integer, "quantity", connectapi.Int32Schema, "price",
		price.MustBuild(),
		"weight", connectapi.Float64Schema, "paid", connectapi.BooleanSchema, "created", stamp.MustBuild(),
		"name", connectapi.StringSchema, "city", connectapi.StringSchema, "note", optionalText)
	var records []record
	for i := range rows {
		records = append(records, rowOf(schema, i, int64(i*7), int32(i%100), decimalOf(fmt.Sprint(i, ".25")),
			float64(i)/8, i%2 == 0,
			time.UnixMilli(1_700_000_000_000+int64(i)), fmt.Sprint("customer number ",
				i), "Amsterdam", "leave it at the door"))
	}

	for _, c := range []struct {
		dialect    sqldb.Dialect
		name, mode string
	}{
		{sqldb.PostgreSQL, "upsert", "upsert"},
		{sqldb.PostgreSQL, "replace", "upsert"}, // of rows that exist
		{sqldb.PostgreSQL, "insert", "insert"},
		{sqldb.MariaDB, "upsert", "upsert"},
	} {
		b.Run(c.dialect.String()+"/"+c.name, func(b *testing.B) {
			table := newTableName()
			keys := debeziumKeys + "batch.size=2000 insert.mode=" + c.mode + " collection.name.format=" + table
			if c.mode == "insert" {
				keys += " primary.key.mode=none"
			}
			theirs, ours := newDatabase(b, c.dialect), newDatabase(b, c.dialect)
			java, plugin := startDebezium(theirs, keys, records), startPlugin(ours, keys, 0)
			arms := []struct {
				db           *database
				pid          int
				write        func()
				seconds, cpu []float64
			}{
				{db: theirs, pid: java.cmd.Process.Pid, write: java.write},
				{db: ours, pid: plugin.process.PID(), write: func() {
					for batch := range slices.Chunk(records, 2000) {
						must(b, plugin.send(batch))
					}
					must(b, plugin.awaitDurable(plugin.sent))
				}},
			}

			for round := range warmUps + rounds {
				for i := range arms {
					arm := &arms[i]
					if round > 0 && c.name != "replace" {
						arm.db.MustExec("TRUNCATE " + table)
					}
					start, cpu := time.Now(), process.CPU(arm.pid)
					if arm.write(); round >= warmUps {
						arm.seconds = append(arm.seconds, time.Since(start).Seconds())
						arm.cpu = append(arm.cpu, float64((process.CPU(arm.pid) - cpu).Microseconds()))
					}
					arm.db.Expect("SELECT count(*) FROM "+table, fmt.Sprint(rows))
				}
			}

			theirSeconds, ourSeconds := stats.Median(arms[0].seconds), stats.Median(arms[1].seconds)
			theirCPU, ourCPU := stats.Median(arms[0].cpu), stats.Median(arms[1].cpu)
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(rows/ourSeconds, "rows/s")
			b.ReportMetric(theirSeconds/ourSeconds, "x-debezium-speed")
			b.ReportMetric(ourCPU/rows, "cpu-µs/row")
			b.ReportMetric(ourCPU/theirCPU, "x-debezium-cpu")
		})
	}
}
