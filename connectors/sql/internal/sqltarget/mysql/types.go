package mysql

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
)

func (d *Dialect) ColumnType(c replica.Column) (string, table.Limits) {
	switch {
	case c.Role == replica.RoleHash && d.DB.IsOceanBase(): // some editions lack the character set ascii
		return "CHAR(32)", table.Limits{}
	case c.Role == replica.RoleHash:
		return "CHAR(32) CHARACTER SET ascii", table.Limits{}
	}

	t, native := c.Type, store.Compacted(c, usualType(c.Type, c.IsKey))
	limits := table.Limits{OnlyFiniteNumbers: true, MaxYear: 9999}
	limits.OnlyMicroseconds, limits.OnlyPlainShapes = cells.IsTemporal(t.Kind), t.Kind == table.Geometry
	if t.Kind == table.JSON && native == "JSON" {
		limits.JSON = d.server.json
	}

	hasJSONAsText := cells.IsDocument(t.Kind) && t.Contains(func(part *table.Type) bool { return part.Kind == table.JSON })
	parsesJSON := d.DB.Dialect == sqldb.MySQL && !d.server.isMariaDB
	limits.RoundsJSONNumbers = parsesJSON && native == "JSON" && !hasJSONAsText
	limits.MisreadsJSONNumbers = limits.RoundsJSONNumbers && d.server.misreadsNumbers
	return d.CloserType(c, native, limits)
}

// usualType returns the type that the JDBC sink would create, unless that would lose digits or can't be in a key.
func usualType(t *table.Type, isKey bool) string {
	const maxDigits, maxScale = 65, 30
	native := cells.NewType(sqldb.MySQL, cells.NewField("", t.Schema), 0)
	if t.Kind == table.Decimal || isKey && (t.Kind == table.JSON || cells.IsDocument(t.Kind)) {
		native = "LONGTEXT"
	}

	switch {
	case cells.HasDigits(t) && t.Precision <= maxDigits && t.Scale <= maxScale:
		return fmt.Sprintf("DECIMAL(%d,%d)", t.Precision, t.Scale)
	case isKey && native == "LONGTEXT":
		return cells.KeyText
	case isKey && native == "LONGBLOB":
		return cells.KeyBytes
	}
	return native
}

func (d *Dialect) KeyType(c replica.Column) string {
	native, _ := d.ColumnType(c)
	return native
}

func (d *Dialect) DefineColumn(t *replica.Table, c *replica.Column) string {
	declaration := d.nativeType(t, c)
	if c.IsKey {
		declaration += " NOT NULL"
	} else if timestampType.MatchString(declaration) { // some servers would make it NOT NULL
		declaration += " NULL"
	}
	return d.Quote(c.Name) + " " + declaration
}

var (
	timestampType = regexp.MustCompile(`^timestamp(\(\d\))?$`)
	textType      = regexp.MustCompile(`^(LONGTEXT|VARCHAR\(\d+\))$`)
)

// nativeType returns the SQL type of a column. It adds the length, character set and collation where they are needed.
func (d *Dialect) nativeType(t *replica.Table, c *replica.Column) string {
	switch {
	case c.Native == cells.KeyText:
		return fmt.Sprintf("%s(%d) %s COLLATE %s", c.Native, keyLength(t, c), cells.KeyCharacterSet, d.server.collation)
	case c.Native == cells.KeyBytes:
		return fmt.Sprintf("%s(%d)", c.Native, keyLength(t, c))
	case t.IsFull && textType.MatchString(c.Native): // the table has the source's character set
		return c.Native + " " + cells.KeyCharacterSet
	}
	return c.Native
}

// TypeLike returns the type for a column that holds the values of a prepared one.
func (d *Dialect) TypeLike(c *cells.Column, collations map[string]string) string {
	mayLackLabels := strings.Contains(c.Declaration, "?") // the catalog prints that for an emoji
	switch {
	case mayLackLabels && c.Type == "enum":
		return "VARCHAR(255) COLLATE " + collations[c.Name]
	case mayLackLabels && c.Type == "set":
		return "TEXT COLLATE " + collations[c.Name]
	case collations[c.Name] != "":
		return c.Declaration + " COLLATE " + collations[c.Name]
	case isTimestamp(c) && !c.IsNullable:
		return c.Declaration + " NOT NULL DEFAULT '2000-01-01'" // the default is never used, but some servers need one
	case isTimestamp(c):
		return c.Declaration + " NULL"
	}
	return c.Declaration
}

// isTimestamp reports whether a column has the type that stores the current time in place of a null, unless it allows
// null. MariaDB always does that, and MySQL without explicit_defaults_for_timestamp.
func isTimestamp(c *cells.Column) bool { return c.Type == "timestamp" }

