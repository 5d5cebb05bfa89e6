package ddl

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// A column has up to two types. Its Native follows from its definition alone, which is that of each change, so it holds all the
// column's values. The structure may name a closer one, such as a domain or an enum. The column goes back to its Native whenever
// the source changes its type, and when the closer type refuses a value.

// maxKeyCharacters is how many characters of utf8mb4 fit into a key of MySQL.
const maxKeyCharacters = 768

// Native returns the type that the definition of a column calls for with the full schema. usual is that without it.
func (s Server) Native(c replica.Column, usual string) string {
	const maxPostgreSQLLength = 10 << 20
	t := c.Type
	length, hasLength := cells.DeclaredLength(t)
	hasLength = hasLength && length > 0 && t.Kind == table.String

	switch isPostgreSQL := s.Dialect == sqldb.PostgreSQL; {
	case replica.NeedsOriginals(t):
		return "TEXT"
	case isPostgreSQL && t.Kind == table.Array && t.Elem.Kind == table.Decimal && t.SourceType() != "" && usual == "JSONB":
		return "DECIMAL[]"
	case s.Dialect == sqldb.SQLite || usual == cells.KeyText || usual == cells.KeyBytes:
		return usual
	case isPostgreSQL && hasLength && length <= maxPostgreSQLLength && t.SourceType() == "BPCHAR":
		return fmt.Sprintf("CHAR(%d)", length)
	case isPostgreSQL && hasLength && length <= maxPostgreSQLLength, hasLength && length <= maxKeyCharacters && !c.IsCompact:
		return fmt.Sprintf("VARCHAR(%d)", length)
	case isPostgreSQL && (usual == "TIMESTAMP" || usual == "TIMESTAMPTZ") && fractionDigits(t) < 6:
		return fmt.Sprintf("%s(%d)", usual, fractionDigits(t))
	case isPostgreSQL && s.HoldsInPostGIS(t):
		return s.Dialect.Quote(s.PostGIS) + ".geometry"
	case isPostgreSQL:
		return usual
	}
	return cmp.Or(cells.CompactType(t), usual)
}

// HoldsInPostGIS reports whether the values of a type get a column of PostGIS. PostgreSQL's own points do not.
func (s Server) HoldsInPostGIS(t *table.Type) bool {
	_, isFromPostgreSQL := t.Schema.Parameter(lengthParameter) // MySQL tells no length for a geometry
	return s.PostGIS != "" && t.Kind == table.Geometry && !(t.IsPoint && isFromPostgreSQL)
}

const lengthParameter, scaleParameter = "__debezium.source.column.length", "__debezium.source.column.scale"

// fractionDigits returns how many digits the seconds of a timestamp have. PostgreSQL tells them as the scale, and MySQL as the length.
func fractionDigits(t *table.Type) int {
	text, isFromPostgreSQL := t.Schema.Parameter(scaleParameter)
	if !isFromPostgreSQL {
		text, _ = t.Schema.Parameter(lengthParameter)
	}
	if name := t.SourceType(); !isFromPostgreSQL && name != "DATETIME" && name != "TIMESTAMP" {
		return 6
	}

	digits, _ := strconv.Atoi(text)
	return digits
}

// addType gives a column a closer type than its Native, if there is one.
func (d designer) addType(i int, details *tablestream.ColumnDetails) {
	c := &d.table.Columns[i]
	o := Object{Kind: Type, Name: c.Name, Columns: []string{c.Name}}

	switch {
	case isConverted(c):
	case d.Dialect == sqldb.SQLite && details.Identity != "" && c.IsKey && len(d.table.Key) == 1:
		d.Types[i] = "INTEGER" // only that can be numbered, also in the place of a BIGINT UNSIGNED
	case d.Dialect == sqldb.SQLite:
	case d.Dialect.IsMySQL() && !d.isSameKind:
		d.Types[i], o.SQL = d.fromPostgreSQL(c, details)
	case details.Type == "":
	case d.Dialect.IsMySQL():
		o.SQL = d.withinMySQL(c, details)
		d.Types[i] = o.SQL
	case !d.isSameKind:
		o.SQL = d.fromMySQL(c, details)
		d.Types[i] = o.SQL
	case c.IsKey && slices.Contains(unorderedTypes, strings.TrimSuffix(details.Type, "[]")):
		d.omit(o.String(), "PostgreSQL can't have the type "+details.Type+" in a key")
	case !CanWrite(c.Type, details.Type):
		d.omit(o.String(), "its values can't be written as "+details.Type)
	default:
		o.SQL, o.Collation = details.Type, details.Collation
		d.Types[i] = o.SQL
	}

	if o.SQL != "" {
		d.add(o)
	}
}

