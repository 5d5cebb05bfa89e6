package cloudevent

import (
	"bytes"
	"cmp"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/eventbus/rawjson"
)

// RecordType is the type of the events that stand for records which are no CloudEvents.
const RecordType = "penstock.record"

// maxSubjectBytes is the size of the longest key that becomes a subject.
const maxSubjectBytes = 1 << 10

const (
	headerPrefix      = "ce_"
	contentTypeHeader = "content-type"
)

// Record returns the event as a record in Kafka's binary mode. Its key is the partitionkey, or else the subject.
func (e Event) Record(topic string) *kgo.Record {
	size := 0
	for _, a := range e.Attributes {
		size += len(a.Value)
	}

	r := &kgo.Record{Topic: topic, Value: e.Data, Headers: make([]kgo.RecordHeader, len(e.Attributes))}
	values := make([]byte, 0, size)
	for i, a := range e.Attributes {
		values = append(values, a.Value...)
		r.Headers[i] = kgo.RecordHeader{Key: headerOf(a.Name), Value: values[len(values)-len(a.Value):]}
	}

	if key := cmp.Or(e.Get("partitionkey"), e.Get("subject")); key != "" {
		r.Key = []byte(key)
	}
	return r
}

// commonHeaders saves an allocation for each of the usual attributes.
var commonHeaders = map[string]string{
	ContentType:   contentTypeHeader,
	"specversion": "ce_specversion",
	"id":          "ce_id",
	"source":      "ce_source",
	"type":        "ce_type",
	"subject":     "ce_subject",
	"time":        "ce_time",
}

func headerOf(attribute string) string {
	if header, isCommon := commonHeaders[attribute]; isCommon {
		return header
	}
	return headerPrefix + attribute
}

// ParseRecord returns the event of a record in the binary or the structured mode. isEvent is false for a record in
// neither mode; see [Wrap].
func ParseRecord(r *kgo.Record) (e Event, isEvent bool, err error) {
	e = Event{Attributes: make([]Attribute, 0, len(r.Headers)), Data: r.Value}
	for _, h := range r.Headers {
		if name, isAttribute := strings.CutPrefix(h.Key, headerPrefix); isAttribute {
			e.Attributes = append(e.Attributes, Attribute{name, string(h.Value)})
		} else if h.Key == contentTypeHeader {
			e.Attributes = append(e.Attributes, Attribute{ContentType, string(h.Value)})
		}
	}

	switch {
	case e.Get("specversion") != "":
		if len(e.Data) == 0 {
			e.Data = nil
		}
		err = e.checkWithData()
	case mediaType(e.Get(ContentType)) == StructuredType:
		e, err = ParseJSON(r.Value)
	default:
		return Event{}, false, nil
	}
	return e, true, err
}

// Wrap returns the event that stands for a record. key and value are the record's, in the form in which rules shall see
// them. The value is the data: JSON if it is valid, and else bytes.
func Wrap(r *kgo.Record, key, value []byte) Event {
	id := strconv.Itoa(int(r.Partition)) + "-" + strconv.FormatInt(r.Offset, 10)
	e := New(id, "/topics/"+r.Topic, RecordType)
	if r.Timestamp.UnixMilli() > 0 && r.Timestamp.Year() <= 9999 {
		e.Attributes = append(e.Attributes, Attribute{"time", r.Timestamp.UTC().Format(time.RFC3339Nano)})
	}

	if len(key) > 0 && len(key) <= maxSubjectBytes && utf8.Valid(key) && !bytes.ContainsFunc(key, unicode.IsControl) {
		e.Attributes = append(e.Attributes, Attribute{"subject", string(key)})
	}

	if e.Data = value; value != nil {
		contentType := JSONType
		if rawjson.Check(value) != nil {
			contentType = BinaryType
		}
		e.Attributes = append(e.Attributes, Attribute{ContentType, contentType})
	}
	return e
}
