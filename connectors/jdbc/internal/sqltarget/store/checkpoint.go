package store

import (
	"context"
	"fmt"

	"golang.org/x/sync/semaphore"

	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
)

// Checkpoint moves all that SQLite has in its WAL into the file of the database, so that users can move that file
// alone. SQLite only does that by itself when the last connection of all processes closes. It is for the end of all
// writes, and does nothing for other databases.
func (s *Store) Checkpoint(ctx context.Context) error {
	if s.DB.Dialect != sqldb.SQLite || s.DB.IsMissingFile() {
		return nil
	}

	s.DB.SetMaxIdleConns(0) // the process may end before it has closed them, and only a close removes the WAL

	var isBusy bool
	var pages, moved int64
	if err := s.DB.QueryRowContext(ctx, "PRAGMA wal_checkpoint(TRUNCATE)").Scan(&isBusy, &pages, &moved); err != nil {
		return fmt.Errorf("checkpointing %s: %w", s.DB.Database(), err)
	}
	if isBusy && (pages < 0 || moved < pages) {
		return fmt.Errorf("another program has a transaction open in %s, so the last writes are only in %[1]s-wal. "+
			"Close that program before you move the file", s.DB.Database())
	}
	return nil
}

// SQLite makes a checkpoint within each large commit, so the next writer of a load would wait for that and for the
// disk. A load makes its checkpoints between its turns instead. But the WAL only starts over after a checkpoint that no
// write has overlapped. So SQLite still makes one when the WAL has 64 MB, and no other checkpoint may be in its way
// then.

func (s *Store) checkpointTurn() *semaphore.Weighted { return SQLiteTurn(s.DB.Database() + "-wal") }

// PostponeCheckpoint waits for a running checkpoint, and lets the WAL grow to 64 MB before a commit on this connection
// makes the next one. It is the last call in a transaction of a load into SQLite.
func (s *Store) PostponeCheckpoint(ctx context.Context, tx *batches.Transaction) error {
	if err := s.checkpointTurn().Acquire(ctx, 1); err != nil {
		return err
	}
	defer s.checkpointTurn().Release(1)
	return tx.ExecAll(ctx, "PRAGMA wal_autocheckpoint = 16000")
}

// CheckpointBesideWriters makes a postponed checkpoint, unless one is under way. No other goroutine may use the store
// meanwhile: its transaction could have the only connection, and wait for this checkpoint.
func (s *Store) CheckpointBesideWriters(ctx context.Context) {
	if s.checkpointTurn().TryAcquire(1) {
		defer s.checkpointTurn().Release(1)
		_, _ = s.DB.ExecContext(ctx, "PRAGMA wal_checkpoint(PASSIVE)") // after an error, the rows stay in the WAL
	}
}
