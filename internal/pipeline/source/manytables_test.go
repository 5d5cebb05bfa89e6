package source

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
)

const tenantRules = `[{"match": "*.listed", "columns": ["a"]}, {"match": "*.masked", "exclude": ["b"]}, {"match": "*"}]`

var tenantTables = []string{"listed", "masked", "plain"}

func settingsWith(t *testing.T, text string) *tableread.Settings {
	set, err := rules.Parse(text, "secret")
	if err != nil {
		t.Fatal(err)
	}
	return &tableread.Settings{Rules: set}
}

func newRunningCatalog(t *testing.T) *Catalog {
	out := &streamWriter{state: &taskState{State: &State{HasBegun: true}}}
	c := newCatalog(Config{Settings: settingsWith(t, tenantRules)}, out)
	c.structures = (*Structures)(nil)
	return c
}

func tenantTable(tenant int, table string, columns ...string) (v sourcedb.Version) {
	v.ID, v.Table = sourcedb.TableID{Namespace: fmt.Sprint("tenant", tenant), Name: table}, &sourcedb.Table{}
	for i, name := range columns {
		v.Columns = append(v.Columns, sourcedb.ColumnVersion{ID: fmt.Sprint(i), Name: name})
		v.Table.Described = append(v.Table.Described, sourcedb.Column{Name: name, Schema: connectapi.StringSchema})
	}
	return v
}

func TestANewTableIsComparedWithOneTableOfEachKind(t *testing.T) {
	c := newRunningCatalog(t)

	for tenant := range 300 {
		for _, table := range tenantTables {
			c.Define(tenantTable(tenant, table, "a", "b"))
			c.Define(tenantTable(tenant, table, "a", "renamed"))
		}
	}

	if got := len(c.copies.groups); got != 3 {
		t.Errorf("a new table is compared with %d tables, want a listed one, a masked one, and one with a namesake", got)
	}
}

func TestTheIndexesOfTheCatalogAgreeWithASearchOfAllTables(t *testing.T) {
	for seed := range uint64(40) {
		c, random := newRunningCatalog(t), rand.New(rand.NewPCG(seed, 0))
		anyTable := func() sourcedb.Version {
			second := []string{"b", "c", "d"}[random.IntN(3)]
			v := tenantTable(random.IntN(3), tenantTables[random.IntN(3)], []string{"a", second, "e"}[:1+random.IntN(3)]...)
			v.IsGuessed = random.IntN(4) == 0
			return v
		}

		for range 40 {
			switch v := anyTable(); random.IntN(6) {
			case 0:
				c.Drop(v.ID.TableName(), 0)
			case 1:
				c.Rename(v.ID.TableName(), anyTable().ID.TableName())
			case 2:
				c.forgetOldTables()
			default:
				c.Define(v)
			}

			indexed, searched := newCopy(), newCopy()
			c.copies.noteOriginals(indexed)
			var all []*rules.Table
			for _, other := range c.bySerial {
				all = append(all, &other.Table)
			}
			c.rules.NoteOriginals(searched, all)
			if got, want := describeCopy(indexed), describeCopy(searched); got != want {
				t.Fatalf("seed %d: a copy is\n%s, want\n%s", seed, got, want)
			}
			if got, want := len(c.gone), len(c.bySerial)-len(c.live()); got != want {
				t.Fatalf("seed %d: %d tables are gone, want %d", seed, got, want)
			}
		}
	}
}

func newCopy() *rules.Table {
	v := tenantTable(0, "copy", "a", "b", "c", "d", "e")
	return &rules.Table{Name: v.ID.TableName(), Columns: tableread.ColumnsOf(&v, false), MayBeCopy: true}
}

// describeCopy returns a text that does not depend on the order in which a table has met its originals.
func describeCopy(t *rules.Table) string {
	slices.SortFunc(t.FormerNames, compareNames)
	slices.Sort(t.Lost)
	slices.Sort(t.UnlistedElsewhere)
	for _, c := range t.Columns {
		slices.Sort(c.FormerNames)
		slices.Sort(c.CopiedNames)
	}
	text, _ := json.Marshal(t)
	return string(text)
}

func TestValidationCountsTheReplicatedTables(t *testing.T) {
	var tables []*rules.Table
	for tenant := range connectapi.MaxTables + 1 {
		tables = append(tables, &rules.Table{Name: tenantTable(tenant, "t").ID.TableName()})
	}

	all := settingsWith(t, `[{"match": "*"}]`)
	if err := all.CheckRules(tables); err == nil || !strings.Contains(err.Error(), "selects 20001 tables") {
		t.Errorf("one table too many gives %v", err)
	}
	for name, err := range map[string]error{
		"the limit":     all.CheckRules(tables[1:]),
		"a selection":   settingsWith(t, `[{"match": "tenant1*.t"}]`).CheckRules(tables),
		"merged tables": settingsWith(t, `[{"match": "*.t", "to": "all.t"}]`).CheckRules(tables),
	} {
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
