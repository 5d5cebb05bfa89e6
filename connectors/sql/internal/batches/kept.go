package batches

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"slices"

	"github.com/go-sql-driver/mysql"

	"github.com/penstockio/penstock/connectors/sql/internal/statements"
)

// MySQL takes a round trip to prepare a statement, and another to run it. A connection that writes a few rows into each of many
// tables saves the first if it keeps its statements. Their text depends on the number of rows. A delete rounds that up by
// repeating its last key. An upsert must not, since a trigger would fire again, and our user may be unable to see the trigger.

const (
	maxKeptStatements = 512 // a server allows 16,382 for all its sessions
	maxKeptCells      = 1024
	maxKeptRowBytes   = 4 << 10
	keptRowsStep      = 16
)

// KeptStatements are the prepared statements of one connection to MySQL. They are the driver's own. With a [sql.Stmt] of the
// connection, a broken socket would make package sql wait for the open transaction, which waits for the statement.
type KeptStatements struct {
	Conn   *sql.Conn
	byText map[string]driver.Stmt
}

// IsEmpty reports whether no statement is kept.
func (k *KeptStatements) IsEmpty() bool { return len(k.byText) == 0 }

// Clear closes all statements. k may be nil.
func (k *KeptStatements) Clear() {
	if k == nil || k.IsEmpty() {
		return
	}

	_ = k.Conn.Raw(func(any) error { // a broken connection has none left
		for _, s := range k.byText {
			_ = s.Close()
		}
		return nil
	})
	k.byText = nil
}

func (k *KeptStatements) exec(ctx context.Context, text string, args []driver.NamedValue) error {
	if k.byText == nil {
		k.byText = map[string]driver.Stmt{}
	}

	return k.Conn.Raw(func(conn any) (err error) {
		prepared := k.byText[text]
		if prepared == nil {
			k.makeRoom()
			prepared, err = conn.(driver.ConnPrepareContext).PrepareContext(ctx, text)
		}
		if err == nil {
			k.byText[text] = prepared
			_, err = prepared.(driver.StmtExecContext).ExecContext(ctx, args)
		}
		if errors.Is(err, driver.ErrBadConn) {
			return mysql.ErrInvalidConn
		}
		return err
	})
}

// makeRoom closes a random statement if no other can be kept.
func (k *KeptStatements) makeRoom() {
	for text, s := range k.byText {
		if len(k.byText) < maxKeptStatements {
			return
		}
		_ = s.Close() // the next statement finds out if the connection is broken
		delete(k.byText, text)
	}
}

// roundRows returns how many rows the kept statement for some rows has.
func roundRows(s statements.Statement, rows []*Change) int {
	if s.Verb != statements.Remove {
		return len(rows)
	}
	return (len(rows) + keptRowsStep - 1) / keptRowsStep * keptRowsStep
}

// mayKeep reports whether some rows can be written by a kept statement.
func mayKeep(s statements.Statement, rows []*Change) bool {
	isPlain := (s.Verb == statements.Upsert || s.Verb == statements.Remove) && countLenient(s.Shape) == 0
	isSmall := len(rows) <= 4*keptRowsStep && roundRows(s, rows)*len(s.Columns) <= maxKeptCells
	return isPlain && isSmall && !slices.ContainsFunc(rows, func(c *Change) bool { return c.size > maxKeptRowBytes })
}

func (b *Batch) runKept(ctx context.Context, kept *KeptStatements, s statements.Statement, rows []*Change) error {
	padded := slices.Clone(rows)
	for len(padded) < roundRows(s, rows) {
		padded = append(padded, rows[len(rows)-1])
	}

	var args []driver.NamedValue
	for i, value := range b.appendAllArguments(nil, s, padded) {
		args = append(args, driver.NamedValue{Ordinal: i + 1, Value: value})
	}
	return kept.exec(ctx, s.SQL(b.db.Dialect, roundRows(s, rows)), args)
}
