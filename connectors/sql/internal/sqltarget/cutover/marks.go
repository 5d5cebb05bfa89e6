package cutover

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema/ddl"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// cutoverMarks returns the table that has the cutover marks of a namespace. docs/internals/formats/replica-state.md describes it.
func (f *Finisher) cutoverMarks(namespace string) sqldb.TableName {
	return f.SQLName(replica.Name{Namespace: namespace, Table: streamspec.CutoverTable})
}

// FindCutoverMark implements [replica.CutoverMarker].
func (f *Finisher) FindCutoverMark(ctx context.Context, name replica.Name) (*replica.CutoverMark, error) {
	// Most targets have no marks, and PostgreSQL would log an error for each query of the missing table.
	if description, err := f.DB.Describe(ctx, f.DB, f.cutoverMarks(name.Namespace)); description == nil {
		return nil, f.Explain(err)
	}

	d := f.DB.Dialect
	marks, condition := d.QuoteTable(f.cutoverMarks(name.Namespace)), "name = "+d.Param(1)
	if f.Dialect.FoldsTableNames() {
		condition = "LOWER(name) = LOWER(" + d.Param(1) + ")"
	}

	rows, err := sqldb.Texts(ctx, f.DB, "SELECT name, cut_over_at FROM "+marks+" WHERE "+condition, name.Table)
	switch {
	case f.LacksPrivilege(err):
		grant := "GRANT SELECT ON " + marks + " TO " + d.Quote(f.User)
		return nil, &replica.BlockedError{
			Err:    fmt.Errorf("looking for the mark of a cutover: %w. Run %s", err, grant),
			Remedy: connectapi.Remedy{Action: connectapi.ActionRunStatement, Statement: grant},
		}
	case err != nil || len(rows) == 0:
		return nil, f.Explain(err)
	}

	removal := "DELETE FROM " + marks + " WHERE name = " + ddl.QuoteText(d, rows[0][0])
	return &replica.CutoverMark{Time: rows[0][1], Removal: removal}, nil
}

// markCutover leaves the marks for some tables of a namespace. It can be repeated.
func (f *Finisher) markCutover(ctx context.Context, tx *batches.Transaction, namespace string, names []replica.Name) error {
	d := f.DB.Dialect
	marks := d.QuoteTable(f.cutoverMarks(namespace))
	if err := f.CreateOwnTable(ctx, tx, marks, f.Dialect.CutoverColumns()); err != nil {
		return err
	}

	const marksPerStatement = 400
	now := time.Now().UTC().Format(time.RFC3339)
	for chunk := range slices.Chunk(names, marksPerStatement) {
		var tables, rows []string
		var values []any
		for i, name := range chunk {
			tables, values = append(tables, name.Table), append(values, name.Table, now)
			rows = append(rows, "("+d.Param(2*i+1)+", "+d.Param(2*i+2)+")")
		}

		list, args := f.Dialect.OneOf(tables)
		if _, err := tx.ExecContext(ctx, "DELETE FROM "+marks+" WHERE name "+list, args...); err != nil {
			return err
		}
		insert := "INSERT INTO " + marks + " (name, cut_over_at) VALUES " + strings.Join(rows, ", ")
		if _, err := tx.ExecContext(ctx, insert, values...); err != nil {
			return err
		}
	}
	return nil
}
