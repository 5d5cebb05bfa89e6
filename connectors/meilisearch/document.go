package meilisearch

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tabletarget"
)

const (
	idField = "penstock_id"

	// exactField has the originals of the values that Meilisearch may round. It parses all numbers but 64-bit integers as
	// doubles, and not always as the nearest ones. As strings they could not be sorted or filtered by range, so they stay
	// numbers. Without the originals, verify would report such rows forever. An empty original marks the NULL of a
	// JSON column, which could also hold the value null.
	exactField = "penstock_exact"
)

// details are those that a document keeps. exactField has the digits of long numbers.
const details = table.KeepsNegativeZero | table.KeepsJSONOrder | table.KeepsJSONDigits | table.KeepsJSONFractions

// reservedFields have a meaning for this target, in Meilisearch's documents, or in its search results.
var reservedFields = []string{
	idField, exactField, "_geo", "_geojson", "_vectors",
	"_geoDistance", "_formatted", "_matchesPosition", "_rankingScore", "_rankingScoreDetails",
}

var (
	plainID    = regexp.MustCompile(`^[A-Za-z0-9-][A-Za-z0-9_-]*$`)
	longNumber = regexp.MustCompile(`(^|[\[:,\s])-?([0-9.]{16}|[0-9.]+[eE])`)
)

// maxPlainIDBytes stays well below the 511 bytes of a key in Meilisearch's storage.
const maxPlainIDBytes = 200

// hexBytes are stored in hexadecimal, which is one word for Meilisearch. It would split JSON or base64 into many short words,
// which take time to index and match users' searches.
type hexBytes []byte

func (b hexBytes) MarshalText() ([]byte, error) { return hex.AppendEncode(nil, b), nil }

func (b *hexBytes) UnmarshalText(text []byte) (err error) {
	*b, err = hex.AppendDecode(nil, text)
	return err
}

func columnName(source string) string {
	if slices.Contains(reservedFields, source) {
		return source + "_"
	}
	return source
}

// idOf returns the key itself if it is a valid id, and otherwise its hash. Only hashes begin with an underscore, so no key
// can collide with the hash of another.
func idOf(key string) string {
	isRoute := key == "fetch" || key == "edit" || key == "delete" || key == "delete-batch" // these hide /documents/ID
	if len(key) <= maxPlainIDBytes && plainID.MatchString(key) && !isRoute {
		return key
	}
	return fmt.Sprintf("_%x", sha256.Sum256([]byte(key)))
}

// documentOf returns the document for a row, and its approximate size in bytes. It has a field for each column, since
// a missing one fails the template of an embedder, and does not match the filter IS NULL.
func documentOf(columns []tabletarget.Column, row tabletarget.Row) (document map[string]any, size int) {
	id := idOf(row.Key)
	document, size = map[string]any{idField: id}, len(id)

	originals := map[string]hexBytes{}
	for name, value := range row.Fields {
		document[name] = value
		size += len(name) + len(value)
		if mayBeRounded(value) {
			originals[name] = hexBytes(value)
			size += len(name) + len(value)*2
		}
	}
	for _, c := range columns {
		if row.Fields[c.Name] != nil {
			continue
		}
		document[c.Name] = nil
		size += len(c.Name) + len(`"":null,`)
		if c.Type.Kind == table.JSON {
			originals[c.Name] = hexBytes{}
		}
	}
	if len(originals) > 0 {
		document[exactField] = originals
	}
	return document, size
}

func mayBeRounded(value json.RawMessage) bool {
	if len(value) == 0 || value[0] == '"' || !longNumber.Match(value) {
		return false
	}
	_, err := strconv.ParseInt(string(value), 10, 64)
	return err != nil
}

// fieldsOf turns a document back into a row. An original replaces a value only if the two differ by no more than rounding,
// so that verify still finds a value that someone has changed.
func fieldsOf(document tabletarget.Fields) tabletarget.Fields {
	var originals map[string]hexBytes
	_ = json.Unmarshal(document[exactField], &originals) // without valid originals, the visible values count

	for name, original := range originals {
		if len(original) == 0 && string(document[name]) == "null" {
			delete(document, name)
			continue
		}

		var written, visible any
		areValid := json.Unmarshal(original, &written) == nil && json.Unmarshal(document[name], &visible) == nil
		if areValid && areAlmostEqual(written, visible) {
			document[name] = json.RawMessage(original)
		}
	}
	return document
}

// areAlmostEqual reports whether two decoded JSON values are equal, apart from the last bits of their numbers.
func areAlmostEqual(a, b any) bool {
	switch a := a.(type) {
	case float64:
		b, ok := b.(float64)
		return ok && math.Abs(a-b) <= math.Abs(a)*2e-15
	case []any:
		b, ok := b.([]any)
		return ok && slices.EqualFunc(a, b, areAlmostEqual)
	case map[string]any:
		b, ok := b.(map[string]any)
		return ok && maps.EqualFunc(a, b, areAlmostEqual)
	default:
		return a == b
	}
}
