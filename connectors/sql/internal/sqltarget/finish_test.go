package sqltarget

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/sql/internal/lockstep"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/postgresql"
)

// family is a table of parents and one of their children, with the full schema.
type family struct {
	*database
	target *Target
	tables []*replica.Table
}

// newFamily creates and reconciles the tables. Without turnsOffKeys, the target behaves as for a user who lacks that privilege.
func newFamily(t *testing.T, db *database, turnsOffKeys bool) family {
	f := family{database: db, target: db.replicaTarget(t).(*Target)}
	t.Cleanup(func() { must(t, f.target.Close(t.Context())) })
	f.target.HasFullSchema = true
	must(t, f.target.ReadServer(t.Context()))
	if d, ok := f.target.Dialect.(*postgresql.Dialect); ok {
		d.Features.Load().TurnsOffForeignKeys = turnsOffKeys
	}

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
		db.MustExec(fmt.Sprintf("INSERT INTO %s VALUES (1, 7)", s.Table))
		_, err := f.target.Reconcile(t.Context(), step(2))
		must(t, err)
		created.Source = s.Table
		f.tables = append(f.tables, created)
	}
	return f
}

func (f family) expectOrphan(t *testing.T) {
	t.Helper()
	_, err := f.target.Full.FinishConstraints(t.Context(), f.tables)
	if err == nil || !strings.Contains(err.Error(), "table children violate the foreign key has_parent") {
		t.Fatalf("the error is %v", err)
	}
}

func (f family) finish(t *testing.T) {
	t.Helper()
	if gaps, err := f.target.Full.FinishConstraints(t.Context(), f.tables); err != nil || len(gaps) > 0 {
		t.Fatalf("the tables lack %v: %v", gaps, err)
	}
}

func TestFinishingNamesAForeignKeyThatRowsViolate(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		f := newFamily(t, db, true)
		f.expectOrphan(t)

		db.MustExec("UPDATE children SET parent = 1")

		f.finish(t)
		f.finish(t)
	})
}

func TestWithoutThePrivilegeForeignKeysWaitUntilThePipelineHasStopped(t *testing.T) {
	const keys = "SELECT count(*) FROM pg_constraint WHERE contype = 'f'"
	f := newFamily(t, newDatabase(t, sqldb.PostgreSQL), false)
	f.Expect(keys, "0")
	f.expectOrphan(t)

	f.MustExec("UPDATE children SET parent = 1")
	f.finish(t)
	f.Expect(keys, "0") // the pipeline may go on after all

	for range 2 {
		if refused, err := f.target.AddDeferred(t.Context(), f.tables); err != nil || len(refused) > 0 {
			t.Fatalf("the server has refused %v: %v", refused, err)
		}
		f.Expect(keys+" AND convalidated", "1")
	}
}

func TestSequencesGetTheValuesOfTheSource(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		f := newFamily(t, db, true)
		values := []tablescan.Sequence{{Table: replica.Name{Table: "parents"}, Column: "id", Next: "50"}}

		must(t, f.target.Full.SetSequences(t.Context(), f.tables, values))
		must(t, f.target.Full.SetSequences(t.Context(), f.tables, values))

		db.MustExec("INSERT INTO parents (parent) VALUES (0)")
		db.Expect("SELECT max(id) FROM parents", "50")
	})
}

func TestSQLiteKeepsConstraintsWhenColumnsAreDropped(t *testing.T) {
	f := newFamily(t, newDatabase(t, sqldb.SQLite), true)

	f.tables[0].Columns[0].Role = replica.RoleID

	must(t, f.target.Dialect.DropOwnObjects(t.Context(), f.tables[0]))

	f.Expect("SELECT * FROM children", "7")
	f.Expect(`SELECT "table" FROM pragma_foreign_key_list('children')`, "parents")
}

func TestAJobThatFailsBesideOthersRunsAgainAlone(t *testing.T) {
	db := newDatabase(t, sqldb.PostgreSQL)
	db.MustExec("CREATE TABLE done (n int)")
	target := newFirstLoad(db).newTask(t)

	// Two jobs fail in the group, and one of them also beside the other.
	hasOverlapped := false
	err := target.Dialect.EachGrouped(t.Context(), 20, func(ctx context.Context, i int) error {
		divisor := 1
		if lockstep.IsMember(ctx) && (i == 7 || i == 8) {
			divisor = 0
		} else if i == 7 && !hasOverlapped {
			divisor, hasOverlapped = 0, true
		}

		_, err := target.DB.ExecContext(ctx, fmt.Sprintf("INSERT INTO done VALUES (%d / %d)", i, divisor))
		return err
	})

	must(t, err)
	db.Expect("SELECT count(*) || '/' || count(DISTINCT n) FROM done", "20/20")
}
