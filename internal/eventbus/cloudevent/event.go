package cloudevent

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/penstockio/penstock/internal/eventbus/rawjson"
)

// Limits of an event.
const (
	MaxBytes          = 1 << 20 // of its data, when it is published
	maxAttributes     = 100
	maxNameBytes      = 100
	maxAttributeBytes = 16 << 10 // together
)

// Names and values that have a meaning.
const (
	ContentType = "datacontenttype"
	JSONType    = "application/json"
	TextType    = "text/plain; charset=utf-8"
	BinaryType  = "application/octet-stream"
)

// Kinds of errors. All others mean that an event is malformed.
var (
	ErrTooLarge = errors.New("the event is too large")
	ErrFormat   = errors.New("the format of the event is not supported")
)

// Event is a CloudEvent.
type Event struct {
	Attributes []Attribute
	Data       []byte // nil: it has none
}

// Attribute is a context attribute or an extension.
type Attribute struct{ Name, Value string }

// New returns an event with the required attributes.
func New(id, source, eventType string) Event {
	return Event{Attributes: []Attribute{{"specversion", "1.0"}, {"id", id}, {"source", source}, {"type", eventType}}}
}

// Get returns the value of an attribute, or "".
func (e Event) Get(name string) string {
	for _, a := range e.Attributes {
		if a.Name == name {
			return a.Value
		}
	}
	return ""
}

// With returns a copy with another value for an attribute. An empty value removes it.
func (e Event) With(name, value string) Event {
	attributes := make([]Attribute, 0, len(e.Attributes)+1)
	for _, a := range e.Attributes {
		if a.Name != name {
			attributes = append(attributes, a)
		}
	}
	if value != "" {
		attributes = append(attributes, Attribute{name, value})
	}
	return Event{attributes, e.Data}
}

// WithData returns a copy with other data, which its dataschema does not describe.
func (e Event) WithData(contentType string, data []byte) Event {
	e = e.With(ContentType, contentType).With("dataschema", "")
	e.Data = data
	return e
}

// HasJSON reports whether the event has data, and that is JSON.
func (e Event) HasJSON() bool { return e.Data != nil && isJSONType(e.Get(ContentType)) }

// mediaType returns a content type in lower case, without its parameters.
func mediaType(contentType string) string {
	name, _, _ := strings.Cut(contentType, ";")
	return strings.ToLower(strings.TrimSpace(name))
}

func isJSONType(contentType string) bool {
	name := mediaType(contentType)
	return strings.HasSuffix(name, "/json") || strings.HasSuffix(name, "+json")
}

// IsExpired reports whether the event has an expirytime before now.
func (e Event) IsExpired(now time.Time) bool {
	text := e.Get("expirytime")
	if text == "" {
		return false
	}
	expiry, err := parseTime(text)
	return err == nil && expiry.Before(now)
}

func parseTime(text string) (time.Time, error) {
	return time.Parse(time.RFC3339, strings.ToUpper(text))
}

// Check returns an error unless the event follows the specification. It does not limit the size of the data.
func (e Event) Check() error {
	if len(e.Attributes) > maxAttributes {
		return fmt.Errorf("%w: it may have %d attributes", ErrTooLarge, maxAttributes)
	}

	size := 0
	for i, a := range e.Attributes {
		if size += len(a.Name) + len(a.Value); size > maxAttributeBytes {
			return fmt.Errorf("%w: its attributes may have %d KiB together", ErrTooLarge, maxAttributeBytes>>10)
		}
		if err := a.check(); err != nil {
			return fmt.Errorf("attribute %.100q: %w", a.Name, err)
		}
		if slices.ContainsFunc(e.Attributes[:i], func(other Attribute) bool { return other.Name == a.Name }) {
			return fmt.Errorf("the event has the attribute %s twice", a.Name)
		}
	}

	for _, name := range []string{"specversion", "id", "source", "type"} {
		if e.Get(name) == "" {
			return fmt.Errorf("the event lacks the attribute %s", name)
		}
	}
	return nil
}

// checkWithData is Check for an event whose data has not been looked at yet. Data without a type that is JSON gets
// that type, as the specification implies.
func (e *Event) checkWithData() error {
	if e.HasJSON() {
		if err := rawjson.Check(e.Data); err != nil {
			return fmt.Errorf("data: %w", err)
		}
	} else if e.Data != nil && e.Get(ContentType) == "" && rawjson.Check(e.Data) == nil {
		*e = e.With(ContentType, JSONType)
	}
	return e.Check()
}

func (a Attribute) check() error {
	isForeign := func(r rune) bool { return (r < 'a' || r > 'z') && (r < '0' || r > '9') }
	switch {
	case a.Name == "" || a.Name == "data" || len(a.Name) > maxNameBytes || strings.ContainsFunc(a.Name, isForeign):
		return fmt.Errorf("a name has 1 to %d small letters and digits, and is not data", maxNameBytes)
	case !utf8.ValidString(a.Value) || strings.ContainsFunc(a.Value, unicode.IsControl):
		return errors.New("its value must be UTF-8 without control characters")
	}

	switch a.Name {
	case "specversion":
		if a.Value != "1.0" {
			return fmt.Errorf("only 1.0 is supported, not %.20q", a.Value)
		}
	case "source", "dataschema":
		if !isURIReference(a.Value) {
			return errors.New("it must be a URI reference, such as /shop/orders")
		}
	case "time", "expirytime":
		if _, err := parseTime(a.Value); err != nil {
			return errors.New("it must be a time such as 2026-11-29T10:00:00Z")
		}
	}
	return nil
}

func isURIReference(text string) bool {
	isPlainPath := len(text) > 1 && text[0] == '/' && text[1] != '/' && strings.IndexByte(text, '%') < 0
	if isPlainPath { // as most are; parsing would take longer than all other checks
		return true
	}
	_, err := url.Parse(text)
	return err == nil
}
