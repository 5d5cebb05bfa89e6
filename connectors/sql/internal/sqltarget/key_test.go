package sqltarget

import (
	"errors"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// firstLoad is a table in PostgreSQL into which a spool has put its first rows.
type firstLoad struct {
	*database
	table    *replica.Table
	revision int64
}

func newFirstLoad(db *database) *firstLoad {
	return &firstLoad{database: db, table: &replica.Table{
		Name:    replica.Name{Table: "t"},
		Columns: []replica.Column{{ID: "1", Name: "id", Native: "BIGINT", Type: table.TypeOf(integer), IsKey: true}},
		Key:     []int{0},
		Schema:  keySchema,
	}}
}

func beginFirstLoad(t *testing.T, ids ...int) *firstLoad {
	l := newFirstLoad(newDatabase(t, sqldb.PostgreSQL))
	target := l.newTask(t)
	must(t, target.Create(t.Context(), l.step(true)))

	spool, err := target.OpenSpool(t.Context(), l.table)
	must(t, err)
	defer spool.Close()
	must(t, spool.Add(t.Context(), l.batches(replica.Append, ids...)[0]))
	must(t, spool.Commit(t.Context(), l.step(true)))
	return l
}

func (l *firstLoad) newTask(t *testing.T) *Target {
	target := l.replicaTarget(t).(*Target)
	t.Cleanup(func() { must(t, target.Close(t.Context())) })
	return target
}

func (l *firstLoad) step(isLoading bool) *replica.Step {
	l.revision++
	return &replica.Step{Table: l.table, IsLoading: isLoading, State: replica.State{Revision: l.revision, Data: []byte("{}")}}
}

func (l *firstLoad) batches(op replica.Op, ids ...int) []*replica.Batch {
	b := &replica.Batch{Op: op, Columns: l.table.Columns, Schema: keySchema}
	for _, id := range ids {
		b.Rows = append(b.Rows, connectapi.AppendInt(nil, int64(id)))
	}
	return []*replica.Batch{b}
}

func (l *firstLoad) expectKeys(count string) {
	l.Expect("SELECT count(*) FROM pg_constraint WHERE conrelid = 't'::regclass AND contype = 'p'", count)
}

func TestTheEndOfAFirstLoadAddsThePrimaryKey(t *testing.T) {
	l := beginFirstLoad(t, 1, 2)
	target := l.newTask(t)

	must(t, target.Write(t.Context(), l.step(true), l.batches(replica.Append, 3)))
	l.expectKeys("0")

	must(t, target.Write(t.Context(), l.step(false), nil))
	l.expectKeys("1")
	l.Expect("SELECT count(*) FROM t", "3")
}

func TestAChangeDuringAFirstLoadAddsThePrimaryKey(t *testing.T) {
	l := beginFirstLoad(t, 1, 2)

	must(t, l.newTask(t).Write(t.Context(), l.step(true), l.batches(replica.Upsert, 2, 3)))

	l.expectKeys("1")
	l.Expect("SELECT count(*) FROM t", "3")
}

func TestATableThatCannotGetItsPrimaryKeyNeedsALoad(t *testing.T) {
	l := beginFirstLoad(t, 1, 2)
	l.MustExec("INSERT INTO t VALUES (2)")
	target, step := l.newTask(t), l.step(false)

	if err := target.Write(t.Context(), step, nil); !errors.Is(err, replica.ErrNeedsLoad) {
		t.Fatalf("the end of the load has returned %v", err)
	}
	must(t, target.Write(t.Context(), step, nil)) // as the task does, to store that need
}
