package catalog

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// Shape is a list of columns of a table. Changes with the same shape and verb can be in one statement.
type Shape struct {
	Table    *Table
	Columns  []*cells.Column // those of the key are first
	KeyCount int
	KeyShape *Shape // with only the columns of the key

	IsBinary bool   // its cells have PostgreSQL's binary format
	Binary   *Shape // the same columns in that format, once it was needed
}

// ShapeOf returns the same shape whenever it gets the same columns.
func (t *Table) ShapeOf(columns []*cells.Column, keys int) *Shape {
	id := strconv.Itoa(keys) + "\x00" + strings.Join(NamesOf(columns), "\x00")
	for i, c := range columns {
		if c.CellCharset != "" || c.IsLenient {
			id += fmt.Sprint("\x00\x00", i, c.CellCharset, c.IsLenient)
		}
	}

	s, ok := t.shapes[id]
	if !ok {
		s = &Shape{Table: t, Columns: slices.Clone(columns), KeyCount: keys}
		t.shapes[id] = s
		s.KeyShape = t.ShapeOf(columns[:keys], keys)
	}
	return s
}

// BinaryShape returns the shape with the same columns in PostgreSQL's binary format.
func (s *Shape) BinaryShape() *Shape {
	if s.Binary == nil {
		s.Binary = &Shape{Table: s.Table, Columns: s.Columns, KeyCount: s.KeyCount, KeyShape: s.KeyShape, IsBinary: true}
	}
	return s.Binary
}

// NamesOf returns the names of columns.
func NamesOf(columns []*cells.Column) (names []string) {
	for _, c := range columns {
		names = append(names, c.Name)
	}
	return names
}

func hasSameNames(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

// WritesIdentity reports whether the rows have values for a column that the database would count itself.
func (s *Shape) WritesIdentity() bool {
	return slices.ContainsFunc(s.Columns, func(c *cells.Column) bool { return c.IsAutoIncrement })
}

// HasRequiredColumns reports whether a row of the shape can be inserted. An upsert refuses any other, but MERGE would
// take it if its key exists.
func (s *Shape) HasRequiredColumns() bool {
	return !slices.ContainsFunc(s.Table.Description.Columns, func(c sqldb.Column) bool {
		isRequired := !c.IsNullable && !c.HasDefault && !c.IsAutoIncrement && !c.IsGenerated
		return isRequired && !slices.Contains(s.Columns, s.Table.Columns[c.Name])
	})
}

// HasPrimaryKey reports whether the key of the shape is the primary key of its table.
func (s *Shape) HasPrimaryKey() bool {
	return hasSameNames(NamesOf(s.KeyShape.Columns), s.Table.Description.Key)
}

const uniqueKeysOfMySQL = `
SELECT index_name, COALESCE(column_name, '') FROM information_schema.statistics
WHERE table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ? AND non_unique = 0`

// CheckUniqueKey returns an error if an upsert on MySQL would always insert. The other databases refuse such a statement.
func (s *Shape) CheckUniqueKey(ctx context.Context, db *sqldb.DB) error {
	if !db.Dialect.IsMySQL() || s.Table.Description.IsView || s.HasPrimaryKey() {
		return nil
	}

	indexes, err := UniqueKeys(ctx, db, db.Dialect, s.Table.Name)
	if err != nil {
		return err
	}
	for _, names := range indexes {
		if hasSameNames(NamesOf(s.KeyShape.Columns), names) {
			return nil
		}
	}
	return NoUniqueKeyError(s)
}

// NoUniqueKeyError returns the error for upserts by a key that no unique index has.
func NoUniqueKeyError(s *Shape) error {
	return connectapi.ConfigErrorf("pk.fields", "an upsert needs a primary key or a unique index on exactly (%s), "+
		"which table %s does not have. Add one, or change pk.mode and pk.fields",
		strings.Join(NamesOf(s.KeyShape.Columns), ", "), s.Table.Name)
}
