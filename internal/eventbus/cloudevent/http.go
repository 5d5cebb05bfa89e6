package cloudevent

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/penstockio/penstock/internal/eventbus/rawjson"
)

// The content types of the structured and the batched mode.
const (
	StructuredType = "application/cloudevents+json"
	BatchType      = "application/cloudevents-batch+json"

	formatPrefix = "application/cloudevents"
)

const maxBatchEvents = 10_000

// Parsed is an event of a request, or why it is refused.
type Parsed struct {
	Event
	Err error
}

// IsBatch reports whether a request is in the batched mode.
func IsBatch(header http.Header) bool { return mediaType(header.Get("Content-Type")) == BatchType }

// ParseRequest returns the events of a request in any mode. An error is about the request as a whole.
func ParseRequest(header http.Header, body []byte) ([]Parsed, error) {
	if encoding := header.Get("Content-Encoding"); encoding != "" && !strings.EqualFold(encoding, "identity") {
		return nil, fmt.Errorf("%w: send the body without the Content-Encoding %.20q", ErrFormat, encoding)
	}

	var p Parsed
	switch name := mediaType(header.Get("Content-Type")); {
	case name == BatchType:
		return parseBatch(body)
	case len(body) > MaxBytes:
		p.Err = errOverMaxBytes
	case name == StructuredType:
		p.Event, p.Err = ParseJSON(body)
	case strings.HasPrefix(name, formatPrefix):
		p.Err = fmt.Errorf("%w: send %s, %s or the binary mode", ErrFormat, StructuredType, BatchType)
	default:
		p.Event, p.Err = parseBinary(header, body)
	}
	return []Parsed{p}, nil
}

var errOverMaxBytes = fmt.Errorf("%w: it may have %d MiB", ErrTooLarge, MaxBytes>>20)

func parseBatch(body []byte) (events []Parsed, _ error) {
	if err := rawjson.Check(body); err != nil {
		return nil, err
	}
	if body = rawjson.Trim(body); body[0] != '[' {
		return nil, errors.New("a batch must be a JSON array")
	}

	for object := range rawjson.Elements(body) {
		if len(events) == maxBatchEvents {
			return nil, fmt.Errorf("%w: a batch may have %d events", ErrTooLarge, maxBatchEvents)
		}

		p := Parsed{Err: errOverMaxBytes}
		if len(object) <= MaxBytes {
			p.Event, p.Err = parseObject(object)
		}
		events = append(events, p)
	}
	return events, nil
}

func parseBinary(header http.Header, body []byte) (Event, error) {
	e := Event{Attributes: make([]Attribute, 0, 8)}
	for key, values := range header {
		name, isAttribute := strings.CutPrefix(key, "Ce-")
		if !isAttribute {
			continue
		}
		if name = toAttributeName(name); name == ContentType {
			return e, errors.New("the header ce-datacontenttype is not allowed: use Content-Type")
		}
		for _, value := range values {
			e.Attributes = append(e.Attributes, Attribute{name, decodeHeader(value)})
		}
	}
	if len(e.Attributes) == 0 {
		return e, fmt.Errorf("the request has no event: send the headers ce-specversion, ce-id, ce-source and ce-type, "+
			"or the Content-Type %s", StructuredType)
	}

	if contentType := header.Get("Content-Type"); contentType != "" {
		e.Attributes = append(e.Attributes, Attribute{ContentType, contentType})
	}
	if len(body) > 0 {
		e.Data = body
	}
	err := e.checkWithData()
	return e, err
}

// toAttributeName returns the part of a header's name after Ce- in small letters. The usual ones take no memory.
func toAttributeName(name string) string {
	for _, usual := range [...]string{"id", "type", "source", "specversion", "subject", "time"} {
		if len(name) == len(usual) && strings.EqualFold(name, usual) {
			return usual
		}
	}
	return strings.ToLower(name)
}

// decodeHeader removes quotes and one round of percent-encoding. A value with a stray percent sign stays as it is,
// since some SDKs encode nothing.
func decodeHeader(value string) string {
	if last := len(value) - 1; last > 0 && value[0] == '"' && value[last] == '"' {
		var unquoted []byte
		for i := 1; i < last; i++ {
			if value[i] == '\\' && i+1 < last {
				i++
			}
			unquoted = append(unquoted, value[i])
		}
		value = string(unquoted)
	}

	if decoded, err := url.PathUnescape(value); err == nil {
		return decoded
	}
	return value
}

// SetHeaders sets the headers of the binary mode.
func (e Event) SetHeaders(header http.Header) {
	for _, a := range e.Attributes {
		if a.Name == ContentType {
			header.Set("Content-Type", a.Value)
			continue
		}

		var value []byte
		for _, c := range []byte(a.Value) {
			if c <= ' ' || c > '~' || c == '"' || c == '%' {
				value = fmt.Appendf(value, "%%%02X", c)
			} else {
				value = append(value, c)
			}
		}
		header.Set("Ce-"+a.Name, string(value))
	}
}
