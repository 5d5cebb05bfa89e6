package postgres

import (
	"context"
	"fmt"

	"github.com/penstockio/penstock/connect-api/sourcedb"
)

var _ sourcedb.WriteFinder = (*task)(nil)

// openWritesQuery lists the tables on which a transaction holds the lock of INSERT, UPDATE and DELETE, and those of which they
// are partitions. Prepared transactions hold it too.
const openWritesQuery = `
WITH RECURSIVE written (oid) AS (
	SELECT relation FROM pg_locks
	WHERE mode = 'RowExclusiveLock' AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
	UNION
	SELECT inhparent FROM pg_inherits JOIN written ON inhrelid = written.oid)
SELECT nspname, relname FROM written JOIN pg_class c USING (oid) JOIN pg_namespace n ON n.oid = relnamespace
WHERE relkind IN ('r', 'p')`

// WhyWritesAreUnseen implements [sourcedb.WriteFinder]. Each user may read pg_locks.
func (*task) WhyWritesAreUnseen() (string, error) { return "", nil }

// FindOpenWrites implements [sourcedb.WriteFinder].
func (t *task) FindOpenWrites(context.Context) (tables []sourcedb.TableID, _ string, _ error) {
	rows, err := t.conn.Query(openWritesQuery)
	if err != nil {
		return nil, "", fmt.Errorf("looking for open transactions: %w", err)
	}

	for _, row := range rows {
		tables = append(tables, sourcedb.TableID{Namespace: row[0], Name: row[1]})
	}
	return tables, "", nil
}
