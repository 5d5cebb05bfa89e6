package cells

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/table"
)

// These are the types of text and bytes in a key of MySQL, without the length, which depends on the other columns of the key.
const (
	KeyText  = "VARCHAR"
	KeyBytes = "VARBINARY"
)

// maxInlineBytes is the size up to which InnoDB keeps a text within its row. It counts so much for any longer one.
const maxInlineBytes = 40

var mySQLInteger = regexp.MustCompile(`^(TINY|SMALL|MEDIUM|BIG)?INT\b( UNSIGNED)?`)

// CompactType returns the smallest type in MySQL for the values of a source's column, or "" if its usual type is as small.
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

// HasDigits reports whether a type is a decimal with a precision and a scale that SQL can declare.
func HasDigits(t *table.Type) bool {
	return t.HasScale && t.Precision > 0 && 0 <= t.Scale && t.Scale <= t.Precision
}
