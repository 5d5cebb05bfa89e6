package sqltarget

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// The states of a table in these tests.
const takesRanges, takesNoRanges = `"ranges"`, `"changes"`

// rangeLoad is a large table that is loaded in ranges.
type rangeLoad struct {
	*firstLoad
	target *Target // of the sink's task
}

func beginRangeLoad(t *testing.T, db *database) *rangeLoad {
	l := &rangeLoad{firstLoad: newFirstLoad(db)}
	l.target = l.newTask(t)
	must(t, l.target.Create(t.Context(), l.stepTo(takesRanges, l.table)))
	return l
}

func (l *rangeLoad) stepTo(state string, of *replica.Table) *replica.Step {
	s := l.step(state == takesRanges)
	s.Table, s.State.Data, s.ExpectedRows = of, []byte(state), 1_000_000
	s.AwaitsRanges, s.EndsRanges = s.IsLoading, !s.IsLoading
	return s
}

// beginRange returns a writer of a new session that has got the rows of a range.
func (l *rangeLoad) beginRange(t *testing.T, of *replica.Table, number int64, ids ...int) replica.RangeWriter {
	isCurrent := func(s replica.State) bool { return string(s.Data) == takesRanges }
	w, err := l.newTask(t).OpenRanges(t.Context(), &replica.Load{Table: of, Generation: 1, IsCurrent: isCurrent})
	must(t, err)
	t.Cleanup(w.Close)

	if len(ids) > 0 {
		must(t, w.Add(t.Context(), number, l.batches(replica.Append, ids...)[0]))
	}
	return w
}

func endRange(t *testing.T, w replica.RangeWriter, number int64) error {
	if _, err := w.EndRange(t.Context(), number); err != nil {
		return err
	}
	_, err := w.Commit(t.Context())
	return err
}

// end ends the load of the table itself.
func (l *rangeLoad) end(t *testing.T) {
	must(t, l.target.EndRanges(t.Context(), l.stepTo(takesRanges, l.table), true))
	must(t, l.target.Write(t.Context(), l.stepTo(takesNoRanges, l.table), nil))
}

func TestWritersStoreEachRangeOnce(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		l := beginRangeLoad(t, db)
		first, overtaken, other := l.beginRange(t, l.table, 0, 1, 2), l.beginRange(t, l.table, 0, 3), l.beginRange(t, l.table, 1, 11)

		must(t, endRange(t, other, 1))
		must(t, endRange(t, first, 0))
		must(t, endRange(t, overtaken, 0))
		must(t, endRange(t, l.beginRange(t, l.table, 0, 1, 4), 0))
		l.end(t)

		l.Expect("SELECT id FROM t ORDER BY id", "1 2 11")
		l.Expect("SELECT count(*) FROM _penstock_tables", "1")
	})
}

func TestAWriterCannotCommitAfterItsLoad(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		l := beginRangeLoad(t, db)
		must(t, l.target.EndRanges(t.Context(), l.stepTo(takesRanges, l.table), true))
		late := l.beginRange(t, l.table, 0, 1)
		must(t, l.target.Write(t.Context(), l.stepTo(takesNoRanges, l.table), nil))

		if err := endRange(t, late, 0); !errors.Is(err, replica.ErrLoadEnded) {
			t.Errorf("the writer has returned %v", err)
		}
		l.Expect("SELECT count(*) FROM t", "0")
	})
}

func TestAWriterThatRepeatsARangeAfterItsLoadReportsNoDuplicate(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		l := beginRangeLoad(t, db)
		must(t, endRange(t, l.beginRange(t, l.table, 0, 1), 0))
		late := l.beginRange(t, l.table, 0)
		l.end(t)

		err := late.Add(t.Context(), 0, l.batches(replica.Append, 1, 2)[0])
		if err == nil {
			err = endRange(t, late, 0)
		}

		if !errors.Is(err, replica.ErrLoadEnded) {
			t.Errorf("the writer has returned %v", err)
		}
		l.Expect("SELECT id FROM t", "1")
	})
}

func TestALoadWhoseRangeTheDatabaseHasLostDoesNotEnd(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		l := beginRangeLoad(t, db)
		must(t, endRange(t, l.beginRange(t, l.table, 0, 1), 0))
		step := l.stepTo(takesRanges, l.table)
		step.Generation, step.PublishedRanges = 1, 2

		if err := l.target.EndRanges(t.Context(), step, true); !errors.Is(err, replica.ErrNeedsLoad) {
			t.Errorf("with one of two ranges, the error is %v", err)
		}
		must(t, endRange(t, l.beginRange(t, l.table, 1, 2), 1))
		must(t, l.target.EndRanges(t.Context(), step, true))
	})
}

