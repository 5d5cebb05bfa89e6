package rowwriter

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"

	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
)

// Each range of a load has a transaction of its own. That ends by locking the table's state for reading, so that the load
// can't end before the commit, and by adding a record of the range. The lock is shared and short, so writers do not wait
// for each other. A range that has a record is left out. The records are rows in the table of states, and are removed
// with the end of their load.

// ErrHasRange is the error of a transaction whose range another writer has stored.
var ErrHasRange = errors.New("the table has the range already")

func loadPrefix(name replica.Name, generation int64) string {
	return fmt.Sprintf("%s%0*d", store.RangePrefix(name), store.GenerationDigits, generation)
}

func rangeName(l *replica.Load, number int64) string {
	return fmt.Sprintf("%s%0*d", loadPrefix(l.Table.Name, l.Generation), store.NumberDigits, number)
}

// CheckRangeIsNew returns ErrHasRange if a range has a record.
func (w *Writer) CheckRangeIsNew(ctx context.Context, q sqldb.Querier, l *replica.Load, number int64) error {
	query := "SELECT 'found' FROM " + w.StateTable(l.Table.Name) + " WHERE name = " + w.DB.Dialect.Param(1)
	isStored, err := sqldb.FindsRow(ctx, q, query, rangeName(l, number))
	if isStored {
		return ErrHasRange
	}
	return err
}

// CheckLoad returns replica.ErrLoadEnded unless a load still takes ranges. It locks the table's state, so the load
// can't end before the transaction does.
func (w *Writer) CheckLoad(ctx context.Context, tx *batches.Transaction, l *replica.Load) error {
	return w.checkLoadWith(ctx, tx, l, w.Dialect.ShareLock())
}

// checkLoadWith is like CheckLoad with a clause for the lock, which may be empty.
func (w *Writer) checkLoadWith(ctx context.Context, q sqldb.Querier, l *replica.Load, lock string) error {
	query := "SELECT revision, state FROM " + w.StateTable(l.Table.Name) + " WHERE name = " + w.DB.Dialect.Param(1)

	var state replica.State
	err := q.QueryRowContext(ctx, query+lock, w.SpellingOf(l.Table.Name)).Scan(&state.Revision, &state.Data)
	if errors.Is(err, sql.ErrNoRows) || err == nil && !l.IsCurrent(state) {
		return replica.ErrLoadEnded
	}
	return err
}

// RecordRange is the last statement in the transaction of a range.
func (w *Writer) RecordRange(ctx context.Context, tx *batches.Transaction, l *replica.Load, number int64) error {
	query := "INSERT INTO " + w.StateTable(l.Table.Name) + " (name, revision, state) VALUES (" + w.DB.Dialect.Param(1) + ", 0, '{}')"
	_, err := tx.ExecContext(ctx, query, rangeName(l, number))
	if sqldb.Classify(err) == sqldb.Constraint {
		return ErrHasRange
	}
	return err
}

// OpenRanges implements [replica.Loader].
func (w *Writer) OpenRanges(ctx context.Context, l *replica.Load) (replica.RangeWriter, error) {
	if l.MayOverlap { // the rows are upserts, and an earlier load may have been given up before it added the key
		w.Cache.HasKey.Set(w.NameOf(l.Table), false)
		if err := w.Dialect.EnsureKey(ctx, l.Table); err != nil {
			return nil, err
		}
	}

	ranges := w.Dialect.NewRangeWriter(l)
	if w.needsSpelling(ctx, l.Table) {
		return struct{ replica.RangeWriter }{ranges}, nil // this hides the methods that take other formats than rows
	}
	return ranges, nil
}

// needsSpelling reports whether a table may store instants as texts. Those need the source's spelling, which vectors lack.
func (w *Writer) needsSpelling(ctx context.Context, t *replica.Table) bool {
	var present *sqldb.Table
	return slices.ContainsFunc(t.Columns, func(c replica.Column) bool {
		switch {
		case columns.FormOf(c.Type) != columns.Instant:
			return false
		case !store.HasChosenTypes(t):
			return w.Dialect.StoresInstantsAsText(c)
		case present == nil:
			present, _ = w.DB.Describe(ctx, w.DB, w.NameOf(t)) // the first write reports an error
		}

		if present == nil || present.Column(c.Name) == nil {
			return true
		}
		return !cells.NewColumn(w.DB.Dialect, *present.Column(c.Name)).Kind.HasDate()
	})
}

// EndRanges implements [replica.Indexer]. It first counts the ranges, since a database may lose its last commits in a
// crash or a failover.
func (w *Writer) EndRanges(ctx context.Context, s *replica.Step, _ bool) error {
	var stored int64
	clauses, args := w.RecordsWith(s.Table.Name, loadPrefix(s.Table.Name, s.Generation), store.NumberDigits)
	if err := w.DB.QueryRowContext(ctx, "SELECT count(*) "+clauses, args...).Scan(&stored); err != nil {
		return w.Explain(err)
	}
	if stored < s.PublishedRanges {
		return fmt.Errorf("%w: the database has lost rows of its load", replica.ErrNeedsLoad)
	}

	if err := w.Dialect.EnsureKey(ctx, s.Table); err != nil {
		return err
	}
	if s.Table.ColumnWith(replica.RoleHash) != nil && !w.PostponesHashIndex() {
		if err := w.Dialect.IndexHashes(ctx, s.Table); err != nil {
			return err
		}
	}
	return w.WriteOnce(ctx, s, nil)
}