// unorderedTypes are the types of PostgreSQL that no B-tree can hold. A rule may name such a column as a table's key.
var unorderedTypes = []string{"json", "jsonpath", "xml", "point", "line", "lseg", "box", "path", "polygon", "circle"}

// isConverted reports whether a column has a type that a user has chosen.
func isConverted(c *replica.Column) bool { return c.Conversion.To != "" }

// kindOf returns what a column holds in the target.
func (d designer) kindOf(c *replica.Column) table.Kind {
	switch {
	case !isConverted(c):
		return c.Type.Kind
	case strings.EqualFold(c.Native, "uuid"):
		return table.UUID
	}
	return cells.Declare(d.Dialect, c.Name, c.Native).Kind
}

// CanWrite reports whether the values of a type can be written into a column of PostgreSQL with the type that they come from.
func CanWrite(t *table.Type, declared string) bool {
	isArrayAsJSON := t.Kind == table.JSON && strings.HasSuffix(declared, "[]")
	isOfExtension := strings.HasSuffix(declared, "hstore[]") || strings.Contains(declared, "sparsevec")
	hasStructs := t.Kind == table.Array && (t.Elem.Kind == table.Geometry || t.Elem.Kind == table.Array)
	isMoney := strings.HasPrefix(declared, "money[") && t.Kind == table.Array && t.Elem.Kind != table.String
	return replica.NeedsOriginals(t) || !isArrayAsJSON && !isOfExtension && !hasStructs && !isMoney
}

var shapeTypes = map[string]string{
	"point": "Point", "linestring": "LineString", "polygon": "Polygon", "multipoint": "MultiPoint",
	"multilinestring": "MultiLineString", "multipolygon": "MultiPolygon", "geometry": "Geometry",
	"geometrycollection": "GeometryCollection", "geomcollection": "GeometryCollection",
}

// fromMySQL returns the type in PostgreSQL for a column of MySQL, or "" if its Native is the closest.
func (d designer) fromMySQL(c *replica.Column, details *tablestream.ColumnDetails) string {
	switch {
	case d.isBoolean(c, details):
		return "boolean"
	case details.Type == "json" && !c.IsKey:
		return "jsonb"
	case d.isJSONOfMariaDB(c):
		return "json"
	case details.Type == "enum" && !c.IsKey && !d.isInForeignKey(c.Source):
		return d.addEnum(c, details.Labels)
	case d.HoldsInPostGIS(c.Type) && details.SRID != "" && details.SRID != "0":
		return fmt.Sprintf("%s(%s,%s)", c.Native, shapeTypes[details.Type], details.SRID)
	}
	return ""
}

// isBoolean reports whether a column of MySQL was declared as BOOLEAN. One in a key is taken for a number.
func (d designer) isBoolean(c *replica.Column, details *tablestream.ColumnDetails) bool {
	if isConverted(c) {
		return d.kindOf(c) == table.Bool
	}
	return details.Type == "tinyint(1)" && !c.IsKey && details.Identity == "" && !d.isInForeignKey(c.Source)
}

// isJSONOfMariaDB reports whether a column was declared as JSON in MariaDB, which makes it a text with a check.
func (d designer) isJSONOfMariaDB(c *replica.Column) bool {
	isMark := func(check tablestream.Check) bool { return isJSONCheck(check, c.Source) }
	return d.details(c).Type == "longtext" && !c.IsKey && slices.ContainsFunc(d.source.Checks, isMark)
}

func isJSONCheck(check tablestream.Check, column string) bool {
	return check.Name == column && check.SQL == "(json_valid("+sqldb.MariaDB.Quote(column)+"))"
}

func (d designer) isInForeignKey(source string) bool {
	return slices.ContainsFunc(d.source.ForeignKeys, func(key tablestream.ForeignKey) bool { return slices.Contains(key.Columns, source) })
}

