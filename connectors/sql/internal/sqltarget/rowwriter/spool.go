package rowwriter

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"golang.org/x/sync/errgroup"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
)

// spool is an open transaction. The database inserts one piece of its rows while the task reads and encodes the next.
// So the error for a row may only come from a later Add, or from Commit.
type spool struct {
	target *Writer
	of     *replica.Table
	tx     *batches.Transaction
	table  *catalog.Table
	layout *batches.Layout // nil before the first row
	ctx    context.Context // of the transaction; it ends with Close
	cancel context.CancelFunc

	inUse          sync.Mutex // held while the transaction runs statements, see KeepAlive
	inserting      errgroup.Group
	inserted, next *batches.Batch
}

// HasSpool reports whether a spool is open. A task has at most one.
func (w *Writer) HasSpool() bool { return w.hasSpool.Load() }

// NewSpool begins the transaction of a spool, and calls prepare before any rows are written in it.
func (w *Writer) NewSpool(ctx context.Context, t *replica.Table, prepare func(*batches.Transaction)) (replica.Spool, error) {
	s, err := w.newSpool(ctx, t)
	if err != nil {
		return nil, err
	}
	prepare(s.tx)
	return s, nil
}

func (w *Writer) newSpool(ctx context.Context, t *replica.Table) (_ *spool, err error) {
	s := &spool{target: w, of: t, inserted: w.TakeBatch(), next: w.TakeBatch()}
	s.next.Reset()
	s.ctx, s.cancel = context.WithCancel(context.WithoutCancel(ctx))
	defer context.AfterFunc(ctx, s.cancel)()

	if s.tx, err = w.BeginTransaction(s.ctx); err != nil {
		s.cancel()
		return nil, err
	}
	w.hasSpool.Store(true)
	if s.table, err = w.DescribeRows(s.ctx, s.tx, t); err != nil {
		s.Close()
		return nil, err
	}

	go w.KeepAlive(s.ctx, s.tx, &s.inUse)
	return s, nil
}

func (s *spool) Add(ctx context.Context, b *replica.Batch) error {
	return s.target.Full.UnlessViolation(s.of, s.target.Explain(s.insert(ctx, RowsOf(b))))
}

// insert is like Add, but leaves its errors unexplained.
func (s *spool) insert(ctx context.Context, rows *Rows) error {
	defer context.AfterFunc(ctx, s.cancel)()
	return s.unlessKeyIsTooLong(ctx, s.add(rows))
}

// unlessKeyIsTooLong returns an error of the spool's rows, unless they fit a table with a hashed key. The table then gets one,
// for which the transaction has to end, and the rows are read again.
func (s *spool) unlessKeyIsTooLong(ctx context.Context, err error) error {
	if !s.target.Dialect.IsKeyTooLong(s.of, err) || s.table.Columns[store.KeyHashColumn] != nil {
		return err
	}

	_ = s.inserting.Wait()
	_ = s.tx.Rollback()
	if err := s.target.Dialect.WidenKey(ctx, s.of); err != nil {
		return errors.New(err.Error()) // the engine must not repeat the call, since the rows are gone with the transaction
	}
	return fmt.Errorf("%w: it has got room for longer keys", replica.ErrPending)
}

func (s *spool) add(rows *Rows) (err error) {
	if s.layout == nil {
		if s.layout, err = s.target.NewLayout(s.table, rows.Batch); err != nil {
			return err
		}
	}

	for rows.HasMore() {
		if err := EncodeMore(s.ctx, s.next, s.layout, rows); err != nil {
			return err
		}
		if s.next.WantsMoreLoaded() { // each COPY takes the server long to set up
			continue
		}
		if err := s.flush(); err != nil {
			return err
		}
	}
	return nil
}

// flush begins to insert the encoded rows, when those before them are inserted.
func (s *spool) flush() error {
	if err := s.inserting.Wait(); err != nil {
		return err
	}

	s.inserted, s.next = s.next, s.inserted
	s.next.Reset()
	s.inserting.Go(func() error {
		s.inUse.Lock()
		defer s.inUse.Unlock()
		return RunBatch(s.ctx, s.tx, s.inserted)
	})
	return nil
}

// afterRows runs statements in the transaction when the rows that are under way have been inserted.
func (s *spool) afterRows(ctx context.Context, run func(context.Context, *batches.Transaction) error) error {
	defer context.AfterFunc(ctx, s.cancel)()
	if err := s.inserting.Wait(); err != nil {
		return err
	}

	s.inUse.Lock()
	defer s.inUse.Unlock()
	return run(s.ctx, s.tx)
}

// commitAfter waits for the rows, runs the last statements of the transaction, and commits. Its errors are not explained.
func (s *spool) commitAfter(ctx context.Context, finish func(context.Context, *batches.Transaction) error) error {
	defer context.AfterFunc(ctx, s.cancel)()

	if err := s.unlessKeyIsTooLong(ctx, cmp.Or(s.flush(), s.inserting.Wait())); err != nil {
		return err
	}

	s.inUse.Lock()
	defer s.inUse.Unlock()
	if err := finish(s.ctx, s.tx); err != nil {
		return err
	}
	return s.tx.Commit()
}

func (s *spool) Commit(ctx context.Context, step *replica.Step) error {
	err := s.commitAfter(ctx, func(ctx context.Context, tx *batches.Transaction) error {
		return s.target.StoreState(ctx, tx, step)
	})
	if err = s.target.Explain(err); connectapi.KindOf(err) == connectapi.Transient {
		return errors.New(err.Error()) // another call could not help, since the rows are gone with the transaction
	}
	return s.target.Full.UnlessViolation(s.of, err)
}

func (s *spool) Close() {
	s.cancel()
	_ = s.inserting.Wait()
	store.Release(s.tx)
	s.target.hasSpool.Store(false)
	s.target.batches.Put(s.inserted)
	s.target.batches.Put(s.next)
}
