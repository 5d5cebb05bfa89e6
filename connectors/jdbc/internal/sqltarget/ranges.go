package sqltarget

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"

	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/cells"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
)

// Each range of a load has a transaction of its own. That ends by locking the table's state for reading, so that the load
// can't end before the commit, and by adding a record of the range. The lock is shared and short, so writers do not wait
// for each other. A range that has a record is left out. The records are rows in the table of states, and are removed
// with the end of their load.

// errHasRange is the error of a transaction whose range another writer has stored.
var errHasRange = errors.New("the table has the range already")

func loadPrefix(name replica.Name, generation int64) string {
	return fmt.Sprintf("%s%0*d", store.RangePrefix(name), store.GenerationDigits, generation)
}

func rangeName(l *replica.Load, number int64) string {
	return fmt.Sprintf("%s%0*d", loadPrefix(l.Table.Name, l.Generation), store.NumberDigits, number)
}

// checkRangeIsNew returns errHasRange if a range has a record.
func (r *Target) checkRangeIsNew(ctx context.Context, q sqldb.Querier, l *replica.Load, number int64) error {
	query := "SELECT 'found' FROM " + r.StateTable(l.Table.Name) + " WHERE name = " + r.DB.Dialect.Param(1)
	found, err := sqldb.Texts(ctx, q, query, rangeName(l, number))
	if len(found) > 0 {
		return errHasRange
	}
	return err
}

// fence returns an error unless a load takes ranges. It then does so until the transaction ends.
func (r *Target) fence(ctx context.Context, tx *batches.Transaction, l *replica.Load) error {
	query := "SELECT revision, state FROM " + r.StateTable(l.Table.Name) + " WHERE name = " + r.DB.Dialect.Param(1)
	switch d := r.DB.Dialect; {
	case d == sqldb.PostgreSQL:
		query += " FOR SHARE"
	case r.DB.IsOceanBase():
		query += " FOR UPDATE"
	case d.IsMySQL():
		query += " LOCK IN SHARE MODE"
	}

	var state replica.State
	err := tx.QueryRowContext(ctx, query, r.SpellingOf(l.Table.Name)).Scan(&state.Revision, &state.Data)
	if errors.Is(err, sql.ErrNoRows) || err == nil && !l.IsCurrent(state) {
		return replica.ErrLoadEnded
	}
	return err
}

// recordRange is the last statement in the transaction of a range.
func (r *Target) recordRange(ctx context.Context, tx *batches.Transaction, l *replica.Load, number int64) error {
	query := "INSERT INTO " + r.StateTable(l.Table.Name) + " (name, revision, state) VALUES (" + r.DB.Dialect.Param(1) + ", 0, '{}')"
	_, err := tx.ExecContext(ctx, query, rangeName(l, number))
	if sqldb.Classify(err) == sqldb.Constraint {
		return errHasRange
	}
	return err
}

// OpenRanges implements [replica.Loader].
func (r *Target) OpenRanges(ctx context.Context, l *replica.Load) (replica.RangeWriter, error) {
	if l.MayOverlap { // an earlier load may have been given up before it had added the key
		r.Cache.HasKey.Set(r.NameOf(l.Table), false)
		if err := r.ensureKey(ctx, l.Table); err != nil {
			return nil, err
		}
	}

	var w replica.RangeWriter
	switch r.DB.Dialect {
	case sqldb.SQLite:
		w = r.openSQLiteRanges(l)
	case sqldb.PostgreSQL:
		w = &copyRanges{serverRanges: &serverRanges{target: r, load: l}}
	default:
		w = &serverRanges{target: r, load: l}
	}

	if r.needsSpelling(ctx, l.Table) {
		return struct{ replica.RangeWriter }{w}, nil // this hides the methods that take other formats than rows
	}
	return w, nil
}

// needsSpelling reports whether a table may store instants as texts. Those need the source's spelling, which vectors lack.
func (r *Target) needsSpelling(ctx context.Context, t *replica.Table) bool {
	var present *sqldb.Table
	return slices.ContainsFunc(t.Columns, func(c replica.Column) bool {
		switch {
		case columns.FormOf(c.Type) != columns.Instant:
			return false
		case !hasChosenTypes(t):
			return r.DB.Dialect == sqldb.SQLite && !cells.Declare(sqldb.SQLite, c.Name, c.Native).Kind.HasDate()
		case present == nil:
			present, _ = r.DB.Describe(ctx, r.DB, r.NameOf(t)) // the first write reports an error
		}

		if present == nil || present.Column(c.Name) == nil {
			return true
		}
		return !cells.NewColumn(r.DB.Dialect, *present.Column(c.Name)).Kind.HasDate()
	})
}

