package clickhousetarget

import (
	"bufio"
	"bytes"
	"errors"
	"flag"
	"fmt"
	"math"
	"math/big"
	"net/url"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/replica/replicatest"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/clickhouse/internal/server"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

var seeds = flag.Uint64("seeds", 2, "how many seeds the model has")

func TestMain(m *testing.M) { testenv.Main(m) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func open(s *testenv.ClickHouse) *Target { return openWith(s, nil) }

func openWith(s *testenv.ClickHouse, layouts *replica.Layouts) *Target {
	return New(server.New(server.Options{
		URL:      url.URL{Scheme: "http", Host: fmt.Sprint("127.0.0.1:", s.Port)},
		User:     testenv.ClickHouseUser,
		Password: testenv.ClickHousePassword,
		Database: "copy",
	}), layouts)
}

func TestReplicasEqualTheirSources(t *testing.T) {
	tier.In(t, tier.Chaos)
	s := testenv.SharedClickHouse(t)
	system := replicatest.System{
		Read: func(t *testing.T, name string) (rows []replicatest.Row) {
			for _, row := range s.MustQuery(t, "SELECT * FROM copy."+server.Quote(name)+" FINAL") {
				rows = append(rows, row)
			}
			return rows
		},
		Steps: 100,
	}

	for seed := range *seeds {
		// Every other seed has layouts.
		layouts := replicatest.Layouts(seed)
		system.Open = func(t *testing.T) replica.Target {
			if seed%2 == 0 {
				return open(s)
			}
			rules, err := replica.NewLayouts(layouts(), CanUse)
			must(t, err)
			return openWith(s, rules)
		}

		for _, system.Mode = range []string{replica.Mirror, replica.SoftDelete, replica.History} {
			t.Run(fmt.Sprint(system.Mode, seed), func(t *testing.T) { replicatest.Run(t, seed, system) })
		}
	}
}

// sample returns a table with a column for each form of RowBinary, a batch with one row, and the canonical texts of that.
func sample(t *testing.T, name string) (*replica.Table, *replica.Batch, []string) {
	named := func(physical connectapi.Type, name string) *connectapi.Builder {
		return connectapi.NewSchema(physical).Name("io.debezium." + name)
	}
	decimal := func(precision string) *connectapi.Builder {
		return connectapi.NewDecimal(2).Parameter("connect.decimal.precision", precision)
	}
	digits := func(text string) connectapi.Decimal {
		n, _ := new(big.Int).SetString(text, 10)
		return connectapi.Decimal{Unscaled: n, Scale: 2}
	}

	of, row, values := &replica.Table{Name: replica.Name{Table: name}, Key: []int{0}}, connectapi.NewStruct("row"), map[string]any{}
	var texts []string
	for i, c := range []struct {
		schema *connectapi.Builder
		value  any
	}{
		{connectapi.NewSchema(connectapi.TypeInt32), int32(-7)},
		{connectapi.NewSchema(connectapi.TypeInt8), int8(math.MinInt8)},
		{connectapi.NewSchema(connectapi.TypeInt64).Parameter("__debezium.source.column.type", "BIGINT UNSIGNED"), int64(-1)},
		{connectapi.NewSchema(connectapi.TypeBoolean), true},
		{connectapi.NewSchema(connectapi.TypeFloat32), float32(-0.1)},
		{connectapi.NewSchema(connectapi.TypeFloat64), math.NaN()},
		{connectapi.NewSchema(connectapi.TypeString), ""},
		{connectapi.NewSchema(connectapi.TypeBytes), []byte("\x00\xff'")},
		{decimal("9"), digits("-999999999")},
		{decimal("18"), digits("128")},
		{decimal("38"), digits("-12345678901234567890123456789012345678")},
		{decimal("65"), digits("12345678901234567890123456789012345678901234567890")},
		{decimal("100"), digits("150")},
		{named(connectapi.TypeInt32, "time.Date"), int32(-1)},
		{named(connectapi.TypeInt64, "time.MicroTimestamp"), int64(-1)},
		{named(connectapi.TypeInt64, "time.NanoTimestamp"), int64(1_700_000_000_000_000_001)},
		{named(connectapi.TypeString, "time.ZonedTimestamp"), "2024-02-29T10:11:12.5+02:00"},
		{named(connectapi.TypeInt64, "time.MicroTime"), int64(-90_000_500_000)},
		{named(connectapi.TypeString, "data.Json"), `{"b": 1, "a": [2]}`},
		{connectapi.NewArray(connectapi.OptionalInt32Schema), []any{int32(1), nil}},
	} {
		if i > 0 {
			c.schema.Optional()
		}
		schema := c.schema.MustBuild()
		column := replica.Column{ID: fmt.Sprint(i), Name: fmt.Sprint("c`", i), Type: table.TypeOf(schema), IsKey: i == 0}
		column.Native, _ = new(Target).ColumnType(column)
		of.Columns, values[column.Name] = append(of.Columns, column), c.value
		row.Field(column.Name, schema)

		v, err := connectapi.Encode(schema, c.value)
		must(t, err)
		texts = append(texts, string(tablescan.AppendValue(nil, column.Type, v)))
	}

	of.Schema = row.MustBuild()
	encoded, err := connectapi.Encode(of.Schema, values)
	must(t, err)
	return of, &replica.Batch{Op: replica.Upsert, Columns: of.Columns, Schema: of.Schema, Rows: [][]byte{encoded.Encoded()}}, texts
}

func TestRowBinaryIsReadAsItWasWritten(t *testing.T) {
	of, batch, want := sample(t, "t")

	data, err := appendRows(nil, batch, nil)

	must(t, err)
	in := bufio.NewReader(bytes.NewReader(data))
	for i, c := range codecsOf(of.Columns) {
		value, err := c.read(in)
		must(t, err)
		if got := string(c.appendCanonical(nil, value)); got != want[i] {
			t.Errorf("%s: got %q, want %q", of.Columns[i].Native, got, want[i])
		}
	}
}

func stepOf(of *replica.Table, revision int64) *replica.Step {
	return &replica.Step{Table: of, State: replica.State{Revision: revision, Data: []byte("{}")}}
}

func TestEachTypeIsStoredAndKeptByAPatch(t *testing.T) {
	tier.In(t, tier.Oracle)
	s, ctx := testenv.SharedClickHouse(t), t.Context()
	target := open(s)
	of, batch, want := sample(t, "types")
	must(t, target.Create(ctx, stepOf(of, 1)))
	patchSchema := connectapi.NewStruct("patch").Field("id", connectapi.Int32Schema).Field("v", connectapi.OptionalBytesSchema).MustBuild()
	large := bytes.Repeat([]byte{0xff}, 300<<10) // more than a query usually has
	row, err := connectapi.Encode(patchSchema, map[string]any{"id": int32(-7), "v": large})
	must(t, err)
	patch := &replica.Batch{
		Op: replica.Patch, Columns: []replica.Column{of.Columns[0], of.Columns[7]}, Schema: patchSchema, Rows: [][]byte{row.Encoded()},
	}

	must(t, target.Write(ctx, stepOf(of, 2), []*replica.Batch{batch}))
	must(t, target.Write(ctx, stepOf(of, 3), []*replica.Batch{patch}))

	var got []string
	must(t, target.CheckColumns(ctx, of, of.Columns))
	must(t, target.Scan(ctx, of, of.Columns, nil, func(row *tablescan.Row) error {
		for i := range row.Len() {
			got = append(got, string(row.Text(i)))
		}
		return nil
	}))
	if want[7] = fmt.Sprintf("%x", large); !slices.Equal(got, want) {
		t.Errorf("got %.60q, want %.60q", got, want)
	}
	printed := s.MustQuery(t, "SELECT * FROM copy.types FINAL")[0]
	for name, want := range map[string]string{"c`8": "-9999999.99", "c`13": "1969-12-31", "c`16": "2024-02-29 08:11:12.500000"} {
		if printed[name] != want {
			t.Errorf("the server prints %s as %q, want %q", name, printed[name], want)
		}
	}
}

func TestChangesBehindTheSinkAreNoticed(t *testing.T) {
	tier.In(t, tier.Oracle)
	s, ctx := testenv.SharedClickHouse(t), t.Context()
	target := open(s)
	of, batch, _ := sample(t, "altered")
	write := func(revision int64) error { return target.Write(ctx, stepOf(of, revision), []*replica.Batch{batch}) }
	must(t, target.Create(ctx, stepOf(of, 1)))

	if err := write(1); !errors.Is(err, replica.ErrConflict) {
		t.Errorf("with an old revision: %v", err)
	}
	s.MustQuery(t, "ALTER TABLE copy.altered MODIFY COLUMN `c\\`4` Nullable(Int32)")
	if err := write(2); !table.IsRejection(err) {
		t.Errorf("with another type of the same size: %v", err)
	}
	if err := target.CheckColumns(ctx, of, of.Columns); !errors.Is(err, tablescan.ErrAltered) {
		t.Errorf("the check of the columns: %v", err)
	}
	s.MustQuery(t, "DROP TABLE copy.altered")
	if err := write(2); !errors.Is(err, replica.ErrNeedsLoad) {
		t.Errorf("without the table: %v", err)
	}
}

func TestTablesSyncTheirInsertsToDisk(t *testing.T) {
	tier.In(t, tier.Full)
	s := testenv.SharedClickHouse(t)
	of, _, _ := sample(t, "synced")
	target := open(s)

	must(t, target.Create(t.Context(), stepOf(of, 1)))

	for _, name := range []string{nameOf(of), statesTable} {
		engine, err := target.client.Query(t.Context(), "SELECT engine_full FROM system.tables WHERE "+target.isTable("name", name))
		if err != nil || len(engine) != 1 || !strings.Contains(engine[0][0], "fsync_after_insert = 1") {
			t.Errorf("table %s has the engine %v: %v", name, engine, err)
		}
	}
}

func TestIndexesOfUsersSurviveAResync(t *testing.T) {
	tier.In(t, tier.Oracle)
	s, ctx := testenv.SharedClickHouse(t), t.Context()
	target := open(s)
	of, _, _ := sample(t, "indexed")
	must(t, target.Create(ctx, stepOf(of, 1)))
	s.MustQuery(t, "ALTER TABLE copy.indexed ADD INDEX kept `c\\`1` TYPE set(10), ADD INDEX gone `c\\`2` TYPE minmax")
	narrower := &replica.Table{Name: of.Name, Columns: of.Columns[:2], Key: of.Key, IsStaged: true}

	must(t, target.Stage(ctx, stepOf(narrower, 2)))
	must(t, target.Swap(ctx, stepOf(narrower, 3)))

	got := s.MustQuery(t, "SELECT name FROM system.data_skipping_indices WHERE table = 'indexed'")
	if len(got) != 1 || got[0]["name"] != "kept" {
		t.Errorf("the indexes are %v", got)
	}
}

func TestAnInterruptedSwapOfNamesGoesOn(t *testing.T) {
	column := func(id, name string) *replica.Column { return &replica.Column{ID: id, Name: name, Native: "String"} }
	alterations := []replica.Alteration{{From: column("1", "a"), To: column("1", "b")}, {From: column("2", "b"), To: column("2", "a")}}

	for names, want := range map[[2]string][]string{
		{"_penstock_1", "b"}: {"RENAME COLUMN IF EXISTS `b` TO `_penstock_2`", "RENAME COLUMN IF EXISTS `_penstock_1` TO `b`", "RENAME COLUMN IF EXISTS `_penstock_2` TO `a`"},
		{"b", "_penstock_2"}: {"RENAME COLUMN IF EXISTS `_penstock_2` TO `a`"},
		{"b", "a"}:           nil,
	} {
		got, err := commandsFor(alterations, []replica.Column{*column("1", names[0]), *column("2", names[1])}, nil)

		if err != nil || !slices.Equal(got, want) {
			t.Errorf("from %v: got %q, %v", names, got, err)
		}
	}
}
