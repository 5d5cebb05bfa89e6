package sqltarget

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// randomColumn makes the values of a column from random numbers.
type randomColumn struct {
	schema *connectapi.Builder
	value  func(n int64) any
}

func randomColumns() []randomColumn {
	of := connectapi.NewSchema
	decimal := func(precision, scale int) randomColumn {
		schema := connectapi.NewDecimal(scale).Parameter("connect.decimal.precision", fmt.Sprint(precision))
		return randomColumn{schema, func(n int64) any {
			return binary.BigEndian.AppendUint64(nil, uint64(n%int64(math.Pow10(precision))))
		}}
	}

	return []randomColumn{
		decimal(15, 2), decimal(15, 15), decimal(9, 0), decimal(18, 5),
		{of(connectapi.TypeBoolean), func(n int64) any { return n < 0 }},
		{of(connectapi.TypeInt16), func(n int64) any { return int16(n) }},
		{of(connectapi.TypeInt32), func(n int64) any { return int32(n) }},
		{of(connectapi.TypeInt64), func(n int64) any { return n }},
		{of(connectapi.TypeFloat32), func(n int64) any { return float32(n) / 7 }},
		{of(connectapi.TypeFloat64), func(n int64) any { return float64(n) / 7 }},
		{of(connectapi.TypeString), func(n int64) any { return []string{"", "007", "Größe ", "1e3"}[n&3] }},
		{of(connectapi.TypeBytes), func(n int64) any { return make([]byte, n&3) }},
		{of(connectapi.TypeInt32).Name("io.debezium.time.Date"), func(n int64) any { return int32(n % 143_000) }}, // a few are before 1583
		{of(connectapi.TypeInt64).Name("io.debezium.time.Timestamp"), func(n int64) any { return n % 1e13 }},
		{of(connectapi.TypeInt64).Name("io.debezium.time.MicroTimestamp"), func(n int64) any { return n % 1e16 }},
		{of(connectapi.TypeString).Name("io.debezium.time.ZonedTimestamp"), func(n int64) any {
			return time.UnixMicro(n % 1e16).UTC().Format("2006-01-02T15:04:05.000000Z")
		}},
	}
}

// beginRandomLoad creates a table with a key and randomColumns.
func beginRandomLoad(t *testing.T, db *database, name string) *rangeLoad {
	l := &rangeLoad{firstLoad: newFirstLoad(db)}
	l.target, l.table.Name.Table = l.newTask(t), name

	schema := connectapi.NewStruct("").Field("id", integer)
	for i, random := range randomColumns() {
		c := replica.Column{ID: fmt.Sprint(i + 2), Name: fmt.Sprint("c", i), Type: table.TypeOf(random.schema.Optional().MustBuild())}
		c.Native, _ = l.target.ColumnType(c)
		l.table.Columns = append(l.table.Columns, c)
		schema.Field(c.Name, c.Type.Schema)
	}

	l.table.Schema = schema.MustBuild()
	must(t, l.target.Create(t.Context(), l.stepTo(takesRanges, l.table)))
	return l
}

// randomRows returns the same hundred rows in both formats.
func randomRows(t *testing.T, random *rand.Rand, of *replica.Table, firstID int64) (*replica.Batch, *columns.Batch) {
	rows := &replica.Batch{Op: replica.Append, Columns: of.Columns, Schema: of.Schema}
	vectors, makers := &columns.Batch{}, randomColumns()
	for _, c := range of.Columns {
		vectors.Vectors = append(vectors.Vectors, columns.NewVector(c.Type, false))
	}

	for id := firstID; id < firstID+100; id++ {
		row := connectapi.AppendInt(nil, id)
		for i, c := range of.Columns[1:] {
			var value any
			if random.IntN(10) > 0 {
				value = makers[i].value(int64(random.Uint64()) >> random.IntN(64))
			}
			encoded, err := connectapi.Encode(c.Type.Schema, value)
			must(t, err)
			row, err = connectapi.AppendNested(row, encoded)
			must(t, err)
		}

		if _, isUsual := vectors.AddRow(row); !isUsual {
			t.Fatalf("the vectors have refused the row %x", row)
		}
		rows.Rows = append(rows.Rows, row)
	}
	return rows, vectors
}

func TestLoadedVectorsAndRowsAreStoredLikeChanges(t *testing.T) {
	seed := testenv.Seed(t)
	onEach(t, func(t *testing.T, db *database) {
		random := rand.New(rand.NewPCG(seed, 0))
		changed, loaded := beginRandomLoad(t, db, "changed"), beginRandomLoad(t, db, "loaded")
		changed.end(t)
		w := loaded.beginRange(t, loaded.table, 0)

		for piece := range int64(40) {
			rows, vectors := randomRows(t, random, loaded.table, 100*piece)
			if piece%4 == 0 {
				must(t, w.Add(t.Context(), 0, rows))
			} else {
				must(t, w.(replica.ColumnWriter).AddColumns(t.Context(), 0, vectors))
			}
			rows.Op = replica.Upsert
			must(t, changed.target.Write(t.Context(), changed.stepTo(takesNoRanges, changed.table), []*replica.Batch{rows}))
		}
		must(t, endRange(t, w, 0))

		loaded.Expect("SELECT count(*) FROM loaded", "4000")
		loaded.Expect("SELECT * FROM loaded EXCEPT SELECT * FROM changed LIMIT 1", "")
	}, sqldb.PostgreSQL, sqldb.SQLite)
}

func TestARangeInSQLiteReplacesTheRowsOfAnEarlierAttempt(t *testing.T) {
	l := beginRandomLoad(t, newDatabase(t, sqldb.SQLite), "t")
	l.MustExec("INSERT INTO t (id, c10) VALUES (20, 'earlier'), (50, 'earlier'), (99, 'earlier')")
	rows, _ := randomRows(t, rand.New(rand.NewPCG(1, 0)), l.table, 0)
	w := l.beginRange(t, l.table, 0)

	must(t, w.Add(t.Context(), 0, rows))
	must(t, endRange(t, w, 0))

	l.Expect("SELECT count(*), sum(c10 IS 'earlier') FROM t", "100,0")
}

func TestARangeInSQLiteFiresAUsersTriggerForEachRow(t *testing.T) {
	l := beginRandomLoad(t, newDatabase(t, sqldb.SQLite), "t")
	l.MustExec(`CREATE TABLE totals (name TEXT PRIMARY KEY, n INT);
		CREATE TRIGGER counts AFTER INSERT ON T BEGIN
			INSERT OR IGNORE INTO totals VALUES ('t', 0);
			UPDATE totals SET n = n + 1;
		END`)
	rows, _ := randomRows(t, rand.New(rand.NewPCG(1, 0)), l.table, 0)
	w := l.beginRange(t, l.table, 0)

	must(t, w.Add(t.Context(), 0, rows))
	must(t, endRange(t, w, 0))

	l.Expect("SELECT n FROM totals", "100")
}
