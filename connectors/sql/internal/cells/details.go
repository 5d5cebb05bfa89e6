package cells

import (
	"strings"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// WithDetails returns a type with the details that a column keeps of its values.
func WithDetails(d sqldb.Dialect, t *table.Type, c *Column) *table.Type {
	switch converted := conversionOf(d, t, c); {
	case converted == nil || !c.IsPrepared:
		return t.WithDetails(keptDetails(d, t, c))
	case converted.form == tablescan.AsJSON && d != sqldb.SQLite:
		text := *t
		text.Details = detailsOfJSON(d, c)
		return &text
	}
	return t
}

// HasSpellings reports whether the column stores numbers in several ways that it takes for equal, such as 1.5 and 1.50, or 0 and -0.
func (c *Column) HasSpellings(d sqldb.Dialect) bool {
	hasAnyScale := c.Kind == table.Decimal && !strings.Contains(c.Declaration, "(")
	return d == sqldb.PostgreSQL && (hasAnyScale || c.Kind == table.Float64 || c.Kind == table.Float32)
}

func keptDetails(d sqldb.Dialect, t *table.Type, c *Column) table.Details {
	isPostgreSQL := d == sqldb.PostgreSQL

	switch {
	case c.Kind == table.Array && t.Kind == table.Array:
		return keptDetails(d, t.Elem, c.element(d))
	case c.HoldsText() && !c.isPadded(d), c.Type == "json" && isPostgreSQL:
		return table.KeepsAll
	case c.Kind == table.JSON && d != sqldb.SQLite && t.Kind == table.JSON:
		return detailsOfJSON(d, c)
	case c.Kind == table.JSON && isPostgreSQL: // the JSON within an array or a struct is a string
		return table.KeepsAll &^ table.KeepsNegativeZero
	case c.Kind == table.JSON:
		return table.KeepsJSONText | table.KeepsSRID
	case c.Kind == table.Decimal && isPostgreSQL && !strings.Contains(c.Declaration, "("):
		return table.KeepsScale
	case c.Kind == table.Float64 && isPostgreSQL:
		return table.KeepsNegativeZero
	case c.Kind == table.Geometry && d.IsMySQL():
		return table.KeepsSRID
	case c.isOfPostGIS(d) && strings.HasSuffix(c.Declaration, "geometry") && !hasSRIDWithin(t): // other types set an SRID
		return table.KeepsSRID
	}
	return 0
}

// detailsOfJSON returns the details that a column of the kind JSON keeps of a JSON value.
func detailsOfJSON(d sqldb.Dialect, c *Column) table.Details {
	switch {
	case d != sqldb.PostgreSQL:
		return table.KeepsJSONFractions
	case c.Type == "json":
		return table.KeepsJSONText
	}
	return table.KeepsJSONScale
}
