package documents

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
)

//tier:race Its goroutines share state.

// memory is a database whose values are all texts. The first column of a table is its key, and its rows are in that order.
type memory struct {
	tables []*Table
	rows   map[string][][]string
	joins  Joins
}

// newMemory returns a database with tables such as "lines id order>orders", in which > marks a foreign key. All columns have an index.
func newMemory(tables ...string) *memory {
	m := &memory{rows: map[string][][]string{}}
	for _, text := range tables {
		words, t := strings.Fields(text), &Table{}
		t.Name, t.Key = tablestream.Name{Namespace: "shop", Table: words[0]}, words[1:2]
		for i, word := range words[1:] {
			name, parent, isForeign := strings.Cut(word, ">")
			column := tablestream.Column{ID: name, Name: name, Schema: tablestream.Schema{Schema: connectapi.StringSchema}}
			t.Columns, t.Indexes = append(t.Columns, rules.Column{Column: column}), append(t.Indexes, sourcedb.Index{Columns: []string{name}, IsUnique: i == 0})
			if isForeign {
				t.ForeignKeys = append(t.ForeignKeys, sourcedb.ForeignKey{
					Columns: []string{name}, Parent: sourcedb.TableID{Namespace: "shop", Name: parent}, ParentColumns: []string{"id"},
				})
			}
		}
		m.tables = append(m.tables, t)
	}
	return m
}

func rowOf(values ...string) *sourcedb.Row {
	row := &sourcedb.Row{}
	for _, value := range values {
		row.Data = connectapi.AppendString(row.Data, value)
		row.Ends = append(row.Ends, len(row.Data))
	}
	return row
}

func (m *memory) matches(q Query) (rows [][]string) {
	isWanted := map[tablescan.Tuple]bool{}
	for _, value := range q.Values {
		isWanted[tablescan.Tuple(strings.ToLower(string(value)))] = true
	}
	for _, row := range m.rows[q.Table.Name.Table] {
		isInRange := (q.After == nil || row[0] > q.After[0]) && (q.Last == nil || row[0] <= q.Last[0])
		if isInRange && isWanted[tablescan.TupleOf([]byte(strings.ToLower(row[q.Indexes[0]])))] {
			rows = append(rows, row)
		}
	}
	return rows
}

func (m *memory) Read(_ context.Context, q Query, each func(*sourcedb.Row) error) error {
	for _, row := range m.matches(q) {
		if err := each(rowOf(row...)); err != nil {
			return err
		}
	}
	return nil
}

func (m *memory) NextBound(_ context.Context, q Query, count int) ([]string, error) {
	if rows := m.matches(q); len(rows) >= count {
		return rows[count-1][:1], nil
	}
	return nil, nil
}

func (m *memory) Count(_ context.Context, q Query, limit int) (int, error) {
	return min(len(m.matches(q)), limit), nil
}

const maxRowBytes = 15_000_000

