package store

import (
	"context"
	"fmt"

	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
)

// Checkpoint moves all that SQLite has in its WAL into the file of the database, so that users can move that file alone. SQLite
// only does that by itself when the last connection of all processes closes. It is for the end of all writes, and does nothing
// for other databases.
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
