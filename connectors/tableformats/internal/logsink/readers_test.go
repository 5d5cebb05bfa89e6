package logsink_test

import (
	"fmt"
	"math/big"
	"path/filepath"
	"slices"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/acceptance"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestAcceptance(t *testing.T) {
	tier.In(t, tier.Oracle)
	testenv.Need(t, "lake-readers")
	bin, err := testenv.Build("iceberg")
	must(t, err)
	binary := filepath.Join(bin, "plugins", "penstock-connector-iceberg")

	for _, v := range variants {
		for _, form := range []string{"envelopes", "flattened"} {
			t.Run(v.name+"-"+form, func(t *testing.T) {
				l := newLake(t, v)
				acceptance.Run(t, acceptance.Table{
					Binary:    binary,
					Connector: v.connector,
					Config:    l.config,
					Flattens:  form == "flattened",
					Truncates: form == "envelopes",
					Rows: func(_ *testing.T, topic string) (all []acceptance.Row) {
						for _, row := range l.readWithPython(topic) {
							all = append(all, row)
						}
						return all
					},
				})
			})
		}

		t.Run(v.name+"-appends", func(t *testing.T) {
			l := newLake(t, v)
			acceptance.Run(t, acceptance.Sink{
				Binary:    binary,
				Connector: v.connector,
				Config:    l.config,
				Wrong:     config{v.locationKey: "hdfs://lake"},
				WrongKey:  v.locationKey,
				Check: func(t *testing.T, n int) {
					isThere := map[string]bool{}
					for _, row := range l.readWithPython("acceptance") {
						isThere[row["value"]] = true
					}
					for i := range n {
						if !isThere[acceptance.RecordText(i)] {
							t.Fatalf("record %d is missing", i)
						}
					}
				},
			})
		})
	}
}

func TestPythonReadsCleanedTables(t *testing.T) {
	tier.In(t, tier.Oracle)
	testenv.Need(t, "lake-readers")
	forEachVariant(t, func(l *lake) {
		want := l.writeAndClean()

		l.wantRows(l.readWithPython(topic), want...)
	})
}

func TestPythonReadsAllTypes(t *testing.T) {
	tier.In(t, tier.Oracle)
	testenv.Need(t, "lake-readers")
	logical := func(t connectapi.Type, name string) *connectapi.Builder { return connectapi.NewSchema(t).Name(name) }
	decimal := func(precision string) *connectapi.Schema {
		return logical(connectapi.TypeBytes, connectapi.DecimalName).Parameter("scale", "2").Parameter("connect.decimal.precision", precision).MustBuild()
	}
	amount := connectapi.Decimal{Unscaled: big.NewInt(-1250), Scale: 2}

	forEachVariant(t, func(l *lake) {
		s := l.start()
		s.commit(upsert(1,
			"a", decimal("6"), amount, "b", decimal("16"), amount, "c", decimal("38"), amount,
			"d", logical(connectapi.TypeInt32, connectapi.DateName).MustBuild(), time.Date(2024, 2, 29, 0, 0, 0, 0, time.UTC),
			"e", logical(connectapi.TypeInt64, "io.debezium.time.MicroTimestamp").MustBuild(), 1,
			"f", logical(connectapi.TypeString, "io.debezium.time.ZonedTimestamp").MustBuild(), "2024-02-29T10:00:00.5Z",
			"g", connectapi.BytesSchema, []byte{0, 255}, "h", connectapi.Float32Schema, float32(0.5), "i", connectapi.BooleanSchema, true,
			"j", connectapi.NewArray(long).MustBuild(), []any{1, nil},
			"k", connectapi.NewMap(connectapi.StringSchema, text).MustBuild(), map[string]any{"x": "y"},
		), upsert(2))
		s.commit(named(1, "a"))

		zone := map[string]string{"hudi": "+00:00"}[l.connector]
		l.wantRows(l.readWithPython(topic), "id:2", "a:-12.50 b:-12.50 c:-12.50 d:2024-02-29 e:1970-01-01 00:00:00.000001"+zone+
			" f:2024-02-29 10:00:00.500000+00:00 g:0x00ff h:0.5 i:true id:1 j:[1 NULL] k:[x:y] name:a")
	})
}

func (l *lake) python(script string) testenv.Result {
	l.Helper()
	result, err := testenv.RunLakeScript("import deltalake, hudi, pyarrow\nresult = pyarrow.table({})\n"+script, filepath.Join(l.folder, topic), nil)
	must(l, err)
	return result
}

func TestDeltaSharesATableWithAnotherWriter(t *testing.T) {
	tier.In(t, tier.Oracle)
	testenv.Need(t, "lake-readers")
	l := newLake(t, plainDelta)
	l.python(`
rows = pyarrow.table({"id": pyarrow.array([1, 2, 3], "int32"), "name": ["a", "b", "c"]})
deltalake.write_deltalake(location, rows)
deltalake.DeltaTable(location).alter.set_table_properties({"penstock.key": '["id"]'}, raise_if_not_exists=False)`)
	s := l.start()
	s.commit(named(1, "A"), named(4, "d"))

	l.python(`
table = deltalake.DeltaTable(location)
table.delete("id = 2")
table.optimize.compact()
table.create_checkpoint()
table.vacuum(retention_hours=0, dry_run=False, enforce_retention_duration=False)`)
	s.commit(named(3, "C"))
	l.start().commit(named(4, "D"), named(5, "e"))

	l.wantRows(l.readWithPython(topic), "id:1 name:A", "id:3 name:C", "id:4 name:D", "id:5 name:e")
	skipping := l.python(`
dataset = deltalake.DeltaTable(location).to_pyarrow_dataset()
result = pyarrow.table({"files": [len(list(dataset.get_fragments(pyarrow.dataset.field("id") == id))) for id in (0, 5)]})`)
	if got := skipping.Lines(); !slices.Equal(got, []string{"0", "1"}) {
		t.Errorf("queries for a missing and an existing id read %v files", got)
	}
}

func TestHudiReadersSeeOnlyPublishedCommits(t *testing.T) {
	tier.In(t, tier.Oracle)
	testenv.Need(t, "lake-readers")

	l, _ := interruptHudi(t)

	l.wantRows(l.readWithPython(topic), "id:1 name:a")
}

func TestHudiIncrementalQueriesFindTheChangedRows(t *testing.T) {
	tier.In(t, tier.Oracle)
	testenv.Need(t, "lake-readers")
	l := newLake(t, plainHudi)
	s := l.start()
	s.commit(named(1, "a"), named(2, "b"))

	s.commit(named(2, "B"), named(3, "c"))

	changed := l.python(`
table = hudi.HudiTable(location)
since = table.get_timeline().get_completed_commits()[-2].timestamp
options = hudi.HudiReadOptions(hudi_options={"hoodie.read.query.type": "incremental", "hoodie.read.start.timestamp": since})
result = pyarrow.Table.from_batches(table.read(options)).select(["_hoodie_record_key", "name"])`)
	if got := fmt.Sprint(changed.Lines()); got != "[2|B 3|c]" {
		t.Errorf("the changed rows are %s", got)
	}
}
