package searchtarget

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"math"
	"math/big"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/replica/replicatest"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

var (
	seeds      = flag.Uint64("seeds", 1, "how many seeds the model runs with in each mode")
	steps      = flag.Int("steps", 60, "how many changes the model makes with each seed")
	opensearch = flag.Bool("opensearch", false, "whether the server is an OpenSearch")

	startedOpenSearch *testenv.Elasticsearch
)

func TestMain(m *testing.M) { testenv.Main(m) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func server(t *testing.T) *testenv.Elasticsearch {
	t.Helper()
	if !*opensearch {
		return testenv.SharedElasticsearch(t)
	}
	if startedOpenSearch == nil {
		var err error
		startedOpenSearch, err = testenv.StartOpenSearch()
		must(t, err)
	}
	return startedOpenSearch
}

func connect(t *testing.T, address string) *Target {
	t.Helper()
	u, err := url.Parse(address)
	must(t, err)
	client, err := cluster.NewClient(cluster.Options{
		URLs:        []*url.URL{u},
		Connections: 3,
		DialTimeout: time.Minute,
		ReadTimeout: time.Minute,
		MaxRetries:  5,
		Backoff:     time.Millisecond,
	})
	must(t, err)
	t.Cleanup(client.Close)
	return New(client, Options{BulkItems: 4, BulkBytes: 1 << 20, InFlight: 2})
}

// ask sends a request that must succeed.
func ask(t *testing.T, method, path, body string) []byte {
	t.Helper()
	status, reply, err := server(t).Do(method, path, body)
	if err != nil || status >= http.StatusMultipleChoices {
		t.Fatalf("%s %s: %d %s %v", method, path, status, reply, err)
	}
	return reply
}

// read returns the documents that match a query, by their ids. Strings lose their quotes, and other values are JSON.
func read(t *testing.T, name, query string) map[string]replicatest.Row {
	t.Helper()
	ask(t, "POST", "/"+url.PathEscape(name)+"/_refresh", "")
	var p struct{ Hits struct{ Hits []hit } }
	must(t, json.Unmarshal(ask(t, "POST", "/"+url.PathEscape(name)+"/_search?size=10000", query), &p))

	rows := map[string]replicatest.Row{}
	for _, h := range p.Hits.Hits {
		if rows[h.ID] != nil {
			t.Fatalf("%s has document %s twice", name, h.ID)
		}
		rows[h.ID] = replicatest.Row{}
		for field, value := range h.Source {
			text := string(value)
			if value[0] == '"' {
				must(t, json.Unmarshal(value, &text))
			}
			if string(value) != "null" {
				rows[h.ID][field] = text
			}
		}
	}
	return rows
}

func expectIDs(t *testing.T, name string, want ...string) {
	t.Helper()
	if got := slices.Sorted(maps.Keys(read(t, name, ""))); !slices.Equal(got, want) {
		t.Fatalf("%s has the documents %q, want %q", name, got, want)
	}
}

func TestReplicasEqualTheirSources(t *testing.T) {
	tier.In(t, tier.Full)
	for seed := range *seeds {
		for _, mode := range []string{replica.Mirror, replica.SoftDelete, replica.History} {
			t.Run(fmt.Sprint(mode, seed), func(t *testing.T) {
				replicatest.Run(t, seed, replicatest.System{
					Mode:  mode,
					Steps: *steps,
					Open:  func(t *testing.T) replica.Target { return connect(t, server(t).URL) },
					Read: func(t *testing.T, name string) []replicatest.Row {
						return slices.Collect(maps.Values(read(t, name, "")))
					},
				})

				made, err := connect(t, server(t).URL).resolve(t.Context(), fmt.Sprintf("%c%d_t*", mode[0], seed))
				must(t, err)
				for name := range made { // many seeds would reach the limit of shards
					ask(t, "DELETE", "/"+name, "")
				}
			})
		}
	}
}

// fixture is a table whose steps a test makes itself. Its first column is the key.
type fixture struct {
	*Target
	t        *testing.T
	table    replica.Table
	revision int64
}

func newFixture(t *testing.T, name string, schemas ...*connectapi.Schema) *fixture {
	f := &fixture{Target: connect(t, server(t).URL), t: t}
	f.table = replica.Table{Name: f.TableName(replica.Name{Table: name}), Key: []int{0}}
	for i, s := range schemas {
		c := replica.Column{ID: fmt.Sprint(i), Name: fmt.Sprint("c", i), Type: table.TypeOf(s), IsKey: i == 0}
		c.Native, _ = f.ColumnType(c)
		f.table.Columns = append(f.table.Columns, c)
	}
	return f
}

func (f *fixture) next() *replica.Step {
	f.revision++
	return &replica.Step{Table: &f.table, State: replica.State{Revision: f.revision, Data: []byte(`{"a":1}`)}}
}

// write writes rows with as many of the first columns as they have values.
func (f *fixture) write(op replica.Op, rows ...[]any) error {
	b := &replica.Batch{Op: op, Columns: f.table.Columns[:len(rows[0])]}
	for _, values := range rows {
		var row []byte
		for i, value := range values {
			v, err := connectapi.Encode(b.Columns[i].Type.Schema, value)
			must(f.t, err)
			row, err = connectapi.AppendNested(row, v)
			must(f.t, err)
		}
		b.Rows = append(b.Rows, row)
	}

	err := f.Write(f.t.Context(), f.next(), []*replica.Batch{b})
	if err != nil {
		f.revision--
	}
	return err
}

// stageRow makes a staging table with one row.
func (f *fixture) stageRow(values ...any) {
	f.table.IsStaged = true
	must(f.t, f.Stage(f.t.Context(), f.next()))
	must(f.t, f.write(replica.Append, values))
	f.table.IsStaged = false
}

func logical(physical connectapi.Type, name string) *connectapi.Schema {
	return connectapi.NewSchema(physical).Name("io.debezium." + name).MustBuild()
}

func TestExtremeValuesAreExactAlsoAfterAPatch(t *testing.T) {
	tier.In(t, tier.Full)
	const text, long, bytes = connectapi.TypeString, connectapi.TypeInt64, connectapi.TypeBytes
	decimal := func(digits string, scale int) connectapi.Decimal {
		n, _ := new(big.Int).SetString(digits, 10)
		return connectapi.Decimal{Unscaled: n, Scale: scale}
	}
	nines := func(n int) string { return strings.Repeat("9", n) }
	unsigned := connectapi.NewSchema(long).Parameter("__debezium.source.column.type", "BIGINT UNSIGNED").MustBuild()
	bits := connectapi.NewSchema(bytes).Name("io.debezium.data.Bits").Parameter("length", "10").MustBuild()
	cases := []struct {
		schema *connectapi.Schema
		value  any
		want   string
	}{
		{connectapi.Int64Schema, int64(math.MinInt64), "-9223372036854775808"},
		{connectapi.BooleanSchema, true, "true"},
		{unsigned, int64(-1), "18446744073709551615"},
		{connectapi.NewDecimal(30).MustBuild(), decimal("-"+nines(65), 30), "-" + nines(35) + "." + nines(30)},
		{connectapi.NewDecimal(0).MustBuild(), decimal(nines(1500), 0), nines(1500)},
		{connectapi.Float32Schema, float32(0.1), "0.1"},
		{connectapi.Float32Schema, float32(math.Inf(-1)), "-Infinity"},
		{connectapi.Float64Schema, math.NaN(), "NaN"},
		{connectapi.Float64Schema, math.MaxFloat64, "1.7976931348623157e+308"},
		{connectapi.BytesSchema, []byte{0, 255}, "AP8="},
		{connectapi.BytesSchema, []byte{}, ""},
		{bits, []byte{1, 2}, "1000000001"},
		{connectapi.StringSchema, "\x00\n😀" + nines(100_000), "\x00\n😀" + nines(100_000)},
		{logical(text, "data.Enum"), strings.Repeat("😀", 9000), strings.Repeat("😀", 9000)},
		{logical(text, "data.Json"), `{"": 1e999, "a.": [1, {}]}`, `{"": 1e999, "a.": [1, {}]}`},
		{logical(connectapi.TypeInt32, "time.Date"), int32(-719162), "0001-01-01"},
		{logical(text, "time.IsoDate"), "-4712-01-01Z", "-4712-01-01"},
		{logical(text, "time.IsoDate"), "+5874897-12-31Z", "+5874897-12-31"},
		{logical(long, "time.MicroTimestamp"), int64(253402300799999999), "9999-12-31T23:59:59.999999"},
		{logical(text, "time.ZonedTimestamp"), "infinity", "infinity"},
		{logical(text, "time.ZonedTimestamp"), "2024-02-29T10:00:00.000001+01:00", "2024-02-29T09:00:00.000001Z"},
		{logical(long, "time.MicroTime"), int64(-3020399000000), "-838:59:59"},
		{logical(text, "time.Interval"), "P1Y2M3DT4H5M6.5S", "P1Y2M3DT4H5M6.5S"},
		{connectapi.NewArray(connectapi.OptionalFloat64Schema).MustBuild(), []any{1.5, nil, math.Inf(1)}, `[1.5,null,"Infinity"]`},
		{connectapi.NewMap(connectapi.StringSchema, connectapi.StringSchema).MustBuild(), map[string]any{".": "a"}, `{".":"a"}`},
	}
	schemas, row := []*connectapi.Schema{connectapi.Int64Schema, connectapi.StringSchema}, []any{int64(1), "inserted"}
	for _, c := range cases {
		schemas, row = append(schemas, c.schema), append(row, c.value)
	}
	f := newFixture(t, "types", schemas...)
	must(t, f.Create(t.Context(), f.next()))

	for _, write := range []struct {
		op     replica.Op
		values []any
	}{{replica.Append, row}, {replica.Patch, []any{int64(1), "patched"}}} {
		must(t, f.write(write.op, write.values))

		got := read(t, "types", `{"query":{"term":{"c4.keyword":"18446744073709551615"}}}`)["1"]
		if got["c1"] != write.values[1] {
			t.Errorf("the row is %q, want %q", got["c1"], write.values[1])
		}
		for i, c := range cases {
			value, exists := got[fmt.Sprint("c", i+2)]
			if value = strings.Replace(value, "E308", "e+308", 1); !exists || value != c.want { // Java's form of the same number
				t.Errorf("%s %s: got %.80q, want %.80q", got["c1"], c.schema, value, c.want)
			}
		}
	}
}

func TestDifferentKeysGetDifferentIDs(t *testing.T) {
	tier.In(t, tier.Full)
	const hashOfEmpty = "sha256:e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
	long := strings.Repeat("é", 300)
	for name, rows := range map[string][][]any{
		"single": {{""}, {hashOfEmpty}, {"a"}, {"A"}, {long}, {long + "a"}, {"\xff"}, {"\xfe"}, {"\"\n"}},
		"double": {{"a|", "b"}, {"a", "|b"}, {`a\`, "|b"}, {"", ""}},
	} {
		f := newFixture(t, name, connectapi.StringSchema, connectapi.StringSchema)
		f.table.Key = []int{0, 1}[:len(rows[0])]
		must(t, f.Create(t.Context(), f.next()))

		must(t, f.write(replica.Upsert, rows...))
		if got := read(t, name, ""); len(got) != len(rows) {
			t.Errorf("%d keys have made the documents %q", len(rows), got)
		}

		must(t, f.write(replica.Delete, rows...))
		must(t, f.write(replica.Delete, rows...))
		expectIDs(t, name)
	}
}

func TestServerTakesOddNames(t *testing.T) {
	tier.In(t, tier.Full)
	columns := append([]string{"_id", "_source", "_doc_count", "a", "a.b", ".", " ", "properties", "é*"}, internalFields...)
	for _, name := range []string{"_Größe a+b%/#*", "..", StateIndex, strings.Repeat("x", maxTableBytes)} {
		f := newFixture(t, name, slices.Repeat([]*connectapi.Schema{connectapi.StringSchema}, len(columns))...)
		for i, column := range columns {
			f.table.Columns[i].Name = f.ColumnName(column)
		}

		must(t, f.Create(t.Context(), f.next()))
		f.stageRow(slices.Repeat([]any{"1"}, len(columns))...)
		must(t, f.Swap(t.Context(), f.next()))

		if got := read(t, f.table.Name.Table, "")["1"]; len(got) != len(columns) {
			t.Errorf("table %s has the row %v", name, got)
		}
	}
}

func TestDeletedIndexIsNoticedAndNotCreated(t *testing.T) {
	tier.In(t, tier.Full)
	f := newFixture(t, "deleted", connectapi.StringSchema)
	must(t, f.Create(t.Context(), f.next()))
	index, err := f.resolveOwn(t.Context(), "deleted")
	must(t, err)

	ask(t, "DELETE", "/"+index, "")

	for _, f.table.IsStaged = range []bool{true, false} {
		for _, op := range []replica.Op{replica.Upsert, replica.Patch, replica.Delete} {
			if err := f.write(op, []any{"1"}); !errors.Is(err, replica.ErrNeedsLoad) {
				t.Errorf("operation %d: got %v, want a load", op, err)
			}
		}
		must(t, f.Write(t.Context(), f.next(), nil))
	}
	if exists, state, err := f.Inspect(t.Context(), f.table.Name); exists || state.Revision != f.revision || err != nil {
		t.Errorf("got %v, %+v, %v, want a state without a table", exists, state, err)
	}

	ask(t, "PUT", "/deleted/_doc/1", "{}")
	if exists, state, err := f.Inspect(t.Context(), f.table.Name); !exists || state.Revision != 0 || err != nil {
		t.Errorf("got %v, %+v, %v, want the table of somebody else", exists, state, err)
	}
	f.revision = 0
	f.stageRow("2")
	must(t, f.Swap(t.Context(), f.next()))
	expectIDs(t, "deleted", "2")
}

func TestAliasesAndSettingsOfUsersSurvive(t *testing.T) {
	tier.In(t, tier.Full)
	ask(t, "PUT", "/adopted", `{"settings":{"refresh_interval":"7s"},"aliases":{"twos":{"filter":{"term":{"c0":"2"}}}}}`)
	ask(t, "PUT", "/adopted/_doc/old", "{}")
	f := newFixture(t, "adopted", connectapi.StringSchema)

	f.stageRow("1")
	expectIDs(t, "adopted*", "old")
	must(t, f.Swap(t.Context(), f.next()))
	expectIDs(t, "adopted*", "1")
	must(t, f.Truncate(t.Context(), f.next()))
	must(t, f.write(replica.Upsert, []any{"2"}, []any{"3"}))

	expectIDs(t, "adopted", "2", "3")
	expectIDs(t, "twos", "2")
	settings := string(ask(t, "GET", "/adopted*/_settings?expand_wildcards=all", ""))
	if strings.Count(settings, `"uuid"`) != 1 || !strings.Contains(settings, `"7s"`) || strings.Contains(settings, `"hidden":"true"`) {
		t.Errorf("got %s, want one visible index with the user's setting", settings)
	}
}

func TestAdoptedAliasLeavesItsIndex(t *testing.T) {
	tier.In(t, tier.Full)
	ask(t, "PUT", "/theirs", `{"aliases":{"taken":{}}}`)
	ask(t, "PUT", "/theirs/_doc/old", "{}")
	f := newFixture(t, "taken", connectapi.StringSchema)

	f.stageRow("1")
	must(t, f.Swap(t.Context(), f.next()))

	expectIDs(t, "taken", "1")
	expectIDs(t, "theirs", "old")
}

func TestPastRowsFollowRenamedColumnsAndTables(t *testing.T) {
	tier.In(t, tier.Full)
	f := newFixture(t, "past", connectapi.Int64Schema, connectapi.StringSchema, connectapi.BooleanSchema, connectapi.Int64Schema)
	f.options.BulkItems, f.table.Columns[2].Role, f.table.Columns[3].Role = 1000, replica.RoleDeleted, replica.RoleGeneration
	must(t, f.Create(t.Context(), f.next()))
	var rows [][]any
	for i := range int64(250) { // more than a page
		rows = append(rows, []any{i, "text", false, i % 2})
	}
	must(t, f.write(replica.Append, rows...))
	from := f.table
	f.table.Columns = slices.Clone(from.Columns)
	f.table.Columns[0].Name, f.table.Columns[1].Name = "c1", "c0"

	step := f.next()
	step.From = &from
	must(t, f.Alter(t.Context(), step))
	must(t, f.Sweep(t.Context(), f.next(), 1))
	from, f.table.Name.Table, step = f.table, "later", f.next()
	step.From = &from
	must(t, f.Rename(t.Context(), step))
	must(t, f.Create(t.Context(), &replica.Step{Table: &from, State: replica.State{Revision: 1, Data: []byte("{}")}}))

	expectIDs(t, "past")
	got := read(t, "later", `{"query":{"term":{"c2":true}}}`)
	if want := (replicatest.Row{"c1": "248", "c0": "text", "c2": "true", "c3": "0"}); len(got) != 125 || !maps.Equal(got["248"], want) {
		t.Errorf("%d rows are deleted, with %v. Want 125, with %v", len(got), got["248"], want)
	}
}

func TestStoredStateOfVersion1IsReadAndFences(t *testing.T) {
	tier.In(t, tier.Full)
	const stored = `{"version":1,"revision":7,"state":{"a":1}}`
	f := newFixture(t, "fenced", connectapi.StringSchema)
	must(t, f.Create(t.Context(), f.next()))
	ask(t, "PUT", "/penstock_replica.states/_doc/fenced", stored)

	if err := f.write(replica.Upsert, []any{"1"}); !errors.Is(err, replica.ErrConflict) {
		t.Errorf("got %v, want a conflict", err)
	}
	expectIDs(t, "fenced")
	if _, state, err := f.Inspect(t.Context(), f.table.Name); state.Revision != 7 || string(state.Data) != `{"a":1}` {
		t.Errorf("got %+v, %v", state, err)
	}

	f.revision = 7
	must(t, f.write(replica.Upsert, []any{"1"}))
	if got := string(ask(t, "GET", "/penstock_replica.states/_source/fenced", "")); got != `{"version":2,"revision":8,"state":{"a":1}}` {
		t.Errorf("the stored state is %s", got)
	}
}

func TestObstaclesAreErrorsOfOneTable(t *testing.T) {
	tier.In(t, tier.Full)
	f := newFixture(t, "obstacles", connectapi.StringSchema)
	f.table.Columns[0].Native = "long"
	must(t, f.Create(t.Context(), f.next()))
	expectBlocked := func(err error, remedy string) {
		t.Helper()
		if _, isBlocked := errors.AsType[*replica.BlockedError](err); !isBlocked || !strings.Contains(err.Error(), remedy) {
			t.Errorf("got %v, want an obstacle with %q", err, remedy)
		}
	}

	if err := f.write(replica.Upsert, []any{"no number"}); !table.IsRejection(err) {
		t.Errorf("got %v, want a rejection", err)
	}

	ask(t, "PUT", "/obstacles/_settings", `{"index.blocks.write":true}`)
	expectBlocked(f.write(replica.Upsert, []any{"1"}), "remove its block")

	ask(t, "PUT", "/_cluster/settings", `{"persistent":{"cluster.max_shards_per_node":1}}`)
	defer ask(t, "PUT", "/_cluster/settings", `{"persistent":{"cluster.max_shards_per_node":null}}`)
	expectBlocked(f.Stage(t.Context(), f.next()), "cluster.max_shards_per_node")
}

func TestBusyServerBehindAPathPrefixGetsAllRows(t *testing.T) {
	tier.In(t, tier.Full)
	behind, err := url.Parse(server(t).URL)
	must(t, err)
	var bulks atomic.Int32
	proxy := httptest.NewServer(http.StripPrefix("/search", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var n int32
		if strings.HasSuffix(r.URL.Path, "/_bulk") {
			n = bulks.Add(1)
		}

		switch n {
		case 1:
			w.WriteHeader(http.StatusTooManyRequests)
		case 2:
			w.WriteHeader(http.StatusRequestEntityTooLarge)
		case 3: // the first half. Its first item is said to be done, so it must not come again
			_, _ = io.WriteString(w, `{"errors":true,"items":[{"index":{"status":201}},{"index":{"status":429,"error":{}}}]}`)
		default:
			httputil.NewSingleHostReverseProxy(behind).ServeHTTP(w, r)
		}
	})))
	defer proxy.Close()
	f := newFixture(t, "busy", connectapi.StringSchema)
	f.Target = connect(t, proxy.URL+"/search")
	must(t, f.Create(t.Context(), f.next()))

	must(t, f.write(replica.Upsert, []any{"1"}, []any{"2"}, []any{"3"}, []any{"4"}))
	expectIDs(t, "busy", "2", "3", "4")

	proxy.Close()
	if err := f.write(replica.Upsert, []any{"5"}); connectapi.KindOf(err) != connectapi.Transient {
		t.Errorf("got %v from a server that is away, want a retry", err)
	}
}

// alter changes the columns of the table in a step that begins at from.
func (f *fixture) alter(from replica.Table, change func(columns []replica.Column) []replica.Column) {
	f.t.Helper()
	f.table.Columns = change(slices.Clone(from.Columns))
	step := f.next()
	step.From = &from
	must(f.t, f.Alter(f.t.Context(), step))
}

// renaming returns a change that gives new names to the columns after the key and the deletion mark.
func renaming(names ...string) func([]replica.Column) []replica.Column {
	return func(columns []replica.Column) []replica.Column {
		for i, name := range names {
			columns[2+i].Name = name
		}
		return columns
	}
}

// newSoftDeleted creates a table with past rows, and writes one whose column c2 is "two".
func newSoftDeleted(t *testing.T, name string) *fixture {
	f := newFixture(t, name, connectapi.StringSchema, connectapi.BooleanSchema, connectapi.StringSchema)
	f.table.Columns[1].Role = replica.RoleDeleted
	must(t, f.Create(t.Context(), f.next()))
	must(t, f.write(replica.Append, []any{"1", true, "two"}))
	return f
}

func expectRow(t *testing.T, name, query string, want replicatest.Row) {
	t.Helper()
	if got := read(t, name, query)["1"]; !maps.Equal(got, want) {
		t.Fatalf("%s has the row %v, want %v", name, got, want)
	}
}

func TestRepeatedAlterKeepsPastRows(t *testing.T) {
	tier.In(t, tier.Full)
	f := newSoftDeleted(t, "repeated")
	f.alter(f.table, func(columns []replica.Column) []replica.Column {
		return append(columns, replica.Column{ID: "3", Name: "c3", Type: columns[2].Type, Native: "text"})
	})
	must(t, f.write(replica.Upsert, []any{"1", true, "two", "three four"}))
	stored := f.table // each step begins here, as if the state of the one before had not been stored
	f.alter(stored, renaming("c3", "c2"))
	index, err := f.resolveOwn(t.Context(), "repeated")
	must(t, err)
	ask(t, "PUT", "/"+index+"/_settings", `{"index.hidden":true}`) // as it is right after the aliases have moved

	f.alter(stored, renaming("c3", "c2"))
	expectRow(t, "repeated", "", replicatest.Row{"c0": "1", "c1": "true", "c3": "two", "c2": "three four"})
	expectIDs(t, index+"*", "1") // it is visible, and was not copied again

	f.alter(stored, renaming("a", "b")) // the source has changed again in the meantime
	want := replicatest.Row{"c0": "1", "c1": "true", "a": "two", "b": "three four"}
	expectRow(t, "repeated", "", want)

	f.alter(f.table, func(columns []replica.Column) []replica.Column { // the same names still need a copy
		columns[3].Native = "keyword"
		return columns
	})
	expectRow(t, "repeated", `{"query":{"term":{"b":"three four"}}}`, want)
}

func TestBuiltInTemplatesDoNotMatchIndices(t *testing.T) {
	tier.In(t, tier.Full)
	// The test server may lack the built-in templates. This one has their patterns.
	ask(t, "PUT", "/_index_template/built-in", `{"index_patterns":["logs-*-*","metrics-*-*"],"data_stream":{},"priority":99}`)
	defer ask(t, "DELETE", "/_index_template/built-in", "")

	for _, name := range []string{"logs", "metrics", "logs-app"} {
		f := newFixture(t, name, connectapi.StringSchema)
		must(t, f.Create(t.Context(), f.next()))
		f.stageRow("1")
		must(t, f.Swap(t.Context(), f.next()))

		expectIDs(t, name, "1")
	}
}

func TestTemplateForDataStreamsIsAnObstacle(t *testing.T) {
	tier.In(t, tier.Full)
	ask(t, "PUT", "/_index_template/streamed", `{"index_patterns":["streamed*"],"data_stream":{}}`)
	f := newFixture(t, "streamed", connectapi.StringSchema)

	err := f.Create(t.Context(), f.next())

	if _, isBlocked := errors.AsType[*replica.BlockedError](err); !isBlocked || !strings.Contains(err.Error(), `"to"`) {
		t.Errorf("got %v, want an obstacle with its remedy", err)
	}
}

func TestTemplateCannotDisableTheSource(t *testing.T) {
	tier.In(t, tier.Full)
	ask(t, "PUT", "/_index_template/sourceless",
		`{"index_patterns":["sourceless*"],"template":{"mappings":{"_source":{"enabled":false}}}}`)
	f := newSoftDeleted(t, "sourceless")

	f.alter(f.table, renaming("a"))

	expectRow(t, "sourceless", "", replicatest.Row{"c0": "1", "c1": "true", "a": "two"})
}

func TestATemplateThatFiltersTheSourcePausesTheTable(t *testing.T) {
	tier.In(t, tier.Full)
	ask(t, "PUT", "/_index_template/filtered",
		`{"index_patterns":["filtered*"],"template":{"mappings":{"_source":{"excludes":["c1"]}}}}`)
	f := newFixture(t, "filtered", connectapi.StringSchema, connectapi.StringSchema)

	err := f.Create(t.Context(), f.next())

	if _, isBlocked := errors.AsType[*replica.BlockedError](err); !isBlocked || !strings.Contains(err.Error(), "_source.excludes") {
		t.Fatalf("got %v, want an obstacle with its remedy", err)
	}
	ask(t, "DELETE", "/_index_template/filtered", "")
	must(t, f.Create(t.Context(), f.next()))
}

func TestANewIndexKeepsWhatAUserHasAddedToTheMapping(t *testing.T) {
	tier.In(t, tier.Full)
	f := newSoftDeleted(t, "extended")
	ask(t, "PUT", "/extended/_mapping", `{"runtime":{"c0":{"type":"long"}},"properties":{
		"everything":{"type":"text"},
		"c2":{"type":"text","copy_to":"everything","fields":{"exact":{"type":"keyword"}}}}}`)

	f.alter(f.table, renaming("a"))

	for _, match := range []string{`"a.exact":"two"`, `"everything":"two"`, `"c0":"1.0"`} {
		expectRow(t, "extended", `{"query":{"match":{`+match+`}}}`, replicatest.Row{"c0": "1", "c1": "true", "a": "two"})
	}
	if shown := string(ask(t, "GET", "/extended/_mapping", "")); strings.Contains(shown, `"c2"`) {
		t.Errorf("the mapping still has the former name: %s", shown)
	}
}

func TestFailedBulkRequestLetsThoseInFlightFinish(t *testing.T) {
	tier.In(t, tier.Full)
	behind, err := url.Parse(server(t).URL)
	must(t, err)
	var bulks atomic.Int32
	var isAnswered atomic.Bool
	forward := httputil.NewSingleHostReverseProxy(behind)
	forward.ModifyResponse = func(*http.Response) error {
		isAnswered.Store(true)
		return nil
	}
	arrived, released := make(chan struct{}), make(chan struct{})
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch bulks.Add(1) {
		case 1:
			close(arrived)
			<-released
		case 2:
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		forward.ServeHTTP(w, r)
	}))
	defer proxy.Close()
	f := newFixture(t, "inflight", connectapi.StringSchema)
	must(t, f.Create(t.Context(), f.next()))
	target := connect(t, proxy.URL)
	target.options.BulkItems = 1

	err = target.bulk(t.Context(), "inflight", func(b *bulk) error {
		defer close(released)
		must(t, b.add(cluster.OpIndex, []byte("slow"), []byte("{}")))
		<-arrived
		must(t, b.add(cluster.OpIndex, []byte("failed"), []byte("{}")))
		return b.add(cluster.OpIndex, []byte("late"), []byte("{}")) // it waits for the place of the failed one
	})

	if !isAnswered.Load() {
		t.Error("the write has ended before the server answered its first request")
	}
	if connectapi.KindOf(err) != connectapi.Transient {
		t.Errorf("got %v, want a retry", err)
	}
	if n := bulks.Load(); n != 2 {
		t.Errorf("%d requests were sent, want none after the second", n)
	}
	expectIDs(t, "inflight", "slow")
}

func TestRefreshesAreRareOnlyDuringALargeLoad(t *testing.T) {
	tier.In(t, tier.Full)
	f := newFixture(t, "paced", connectapi.Int64Schema)
	must(t, f.Create(t.Context(), f.next()))
	expectAfter := func(isLoading bool, want string) {
		t.Helper()
		step := &replica.Step{Table: &f.table, IsLoading: isLoading}
		restarted := connect(t, server(t).URL)
		must(t, restarted.paceRefreshes(t.Context(), step, []*replica.Batch{{Rows: make([][]byte, 100_000)}}))

		found, err := f.resolve(t.Context(), "paced")
		if got, _ := found[found.own()].Settings[refreshSetting].(string); err != nil || got != want {
			t.Errorf("the interval is %q (%v), want %q", got, err, want)
		}
	}

	expectAfter(true, loadRefresh)
	expectAfter(false, "")

	vector := connectapi.NewArray(connectapi.Float32Schema).Parameter(tablestream.DimensionsParameter, "2").MustBuild()
	f.table.Columns = append(f.table.Columns, replica.Column{Type: table.TypeOf(vector)})
	expectAfter(true, "")
	f.table.Columns = f.table.Columns[:1]

	ask(t, "PUT", "/paced/_settings", `{"refresh_interval": "7s"}`)
	expectAfter(true, "7s")
	expectAfter(false, "7s")
}
