package elasticsearch

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/changeevent"
)

// placeholder is what Debezium and the MySQL source send by default for a large value that the database has not logged.
const placeholder = "__debezium_unavailable_value"

// placeholderForms are how it stands in a document, as a text and as bytes.
var placeholderForms = [][]byte{
	[]byte(`"` + placeholder + `"`),
	[]byte(`"` + base64.StdEncoding.EncodeToString([]byte(placeholder)) + `"`),
	[]byte(`"` + hex.EncodeToString([]byte(placeholder)) + `"`), // with binary.handling.mode=hex

	// In PostgreSQL's arrays of UUIDs and of integers:
	[]byte(`["` + changeevent.PlaceholderUUID(placeholder).String() + `"]`),
	[]byte(strings.ReplaceAll(fmt.Sprint([]byte(placeholder)), " ", ",")),
}

// isPlaceholder reports whether a JSON value stands for one that was left out. Debezium puts the placeholder into an array or
// a map as its only element.
func isPlaceholder(value string) bool {
	const quoted = `"` + placeholder + `"`
	return value == "["+quoted+"]" || value == "{"+quoted+":"+quoted+"}" ||
		slices.ContainsFunc(placeholderForms, func(form []byte) bool { return string(form) == value })
}

func hasPlaceholder(document []byte) bool {
	return slices.ContainsFunc(placeholderForms, func(form []byte) bool { return bytes.Contains(document, form) })
}

// keepLeftOutValues makes an update leave the fields alone for which the current document has the placeholder. Any other
// action replaces the real value by it, and gets a warning.
func (t *task) keepLeftOutValues(a *action) {
	document := t.transcoder.document
	if !hasPlaceholder(document) {
		return
	}

	if a.op == opUpdate {
		a.changes = appendWithoutPlaceholders(nil, gjson.ParseBytes(document))
	}
	if a.changes == nil || hasPlaceholder(a.changes) { // an array can only be replaced as a whole
		t.warnOfPlaceholder(a.index)
	}
}

// appendWithoutPlaceholders appends a JSON value without the members whose value is the placeholder.
func appendWithoutPlaceholders(dst []byte, value gjson.Result) []byte {
	if !value.IsObject() {
		return append(dst, value.Raw...)
	}

	dst = append(dst, '{')
	start := len(dst)
	for name, member := range value.ForEach {
		if isPlaceholder(member.Raw) {
			continue
		}
		if len(dst) > start {
			dst = append(dst, ',')
		}
		dst = appendWithoutPlaceholders(append(append(dst, name.Raw...), ':'), member)
	}
	return append(dst, '}')
}

func (t *task) warnOfPlaceholder(index string) {
	served := servedNameOf(index)
	t.warnings.set("placeholder in "+served, fmt.Sprintf("%sindex %s has %s in the place of values that the source has left "+
		"out. Have the database log whole rows (MySQL: binlog_row_image=FULL in all sessions; PostgreSQL: REPLICA IDENTITY FULL), "+
		"or set write.method=UPSERT, which keeps the values that a document has. Then run %s",
		connectapi.LastingPrefix, served, placeholder, t.set.snapshotReloadCommand()))
}