// EndRanges implements [replica.Indexer]. It first counts the ranges, since a database may lose its last commits in a
// crash or a failover.
func (r *Target) EndRanges(ctx context.Context, s *replica.Step, _ bool) error {
	var stored int64
	clauses, args := r.RecordsWith(s.Table.Name, loadPrefix(s.Table.Name, s.Generation), store.NumberDigits)
	if err := r.DB.QueryRowContext(ctx, "SELECT count(*) "+clauses, args...).Scan(&stored); err != nil {
		return r.Explain(err)
	}
	if stored < s.PublishedRanges {
		return fmt.Errorf("%w: the database has lost rows of its load", replica.ErrNeedsLoad)
	}

	if err := r.ensureKey(ctx, s.Table); err != nil {
		return err
	}
	if r.DB.Dialect != sqldb.PostgreSQL && s.Table.ColumnWith(replica.RoleHash) != nil && !s.Table.IsPrepared {
		err := r.InTransaction(ctx, func(tx *batches.Transaction) error { return r.ensureHashIndex(ctx, tx, s.Table) })
		if err != nil {
			return err
		}
	}
	return r.write(ctx, s, nil)
}

// flushEarly has PostgreSQL hand the pages of a transaction to the disk in steps of a megabyte, unless the user has chosen a step.
// Otherwise the kernel collects gigabytes of a load, and all commits on that server stall while it writes them at once.
const flushEarly = `SELECT set_config('backend_flush_after', '1MB', true)
WHERE current_setting('backend_flush_after', true) = '0'`

// commitToDisk makes the commit of a range wait for the disk, if the database does not.
const commitToDisk = "SELECT set_config('synchronous_commit', 'local', true) WHERE current_setting('synchronous_commit') = 'off'"

// serverRanges writes ranges into PostgreSQL or MySQL while their rows arrive.
type serverRanges struct {
	target *Target
	load   *replica.Load

	spool     *spool // of the present range, or nil
	hasBegun  bool
	isSkipped bool // the table has the present range already
}

func (w *serverRanges) Add(ctx context.Context, number int64, b *replica.Batch) error {
	return w.add(ctx, number, rowsOf(b))
}

// AddColumns implements [replica.ColumnWriter].
func (w *serverRanges) AddColumns(ctx context.Context, number int64, b *columns.Batch) error {
	return w.add(ctx, number, rowsIn(w.load, b))
}

func (w *serverRanges) add(ctx context.Context, number int64, rows *rowSource) error {
	err := w.begin(ctx, number)
	if err == nil && !w.isSkipped {
		err = w.spool.insert(ctx, rows)
	}
	return w.unlessStored(ctx, number, err)
}

// begin is called before each statement of a range.
func (w *serverRanges) begin(ctx context.Context, number int64) error {
	if w.hasBegun || w.isSkipped {
		return nil
	}
	w.hasBegun = true

	var q sqldb.Querier = w.target.DB
	if w.spool != nil { // it has the session's connection
		q = w.spool.tx
		w.spool.inUse.Lock()
		defer w.spool.inUse.Unlock()
	}
	if err := w.target.checkRangeIsNew(ctx, q, w.load, number); err != nil {
		return err
	}
	return w.openSpool(ctx)
}

// openSpool begins the transaction for the next range, unless there is one. It has no locks before its first rows.
func (w *serverRanges) openSpool(ctx context.Context) (err error) {
	if w.spool != nil {
		return nil
	}
	if w.spool, err = w.target.newSpool(ctx, w.load.Table); err != nil || w.target.DB.Dialect != sqldb.PostgreSQL {
		return err
	}
	return w.spool.tx.ExecAll(ctx, flushEarly+"; "+commitToDisk)
}

// unlessStored ends the transaction after an error. It returns the error, unless another writer has stored the range.
// That shows in many ways, such as a duplicate key.
func (w *serverRanges) unlessStored(ctx context.Context, number int64, err error) error {
	if err == nil {
		return nil
	}

	w.Close()
	if errors.Is(err, errHasRange) || errors.Is(w.target.checkRangeIsNew(ctx, w.target.DB, w.load, number), errHasRange) {
		w.isSkipped = true
		return nil
	}
	return w.target.full.RelaxForLoad(ctx, w.load.Table, err)
}

// EndRange commits the range. Another target may keep the copier from its Commit for a minute, and no lock should last that long.
func (w *serverRanges) EndRange(ctx context.Context, number int64) (wantsMore bool, err error) {
	if err = w.begin(ctx, number); err == nil && !w.isSkipped {
		err = w.spool.commitAfter(ctx, func(ctx context.Context, tx *batches.Transaction) error {
			if err := w.target.fence(ctx, tx, w.load); err != nil {
				return err
			}
			return w.target.recordRange(ctx, tx, w.load, number)
		})
	}

	err = w.unlessStored(ctx, number, err)
	w.Close()
	w.isSkipped = false
	return false, err
}

func (*serverRanges) Commit(context.Context) ([]byte, error) { return nil, nil }

func (w *serverRanges) Close() {
	w.hasBegun = false
	if w.spool != nil {
		w.spool.Close()
		w.spool = nil
	}
}
