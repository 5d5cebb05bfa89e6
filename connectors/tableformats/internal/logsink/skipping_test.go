package logsink_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func decimalWith(precision string) *connectapi.Schema {
	return connectapi.NewDecimal(2).Parameter("connect.decimal.precision", precision).MustBuild()
}

func cents(digits string) connectapi.Decimal {
	unscaled, _ := new(big.Int).SetString(digits, 10)
	return connectapi.Decimal{Unscaled: unscaled, Scale: 2}
}

const noBounds = "null null"

// boundCases are the columns of a file with two rows. bounds are those in its statistics, and filters select each row in SQL.
var boundCases = []struct {
	schema    *connectapi.Schema
	low, high any
	bounds    string
	filters   [2]string
}{
	{
		datetime, int64(-1), int64(1_000_001), `"1969-12-31T23:59:59.999" "1970-01-01T00:00:01.001"`,
		[2]string{"<= TIMESTAMP_NTZ '1969-12-31 23:59:59.999999'", ">= TIMESTAMP_NTZ '1970-01-01 00:00:01.000001'"},
	},
	{
		datetime, int64(-62135596800_000_000), int64(0), `"0001-01-01T00:00:00.000" "1970-01-01T00:00:00.000"`,
		[2]string{"= TIMESTAMP_NTZ '0001-01-01 00:00:00'", "= TIMESTAMP_NTZ '1970-01-01 00:00:00'"},
	},
	{
		datetime, int64(0), int64(253402300799_999_999), noBounds,
		[2]string{"= TIMESTAMP_NTZ '1970-01-01 00:00:00'", "= TIMESTAMP_NTZ '9999-12-31 23:59:59.999999'"},
	},
	{decimalWith("6"), cents("-5"), cents("1250"), "-0.05 12.50", [2]string{"< 0", "> 12"}},
	{
		decimalWith("18"), cents("-900719925474099301"), cents("900719925474099301"), "-9007199254740993.01 9007199254740993.01",
		[2]string{"= CAST('-9007199254740993.01' AS DECIMAL(18,2))", "= CAST('9007199254740993.01' AS DECIMAL(18,2))"},
	},
	{
		decimalWith("38"), cents("-1"), cents("12345678901234567000000000000000000001"), "-0.01 123456789012345670000000000000000000.01",
		[2]string{"< 0", "= CAST('123456789012345670000000000000000000.01' AS DECIMAL(38,2))"},
	},
	{
		connectapi.Float32Schema, float32(-0.1), float32(0.1), "-0.10000000149011612 0.10000000149011612",
		[2]string{"<= CAST(-0.1 AS FLOAT)", ">= CAST(0.1 AS FLOAT)"},
	},
	{connectapi.Float64Schema, 0.0, 1e300, "-0 1e+300", [2]string{"= 0", "> 1e299"}},
	{connectapi.Float64Schema, 1.5, math.NaN(), noBounds, [2]string{"= 1.5", "> 2"}},
	{connectapi.Float64Schema, math.Inf(-1), 1.5, noBounds, [2]string{"< 0", "= 1.5"}},
}

// writeBoundCases writes the rows 0 and 1 into one file, with the columns c0, c1 and so on.
func (l *lake) writeBoundCases() {
	var low, high []any
	for i, c := range boundCases {
		low, high = append(low, fmt.Sprint("c", i), c.schema, c.low), append(high, fmt.Sprint("c", i), c.schema, c.high)
	}
	l.start().commit(upsert(0, low...), upsert(1, high...))
}

// selectBoundCases returns a query for each filter of boundCases, and their rows.
func selectBoundCases(from string) (queries, want []string) {
	for i, c := range boundCases {
		for id, filter := range c.filters {
			queries = append(queries, fmt.Sprintf("SELECT 'c%d' AS name, CAST(id AS STRING) AS v FROM %s WHERE c%[1]d %[3]s", i, from, filter))
			want = append(want, fmt.Sprintf("c%d|%d", i, id))
		}
	}
	return queries, want
}