// Counters can be unsigned, instants have a type of their own, and no type needs an original to be stored.

func (*Dialect) CounterType(*table.Type) string                         { return "" }
func (*Dialect) StoresInstantsAsText(replica.Column) bool               { return false }
func (*Dialect) Customize(*tablestream.Definition) []tablestream.Column { return nil }

// printedTypes are the names that the server prints for some of the types that the target declares.
var printedTypes = map[string]string{"json": "longtext"} // in MariaDB

func (*Dialect) CheckType(description *sqldb.Table, c replica.Column) error {
	if hasVariableLength(c) && description.Column(store.KeyHashColumn) != nil {
		c.Native = map[string]string{cells.KeyText: "LONGTEXT", cells.KeyBytes: "LONGBLOB"}[c.Native]
	}
	return store.CompareType(description.Column(c.Name), c, printedTypes)
}

func (d *Dialect) RefusedJSON(c *cells.Column, chosenType string) table.JSONLimits {
	isJSON := c.Type == "json"
	if d.server.isMariaDB && chosenType != "" { // it reports JSON as longtext
		isJSON = strings.EqualFold(chosenType, "json")
	}
	if !isJSON {
		return table.JSONLimits{}
	}
	return table.JSONLimits{MaxDepth: d.server.json.MaxDepth, NoLoneSurrogates: true}
}

func (d *Dialect) Fidelity() string {
	if d.DB.IsOceanBase() {
		return ""
	}
	return "originals"
}

func (d *Dialect) OriginalForms(t *replica.Table, c replica.Column) tablestream.Forms {
	switch kind := c.Type.Kind; {
	case d.DB.IsOceanBase():
	case kind.HasDate(), kind == table.Enum && store.HasSourceTypes(t):
		return tablestream.MySQLValue
	case kind == table.String && store.HasSourceTypes(t):
		return tablestream.MySQLText
	}
	return ""
}

// PreparedForms allows zero dates, since each of MySQL's types for dates holds them.
func (d *Dialect) PreparedForms(t *replica.Table, c replica.Column) tablestream.Forms {
	if !c.Type.Kind.HasDate() {
		return ""
	}
	return d.OriginalForms(t, c)
}

func (*Dialect) ComparesExactlyWith(source string) bool { return source == tablestream.MySQL }

func (d *Dialect) ComparedForms(t *replica.Table, c replica.Column, present *cells.Column, stored tablestream.Forms) tablestream.Forms {
	switch kind, charset := c.Type.Kind, present.Charset(); {
	case kind.HasDate():
		return stored
	case !store.HasSourceTypes(t):
	case kind == table.String && charset != "" && charset != "latin1" && present.Type != "set":
		return tablestream.Forms(tablestream.MySQLText + charset)
	case kind == table.Float32, kind == table.Float64, kind == table.Geometry, kind == table.JSON && present.Type == "longtext":
		return tablestream.MySQLValue
	}
	return ""
}

func (*Dialect) TraceIn(t *replica.Table, c replica.Column, details *tablestream.ColumnDetails) dialect.Trace {
	_, hasScale := c.Type.Schema.Parameter("__debezium.source.column.scale")
	switch isFromMySQL := c.Type.Kind.HasDate() && !hasScale && c.Type.SourceType() != ""; {
	case !isFromMySQL:
		return dialect.Trace{}
	case c.IsKey:
		return dialect.Trace{Condition: "# = '1970-01-01'", Text: " has 1970-01-01, which may stand for a zero date"}
	}

	isRequired := t.IsFull && details != nil && details.IsNotNull
	return dialect.Trace{Condition: "# IS NULL", Text: " has null, which may stand for a zero date", IsProof: isRequired}
}

func (*Dialect) AsText(expression string) string            { return "CONCAT(" + expression + ")" }
func (*Dialect) ValueList(tuples string, _ []string) string { return tuples }
func (*Dialect) UsesIndexForSpans(replica.Column) bool      { return true }

// CanLookUp reports false for a decimal that is stored as a text.
func (*Dialect) CanLookUp(native string, t *table.Type) bool {
	return t.Kind != table.Decimal || strings.Contains(native, "(")
}

// InShards also compares the bytes, since the column's collation may ignore case.
func (*Dialect) InShards(name, list string) string {
	return name + " IN " + list + " AND CAST(CONVERT(" + name + " USING utf8mb4) AS BINARY) IN " + list
}

func (*Dialect) InSpans(name string, c replica.Column, scope *replica.Scope) string {
	if strings.HasPrefix(strings.ToUpper(c.Native), "TIMESTAMP") {
		scope = scope.WithinTimestamp()
	}
	return scope.Condition("", name)
}
