package sink

import (
	"context"
	"errors"
	"fmt"

	"golang.org/x/sync/errgroup"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/sink/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/sink/internal/catalog"
)

// maxSpools returns how many spools a target may have. Each takes a connection, and SQLite allows only one writer.
func maxSpools(d sqldb.Dialect) int {
	if d == sqldb.SQLite {
		return 0
	}
	return 1
}

// spool is an open transaction. The database inserts one piece of its rows while the task reads and encodes the next.
type spool struct {
	target *replicaTarget
	of     *replica.Table
	tx     *batches.Transaction
	table  *catalog.Table
	layout *batches.Layout // nil before the first row
	ctx    context.Context // of the transaction; it ends with Close
	cancel context.CancelFunc

	inserting      errgroup.Group
	inserted, next *batches.Batch
}

// OpenSpool begins a transaction.
func (r *replicaTarget) OpenSpool(ctx context.Context, t *replica.Table) (replica.Spool, error) {
	if r.spools >= maxSpools(r.db.Dialect) {
		return nil, nil
	}
	_ = r.postponeKey(ctx, t) // if a reader or a foreign key is in the way, the load is only slower

	s := &spool{target: r, of: t, inserted: batches.New(r.db, r.batch.Options), next: batches.New(r.db, r.batch.Options)}
	s.ctx, s.cancel = context.WithCancel(context.WithoutCancel(ctx))
	defer context.AfterFunc(ctx, s.cancel)()

	var err error
	if s.tx, err = r.begin(s.ctx); err != nil {
		s.cancel()
		return nil, err
	}
	r.spools++
	if s.table, err = r.describeForRows(s.ctx, s.tx, t); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

func (s *spool) Add(ctx context.Context, b *replica.Batch) error {
	defer context.AfterFunc(ctx, s.cancel)()
	return s.unlessKeyIsTooLong(ctx, s.add(b))
}

// unlessKeyIsTooLong returns an error of the spool's rows, unless they fit a table with a hashed key. The table then gets one,
// for which the transaction has to end, and the rows are read again.
func (s *spool) unlessKeyIsTooLong(ctx context.Context, err error) error {
	if !s.target.isKeyTooLong(s.of, err) {
		return err
	}

	_ = s.inserting.Wait()
	_ = s.tx.Rollback()
	switch isAltered, hashErr := s.target.hashKey(ctx, s.of); {
	case hashErr != nil:
		return errors.New(hashErr.Error()) // another call could not help
	case isAltered:
		return fmt.Errorf("%w: it has got room for longer keys", replica.ErrPending)
	}
	return err
}

func (s *spool) add(b *replica.Batch) (err error) {
	if s.layout == nil {
		if s.layout, err = s.target.newLayout(s.table, b); err != nil {
			return err
		}
	}

	for rows := b.Rows; len(rows) > 0; {
		if rows, err = s.target.encodeSome(s.next, s.layout, b, rows); err != nil {
			return err
		}
		if err := s.inserting.Wait(); err != nil {
			return s.target.explain(err)
		}

		s.inserted, s.next = s.next, s.inserted
		s.inserting.Go(func() error { return runBatch(s.ctx, s.tx, s.inserted) })
	}
	return nil
}

func (s *spool) Commit(ctx context.Context, step *replica.Step) error {
	defer context.AfterFunc(ctx, s.cancel)()

	err := s.unlessKeyIsTooLong(ctx, s.inserting.Wait())
	if err == nil {
		err = s.target.storeState(s.ctx, s.tx, step.Table.Name, step.State)
	}
	if err == nil {
		err = s.tx.Commit()
	}

	if err = s.target.explain(err); connectapi.KindOf(err) == connectapi.Transient {
		return errors.New(err.Error()) // another call could not help, since the rows are gone with the transaction
	}
	return err
}

func (s *spool) Close() {
	s.cancel()
	_ = s.inserting.Wait()
	release(s.tx)
	s.target.spools--
}
