package batches

import (
	"context"
	"database/sql"
	"slices"

	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/statements"
)

// MySQL takes a round trip to prepare a statement, and another to run it. A connection that writes a few rows into each of many
// tables saves the first if it keeps its statements. Their text depends on the number of rows, so that is rounded up by
// repeating the last row, which changes nothing in an upsert or a delete.

const (
	maxKeptStatements = 512 // a server allows 16,382 for all its sessions
	maxKeptCells      = 1024
	maxRepeatedBytes  = 4 << 10
	keptRowsStep      = 16
)

// KeptStatements are the prepared statements of one connection to MySQL, by their text.
type KeptStatements map[string]*sql.Stmt

// Close closes and forgets all statements.
func (k KeptStatements) Close() {
	for _, s := range k {
		_ = s.Close() // a broken connection has none left
	}
	clear(k)
}

// prepareKept returns a kept statement and the rows for it. It returns no statement if the rows need one of their own.
func (tx *Transaction) prepareKept(
	ctx context.Context, d sqldb.Dialect, s statements.Statement, rows []*Change,
) (*sql.Stmt, []*Change, error) {
	count, last := (len(rows)+keptRowsStep-1)/keptRowsStep*keptRowsStep, rows[len(rows)-1]
	isRepeatable := (s.Verb == statements.Upsert || s.Verb == statements.Remove) && countLenient(s.Shape) == 0
	isSmall := count <= 4*keptRowsStep && count*len(s.Columns) <= maxKeptCells && last.size <= maxRepeatedBytes
	if tx.Kept == nil || !isRepeatable || !isSmall {
		return nil, rows, nil
	}

	text := s.SQL(d, count)
	if tx.Kept[text] == nil {
		if len(tx.Kept) >= maxKeptStatements {
			tx.Kept.Close()
		}
		prepared, err := tx.Conn.PrepareContext(ctx, text)
		if err != nil {
			return nil, nil, err
		}
		tx.Kept[text] = prepared
	}
	return tx.Kept[text], slices.Concat(rows, slices.Repeat([]*Change{last}, count-len(rows))), nil
}
