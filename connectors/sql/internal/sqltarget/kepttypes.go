package sqltarget

import (
	"context"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
)

// A file does not declare types, so a table that a copy from files replaces keeps its own where the new values fit. That is
// only known when all rows are staged. The values of each column with another type are then checked as for a prepared table,
// and the staging table gets the old types. The swap finds nothing to change in those columns.

// keptType is a column of a staging table that may get the type which its table has.
type keptType struct {
	index   int // in the table's Columns
	was, is *cells.Column
}

// keepTypes alters the staging table, and updates its descriptions.
func (k *constraintKeeper) keepTypes(ctx context.Context) error {
	if k.Existing != copies.KeepTypes {
		return nil
	}

	kept, err := k.fittingTypes(ctx, k.otherTypes())
	if err != nil || len(kept) == 0 {
		return err
	}

	// The server refuses what the check knows nothing about, such as a wrong label of an enum.
	isRefused, err := k.retype(ctx, kept)
	for i := 0; isRefused && err == nil && i < len(kept); i++ {
		_, err = k.retype(ctx, kept[i:i+1])
	}
	if err == nil {
		k.staged, err = k.Describe(ctx, k.tx, k.NameOf(k.table))
	}
	return err
}

// otherTypes returns the columns whose old types differ, and are meant for their kind of values.
func (k *constraintKeeper) otherTypes() (others []keptType) {
	d := k.DB.Dialect
	for i, c := range k.table.Columns {
		old, is := k.present.Description.Column(c.Name), k.staged.Columns[c.Name]
		if c.Role != "" || store.IsConverted(c) || old == nil || is == nil || strings.EqualFold(old.Declaration, is.Declaration) {
			continue
		}

		was := cells.NewColumn(d, *old)
		was.IsPrepared, was.HasRawCells, was.MoneyScale = true, true, k.present.Columns[old.Name].MoneyScale
		isText := c.Type.Kind == table.String
		isOfFloats := c.Type.Kind.IsNumber() && was.Kind == table.Float64
		if isText && !was.IsBinary(d) && was.Kind != table.Bits || isOfFloats || kindOf(was) != copies.TextColumn && k.Holds(was, c) {
			others = append(others, keptType{i, was, is})
		}
	}
	return others
}

// fittingTypes reads the staged rows, and returns those columns whose old types would change no value.
func (k *constraintKeeper) fittingTypes(ctx context.Context, candidates []keptType) (fitting []keptType, _ error) {
	if len(candidates) == 0 {
		return nil, nil
	}

	var selected []string
	var encoders []*cells.Encoder
	for _, c := range candidates {
		selected = append(selected, k.Dialect.AsText(k.Quote(c.is.Name)))
		encoders = append(encoders, cells.NewEncoder(k.DB, cells.NewField(c.is.Name, connectapi.StringSchema), c.was))
	}

	var cell []byte
	query := dialect.Query{SQL: "SELECT " + strings.Join(selected, ", ") + " FROM " + k.Quoted(k.table), Columns: len(selected)}
	err := store.SelectCells(ctx, k.tx, query, func(texts [][]byte) error {
		for i, text := range texts {
			if encoders[i] == nil || text == nil {
				continue
			}

			var misfit error
			cell, misfit = encoders[i].Append(cell[:0], connectapi.NewValue(connectapi.StringSchema, text))
			if misfit != nil || k.Dialect.LosesOffset(candidates[i].was, text) {
				encoders[i] = nil
			}
		}
		return nil
	})

	for i, c := range candidates {
		if encoders[i] != nil {
			fitting = append(fitting, c)
		}
	}
	return fitting, err
}

// retype changes the columns in kept to their old types, and reports whether the server refused that.
func (k *constraintKeeper) retype(ctx context.Context, kept []keptType) (isRefused bool, _ error) {
	retyped, old := k.withKey(k.table, nil), make([]*cells.Column, len(k.table.Columns))
	collations, err := k.Dialect.Collations(ctx, k.tx, k.present.Name)
	if err != nil {
		return false, err
	}

	for _, c := range kept {
		column := &retyped.Columns[c.index]
		if column.Native = c.was.Declaration; collations[c.was.Name] != "" {
			column.Native += " COLLATE " + collations[c.was.Name]
		}
		column.Conversion.To, old[c.index] = column.Native, c.was
	}

	refusal, err := k.Dialect.RetypeColumns(ctx, k.tx, retyped, old)
	if refusal == nil {
		k.table = retyped
	}
	return refusal != nil, err
}