func (m *memory) plan(ruleText, spec string) (*Plan, error) {
	set, err := rules.Parse(ruleText, "secret")
	if err != nil {
		return nil, err
	}
	specs, err := Parse(`{"d": `+spec+`}`, maxRowBytes)
	if err != nil {
		return nil, err
	}
	return NewPlan(specs[0], set, m.tables, m.joins)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestMistakesAreNamed(t *testing.T) {
	m := newMemory("people id boss>people pin", "orders id buyer>people payer>people", "lines id order>orders", "notes id")
	for spec, want := range map[string]string{
		`{"root": "order"}`:                                                                                  "document d: there is no table order",
		`{"root": "orders", "max_bytes": -1}`:                                                                "max_bytes must be positive",
		`{"root": "people", "columns": ["pin"]}`:                                                             "has no column pin, or its rule excludes that",
		`{"root": "people", "mapping": {"name": {"type": "text"}}}`:                                          "mapping names name",
		`{"root": "orders", "embed": {"p": {"table": "people"}}}`:                                            "d.p: the relation between the tables shop.orders and shop.people is ambiguous. Add on: {buyer: id} or on: {payer: id}",
		`{"root": "orders", "embed": {"n": {"table": "notes"}}}`:                                             "no foreign key joins",
		`{"root": "orders", "embed": {"id": {"table": "lines"}}}`:                                            "a column of the key has this name",
		`{"root": "lines", "embed": {"o": {"table": "orders", "order_by": ["id"]}}}`:                         "remove order_by",
		`{"root": "orders", "embed": {"p": {"table": "people", "on": {"id": "buyer"}}}}`:                     "shop.people has no column buyer",
		`{"root": "people", "embed": {"p": {"table": "people", "on": {"id": "boss"}, "order_by": ["pin"]}}}`: "its rule hides that",
		`{"root": "orders", "embed": {"l": {"table": "lines", "embed": {"o": {"table": "orders"}}}}}`:        "d.l.o: the tables form a cycle, orders > lines > orders",
	} {
		p, err := m.plan(`[{"match": "people", "exclude": ["pin"]}]`, spec)
		if err == nil {
			err = errors.Join(p.Missing...)
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: the error is %v, want one with %q", spec, err, want)
		}
	}
}

func TestJoinsUseHiddenColumnsAndCollations(t *testing.T) {
	m := newMemory("people id name", "links id person>people friend>people rank")
	m.tables[0].IgnoresCase = []string{"id"}
	m.rows["people"] = [][]string{{"a", "Ada"}, {"b", "Bo"}, {"c", "Cy"}}
	m.rows["links"] = [][]string{{"1", "A", "b", "1"}, {"2", "a", "C", "2"}, {"3", "b", "a", "3"}}
	p, err := m.plan(`[{"match": "people", "mask": {"id": "hash"}}, {"match": "links", "allow": ["id"]}]`,
		`{"root": "people", "embed": {"friends":
		{"table": "people", "through": "links", "on": {"id": "person"}, "columns": ["name"], "order_by": ["rank desc"]}}}`)
	must(t, err)

	var got []string
	schema := p.Definition.RowSchema()
	keys := []tablescan.Tuple{tablescan.TupleOf([]byte("a")), tablescan.TupleOf([]byte("gone"))}
	must(t, p.NewBuilder(m).Refresh(t.Context(), keys, func(key, document []byte) error {
		in := connectapi.NewReader(key)
		hash := in.Text()
		text, err := table.NewJSONEncoder(table.TypeOf(schema), table.JSONOptions{}).Append(nil, connectapi.NewValue(schema, document))
		got = append(got, strings.ReplaceAll(string(text), hash, "HASH")+" "+strconv.Itoa(len(hash)))
		return err
	}))

	if want := []string{`{"id":"HASH","name":"Ada","friends":[{"name":"Cy"},{"name":"Bo"}]} 64`, "null 64"}; !slices.Equal(got, want) {
		t.Errorf("the documents are %q, want %q", got, want)
	}
}

func TestAFanOutLetsOtherChangesPassAndResumesFromItsStoredForm(t *testing.T) {
	const orders, committed = 2*pageRows + 500, 1234
	m := newMemory("orders id", "lines id order>orders product>products", "products id title stock")
	m.rows["products"] = [][]string{{"p", "new", "1"}}
	for i := range orders {
		id := fmt.Sprintf("%06d", i)
		m.rows["orders"], m.rows["lines"] = append(m.rows["orders"], []string{id}), append(m.rows["lines"], []string{id, id, "p"})
	}
	p, err := m.plan("", `{"root": "orders", "embed": {"l": {"table": "lines", "embed": {"p": {"table": "products", "columns": ["title"]}}}}}`)
	must(t, err)

	var q Queue
	q.Use(p)
	sent, total, b := map[string]bool{}, 0, p.NewBuilder(m)
	emit := func(key, _ []byte) error {
		sent[string(key)] = true
		total++
		return nil
	}
	change := func(table int, before, after *sourcedb.Row) {
		must(t, q.Note(Change{Table: m.tables[table].Name, Before: before, After: after, CommittedMillis: committed}))
		must(t, q.Follow(t.Context(), b, emit))
	}

	if change(2, rowOf("p", "old", "0"), rowOf("p", "old", "1")); total > 0 || q.HasTasks() {
		t.Fatal("a column that is not embedded has led to work")
	}
	change(2, rowOf("p", "old", "1"), rowOf("p", "new", "1"))
	mark := q.Mark()
	if change(0, nil, rowOf("000007")); total != 1 || q.HasPassed(mark) {
		t.Fatalf("%d documents were sent before the fan-out, want 1", total)
	}

	for total < pageRows+taskValues {
		must(t, q.Advance(t.Context(), b, emit))
		if got, want := q.Backlog(), (Backlog{orders - (total - 1), committed}); got != want {
			t.Fatalf("the backlog is %+v, want %+v", got, want)
		}
	}
	tasks, canBeStored := q.Tasks()
	stored, _ := json.Marshal(tasks)
	if want := `[{"node":2,"values":["AnA="],"after":["009999"],"since_ms":1234}]`; !canBeStored || string(stored) != want {
		t.Fatalf("the offset has %s, want %s", stored, want)
	}

	var restored []*Task
	must(t, json.Unmarshal(stored, &restored))
	q.Clear()
	for q.Restore(restored); q.HasTasks(); {
		if since := q.Backlog().SinceMillis; since != committed {
			t.Fatalf("after a restart, the backlog is from %d", since)
		}
		must(t, q.Advance(t.Context(), b, emit))
	}
	if len(sent) != orders || total != 1+orders+taskValues {
		t.Errorf("%d of %d documents were sent, in %d records", len(sent), orders, total)
	}
}

func TestAChangeOfAPaddedKeyReachesRowsWithoutThePadding(t *testing.T) {
	m := newMemory("countries id name", "cities id country>countries")
	m.tables[0].IgnoresPadding = []string{"id"}
	m.rows["cities"] = [][]string{{"bonn", "de"}}
	p, err := m.plan("", `{"root": "cities", "embed": {"c": {"table": "countries"}}}`)
	must(t, err)

	var q Queue
	q.Use(p)
	must(t, q.Note(Change{Table: m.tables[0].Name, Before: rowOf("de ", "old"), After: rowOf("de ", "new")}))
	sent := 0
	must(t, q.Follow(t.Context(), p.NewBuilder(m), func(_, _ []byte) error { sent++; return nil }))
	if sent != 1 {
		t.Errorf("%d documents were sent, want 1", sent)
	}
}

func TestLargeDocumentsAreNamedUntilTheyAreSmaller(t *testing.T) {
	m := newMemory("notes id body")
	p, err := m.plan("", `{"root": "notes", "max_bytes": 50}`)
	must(t, err)
	var shown LeftOutKeys
	b := p.NewBuilder(m)
	b.LeftOut = NewLeftOut(LeftOutKeys{Keys: []string{"id=0"}}, func(keys LeftOutKeys) { shown = keys })
	write := func(id, size int) {
		key := strconv.Itoa(id)
		m.rows["notes"] = [][]string{{key, strings.Repeat("x", size)}}
		must(t, b.Refresh(t.Context(), []tablescan.Tuple{tablescan.TupleOf([]byte(key))}, func(_, _ []byte) error { return nil }))
	}

	write(1, 100)
	write(2, 100)
	if write(1, 1); !slices.Equal(shown.Keys, []string{"id=0", "id=2"}) {
		t.Errorf("the keys are %q", shown.Keys)
	}
	write(0, 1)
	if write(2, 1); !shown.IsZero() {
		t.Errorf("%v are left, although all are small", shown)
	}

	for _, size := range []int{100, 1} {
		for id := range maxLeftOutKeys + 1 {
			write(id, size)
		}
	}
	if len(shown.Keys) > 0 || !shown.HasMore {
		t.Errorf("after too many keys there is %v, want only the doubt", shown)
	}
}

func TestADocumentMayBeAsLargeAsARow(t *testing.T) {
	for _, spec := range []string{`{"root": "notes"}`, `{"root": "notes", "max_bytes": 20000000}`} {
		for size, isWanted := range map[int]bool{2 << 20: true, maxRowBytes - 100: true, maxRowBytes: false} {
			m := newMemory("notes id body")
			m.rows["notes"] = [][]string{{"1", strings.Repeat("x", size)}}
			p, err := m.plan("", spec)
			must(t, err)
			b := p.NewBuilder(m)
			b.LeftOut = NewLeftOut(LeftOutKeys{}, nil)

			isEmitted := false
			must(t, b.Refresh(t.Context(), []tablescan.Tuple{tablescan.TupleOf([]byte("1"))}, func(_, document []byte) error {
				isEmitted = document != nil
				return nil
			}))

			if keys := b.LeftOut.Keys(); isEmitted != isWanted || keys.IsZero() != isWanted {
				t.Errorf("with %s, a document of %d bytes is emitted: %t, and %v are left out", spec, size, isEmitted, keys)
			}
		}
	}
}

func TestDocumentsWithoutMaxBytesKeepTheEpochOfStoredPipelines(t *testing.T) {
	m := newMemory("notes id body")
	stored, err := m.plan("", `{"root": "notes", "max_bytes": 1048576}`)
	must(t, err)

	p, err := m.plan("", `{"root": "notes"}`)
	must(t, err)

	if p.Definition.Epoch != stored.Definition.Epoch || p.ValuesID != stored.ValuesID {
		t.Error("the documents would be resynced")
	}
}

func TestAJoinOutlastsChangesOfForeignKeys(t *testing.T) {
	const spec = `{"root": "orders", "embed": {"p": {"table": "people"}}}`
	first, err := newMemory("people id", "orders id buyer>people").plan("", spec)
	must(t, err)

	for orders, want := range map[string]string{
		"orders id payer>people buyer>people": "buyer",
		"orders id buyer":                     "buyer",
		"orders id payer>people":              "payer",
	} {
		m := newMemory("people id", orders)
		m.joins = first.Joins
		p, err := m.plan("", spec)
		must(t, err)
		if got := p.Root().Columns[p.nodes[1].parentColumns[0]].Name; got != want {
			t.Errorf("%s is joined by %s, want %s", orders, got, want)
		}
	}
}

// Another epoch would resync the documents of all users when they upgrade.
func TestDocumentsKeepTheEpochOfTheRelease(t *testing.T) {
	m := newMemory("orders id", "lines id order>orders product>products", "products id title", "tags id name",
		"links id order>orders tag>tags")

	p, err := m.plan(`[{"match": "tags", "mask": {"name": "hash"}}]`, `{"root": "orders", "embed": {
		"tags": {"table": "tags", "through": "links"},
		"lines": {"table": "lines", "order_by": ["id desc"], "embed": {"p": {"table": "products", "columns": ["title"]}}}}}`)
	must(t, err)

	if want := "99f5089138d4340c9d71"; p.Definition.Epoch != want {
		t.Errorf("the epoch is %s, want %s", p.Definition.Epoch, want)
	}
}