// boundsIn returns the lower and the upper bound that the only file of a table has for a column, as JSON.
func (l *lake) boundsIn(folder, column string) string {
	v, err := l.warehouse().Table(folder).Load(l.Context())
	must(l, err)
	var stats struct{ MinValues, MaxValues map[string]json.RawMessage }
	for _, f := range v.Files {
		must(l, json.Unmarshal([]byte(f.Stats), &stats))
	}
	return fmt.Sprintf("%s %s", stats.MinValues[column], stats.MaxValues[column])
}

func TestDeltaBoundsIncludeAllValues(t *testing.T) {
	l := newLake(t, plainDelta)

	l.writeBoundCases()

	for i, c := range boundCases {
		if got := l.boundsIn(topic, fmt.Sprint("c", i)); got != c.bounds {
			t.Errorf("%v and %v have the bounds %s, want %s", c.low, c.high, got, c.bounds)
		}
	}
}

// openWide returns the replica shop.wide with the key c0 and 39 more columns. It is sorted by the month of c35, a timestamp.
func (l *lake) openWide() deltaReplica {
	r := l.openReplica()
	r.table = &replica.Table{Name: replica.Name{Namespace: "shop", Table: "wide"}, Key: []int{0}}
	for i := range 40 {
		name := fmt.Sprint("c", i)
		r.table.Columns = append(r.table.Columns, replica.Column{ID: name, Name: name, Type: table.TypeOf(connectapi.Int64Schema), IsKey: i == 0})
	}
	r.table.Columns[35].Type = table.TypeOf(datetime)
	month, err := tablestream.ParseLayoutField("month(c35)")
	must(l, err)
	r.table.Arrangement.SortBy = []tablestream.LayoutField{month}

	must(l, r.write(1))
	return r
}

// appendWide commits a row that has a number in all columns.
func (r deltaReplica) appendWide(revision, n int64) {
	var row []byte
	for range r.table.Columns {
		row = connectapi.AppendInt(row, n)
	}
	must(r, r.target.Write(r.Context(), r.step(revision), []*replica.Batch{{Op: replica.Append, Columns: r.table.Columns, Rows: [][]byte{row}}}))
}

func TestTheColumnsOfADeltaLayoutAlwaysHaveBounds(t *testing.T) {
	l := newLake(t, plainDelta)

	l.openWide().appendWide(2, 1000)

	for column, want := range map[string]string{
		"c31": "1000 1000", "c32": noBounds, "c35": `"1970-01-01T00:00:00.001" "1970-01-01T00:00:00.001"`,
	} {
		if got := l.boundsIn("shop/wide", column); got != want {
			t.Errorf("column %s has the bounds %s, want %s", column, got, want)
		}
	}
	if commit, err := os.ReadFile(l.commitPath("shop/wide", 1)); !strings.Contains(string(commit), `"delta.dataSkippingNumIndexedCols":"36"`) {
		t.Errorf("the commit has %s: %v", commit, err)
	}
}

func TestPythonFindsTheRowsAtDeltaBounds(t *testing.T) {
	tier.In(t, tier.Oracle)
	testenv.Need(t, "lake-readers")
	l := newLake(t, plainDelta)
	l.writeBoundCases()
	queries, want := selectBoundCases("t")

	query := strings.ReplaceAll(strings.Join(queries, " UNION ALL "), "TIMESTAMP_NTZ", "TIMESTAMP(6)")
	inSQL := l.python(fmt.Sprintf(`
builder = deltalake.QueryBuilder().register("t", deltalake.DeltaTable(location))
result = pyarrow.table(builder.execute(%q).read_all())`, query))
	inArrow := l.python(`
import pyarrow.compute, pyarrow.dataset
dataset = deltalake.DeltaTable(location).to_pyarrow_dataset()
whole, field = dataset.to_table(), pyarrow.dataset.field
missed = [name for name in whole.column_names for value in whole[name]
          if value.as_py() == value.as_py() and dataset.count_rows(filter=field(name) == value) == 0]
read = [name for name in ("c0", "c3", "c6") if list(dataset.get_fragments(field(name) > pyarrow.compute.max(whole[name])))]
result = pyarrow.table({"missed": [" ".join(missed)], "read": [" ".join(read)]})`)

	if slices.Sort(want); !slices.Equal(inSQL.Lines(), want) {
		t.Errorf("SQL finds %q, want %q", inSQL.Lines(), want)
	}
	if got := inArrow.Lines()[0]; got != "|c0" { // the upper bound of a timestamp is rounded up
		t.Errorf("pyarrow misses rows by these columns, and skips no file by those: %s", got)
	}
}

