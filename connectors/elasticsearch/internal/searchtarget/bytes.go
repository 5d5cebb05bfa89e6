package searchtarget

import (
	"encoding/hex"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
)

// A field of the type binary has base64, and can't be searched. So the bytes that users search for, such as keys and hashes, are
// keywords in hexadecimal digits, as they are in a document's id.
//
// A stored index may have such bytes in base64. It keeps that form, also in the indices that replace it, since its readers
// decode it. So the native type of a column says which form it has, and its type in the source does not.

const (
	// hexSuffix follows the native type of a column that has bytes in hexadecimal, itself or in its embedded rows.
	hexSuffix = "(hex)"

	binaryType = "binary"
)

func hasHex(c replica.Column) bool { return strings.HasSuffix(withoutRevision(c.Native), hexSuffix) }

// getsHex reports whether the native type of a column gets the hexSuffix.
func getsHex(c replica.Column) bool {
	switch former := c.Former; {
	case former == nil || !isSearched(*former):
		return isSearched(c)
	case c.Type.Kind == table.Bytes && chosenTypeOf(c.Type) != binaryType: // even if it has become longer
		return hasHex(*former)
	default:
		return hasHex(*former) && isSearched(c)
	}
}

// isSearched reports whether a column has bytes that users search for.
func isSearched(c replica.Column) bool {
	const maxBytes = 256 // whose digits make the longest id

	if row := embeddedIn(c.Type); row != nil {
		return slices.ContainsFunc(row.Fields, func(f table.Field) bool { return isSearched(replica.Column{Type: f.Type}) })
	}
	if c.Type.Kind != table.Bytes {
		return false
	}
	if chosen := chosenTypeOf(c.Type); chosen != "" {
		return chosen != binaryType
	}

	length := declaredLength(c.Type)
	return c.IsKey || hasHex(c) || 0 < length && length <= maxBytes
}

// declaredLength returns the length that a type has in the source, or 0.
func declaredLength(t *table.Type) int {
	text, _ := t.Schema.Parameter("__debezium.source.column.length")
	length, _ := strconv.Atoi(text)
	return length
}

// hexTypes are the parts of a column's type whose bytes are written in hexadecimal.
type hexTypes []*table.Type

func hexTypesOf(c replica.Column) (parts hexTypes) {
	switch {
	case !hasHex(c):
		return nil
	case embeddedIn(c.Type) == nil:
		return hexTypes{c.Type}
	}

	for _, inner := range columnsIn(c) {
		parts = append(parts, hexTypesOf(inner)...)
	}
	return parts
}

// writerOf is like the function of that name for the parts of one column.
func (h hexTypes) writerOf(path string, t *table.Type) table.AppendFunc {
	if slices.Contains(h, t) {
		return stringWriter(t.AppendText)
	}
	return writerOf(path, t)
}

// haveSameBytes reports whether two columns with the same fields have their bytes in the same forms.
func haveSameBytes(a, b replica.Column) bool {
	if hasHex(a) != hasHex(b) {
		return false
	}
	return !hasHex(a) || slices.EqualFunc(columnsIn(a), columnsIn(b), haveSameBytes)
}

// hexAsBase64 returns a JSON string of hexadecimal digits as one in base64. Any other value becomes one that equals no bytes.
func hexAsBase64(value json.RawMessage) json.RawMessage {
	var digits *string
	err := json.Unmarshal(value, &digits)
	if err != nil || digits == nil {
		return value
	}

	var usual any
	if usual, err = hex.AppendDecode([]byte{}, []byte(*digits)); err != nil {
		usual = "not hexadecimal: " + *digits
	}
	text, _ := json.Marshal(usual) // bytes and strings always can be
	return text
}
