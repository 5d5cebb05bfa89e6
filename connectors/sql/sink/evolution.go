package sink

import (
	"context"
	"fmt"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/statements"
	"github.com/penstockio/penstock/connectors/sql/sink/internal/naming"
)

// prepareTable creates a table, or adds columns, so that it has the fields.
func (t *task) prepareTable(ctx context.Context, target *catalog.Table, fields []cells.Field, e *event) error {
	fields = slices.DeleteFunc(slices.Clone(fields), func(f cells.Field) bool { return f.Kind == table.Untyped })
	if target.Description == nil {
		if len(fields) == 0 {
			return table.Reject(batches.ErrNoFields)
		}
		collation, err := catalog.KeyCollation(ctx, t.db)
		if err != nil {
			return err
		}
		isDone := func() bool { return target.Description != nil }
		if err := t.alter(ctx, target, catalog.CreateTable(t.db, target.Name, fields, collation), isDone); err != nil {
			return err
		}
	}

	for _, f := range fields {
		isDone := func() bool { return t.columnOf(target, f, fields) != nil }
		switch {
		case isDone() || f.IsKey || e.verb == statements.Remove:
			continue
		case !t.settings.Evolves:
			return table.Reject(fmt.Errorf("table %s has no column for the field %q. Add it, set auto.evolve=true, "+
				"or leave the field out with field.exclude.list", target.Name, f.Name))
		}

		t.checkNewColumn(ctx, target, e, f)
		if err := t.alter(ctx, target, catalog.AddColumn(t.db, target.Name, f), isDone); err != nil {
			return err
		}
		if !f.Schema.Optional() && t.columnOf(target, f, fields).IsNullable {
			t.Host.Log().Warn("the column of a required field allows null, since older rows have no value for it",
				"table", target.Name.String(), "column", f.Name)
		}
	}
	return nil
}

// allowNulls alters the required columns for which an event has a null: one that the source's column allows now, or one that stands
// for a value which the column can't hold. Any other is for the database to refuse, or for a trigger to replace.
func (t *task) allowNulls(ctx context.Context, target *catalog.Table, l *eventLayout, e *event) error {
	for _, encoder := range l.optionalForRequired {
		f, c := encoder.Field(), encoder.Column()
		if !t.values[f.Index].IsNull() || c.IsNullable || slices.Contains(e.Unavailable, f.Name) {
			continue
		}
		if t.isRefitted || e.hasSourceColumns() && !target.IsLinked {
			if err := t.allowNull(ctx, target, *f, c); err != nil {
				return err
			}
		}
	}
	return nil
}

// allowNull lets a column allow null, as its field does now, if the database can.
func (t *task) allowNull(ctx context.Context, target *catalog.Table, f cells.Field, c *cells.Column) error {
	statement := catalog.DropNotNull(t.db, target.Name, f, c)
	if statement == "" {
		return nil
	}

	return t.alter(ctx, target, statement, func() bool {
		now := target.Description.Column(c.Name)
		if now != nil {
			c.Column = *now
		}
		return c.IsNullable
	})
}

// alter runs a statement that creates or alters a table. It may fail if another task has just done the same.
func (t *task) alter(ctx context.Context, target *catalog.Table, statement string, isDone func() bool) error {
	t.batch.AbandonStream()

	_, alterErr := t.db.ExecContext(ctx, statement)
	if err := t.describe(ctx, target); err != nil {
		return err
	}

	switch class := sqldb.Classify(alterErr); {
	case alterErr == nil && isDone():
		t.Host.Log().Info("changed a table", "statement", statement)
		return nil
	case isDone():
		return nil
	case alterErr == nil:
		return fmt.Errorf("running %.1000s: the table does not show the change", statement)
	case class == sqldb.BadValue || class == sqldb.Exists || class == sqldb.Missing:
		return connectapi.ConfigErrorf(naming.FormatKey, "running %.1000s: %w", statement, alterErr)
	}
	return fmt.Errorf("running %.1000s: %w", statement, alterErr)
}
