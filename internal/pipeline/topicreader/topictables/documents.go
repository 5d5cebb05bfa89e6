package topictables

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

// In the events of Debezium's MongoDB connector, the document and its _id are texts with Extended JSON. They become the
// two columns that a pipeline from mongodb:// has.

const idColumn, documentColumn = "_id", "document"

var (
	documentKeySchema = connectapi.NewStruct("").Field(idColumn, connectapi.StringSchema).MustBuild()
	documentSchema    = connectapi.NewStruct("").Field(idColumn, connectapi.StringSchema).Field(documentColumn, jsonSchema).MustBuild()

	objectID          = regexp.MustCompile(`^[0-9a-fA-F]{24}$`)
	wrappedID         = regexp.MustCompile(`^\{"\$(?:oid|numberLong|numberInt)":"([-\w]+)"\}$`)
	stringOrNonFinite = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|NaN|-?Infinity`)
)

// hasDocument reports whether an envelope is one of MongoDB whose document no transform has turned into a struct.
func (e *Event) hasDocument() bool {
	if !e.isFrom(mongoDB) || e.origin.collection == nil {
		return false
	}
	return e.row.IsNull() || e.row.Schema().Type() == connectapi.TypeString
}

// readDocument replaces the key and the row of such an envelope.
func (e *Event) readDocument() error {
	e.isDocument, e.isInferred, e.origin.table = true, false, e.origin.collection
	switch {
	case e.op == table.Truncate, e.op == table.None:
		return nil
	case e.row.IsNull() && (e.op == table.Delete || e.op == table.Update):
		return e.readDocumentKey(nil)
	}

	document, err := compactDocument(e.row.Encoded())
	if err != nil {
		return errors.New("the change event has no document in its field after")
	}
	if err := e.readDocumentKey(document); err != nil {
		return err
	}
	e.row = connectapi.NewValue(documentSchema, connectapi.AppendBytes(connectapi.AppendNotNull(e.key.Encoded()), document))
	return nil
}

// readDocumentKey sets the key from that of the message, or else from the document, which may be nil.
func (e *Event) readDocumentKey(document []byte) error {
	var id []byte
	if key := e.givenKey; !key.IsNull() && table.HasColumns(key.Schema()) {
		if v, err := key.Field("id"); err == nil && v.Schema().Type() == connectapi.TypeString {
			id = v.Encoded()
		}
	}
	var members map[string]json.RawMessage
	if id == nil && json.Unmarshal(document, &members) == nil {
		id = members[idColumn]
	}

	id, err := compactDocument(id)
	if err != nil {
		return errors.New("its key lacks the field id, with the document's _id as JSON in a string")
	}
	e.key = connectapi.NewValue(documentKeySchema, connectapi.AppendString(nil, textOfID(id)))
	return nil
}

// checkHiddenMembers returns an obstacle if a document has a member that the table's rule hides. Rules only reach columns.
func (t *Table) checkHiddenMembers(e *Event) error {
	if !e.isDocument || len(t.rule.Mask)+len(t.rule.Exclude) == 0 || t.settings.rules.HidesName(t.Name, documentColumn) {
		return nil
	}

	text := bytes.ToLower(e.row.Encoded())
	for _, name := range slices.Concat(t.rule.Exclude, slices.Sorted(maps.Keys(t.rule.Mask))) {
		member := strings.ToLower(name[strings.LastIndexByte(name, '.')+1:])
		if bytes.Contains(text, []byte(strconv.Quote(member)+":")) {
			return obstaclef(nil, "its document has the field %s, and a rule can only hide whole columns. Hide the column document, "+
				"or read mongodb:// with field.exclude.list", name)
		}
	}
	return nil
}

// compactDocument returns Extended JSON as valid JSON without spaces. Debezium writes NaN and the infinities as bare words.
func compactDocument(text []byte) ([]byte, error) {
	var compact bytes.Buffer
	if json.Compact(&compact, text) == nil {
		return compact.Bytes(), nil
	}

	err := json.Compact(&compact, stringOrNonFinite.ReplaceAllFunc(text, func(found []byte) []byte {
		if found[0] == '"' {
			return found
		}
		return fmt.Appendf(nil, `{"$numberDouble":%q}`, found)
	}))
	return compact.Bytes(), err
}

// textOfID returns the digits of an ObjectId or of a whole number, a string as it is, or else the JSON. A string that
// could be taken for one of the others keeps its quotes.
func textOfID(id []byte) string {
	if found := wrappedID.FindSubmatch(id); found != nil {
		return string(found[1])
	}

	var text string
	if id[0] == '"' && json.Unmarshal(id, &text) == nil {
		if !objectID.MatchString(text) && !json.Valid([]byte(text)) && !strings.Contains(text, "\x00") {
			return text
		}
	}

	f, err := strconv.ParseFloat(string(id), 64)
	if isDouble := err == nil && bytes.ContainsAny(id, ".eE"); isDouble && f == math.Trunc(f) && math.Abs(f) < 1<<63 {
		return strconv.FormatInt(int64(f), 10) // 3.0 is the same key as 3
	}
	return string(id)
}
