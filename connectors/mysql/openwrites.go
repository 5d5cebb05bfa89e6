package mysql

import (
	"fmt"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
)

var _ cdc.WriteFinder = (*task)(nil)

const openWritesQuery = `SELECT DISTINCT object_schema, object_name FROM performance_schema.metadata_locks
	WHERE object_type = 'TABLE' AND lock_type IN ('SHARED_WRITE', 'SHARED_WRITE_LOW_PRIO')`

// FindOpenWrites implements [cdc.WriteFinder]. MySQL 8 lists metadata locks by default, and MariaDB only on request. It is no
// error if the server lacks that list, or if the user may not read it.
func (t *task) FindOpenWrites() (tables []cdc.TableID, _ error) {
	rows, err := t.conn.Rows(2, openWritesQuery)
	if server.IsTransient(err) {
		return nil, fmt.Errorf("looking for open transactions: %w", err)
	}

	for _, row := range rows {
		tables = append(tables, cdc.TableID{Namespace: row[0], Name: row[1]})
	}
	return tables, nil
}