func TestTablesAreCreatedInANewSchemaAtOnce(t *testing.T) {
	l := beginRangeLoad(t, newDatabase(t, sqldb.PostgreSQL))
	schema := l.Text("SELECT current_schema") + "_new"

	var creating errgroup.Group
	for i := range 4 {
		created := *l.table
		created.Name = replica.Name{Namespace: schema, Table: fmt.Sprint("t", i)}
		step := &replica.Step{Table: &created, State: replica.State{Revision: 1, Data: []byte(takesRanges)}}
		creating.Go(func() error { return l.target.Create(t.Context(), step) })
	}

	must(t, creating.Wait())
	l.Expect("SELECT count(*) FROM "+schema+"._penstock_tables", "4")
}

func TestPostgreSQLBuildsTheKeyAfterTheRanges(t *testing.T) {
	l := beginRangeLoad(t, newDatabase(t, sqldb.PostgreSQL))
	must(t, endRange(t, l.beginRange(t, l.table, 0, 1, 2), 0))
	l.expectKeys("0")

	l.end(t)

	l.expectKeys("1")
}

func TestTheStagingTableOfAPreparedTableGetsItsKeyAfterTheRanges(t *testing.T) {
	l := beginRangeLoad(t, newDatabase(t, sqldb.PostgreSQL))
	l.end(t)
	staged := *l.table
	staged.IsStaged, staged.IsPrepared = true, true
	indexes := "SELECT count(*) FROM pg_index WHERE indrelid = '" + l.target.Quoted(&staged) + "'::regclass"

	for range 2 {
		must(t, l.target.Stage(t.Context(), l.stepTo(takesRanges, &staged)))
		l.Expect(indexes, "0")

		must(t, l.target.EndRanges(t.Context(), l.stepTo(takesRanges, &staged), true))
		l.Expect(indexes, "1")
	}
}

func TestASwapInPostgreSQLKeepsWhatUsersHaveAdded(t *testing.T) {
	const facts = `SELECT
		(SELECT string_agg(indexdef, ';' ORDER BY indexname) FROM pg_indexes WHERE schemaname = current_schema AND tablename = 't'),
		(SELECT string_agg(grantee || privilege_type || is_grantable, ';' ORDER BY grantee, privilege_type) FROM aclexplode(relacl)
			WHERE grantee <> relowner),
		obj_description(oid, 'pg_class'), relnatts, relhastriggers FROM pg_class WHERE oid = 't'::regclass`

	for name, c := range map[string]struct {
		statements []string
		isRenamed  bool
	}{
		"nothing":  {isRenamed: true},
		"indexes":  {[]string{`CREATE UNIQUE INDEX "By id" ON t (id DESC) WHERE id > 0`, "CREATE INDEX ON t ((id + 1))"}, true},
		"grants":   {[]string{"GRANT SELECT ON t TO PUBLIC", "GRANT INSERT ON t TO pg_monitor WITH GRANT OPTION"}, true},
		"defaults": {[]string{"ALTER DEFAULT PRIVILEGES IN SCHEMA %s GRANT SELECT ON TABLES TO pg_monitor"}, true},
		"view":     {statements: []string{"CREATE VIEW v AS SELECT * FROM t"}},
		"column":   {statements: []string{"ALTER TABLE t ADD note text"}},
		"comment":  {statements: []string{"COMMENT ON TABLE t IS 'ours'"}},
		"check":    {statements: []string{"ALTER TABLE t ADD CHECK (id > 0)"}},
		"trigger": {statements: []string{
			"CREATE TRIGGER g BEFORE UPDATE ON t FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger()",
		}},
	} {
		t.Run(name, func(t *testing.T) {
			l := beginRangeLoad(t, newDatabase(t, sqldb.PostgreSQL))
			l.end(t)
			for _, statement := range c.statements {
				l.MustExec(strings.ReplaceAll(statement, "%s", l.Text("SELECT current_schema")))
			}
			before, oid := l.Text(facts), l.Text("SELECT 't'::regclass::oid")

			l.resync(t, 5, 6)

			l.Expect("SELECT id FROM t ORDER BY id", "5 6")
			l.Expect(facts, before)
			l.Expect("SELECT 't'::regclass::oid <> "+oid, fmt.Sprint(c.isRenamed))
		})
	}
}

func TestASwapInPostgreSQLCopiesTheRowsWhileAReaderHoldsTheTable(t *testing.T) {
	l := beginRangeLoad(t, newDatabase(t, sqldb.PostgreSQL))
	l.end(t)
	reader, err := l.BeginTx(t.Context(), nil)
	must(t, err)
	_, err = reader.ExecContext(t.Context(), "SELECT * FROM t")
	must(t, err)

	l.resync(t, 5, 6)

	must(t, reader.Rollback())
	l.Expect("SELECT id FROM t ORDER BY id", "5 6")
}

func (l *rangeLoad) resync(t *testing.T, ids ...int) {
	staged := *l.table
	staged.IsStaged = true
	must(t, l.target.Stage(t.Context(), l.stepTo(takesRanges, &staged)))
	must(t, endRange(t, l.beginRange(t, &staged, 0, ids...), 0))
	must(t, l.target.EndRanges(t.Context(), l.stepTo(takesRanges, &staged), true))

	swap := l.stepTo(takesNoRanges, l.table)
	swap.From = l.table
	must(t, l.target.Swap(t.Context(), swap))
}
