package sink

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/sink/internal/fullschema"
)

// family is a table of parents and one of their children, with the full schema.
type family struct {
	*database
	target *replicaTarget
	tables []*replica.Table
}

// newFamily creates and furnishes the tables. Without turnsOffKeys, the target behaves as for a user who lacks that privilege.
func newFamily(t *testing.T, db *database, turnsOffKeys bool) family {
	f := family{database: db, target: db.replicaTarget(t).(*replicaTarget)}
	t.Cleanup(func() { must(t, f.target.Close(t.Context())) })
	f.target.full.isWanted = true
	must(t, f.target.readServer(t.Context()))
	f.target.full.server.Load().TurnsOffForeignKeys = turnsOffKeys

	column := func(name string) replica.Column {
		c := replica.Column{ID: name, Name: name, Source: name, Type: table.TypeOf(integer), IsKey: name == "id"}
		c.Native, _ = f.target.ColumnType(c)
		return c
	}
	parents, children := replica.Name{Table: "parents"}, replica.Name{Table: "children"}
	id := tablestream.ColumnDetails{Name: "id", Type: "bigint", IsNotNull: true, Identity: tablestream.ByDefault}
	key := tablestream.ForeignKey{Name: "has_parent", Columns: []string{"parent"}, Parent: parents, ParentColumns: []string{"id"}}

	for _, s := range []*tablestream.Structure{
		{Table: children, Dialect: tablestream.MySQL, ForeignKeys: []tablestream.ForeignKey{key}},
		{Table: parents, Dialect: tablestream.MySQL, Columns: []tablestream.ColumnDetails{id}, ReferencedBy: []replica.Name{children}},
	} {
		created := &replica.Table{Name: s.Table, Columns: []replica.Column{column("id"), column("parent")}, Key: []int{0}, IsFull: true}
		step := func(revision int64) *replica.Step {
			return &replica.Step{Table: created, Structure: s, State: replica.State{Revision: revision, Data: []byte("{}")}}
		}
		must(t, f.target.Create(t.Context(), step(1)))
		db.exec(fmt.Sprintf("INSERT INTO %s VALUES (1, 7)", s.Table))
		_, err := f.target.Furnish(t.Context(), step(2))
		must(t, err)
		f.tables = append(f.tables, created)
	}
	return f
}

func (f family) expectOrphan(t *testing.T) {
	t.Helper()
	_, err := f.target.finishConstraints(t.Context(), f.tables)
	if err == nil || !strings.Contains(err.Error(), "table children violate the foreign key has_parent") {
		t.Fatalf("the error is %v", err)
	}
}

func (f family) finish(t *testing.T) {
	t.Helper()
	if gaps, err := f.target.finishConstraints(t.Context(), f.tables); err != nil || len(gaps) > 0 {
		t.Fatalf("the tables lack %v: %v", gaps, err)
	}
}

func TestFinishingNamesAForeignKeyThatRowsViolate(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		f := newFamily(t, db, true)
		f.expectOrphan(t)

		db.exec("UPDATE children SET parent = 1")

		f.finish(t)
		f.finish(t)
	})
}

func TestWithoutThePrivilegeForeignKeysWaitUntilThePipelineHasStopped(t *testing.T) {
	const keys = "SELECT count(*) FROM pg_constraint WHERE contype = 'f'"
	f := newFamily(t, newDatabase(t, sqldb.PostgreSQL), false)
	f.expect(keys, "0")
	f.expectOrphan(t)

	f.exec("UPDATE children SET parent = 1")
	f.finish(t)
	f.expect(keys, "0") // the pipeline may go on after all

	for range 2 {
		if refused, err := f.target.AddDeferred(t.Context(), f.tables); err != nil || len(refused) > 0 {
			t.Fatalf("the server has refused %v: %v", refused, err)
		}
		f.expect(keys+" AND convalidated", "1")
	}
}

func TestSequencesGetTheValuesOfTheSource(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		f := newFamily(t, db, true)
		values := []tablescan.Sequence{{Table: replica.Name{Table: "parents"}, Column: "id", Next: "50"}}

		must(t, f.target.setSequences(t.Context(), f.tables, values))
		must(t, f.target.setSequences(t.Context(), f.tables, values))

		db.exec("INSERT INTO parents (parent) VALUES (0)")
		db.expect("SELECT max(id) FROM parents", "50")
	})
}

func TestSQLiteKeepsConstraintsWhenColumnsAreDropped(t *testing.T) {
	f := newFamily(t, newDatabase(t, sqldb.SQLite), true)

	must(t, f.target.dropColumnsInSQLite(t.Context(), f.tables[0], []string{"id"}))

	f.expect("SELECT * FROM children", "7")
	f.expect(`SELECT "table" FROM pragma_foreign_key_list('children')`, "parents")
}

func TestStoredSchemaOfVersion1IsRead(t *testing.T) {
	text, err := os.ReadFile("testdata/schema-record-v1.json")
	must(t, err)

	record, err := decodeSchemaRecord(replica.Name{}, text)
	must(t, err)

	key := record.Objects[len(record.Objects)-1]
	if !record.IsReady || record.Structure.Columns[0].Identity != tablestream.ByDefault || key.Kind != fullschema.ForeignKey ||
		key.Parent.Table != "parents" || !key.IsDeferred {
		t.Errorf("the record is %+v", record)
	}
	if _, err := decodeSchemaRecord(replica.Name{}, []byte(`{"version": 2}`)); err == nil {
		t.Error("a later version is accepted")
	}
}
