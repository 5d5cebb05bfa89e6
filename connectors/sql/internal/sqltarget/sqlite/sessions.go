// Package sqlite is the SQL target's dialect for SQLite. It has a file for each part of [dialect.Dialect].
//
// SQLite allows one writer at a time, and can alter little in a table. So writers take turns, and many operations create
// their table again.
package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"sync"

	"golang.org/x/sync/semaphore"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/rowwriter"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
)

// Dialect implements [dialect.Dialect].
type Dialect struct {
	*store.Store
	full   *fullschema.Manager
	writer *rowwriter.Writer

	lastLoad loadLayout // of a session
}

// New returns the dialect for the store of a writer.
func New(w *rowwriter.Writer) *Dialect {
	d := &Dialect{Store: w.Store, full: w.Full, writer: w}
	d.DB.SetMaxOpenConns(1)
	if d.KeepsTransactions { // tables are inspected beside the open transaction
		d.AllowReadsBesideWrites()
	}
	return d
}

func (d *Dialect) AllowReadsBesideWrites() { d.DB.SetMaxOpenConns(2) }

func (*Dialect) Traits() replica.Traits {
	return replica.Traits{IgnoresCase: true, HasAtomicDDL: true, PrefersKeyOrder: true}
}

// There is no server to ask. The command itself compares the files of two databases, and any name is a type.

func (*Dialect) Ping(context.Context) error                                  { return errors.ErrUnsupported }
func (*Dialect) IdentifyDatabase(context.Context, string) (string, error)    { return "", nil }
func (*Dialect) CheckSettings(context.Context, []tablestream.TypeRule) error { return nil }
func (*Dialect) ReadFeatures(context.Context) error                          { return nil }

// PrepareConnection turns foreign keys off before the transaction, since that has no effect within one.
func (d *Dialect) PrepareConnection(ctx context.Context, conn *sql.Conn) (first []string, err error) {
	if d.HasFullSchema {
		_, err = conn.ExecContext(ctx, "PRAGMA foreign_keys = OFF")
	}
	return nil, err
}

// turns has a semaphore for each database of SQLite, by its path.
var turns sync.Map

// turnFor returns the semaphore by which the transactions of this process take turns. SQLite itself only polls its
// lock, so the writers of a load could keep the changes of other tables out until those time out.
func turnFor(path string) *semaphore.Weighted {
	stored, _ := turns.LoadOrStore(path, semaphore.NewWeighted(1))
	turn, _ := stored.(*semaphore.Weighted) // the map has nothing else
	return turn
}

func (d *Dialect) AwaitWriters(ctx context.Context) (done func(), _ error) {
	turn := turnFor(d.DB.Database())
	return func() { turn.Release(1) }, turn.Acquire(ctx, 1)
}

// ChangeDefinition turns foreign keys off meanwhile. Dropping or emptying a table would otherwise set off the cascades
// of a user's foreign keys, which would remove the rows of other tables.
func (d *Dialect) ChangeDefinition(ctx context.Context, change func(*batches.Transaction) error) error {
	if store.SharedTransactionOf(ctx) != nil {
		return d.InTransaction(ctx, change)
	}

	conn, err := d.DB.Conn(ctx)
	if err != nil {
		return d.Explain(err)
	}
	defer func() { _ = conn.Close() }()

	var setting string
	if err := conn.QueryRowContext(ctx, "PRAGMA foreign_keys").Scan(&setting); err != nil {
		return d.Explain(err)
	}
	if _, err := conn.ExecContext(ctx, "PRAGMA foreign_keys = OFF"); err != nil {
		return d.Explain(err)
	}
	defer func() { _, _ = conn.ExecContext(context.WithoutCancel(ctx), "PRAGMA foreign_keys = "+setting) }()
	return d.TransactOn(ctx, conn, change)
}

func (*Dialect) TryDDL(ctx context.Context, tx *batches.Transaction, run func() error) (refusal, err error) {
	return store.TrySavepoint(ctx, tx, run)
}

func (d *Dialect) EachGrouped(ctx context.Context, count int, job store.IndexedJob) error {
	return d.EachOverlapped(ctx, count, job)
}

func (d *Dialect) SelectRows(ctx context.Context, q dialect.Query, each func([][]byte) error) error {
	return store.SelectCells(ctx, d.DB, q, each)
}

// Checkpoint moves all that SQLite has in its WAL into the file of the database, so that users can move that file
// alone. SQLite only does that by itself when the last connection of all processes closes.
func (d *Dialect) Checkpoint(ctx context.Context) error {
	if d.DB.IsMissingFile() {
		return nil
	}

	d.DB.SetMaxIdleConns(0) // the process may end before it has closed them, and only a close removes the WAL

	var isBusy bool
	var pages, moved int64
	if err := d.DB.QueryRowContext(ctx, "PRAGMA wal_checkpoint(TRUNCATE)").Scan(&isBusy, &pages, &moved); err != nil {
		return fmt.Errorf("checkpointing %s: %w", d.DB.Database(), err)
	}
	if isBusy && (pages < 0 || moved < pages) {
		return fmt.Errorf("another program has a transaction open in %s, so the last writes are only in %[1]s-wal. "+
			"Close that program before you move the file", d.DB.Database())
	}
	return nil
}

// SQLite makes a checkpoint within each large commit, so the next writer of a load would wait for that and for the
// disk. A load makes its checkpoints between its turns instead. But the WAL only starts over after a checkpoint that no
// write has overlapped. So SQLite still makes one when the WAL has 64 MB, and no other checkpoint may be in its way
// then.

func (d *Dialect) checkpointTurn() *semaphore.Weighted { return turnFor(d.DB.Database() + "-wal") }

// postponeCheckpoint waits for a running checkpoint, and lets the WAL grow to 64 MB before a commit on this connection
// makes the next one. It is the last call in a transaction of a load into SQLite.
func (d *Dialect) postponeCheckpoint(ctx context.Context, tx *batches.Transaction) error {
	if err := d.checkpointTurn().Acquire(ctx, 1); err != nil {
		return err
	}
	defer d.checkpointTurn().Release(1)
	return tx.ExecAll(ctx, "PRAGMA wal_autocheckpoint = 16000")
}

// checkpointBesideWriters makes a postponed checkpoint, unless one is under way. No other goroutine may use the store
// meanwhile: its transaction could have the only connection, and wait for this checkpoint.
func (d *Dialect) checkpointBesideWriters(ctx context.Context) {
	if d.checkpointTurn().TryAcquire(1) {
		defer d.checkpointTurn().Release(1)
		_, _ = d.DB.ExecContext(ctx, "PRAGMA wal_checkpoint(PASSIVE)") // after an error, the rows stay in the WAL
	}
}