// addEnum returns the name of a type for the labels of one column.
func (d designer) addEnum(c *replica.Column, labels []string) string {
	const maxLabelBytes = 63
	if slices.ContainsFunc(labels, func(label string) bool { return len(label) > maxLabelBytes }) {
		d.omit("the type of column "+c.Name, "PostgreSQL allows only 63 bytes in a label")
		return ""
	}

	// The suffix keeps the name from being that of a table, which has a type too.
	name := replica.Name{Namespace: d.table.Name.Namespace, Table: d.fitName(d.table.Name.Table + "_" + c.Name + "_enum")}
	d.UserTypes = append(d.UserTypes, tablestream.UserType{Name: name, Kind: tablestream.EnumType, Labels: labels})
	return QuoteName(d.Dialect, name)
}

// QuoteLabels returns the labels of an enum as a list in brackets.
func QuoteLabels(dialect sqldb.Dialect, labels []string) string {
	quoted := make([]string, len(labels))
	for i, label := range labels {
		quoted[i] = QuoteText(dialect, label)
	}
	return "(" + strings.Join(quoted, ",") + ")"
}

// withinMySQL returns the type of a column that goes from MySQL or MariaDB into one of them, or "".
func (d designer) withinMySQL(c *replica.Column, details *tablestream.ColumnDetails) string {
	declared := strings.Replace(details.Type, "geomcollection", "geometrycollection", 1)
	switch {
	case d.Dialect == sqldb.MySQL && slices.Contains([]string{"uuid", "inet4", "inet6"}, declared):
		d.omit("the type of column "+c.Name, "its values can't be written as "+declared)
		return ""
	case c.IsKey && (strings.HasSuffix(declared, "text") || strings.HasSuffix(declared, "blob")):
		d.omit("the type of column "+c.Name, "the key of a replica has whole values, and no prefixes")
		return ""
	case d.Dialect == sqldb.MariaDB && d.isJSONOfMariaDB(c):
		return "json"
	case len(details.Labels) > 0:
		declared += QuoteLabels(d.Dialect, details.Labels)
	case details.SRID != "" && d.Dialect == sqldb.MySQL && d.source.Dialect == tablestream.MySQL:
		declared += " SRID " + details.SRID
	}
	if details.Collation == "" {
		return declared
	}

	if details.Collation == "binary" {
		return declared + " CHARACTER SET binary"
	}

	collation := d.collationFor(details.Collation)
	if collation == "" { // only a binary collation is sure to keep distinct values distinct
		collation = d.ExactCollation
		d.omit("the collation of column "+c.Name, "the server has no "+details.Collation+". The column compares texts by their bytes")
	}
	return declared + " COLLATE " + collation
}

// similarCollations has the collations of MySQL and MariaDB that compare texts alike.
var similarCollations = map[string]string{
	"utf8mb4_0900_ai_ci": "utf8mb4_uca1400_nopad_ai_ci", "utf8mb4_uca1400_nopad_ai_ci": "utf8mb4_0900_ai_ci",
	"utf8mb4_0900_as_ci": "utf8mb4_uca1400_nopad_as_ci", "utf8mb4_uca1400_nopad_as_ci": "utf8mb4_0900_as_ci",
	"utf8mb4_0900_as_cs": "utf8mb4_uca1400_nopad_as_cs", "utf8mb4_uca1400_nopad_as_cs": "utf8mb4_0900_as_cs",
	"utf8mb4_0900_bin": "utf8mb4_nopad_bin", "utf8mb4_nopad_bin": "utf8mb4_0900_bin",
	"utf8mb4_uca1400_ai_ci": "utf8mb4_0900_ai_ci",
}

// collationFor returns the collation of the server that stands for one of the source, or "".
func (d designer) collationFor(name string) string {
	for _, candidate := range []string{
		name, similarCollations[name], strings.Replace(name, "utf8_", "utf8mb3_", 1), strings.Replace(name, "utf8mb3_", "utf8_", 1),
	} {
		if d.Collations[candidate] {
			return candidate
		}
	}
	return ""
}

var postGISType = regexp.MustCompile(`geo(?:metry|graphy)\(([A-Za-z]+?)Z?M?(?:,(\d+))?\)$`)

