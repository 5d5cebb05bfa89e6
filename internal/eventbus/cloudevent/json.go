package cloudevent

import (
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/penstockio/penstock/internal/eventbus/rawjson"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

// ParseJSON parses an event in the JSON format. Its data may refer to the text.
func ParseJSON(text []byte) (Event, error) {
	if err := rawjson.Check(text); err != nil {
		return Event{}, err
	}
	return parseObject(rawjson.Trim(text))
}

func parseObject(object []byte) (Event, error) {
	if object[0] != '{' {
		return Event{}, errors.New("an event must be a JSON object")
	}

	e := Event{Attributes: make([]Attribute, 0, 8)}
	var data []byte
	var isBase64 bool
	for name, value := range rawjson.Members(object) {
		switch isData := string(name) == "data" || string(name) == "data_base64"; {
		case string(value) == "null" && string(name) != "data": // the same as no member
		case isData && data != nil:
			return e, errors.New("an event has data or data_base64, and only once")
		case isData:
			data, isBase64 = value, string(name) != "data"
		case value[0] == '{' || value[0] == '[':
			return e, fmt.Errorf("attribute %.100q must be a string, a number or a boolean", name)
		case len(e.Attributes) > maxAttributes:
			return e, e.Check()
		default:
			e.Attributes = append(e.Attributes, Attribute{string(name), string(rawjson.Text(value))})
		}
	}

	err := e.setData(data, isBase64)
	return e, err
}

// setData takes the data from a member of the JSON format, which may be nil, and checks the event.
func (e *Event) setData(member []byte, isBase64 bool) (err error) {
	switch contentType := e.Get(ContentType); {
	case member == nil:
	case isBase64:
		e.Data, err = base64.StdEncoding.AppendDecode([]byte{}, rawjson.Text(member))
		if err != nil || member[0] != '"' {
			return errors.New("data_base64 must be a string in base64")
		}
		return e.checkWithData()
	case contentType == "":
		*e = Event{e.With(ContentType, JSONType).Attributes, member}
	case isJSONType(contentType):
		e.Data = member
	case member[0] == '"':
		e.Data = rawjson.Text(member)
	case string(member) != "null":
		return fmt.Errorf("data must be a string, since its type %.100q is not JSON", contentType)
	}
	return e.Check()
}

// AppendJSON appends the event in the JSON format. That is also what patterns and shapes see.
func (e Event) AppendJSON(dst []byte) []byte {
	dst = append(dst, '{')
	for i, a := range e.Attributes {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = append(jsonvalue.AppendString(dst, a.Name), ':')
		dst = jsonvalue.AppendString(dst, a.Value)
	}

	switch contentType := mediaType(e.Get(ContentType)); {
	case e.Data == nil:
	case isJSONType(contentType):
		dst = slices.Grow(dst, len(`,"data":}`)+len(e.Data))
		dst = append(append(dst, `,"data":`...), e.Data...)
	case contentType != "" && contentType != BinaryType && utf8.Valid(e.Data):
		dst = jsonvalue.AppendString(append(dst, `,"data":`...), e.Data)
	default:
		dst = append(base64.StdEncoding.AppendEncode(append(dst, `,"data_base64":"`...), e.Data), '"')
	}
	return append(dst, '}')
}
