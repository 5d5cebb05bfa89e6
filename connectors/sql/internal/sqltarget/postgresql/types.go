package postgresql

import (
	"fmt"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
	"github.com/penstockio/penstock/internal/pipeline/columntypes"
)

// orderedTypes has the types that stand in a key of PostgreSQL for those that it can't compare.
var orderedTypes = map[string]string{"JSON[]": "JSONB[]", "XML": "TEXT", "XML[]": "TEXT[]", "POINT": "BYTEA"}

// ColumnType gives embeddings the type of pgvector, if the database has that extension.
func (d *Dialect) ColumnType(c replica.Column) (string, table.Limits) {
	if d.vectorType != "" && c.Type != nil && tablestream.DimensionsOf(c.Type.Schema) > 0 {
		return fmt.Sprintf("%s(%d)", d.vectorType, tablestream.DimensionsOf(c.Type.Schema)), table.Limits{}
	}

	native, limits := d.CloserType(c, store.Compacted(c, usualType(c.Type, c.IsKey)), table.Limits{
		NoNULCharacters:    true,
		OnlyMicroseconds:   cells.IsTemporal(c.Type.Kind),
		NoReferenceSystems: c.Type.Kind == table.Geometry,
	})
	limits.OnlyCoordinates = strings.EqualFold(native, "point")
	return native, limits
}

// usualType returns the type that the JDBC sink would create, unless that would lose digits or values.
func usualType(t *table.Type, isKey bool) string {
	const maxDigits = 1000
	_, isBeyondDay := t.Schema.Parameter(table.BeyondDayParameter)
	native := cells.NewType(sqldb.PostgreSQL, cells.NewField("", t.Schema), 0)

	switch {
	case cells.HasDigits(t) && t.Precision <= maxDigits:
		return fmt.Sprintf("NUMERIC(%d,%d)", t.Precision, t.Scale)
	case isBeyondDay:
		return "INTERVAL"
	case t.Kind == table.Instant:
		return "TIMESTAMPTZ"
	case t.Kind == table.JSON && (isKey || t.SourceType() == "JSONB"):
		return "JSONB"
	case isKey && orderedTypes[native] != "":
		return orderedTypes[native]
	}
	return native
}

func (d *Dialect) DefineColumn(_ *replica.Table, c *replica.Column) string {
	definition := d.Quote(c.Name) + " " + c.Native
	if c.Role == replica.RoleHash { // its index is then several times faster to build
		definition += ` COLLATE "C"`
	}
	if c.IsKey {
		definition += " NOT NULL"
	}
	return definition
}

// CounterType returns bigint for an unsigned one, since a sequence can't count beyond a bigint anyway.
func (*Dialect) CounterType(t *table.Type) string {
	if columntypes.IsDeclaredAs(t, "bigint unsigned") {
		return "bigint"
	}
	return ""
}

// A column keeps its declaration in a key and in a copy, and instants have a type of their own.

func (*Dialect) KeyType(c replica.Column) string                      { return c.Native }
func (*Dialect) TypeLike(c *cells.Column, _ map[string]string) string { return c.Declaration }
func (*Dialect) StoresInstantsAsText(replica.Column) bool             { return false }

// printedTypes are the names that the server prints for some of the types that the target declares.
var printedTypes = map[string]string{
	"int":         "integer",
	"decimal":     "numeric",
	"time":        "time without time zone",
	"timetz":      "time with time zone",
	"timestamp":   "timestamp without time zone",
	"timestamptz": "timestamp with time zone",
}

func (*Dialect) CheckType(description *sqldb.Table, c replica.Column) error {
	return store.CompareType(description.Column(c.Name), c, printedTypes)
}

func (*Dialect) RefusedJSON(c *cells.Column, _ string) table.JSONLimits {
	return table.JSONLimits{NoLoneSurrogates: c.Type == "jsonb"}
}

func (*Dialect) Fidelity() string { return "originals" }

// Customize asks for the originals of the types that only the full schema can hold.
func (d *Dialect) Customize(definition *tablestream.Definition) []tablestream.Column {
	if !d.HasFullSchema {
		return nil
	}
	return replica.MarkOriginals(definition)
}

