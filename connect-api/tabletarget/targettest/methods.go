package targettest

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tabletarget"
)

// awkwardKeys collide or are refused if a target folds, trims, shortens or carelessly escapes its keys.
var awkwardKeys = []string{
	"", " ", "a", "A", "a ", "1", "01", "-1", "a b", "a_b", "a-b", "a%20b", "a_20b", "a-20b", "612062", "YSBi", "a/b", "..", `"'\`,
	"\u00e9", "e\u0301", "日本", "a\nb", strings.Repeat("k", 2000) + "1", strings.Repeat("k", 2000) + "2",
}

// largeNumber is the first integer that a float64 can't hold.
const largeNumber = "9007199254740993"

// fixture is a table with the rows that it should have.
type fixture struct {
	t      *testing.T
	system System
	target tabletarget.Target
	table  tabletarget.Table
	want   map[string]string // the column n by the key; "" stands for null
}

func checkMethods(t *testing.T, system System, target tabletarget.Target) {
	ctx, f := t.Context(), fixture{t: t, system: system, target: target}
	f.create("conformance")
	f.expectState("")
	must(t, target.SetState(ctx, f.table.Name, []byte(`{}`)))
	state := `{"z":` + largeNumber + `,"a":"` + strings.Repeat("é<", 30_000) + `"}`
	must(t, target.SetState(ctx, f.table.Name, []byte(state)))

	f.put(largeNumber, awkwardKeys...)
	f.expectRows("a Put with awkward keys")
	f.put("", "a", "")
	f.expectRows("a Put that makes a column null")

	for _, key := range []string{"A", "", "a/b", "missing"} {
		must(t, target.Delete(ctx, f.table, []string{key}))
		delete(f.want, key)
	}
	f.expectRows("Delete")

	var many []string // more than a page of most systems
	for i := range 1100 {
		many = append(many, fmt.Sprint("row", i))
	}
	f.put("1", many...)
	f.expectRows("a Put of many rows")

	if swapper, canSwap := target.(tabletarget.Swapper); canSwap {
		staging := f
		staging.create("penstock_new_conformance")
		staging.put("2", "new")
		must(t, swapper.Swap(ctx, staging.table, f.table.Name))
		must(t, target.Drop(ctx, staging.table.Name))
		f.want = staging.want
		f.expectRows("Swap")
	}

	if truncater, canTruncate := target.(tabletarget.Truncater); canTruncate {
		must(t, truncater.Truncate(ctx, f.table))
		clear(f.want)
		f.expectRows("Truncate")
		f.put("3", "later")
	}

	must(t, target.Drop(ctx, f.table.Name))
	f.create(f.table.Name)
	f.expectRows("Drop and Create")
	f.expectState(state)
}

// create creates a table that does not exist.
func (f *fixture) create(name string) {
	f.t.Helper()
	f.want = map[string]string{}
	f.table = tabletarget.Table{Name: name, Key: []string{"k"}, Columns: []tabletarget.Column{
		{Name: "k", Type: table.TypeOf(connectapi.StringSchema)},
		{Name: "n", Type: table.TypeOf(connectapi.OptionalInt64Schema)},
	}}

	f.expectExists(false)
	must(f.t, f.target.Drop(f.t.Context(), name))
	must(f.t, f.target.Create(f.t.Context(), f.table))
	f.expectExists(true)
}

func (f *fixture) batchRows() int { return cmp.Or(f.system.Traits.BatchRows, 10_000) }

func (f *fixture) put(n string, keys ...string) {
	f.t.Helper()
	var rows []tabletarget.Row
	for _, key := range keys {
		quoted, err := json.Marshal(key)
		must(f.t, err)
		fields := tabletarget.Fields{"k": quoted}
		if n != "" {
			fields["n"] = json.RawMessage(n)
		}
		rows, f.want[key] = append(rows, tabletarget.Row{Key: key, Fields: fields}), n
	}

	for some := range slices.Chunk(rows, f.batchRows()) {
		must(f.t, f.target.Put(f.t.Context(), f.table, some))
	}
}

func (f *fixture) expectExists(want bool) {
	f.t.Helper()
	if got, err := f.target.Exists(f.t.Context(), f.table.Name); got != want || err != nil {
		f.t.Fatalf("Exists returns %t and the error %v for table %s, want %t", got, err, f.table.Name, want)
	}
}

func (f *fixture) expectState(want string) {
	f.t.Helper()
	if got, err := f.target.State(f.t.Context(), f.table.Name); string(got) != want || err != nil {
		f.t.Fatalf("State returns %.60q (%d bytes) and the error %v, want %.60q (%d bytes)", got, len(got), err, want, len(want))
	}
}

// expectRows reads the table in each way that there is.
func (f *fixture) expectRows(after string) {
	f.t.Helper()
	f.compare("after "+after+", the table has", f.system.Read(f.t, f.table.Name))
	reader, canRead := f.target.(tabletarget.Reader)
	if !canRead {
		return
	}

	var scanned, gotten []tabletarget.Fields
	must(f.t, reader.Scan(f.t.Context(), f.table, func(row tabletarget.Fields) error {
		scanned = append(scanned, row)
		return nil
	}))
	f.compare("after "+after+", Scan finds", scanned)

	stop := errors.New("the test stops the scan")
	if err := reader.Scan(f.t.Context(), f.table, func(tabletarget.Fields) error { return stop }); scanned != nil && !errors.Is(err, stop) {
		f.t.Fatalf("Scan returns %v, want the error of emit", err)
	}

	for keys := range slices.Chunk(append(slices.Sorted(maps.Keys(f.want)), "missing"), f.batchRows()) {
		found, err := reader.Get(f.t.Context(), f.table, keys)
		must(f.t, err)
		for key, row := range found {
			if gotten = append(gotten, row); textsOf(row)["k"] != key {
				f.t.Fatalf("Get returns the row %.60s under the key %.60q", row["k"], key)
			}
		}
	}
	f.compare("after "+after+", Get finds", gotten)
}

func (f *fixture) compare(what string, rows []tabletarget.Fields) {
	f.t.Helper()
	got := map[string]string{}
	for _, row := range rows {
		texts := textsOf(row)
		got[texts["k"]] = texts["n"]
	}

	for key, want := range f.want {
		if n, exists := got[key]; !exists {
			f.t.Fatalf("%s no row with the key %.60q", what, key)
		} else if n != want {
			f.t.Fatalf("%s the value %q for the key %.60q, want %q", what, n, key, want)
		}
	}
	if len(rows) != len(f.want) {
		f.t.Fatalf("%s %d rows, want %d", what, len(rows), len(f.want))
	}
}
