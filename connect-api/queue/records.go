package queue

import (
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

// AppendText appends a value as it goes into a message: bytes and strings as they are, null as nothing, and all else as JSON.
// An error is a [connectapi.DataError].
func AppendText(dst []byte, v connectapi.Value) (text []byte, err error) {
	switch s := v.Schema(); {
	case v.IsNull():
		return dst, nil
	case s == nil, s.Type() == connectapi.TypeString, s.Type() == connectapi.TypeBytes:
		text, err = v.AppendText(dst)
	default:
		text, err = jsonvalue.Format{NumericDecimals: true}.Append(dst, v)
	}
	if err != nil {
		return dst, connectapi.DataError(err)
	}
	return text, nil
}

// Text returns the result of [AppendText] as a string.
func Text(v connectapi.Value) (string, error) {
	var buffer [64]byte
	text, err := AppendText(buffer[:0], v)
	return string(text), err
}

// EachHeader calls add with the name and the [Text] of each header of a record. An error is a [connectapi.DataError].
func EachHeader(record *connectapi.Record, add func(name, text string) error) error {
	if record.Headers.Len() == 0 {
		return nil
	}

	for header := range record.Headers.All() {
		text, err := Text(header.Value)
		if err == nil {
			err = add(header.Name, text)
		}
		if err != nil {
			return connectapi.DataError(fmt.Errorf("header %.100q: %w", header.Name, err))
		}
	}
	return nil
}

// MessageID returns an ID that is the same whenever a record is sent, so that receivers can drop duplicates. It is
// TOPIC-PARTITION-OFFSET, and then @ and the topic's history if that is known, since a new topic has the same offsets.
func MessageID(record *connectapi.Record) string {
	var buffer [128]byte
	origin := record.Original
	id := append(append(buffer[:0], origin.Topic...), '-')
	id = append(strconv.AppendInt(id, int64(origin.Partition), 10), '-')
	id = strconv.AppendInt(id, origin.Offset, 10)
	if origin.History != "" {
		id = append(append(id, '@'), origin.History...)
	}
	return string(id)
}

// Rows makes records whose key is an optional string, and whose value is the body of a message. It reuses its memory, and is
// not safe for concurrent use.
type Rows struct {
	route  *connectapi.Route
	row    *connectapi.Row
	buffer []byte
}

// NewRows returns the Rows of a topic.
func NewRows(topic string) *Rows {
	return &Rows{
		route:  connectapi.NewRoute(topic, connectapi.OptionalStringSchema, connectapi.BytesSchema),
		buffer: make([]byte, 0, 64),
	}
}

// Begin starts a record. An empty key is null. The time may be zero.
func (r *Rows) Begin(b *connectapi.Batch, key string, body []byte, at time.Time) {
	r.row = b.Begin(r.route, at)
	if key != "" {
		r.row.Key.Text(strings.ToValidUTF8(key, "\uFFFD"))
	}
	r.row.Value.Bytes(body)
}

// Header adds a header. It is a string, or bytes if the text is not UTF-8.
func (r *Rows) Header(name, text string) {
	schema := connectapi.StringSchema
	if !utf8.ValidString(text) {
		schema = connectapi.BytesSchema
	}
	r.buffer = append(r.buffer[:0], text...)
	r.row.EncodedHeader(name, connectapi.NewValue(schema, r.buffer))
}

// OptionalHeader is like Header, but does nothing for an empty text.
func (r *Rows) OptionalHeader(name, text string) {
	if text != "" {
		r.Header(name, text)
	}
}

// End adds the record to its batch.
func (r *Rows) End() error { return r.row.End() }