// fromPostgreSQL returns the type in MySQL for a column of PostgreSQL. The first one holds all its values, so that a load can use
// it. Each is empty if it would be the column's Native.
func (d designer) fromPostgreSQL(c *replica.Column, details *tablestream.ColumnDetails) (safe, closest string) {
	collation := " COLLATE " + d.ExactCollation // PostgreSQL tells texts apart by their bytes, so its unique indexes need this
	if details.IsLoose && !c.IsKey {
		collation = ""
	}
	length, hasLength := cells.DeclaredLength(c.Type)

	switch shape := postGISType.FindStringSubmatch(details.Type); {
	case c.Native == cells.KeyText && hasLength && length > 0 && length*len(d.table.Key) < maxKeyCharacters:
		safe = fmt.Sprintf("VARCHAR(%d)", length) + collation
		return safe, safe
	case c.Type.Kind == table.Decimal && (c.Native == "LONGTEXT" || c.Native == cells.KeyText):
		d.omit("the type of column "+c.Name, "DECIMAL holds at most 65 digits, 30 of them after the point. The column has the "+
			"numbers as texts, which sort in another order. Give the source's column a precision within those limits")
		d.NeedsWarning = true
		return d.textWithCollation(c, collation), d.textWithCollation(c, collation)
	case c.Type.Kind == table.Geometry && shape != nil && shapeTypes[strings.ToLower(shape[1])] != "":
		if closest = shape[1]; shape[2] != "" && d.Dialect == sqldb.MySQL {
			closest += " SRID " + shape[2]
		}
		return "", closest
	case c.Native != "LONGTEXT" && !strings.HasPrefix(c.Native, "VARCHAR("):
		return "", ""
	case d.becomesEnumInMySQL(c):
		return c.Native + collation, "ENUM" + QuoteLabels(d.Dialect, details.Labels) + collation
	case c.Native == "LONGTEXT" && d.lengths[c.Source] > 0:
		return c.Native + collation, fmt.Sprintf("VARCHAR(%d)", d.lengths[c.Source]) + collation
	}
	return c.Native + collation, c.Native + collation
}

// textWithCollation returns the type of a column whose Native is a text, or "" if that is in the key and has its collation.
func (d designer) textWithCollation(c *replica.Column, collation string) string {
	if c.Native == cells.KeyText {
		return ""
	}
	return c.Native + collation
}

// becomesEnumInMySQL reports whether a column of PostgreSQL gets the type ENUM, whose labels can't end with a space.
func (d designer) becomesEnumInMySQL(c *replica.Column) bool {
	labels, endsWithSpace := d.details(c).Labels, func(label string) bool { return strings.HasSuffix(label, " ") }
	return len(labels) > 0 && !d.isInForeignKey(c.Source) && !slices.ContainsFunc(labels, endsWithSpace)
}

// limitIndexedTexts gives a length to the texts without one that MySQL needs whole in an index.
func (d designer) limitIndexedTexts() {
	if !d.Dialect.IsMySQL() || d.isSameKind {
		return
	}

	limit := func(sources []string) {
		share := d.shareOfKey(sources)
		for _, source := range sources {
			if c := d.column(source); c != nil && c.Native == "LONGTEXT" {
				d.lengths[source] = min(share, cmp.Or(d.lengths[source], share))
			}
		}
	}
	for _, index := range d.source.Indexes {
		if index.IsUnique && index.Where == "" {
			limit(columnsOf(index.Parts))
		}
	}
	for _, key := range d.source.ForeignKeys {
		limit(key.Columns)
	}
}

// shareOfKey returns how many characters each text among some columns may have in one key of MySQL.
func (d designer) shareOfKey(sources []string) int {
	const fixedCharacters = 9 // enough for any column that has no text
	room, texts := maxKeyCharacters, 0
	for _, source := range sources {
		if c := d.column(source); c != nil && d.lengthInMySQL(c) > 0 {
			texts++
		} else {
			room -= fixedCharacters
		}
	}
	return room / max(texts, 1)
}

// lengthInMySQL returns how many characters or bytes a column may have, or 0 if it has neither.
func (d designer) lengthInMySQL(c *replica.Column) int {
	const unlimited = 1 << 30
	name, size, _ := sqldb.ParseType(c.Native)
	declared, isDeclared := cells.DeclaredLength(c.Type)

	switch {
	case len(d.details(c).Labels) > 0 && !c.IsKey && !d.isInForeignKey(c.Source):
		return 0
	case name == "longtext" || name == "longblob":
		return cmp.Or(d.lengths[c.Source], unlimited)
	case name != "varchar" && name != "varbinary":
		return 0
	case size > 0:
		return size
	case isDeclared && declared > 0:
		return declared
	}
	return maxKeyCharacters / len(d.table.Key)
}
