package cells

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
)

// These are the types of text and bytes in a key of MySQL, without the length, which depends on the other columns of the key.
const (
	KeyText  = "VARCHAR"
	KeyBytes = "VARBINARY"
)

// orderedTypes has the types that stand in a key of PostgreSQL for those that it can't compare.
var orderedTypes = map[string]string{"JSON[]": "JSONB[]", "XML": "TEXT", "XML[]": "TEXT[]", "POINT": "BYTEA"}

// ReplicaType returns the type of a column in a replica. Unlike NewType it keeps the precision of decimals, and holds all values that
// the database can.
func ReplicaType(d sqldb.Dialect, t *table.Type, isKey bool) string {
	const maxPostgreSQLDigits, maxMySQLDigits, maxMySQLScale = 1000, 65, 30
	hasSize := t.HasScale && t.Precision > 0 && 0 <= t.Scale && t.Scale <= t.Precision
	isPostgreSQL := d == sqldb.PostgreSQL
	_, isBeyondDay := t.Schema.Parameter(table.BeyondDayParameter)

	var native string
	switch {
	case isPostgreSQL && hasSize && t.Precision <= maxPostgreSQLDigits:
		return fmt.Sprintf("NUMERIC(%d,%d)", t.Precision, t.Scale)
	case isPostgreSQL && isBeyondDay:
		return "INTERVAL"
	case isPostgreSQL && t.Kind == table.Instant:
		return "TIMESTAMPTZ"
	case isPostgreSQL && t.Kind == table.JSON && (isKey || t.SourceType() == "JSONB"):
		return "JSONB"
	case d.IsMySQL() && hasSize && t.Precision <= maxMySQLDigits && t.Scale <= maxMySQLScale:
		return fmt.Sprintf("DECIMAL(%d,%d)", t.Precision, t.Scale)
	case d.IsMySQL() && t.Kind == table.Decimal, d.IsMySQL() && isKey && (t.Kind == table.JSON || isDocument(t.Kind)):
		native = "LONGTEXT"
	case d == sqldb.SQLite && t.Kind == table.Decimal && !hasSize:
		return "TEXT"
	default:
		native = NewType(d, NewField("", t.Schema), 0)
	}

	switch {
	case isKey && isPostgreSQL && orderedTypes[native] != "":
		return orderedTypes[native]
	case isKey && native == "LONGTEXT":
		return KeyText
	case isKey && native == "LONGBLOB":
		return KeyBytes
	}
	return native
}

// maxInlineBytes is the size up to which InnoDB keeps a text within its row. It counts so much for any longer one.
const maxInlineBytes = 40

var mySQLInteger = regexp.MustCompile(`^(TINY|SMALL|MEDIUM|BIG)?INT\b( UNSIGNED)?`)

// CompactType returns the smallest type in MySQL for the values of a source's column, or "" if that of [ReplicaType] is as small.
func CompactType(t *table.Type) string {
	const bytesPerCharacter = 4
	source := t.SourceType()
	length, hasLength := DeclaredLength(t)
	labels, hasLabels := t.Schema.Parameter("allowed")

	switch {
	case hasLength && t.Kind == table.String && length*bytesPerCharacter <= maxInlineBytes:
		return fmt.Sprintf("VARCHAR(%d)", length)
	case hasLength && t.Kind == table.Bytes && length <= maxInlineBytes:
		return fmt.Sprintf("VARBINARY(%d)", length)
	case hasLabels && (source == "ENUM" || source == "SET") && !strings.Contains(labels, `\`):
		return labelType(source, strings.Split(labels, ","))
	case (t.Kind.IsInteger() || t.Kind == table.Decimal) && mySQLInteger.MatchString(source):
		return mySQLInteger.FindString(source)
	case source == "YEAR" && t.Kind.IsInteger():
		return "SMALLINT"
	case source == "DATETIME" && t.Kind == table.Timestamp:
		digits, _ := sourceLength(t)
		return fmt.Sprintf("DATETIME(%d)", digits)
	}
	return ""
}

// labelType returns an ENUM or a SET. An ENUM also gets the empty text, which MySQL has in the place of an invalid value.
func labelType(name string, labels []string) string {
	if name == "ENUM" && !slices.Contains(labels, "") {
		labels = append(labels, "")
	}
	for i, label := range labels {
		labels[i] = "'" + strings.ReplaceAll(label, "'", "''") + "'"
	}
	return name + "(" + strings.Join(labels, ",") + ") CHARACTER SET utf8mb4 COLLATE utf8mb4_bin"
}

// DeclaredLength returns how many characters or bytes the source allows in a column of text or bytes.
func DeclaredLength(t *table.Type) (length int, isKnown bool) {
	if !slices.Contains([]string{"CHAR", "VARCHAR", "BPCHAR", "BINARY", "VARBINARY"}, t.SourceType()) {
		return 0, false
	}
	return sourceLength(t)
}

// ReplicaLimits returns the values of a type that the type native from ReplicaType can't hold.
func ReplicaLimits(d sqldb.Dialect, t *table.Type, native string) table.Limits {
	limits := table.Limits{OnlyFiniteNumbers: true, MaxYear: 9999}
	if d == sqldb.PostgreSQL {
		limits = table.Limits{NoNULCharacters: true}
	}

	limits.OnlyMicroseconds = d != sqldb.SQLite && IsTemporal(t.Kind)
	hasJSONAsText := isDocument(t.Kind) && t.Contains(func(part *table.Type) bool { return part.Kind == table.JSON })
	limits.RoundsJSONNumbers = d == sqldb.MySQL && native == "JSON" && !hasJSONAsText
	limits.OnlyPlainShapes = d.IsMySQL() && t.Kind == table.Geometry
	limits.NoReferenceSystems = !d.IsMySQL() && t.Kind == table.Geometry
	return limits
}