// writeOldDates writes a row with times that differ between the Julian and the Gregorian calendar, and returns it as Spark prints it.
func (l *lake) writeOldDates() string {
	day := time.Date(1, time.January, 1, 0, 0, 0, 0, time.UTC)
	l.start().commit(upsert(1, "day", connectapi.NewDate().MustBuild(), day, "at", zonedTimestamp, "1500-03-01T10:00:00Z"))
	return "0001-01-01|1500-03-01 10:00:00"
}

// Spark takes long to start, so one query reads all tables.
func TestSparkReadsDeltaWithOldDatesBoundsAndALargeResync(t *testing.T) {
	tier.In(t, tier.Oracle)
	t.Parallel()
	pathOf := func(l *lake, folder string) string { return "delta.`" + filepath.Join(l.folder, folder) + "`" }

	bounded := newLake(t, plainDelta)
	bounded.writeBoundCases()
	queries, want := selectBoundCases(pathOf(bounded, topic))
	expect := func(selection, from, row string) {
		queries, want = append(queries, "SELECT "+selection+" FROM "+from), append(want, row)
	}

	dated := newLake(t, plainDelta)
	expect("string(day), string(at)", pathOf(dated, topic), dated.writeOldDates())

	// Spark would fail if it did not skip the file that is removed here.
	l := newLake(t, plainDelta)
	wide := l.openWide()
	wide.appendWide(2, 1)
	must(t, os.Remove(wide.glob("*.parquet")[0]))
	wide.appendWide(3, 5_000_000)
	expect("'wide', string(c0)", pathOf(l, "shop/wide")+" WHERE c35 > TIMESTAMP_NTZ '1970-01-01 00:00:01'", "wide|5000000")

	l.beginResync().stageFiles(0, 11_000, strings.Repeat(" ", 2000))
	expect("'resync', string(id)", pathOf(l, "shop/orders"), "resync|1")

	expect("'upgraded', string(id)", pathOf(upgradeInALargeResync(t), "shop/orders"), "upgraded|1")

	got, err := testenv.SparkWith(t, "delta", strings.Join(queries, " UNION ALL "))

	if slices.Sort(want); err != nil || !slices.Equal(got, want) {
		t.Errorf("Spark reads %q, want %q: %.3000v", got, want, err)
	}
}

// upgradeInALargeResync returns a lake in which the sink has made one commit after a state of the first format that is too
// long for Spark.
func upgradeInALargeResync(t *testing.T) *lake {
	l := newLake(t, plainDelta)
	must(t, os.CopyFS(l.folder, os.DirFS("testdata/delta-1-resync")))
	last := l.commitPath("shop/orders", 4)
	text, err := os.ReadFile(last)
	must(t, err)

	const stats = `\"stats\":\"`
	long := strings.Replace(string(text), stats, stats+strings.Repeat(" ", 21_000_000), 1)
	must(t, errors.Join(os.WriteFile(last, []byte(long), 0o600), l.openReplica().write(6)))
	return l
}

func TestSparkReadsOldDatesInHudi(t *testing.T) {
	tier.In(t, tier.Oracle)
	t.Parallel()
	l := newLake(t, plainHudi)
	want := l.writeOldDates()

	got, err := testenv.SparkWith(t, "hudi", "CREATE TEMPORARY VIEW t USING hudi OPTIONS (path '"+filepath.Join(l.folder, topic)+"')",
		"SELECT string(day), string(at) FROM t")

	if err != nil || !slices.Equal(got, []string{want}) {
		t.Errorf("Spark reads %q, want %s: %.3000v", got, want, err)
	}
}
