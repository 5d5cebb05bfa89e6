package sqltarget

import (
	"context"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
)

// HandOver implements [replica.CutoverTarget].
func (r *Target) HandOver(ctx context.Context, tables []*replica.Table) error {
	if r.IsCopy {
		return r.EndCopy(ctx, tables)
	}
	return r.Finisher.HandOver(ctx, tables)
}

// clearForCopy prepares the swap of a one-off copy. The table loses the columns that the source no longer has. A copy
// leaves no record of the columns that it has created, so the swap would otherwise take them for the user's, and keep them.
func (r *Target) clearForCopy(ctx context.Context, s *dialect.Swap) error {
	if err := r.takeKeptConstraints(ctx, s); err != nil {
		return err
	}

	present := s.Present.Description
	for _, old := range present.Columns {
		isKept := func(c replica.Column) bool { return present.Column(c.Name) == present.Column(old.Name) }
		if s.From == nil && old.Name != store.KeyHashColumn && !slices.ContainsFunc(s.Table.Columns, isKept) {
			s.Altered = append(s.Altered, replica.Alteration{From: &replica.Column{Name: old.Name}})
		}
	}

	if !r.HasFullSchema {
		return nil
	}
	return r.Dialect.DropReplacedForeignKeys(ctx, s) // no order of the swaps would satisfy them
}

// A copy lists the parts of a table before and after its swap, and names the differences. The swap has several ways, and the
// database drops some objects by itself, so no forecast would be as exact.

// ListParts returns the columns, constraints and other parts of a table, with their definitions. If the table gets the schema of
// its source after its swap, it returns only the names of the columns, and the key.
func (r *Target) ListParts(ctx context.Context, name replica.Name) (map[string]string, error) {
	description, err := r.DB.Describe(ctx, r.DB, r.SQLName(name))
	if description == nil {
		return nil, r.Explain(err)
	}
	isDeclared, err := r.getsSourceSchema(ctx, name)
	if err != nil {
		return nil, err
	}

	parts := map[string]string{}
	if key := description.Key; len(key) > 0 && !slices.ContainsFunc(key, isOwnColumn) {
		parts["the primary key"] = "(" + strings.Join(key, ", ") + ")"
	}
	for _, c := range description.Columns {
		switch {
		case isOwnColumn(c.Name):
		case isDeclared:
			parts["column "+c.Name] = ""
		default:
			addColumnParts(parts, c)
		}
	}
	if isDeclared {
		return parts, nil
	}

	others, err := r.Dialect.ReadParts(ctx, description.Name)
	for _, row := range others {
		if !strings.Contains(row[0], store.OwnPrefix) {
			parts[row[0]] = row[1]
		}
	}
	return parts, r.Explain(err)
}

func isOwnColumn(name string) bool {
	return name == store.RowNumberColumn || name == store.KeyHashColumn
}

func addColumnParts(parts map[string]string, c sqldb.Column) {
	parts["column "+c.Name] = c.Declaration
	for part, exists := range map[string]bool{
		"NOT NULL":       !c.IsNullable,
		"default":        c.HasDefault,
		"auto-increment": c.IsAutoIncrement,
		"expression":     c.IsGenerated,
	} {
		if exists {
			parts["the "+part+" of column "+c.Name] = ""
		}
	}
}
