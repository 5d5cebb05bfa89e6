package batches

import (
	"context"
	"errors"
	"strings"

	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/statements"
)

// rowsPerBulk is the number of rows in a statement of a load into SQLite.
const rowsPerBulk = 16

// upsertLoaded writes the rows of a load into SQLite.
//
// To be able to undo a statement with several rows, SQLite copies each page that it touches, which doubles its time. OR
// FAIL spares that, but allows no upsert. So the rows are inserted until one is refused, and upserted from there on.
// The driver gets what is left then: the last rows, or all from a large or a refused row on.
//
// A table with triggers only gets upserts. OR FAIL would override the conflict clauses within a trigger, and keep a row
// whose trigger has stopped halfway.
func (b *Batch) upsertLoaded(ctx context.Context, tx *Transaction) error {
	const d = sqldb.SQLite
	upsert := statements.Statement{Verb: statements.Upsert, Shape: b.loadedAs}
	insert := statements.Statement{Verb: statements.Insert, Shape: b.loadedAs}
	insertOrFail := strings.Replace(insert.SQL(d, rowsPerBulk), "INSERT", "INSERT OR FAIL", 1)

	const triggersQuery = "SELECT name FROM sqlite_schema WHERE type = 'trigger' AND tbl_name = ? COLLATE NOCASE"
	triggers, err := sqldb.Texts(ctx, tx, triggersQuery, b.loadedAs.Table.Name.Table)
	if err != nil {
		return err
	}

	rows := sqldb.BulkRows(b.loaded)
	err = tx.Conn.Raw(func(conn any) error {
		if len(triggers) == 0 {
			if err := rows.Exec(conn, insertOrFail); !errors.Is(err, sqldb.ErrRefusedInBulk) {
				return err
			}
		}
		return rows.Exec(conn, upsert.SQL(d, rowsPerBulk))
	})
	if err != nil && !errors.Is(err, sqldb.ErrRefusedInBulk) {
		return err
	}

	for len(rows) > 0 {
		prepared, err := tx.prepare(ctx, d, upsert, 1)
		if err != nil {
			return err
		}
		if _, err := prepared.ExecContext(context.WithoutCancel(ctx), rows.Next()...); err != nil { // see runPrepared
			return err
		}
	}
	return nil
}