// ServerRanges writes ranges into a server while their rows arrive, each range in one transaction.
type ServerRanges struct {
	target  *Writer
	load    *replica.Load
	prepare func(context.Context, *batches.Transaction) error

	spool     *spool // of the present range, or nil
	hasBegun  bool
	isSkipped bool // the table has the present range already
}

// NewServerRanges returns a writer that calls prepare at the beginning of each transaction.
func (w *Writer) NewServerRanges(l *replica.Load, prepare func(context.Context, *batches.Transaction) error) *ServerRanges {
	return &ServerRanges{target: w, load: l, prepare: prepare}
}

// Table returns the description of the table that is loaded.
func (w *ServerRanges) Table(ctx context.Context) (*catalog.Table, error) {
	if err := w.openSpool(ctx); err != nil {
		return nil, w.target.Explain(err)
	}
	return w.spool.table, nil
}

// IsSkipped reports whether the table has the present range already, so that its rows can be dropped.
func (w *ServerRanges) IsSkipped() bool { return w.isSkipped }

// Insert lets a dialect add rows of a range in a format of its own. It does not call insert if the range is skipped.
func (w *ServerRanges) Insert(ctx context.Context, number int64, insert func(context.Context, *batches.Transaction) error) error {
	err := w.begin(ctx, number)
	if err == nil && !w.isSkipped {
		err = w.spool.afterRows(ctx, insert)
	}
	return w.unlessStored(ctx, number, err)
}

// Add implements [replica.RangeWriter].
func (w *ServerRanges) Add(ctx context.Context, number int64, b *replica.Batch) error {
	return w.add(ctx, number, RowsOf(b))
}

// AddColumns implements [replica.ColumnWriter].
func (w *ServerRanges) AddColumns(ctx context.Context, number int64, b *columns.Batch) error {
	return w.add(ctx, number, RowsIn(w.load, b))
}

func (w *ServerRanges) add(ctx context.Context, number int64, rows *Rows) error {
	err := w.begin(ctx, number)
	if err == nil && !w.isSkipped {
		err = w.spool.insert(ctx, rows)
	}
	return w.unlessStored(ctx, number, err)
}

// begin is called before each statement of a range.
func (w *ServerRanges) begin(ctx context.Context, number int64) error {
	if w.hasBegun || w.isSkipped {
		return nil
	}
	w.hasBegun = true

	var q sqldb.Querier = w.target.DB
	if w.spool != nil { // the spool may have the session's only connection
		q = w.spool.tx
		w.spool.inUse.Lock()
		defer w.spool.inUse.Unlock()
	}
	if err := w.target.CheckRangeIsNew(ctx, q, w.load, number); err != nil {
		return err
	}
	return w.openSpool(ctx)
}

// openSpool begins the transaction for the next range, unless there is one. It has no locks before its first rows.
func (w *ServerRanges) openSpool(ctx context.Context) (err error) {
	if w.spool != nil {
		return nil
	}
	if w.spool, err = w.target.newSpool(ctx, w.load.Table); err != nil {
		return err
	}
	return w.prepare(ctx, w.spool.tx)
}

// unlessStored ends the transaction after an error. It returns the error, unless another writer has stored the range.
// That shows in many ways, such as a duplicate key. If the load has ended, it returns [replica.ErrLoadEnded], because the
// range's record is gone by then.
func (w *ServerRanges) unlessStored(ctx context.Context, number int64, err error) error {
	if err == nil {
		return nil
	}

	w.Close()
	found := err
	if !errors.Is(err, ErrHasRange) {
		found = w.target.CheckRangeIsNew(ctx, w.target.DB, w.load, number)
	}
	if found == nil {
		found = w.target.checkLoadWith(ctx, w.target.DB, w.load, "")
	}

	switch {
	case errors.Is(found, ErrHasRange):
		w.isSkipped = true
		return nil
	case errors.Is(found, replica.ErrLoadEnded):
		return found
	}
	return w.target.UnlessStagingIsOutdated(ctx, w.load.Table, w.target.Full.RelaxForLoad(ctx, w.load.Table, err))
}

// EndRange commits the range. Another target may keep the copier from its Commit for a minute, and no lock should last that long.
func (w *ServerRanges) EndRange(ctx context.Context, number int64) (wantsMore bool, err error) {
	if err = w.begin(ctx, number); err == nil && !w.isSkipped {
		err = w.spool.commitAfter(ctx, func(ctx context.Context, tx *batches.Transaction) error {
			if err := w.target.CheckLoad(ctx, tx, w.load); err != nil {
				return err
			}
			return w.target.RecordRange(ctx, tx, w.load, number)
		})
	}

	err = w.unlessStored(ctx, number, err)
	w.Close()
	w.isSkipped = false
	return false, err
}

// Commit has nothing left to do after EndRange.
func (*ServerRanges) Commit(context.Context) ([]byte, error) { return nil, nil }

// Close rolls back the present range.
func (w *ServerRanges) Close() {
	w.hasBegun = false
	if w.spool != nil {
		w.spool.Close()
		w.spool = nil
	}
}