func (*Dialect) PreparedForms(*replica.Table, replica.Column) tablestream.Forms { return "" }

func (d *Dialect) OriginalForms(t *replica.Table, c replica.Column) tablestream.Forms {
	isMoney := c.Type.HasScale && c.Type.Precision == 0 // its text has a currency
	isVector := c.Type.Schema.Name() != ""

	switch kind := c.Type.Kind; {
	case replica.NeedsOriginals(c.Type):
		return tablestream.PostgreSQLOwnType
	case kind == table.Decimal && !isMoney, kind == table.Float32, kind == table.Float64:
	case kind == table.Interval, kind == table.Bits, kind == table.JSON, cells.IsTemporal(kind):
	case kind == table.Array && !isVector && (store.HasSourceTypes(t) || strings.HasSuffix(c.Native, "[]")):
	default:
		return ""
	}

	const all = tablestream.PostgreSQLValue + " " + tablestream.PostgreSQL14Value + " " + tablestream.PostgreSQL17Value
	switch {
	case d.version >= 17:
		return all
	case d.version >= 14:
		return tablestream.PostgreSQLValue + " " + tablestream.PostgreSQL14Value
	}
	return tablestream.PostgreSQLValue
}

func (*Dialect) ComparesExactlyWith(source string) bool { return source == tablestream.PostgreSQL }

// ComparedForms returns the forms of a column, unless its present type prints other texts than that of the source.
func (d *Dialect) ComparedForms(_ *replica.Table, c replica.Column, present *cells.Column, stored tablestream.Forms) tablestream.Forms {
	switch kind := c.Type.Kind; {
	case replica.NeedsOriginals(c.Type):
	case kind == table.Geometry && present.Kind == table.Geometry:
		return tablestream.PostgreSQLValue
	case kind == table.Array && present.Kind != table.Array:
		return ""
	case c.IsKey && c.Type.SourceType() == "_JSON": // json[] has become jsonb[]
		return ""
	case kind == table.JSON && present.Type != "json" && c.Type.SourceType() != "JSONB":
		return ""
	}
	return stored
}

func (*Dialect) TraceIn(t *replica.Table, c replica.Column, details *tablestream.ColumnDetails) dialect.Trace {
	isDescribed := t.IsFull && details != nil
	_, hasScale := c.Type.Schema.Parameter("__debezium.source.column.scale")

	switch kind := c.Type.Kind; {
	case kind == table.JSON && isDescribed && strings.HasSuffix(details.Type, "[]"):
		return dialect.Trace{Condition: "true", Text: " has JSON in the place of arrays", IsProof: true}
	case kind == table.Array && hasScale:
		return dialect.Trace{Condition: "# IS NOT NULL", Text: " has arrays, whose lower bounds were dropped"}
	case kind == table.Decimal && c.Type.SourceType() == "NUMERIC":
		const text = " has null, which may stand for NaN or infinity"
		return dialect.Trace{Condition: "# IS NULL", Text: text, IsProof: isDescribed && details.IsNotNull}
	}
	return dialect.Trace{}
}

func (*Dialect) AsText(expression string) string { return "CAST(" + expression + " AS TEXT)" }

// The server compares each type by its values, and texts by their bytes.

func (*Dialect) CanLookUp(string, *table.Type) bool    { return true }
func (*Dialect) UsesIndexForSpans(replica.Column) bool { return true }
func (*Dialect) InShards(name, list string) string     { return name + " IN " + list }

func (*Dialect) InSpans(name string, _ replica.Column, scope *replica.Scope) string {
	return scope.Condition(tablestream.PostgreSQL, name)
}

// ValueList casts the values, since the server would take those of a list for texts.
func (*Dialect) ValueList(tuples string, natives []string) string {
	typed := make([]string, len(natives))
	for i, native := range natives {
		typed[i] = fmt.Sprintf("CAST(column%d AS %s)", i+1, native)
	}
	return "SELECT " + strings.Join(typed, ", ") + " FROM (VALUES " + tuples + ") wanted"
}
