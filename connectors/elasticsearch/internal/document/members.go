package document

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidwall/gjson"
)

// ScalarText returns a valid JSON value without its quotes and escapes. It returns nil for null, arrays and objects,
// and if there is no value.
func ScalarText(value []byte) []byte {
	if len(value) == 0 {
		return nil
	}

	switch value[0] {
	case 'n', '[', '{':
		return nil
	case '"':
		if bytes.IndexByte(value, '\\') < 0 {
			return value[1 : len(value)-1]
		}
		var text string
		_ = json.Unmarshal(value, &text) // it is valid
		return []byte(text)
	}
	return value
}

// FindMember returns the JSON of a member of a document, or nil if it is missing. Dots in the path lead into objects,
// but they may also be a part of a member's name.
func FindMember(document []byte, path string) []byte {
	if member := gjson.GetBytes(document, gjson.Escape(path)); member.Exists() {
		return []byte(member.Raw)
	}

	if first, rest, hasDot := strings.Cut(path, "."); hasDot {
		return FindMember(FindMember(document, first), rest)
	}
	return nil
}

// TimestampField is the field that each document of a data stream must have.
const TimestampField = "@timestamp"

// WithTimestamp adds @timestamp to a document that has none: the first of the fields that has a value, or else the time of
// the record. It changes the document in place.
func WithTimestamp(document []byte, fields []string, recordTime time.Time) ([]byte, error) {
	if FindMember(document, TimestampField) != nil {
		return document, nil
	}
	timestamp, err := timestampOf(document, fields, recordTime)
	if err != nil {
		return document, err
	}

	member := append([]byte(`"`+TimestampField+`":`), timestamp...)
	start := bytes.IndexByte(document, '{') + 1
	if isEmpty := bytes.TrimSpace(document[start:])[0] == '}'; !isEmpty {
		member = append(member, ',')
	}
	return slices.Insert(document, start, member...), nil
}

// timestampOf returns the JSON for the @timestamp of a document.
func timestampOf(document []byte, fields []string, recordTime time.Time) ([]byte, error) {
	for _, name := range fields {
		if member := FindMember(document, name); ScalarText(member) != nil {
			return member, nil
		}
	}

	switch {
	case !recordTime.IsZero():
		return strconv.AppendInt(nil, recordTime.UnixMilli(), 10), nil
	case len(fields) > 0:
		return nil, fmt.Errorf("the record has no timestamp, and none of the fields %s", strings.Join(fields, ", "))
	}
	return nil, errors.New("the record has no timestamp, which a data stream needs; set data.stream.timestamp.field")
}
