package sqlite

import (
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
)

// ColumnType returns the type that the JDBC sink would create. A decimal whose digits are not known becomes a text.
func (d *Dialect) ColumnType(c replica.Column) (string, table.Limits) {
	native := cells.NewType(sqldb.SQLite, cells.NewField("", c.Type.Schema), 0)
	if c.Type.Kind == table.Decimal && !cells.HasDigits(c.Type) {
		native = "TEXT"
	}

	limits := table.Limits{OnlyFiniteNumbers: true, MaxYear: 9999, NoReferenceSystems: c.Type.Kind == table.Geometry}
	return d.CloserType(c, store.Compacted(c, native), limits)
}

func (d *Dialect) DefineColumn(_ *replica.Table, c *replica.Column) string {
	if c.IsKey {
		return d.Quote(c.Name) + " " + c.Native + " NOT NULL"
	}
	return d.Quote(c.Name) + " " + c.Native
}

func (*Dialect) StoresInstantsAsText(c replica.Column) bool {
	return !cells.Declare(sqldb.SQLite, c.Name, c.Native).Kind.HasDate()
}

// Any column can hold any value, whatever its declaration is.

func (*Dialect) KeyType(c replica.Column) string                      { return c.Native }
func (*Dialect) CounterType(*table.Type) string                       { return "" }
func (*Dialect) TypeLike(c *cells.Column, _ map[string]string) string { return c.Declaration }
func (*Dialect) CheckType(*sqldb.Table, replica.Column) error         { return nil }
func (*Dialect) RefusedJSON(*cells.Column, string) table.JSONLimits   { return table.JSONLimits{} }

// OriginalForms lets the columns for numbers and times take the source's text, such as infinity or 0000-00-00, since any column
// of SQLite holds a text.
func (*Dialect) OriginalForms(_ *replica.Table, c replica.Column) tablestream.Forms {
	if kind := c.Type.Kind; !c.IsKey && (kind.IsNumber() || kind == table.Interval || cells.IsTemporal(kind)) {
		return tablestream.AnyText
	}
	return ""
}

func (*Dialect) PreparedForms(*replica.Table, replica.Column) tablestream.Forms { return "" }

// No source is a server of the same kind.

func (*Dialect) Fidelity() string                                       { return "" }
func (*Dialect) Customize(*tablestream.Definition) []tablestream.Column { return nil }
func (*Dialect) ComparesExactlyWith(string) bool                        { return false }

func (*Dialect) ComparedForms(*replica.Table, replica.Column, *cells.Column, tablestream.Forms) tablestream.Forms {
	return ""
}

func (*Dialect) TraceIn(*replica.Table, replica.Column, *tablestream.ColumnDetails) dialect.Trace {
	return dialect.Trace{}
}

func (*Dialect) AsText(expression string) string { return "CAST(" + expression + " AS TEXT)" }

func (*Dialect) ValueList(tuples string, _ []string) string {
	return "SELECT * FROM (VALUES " + tuples + ")"
}
func (*Dialect) InShards(name, list string) string { return name + " IN " + list }

// Dates and decimals may be texts, which have several spellings. InSpans converts them, so that no index is used.

func (*Dialect) CanLookUp(_ string, t *table.Type) bool {
	return !t.Kind.HasDate() && t.Kind != table.Decimal
}
func (*Dialect) UsesIndexForSpans(c replica.Column) bool { return c.Type.Kind != table.Decimal }

func (*Dialect) InSpans(name string, _ replica.Column, scope *replica.Scope) string {
	if scope.Type.Kind.HasDate() {
		name = "replace(" + name + ", 'T', ' ')"
	} else if scope.Type.Kind == table.Decimal {
		name = "CAST(" + name + " AS INTEGER)"
	}
	return scope.Condition("", name)
}
