package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"

	"modernc.org/sqlite"
	codes "modernc.org/sqlite/lib"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

// Apply writes a batch in one transaction.
func (s target) Apply(ctx context.Context, b *table.Batch) error {
	return s.transact(ctx, func(tx *sql.Tx) error {
		statement, err := tx.PrepareContext(ctx, statementFor(b))
		if err != nil {
			return err
		}

		args := make([]any, len(b.Columns))
		for _, row := range b.Rows {
			for i, c := range b.Columns {
				if args[i], err = argument(c, row[i]); err != nil {
					return table.Reject(fmt.Errorf("column %s: %w", c.Name, err))
				}
			}
			if _, err := statement.ExecContext(ctx, args...); err != nil {
				return err
			}
		}
		return nil
	})
}

func statementFor(b *table.Batch) string {
	var names []string
	for _, c := range b.Columns {
		names = append(names, c.Name)
	}

	insert := fmt.Sprintf("INSERT INTO %s (%s) VALUES (%s)", quote(b.Table), list(names, "#", ", "), list(names, "?", ", "))
	switch b.Op {
	case table.Delete:
		return fmt.Sprintf("DELETE FROM %s WHERE %s", quote(b.Table), list(names, "# = ?", " AND "))
	case table.Upsert:
		key := list(names[:b.KeyColumns], "#", ", ")
		return fmt.Sprintf("%s ON CONFLICT (%s) DO UPDATE SET %s", insert, key, list(names, "# = excluded.#", ", "))
	}
	return insert
}

// argument returns a value for the driver. SQLite reads numbers from their text.
func argument(c table.Column, v connectapi.Value) (any, error) {
	switch {
	case v.IsNull():
		return nil, nil
	case c.Native == "BLOB":
		return v.Encoded(), nil
	case c.Type.Kind == table.Bool:
		return v.Bool()
	}

	text, err := c.Type.AppendText(nil, v)
	return string(text), err
}

func (s target) exec(ctx context.Context, statements ...string) error {
	return s.transact(ctx, func(tx *sql.Tx) error {
		_, err := tx.ExecContext(ctx, strings.Join(statements, "; "))
		return err
	})
}

func (s target) transact(ctx context.Context, work func(*sql.Tx) error) error {
	tx, err := s.db.BeginTx(ctx, nil)
	if err != nil {
		return classify(err)
	}
	defer func() { _ = tx.Rollback() }()

	if err := work(tx); err != nil {
		return classify(err)
	}
	return classify(tx.Commit())
}

// classify says whether an error is that of a row, or may pass.
func classify(err error) error {
	if e, isOfSQLite := errors.AsType[*sqlite.Error](err); isOfSQLite {
		switch e.Code() & 0xff {
		case codes.SQLITE_CONSTRAINT, codes.SQLITE_TOOBIG:
			return table.Reject(err)
		case codes.SQLITE_BUSY, codes.SQLITE_FULL:
			return connectapi.Retry(err, 0)
		}
	}
	return err
}

func quote(name string) string {
	return `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
}

// list returns a pattern for each name, in which # stands for the name in quotes.
func list(names []string, pattern, separator string) string {
	var parts []string
	for _, name := range names {
		parts = append(parts, strings.ReplaceAll(pattern, "#", quote(name)))
	}
	return strings.Join(parts, separator)
}
