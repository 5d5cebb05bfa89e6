package wire

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
)

const (
	// PrefixSize is the size of the part of a frame that comes before its header.
	PrefixSize = 8

	// MaxHeaderBytes leaves room for the largest properties of a message, with the escapes of JSON.
	MaxHeaderBytes = 256 << 10

	maxFields        = 128
	maxLanguageBytes = 16

	// The values of a larger header in JSON are counted before they are decoded.
	maxUncountedBytes = 4 << 10
)

// The flags of a frame.
const (
	FlagResponse = 1
	FlagOneWay   = 2 // the request gets no response
)

const (
	encodingJSON   = 0
	encodingBinary = 1
)

// languages has the names of the clients' languages, at their numbers in a binary header.
var languages = [...]string{
	"JAVA", "CPP", "DOTNET", "PYTHON", "DELPHI", "ERLANG", "RUBY", "OTHER", "HTTP", "GO", "PHP", "OMS", "RUST",
}

const otherLanguage = 7

var errManyFields = fmt.Errorf("it has more than %d fields", maxFields)

// Fields are the named values in the header of a frame.
type Fields map[string]string

// Frame is a request or a response.
type Frame struct {
	Code     int    `json:"code"`
	Version  int    `json:"version"`
	Opaque   int32  `json:"opaque"` // the id of a request, which its response repeats
	Flag     int32  `json:"flag"`
	Remark   string `json:"remark"`
	Language string `json:"language"` // AppendHeader always writes OTHER
	Fields   Fields `json:"extFields"`

	Body     []byte `json:"-"`
	IsBinary bool   `json:"-"` // the encoding of the header
}

// Size returns the size of the whole frame that begins with a prefix. It returns an error if the prefix is not valid,
// or if the frame has more than limit bytes.
func Size(prefix []byte, limit int) (int, error) {
	size, headerSize := 4+int64(binary.BigEndian.Uint32(prefix)), headerSizeOf(prefix)
	switch {
	case prefix[4] > encodingBinary || int64(PrefixSize+headerSize) > size || headerSize == 0:
		return 0, errors.New("the client does not use RocketMQ's remoting protocol")
	case size > int64(limit):
		return 0, fmt.Errorf("the frame has %d bytes, and the limit is %d", size, limit)
	case headerSize > MaxHeaderBytes:
		return 0, fmt.Errorf("the header has %d bytes, and the limit is %d", headerSize, MaxHeaderBytes)
	}
	return int(size), nil
}

func headerSizeOf(prefix []byte) int { return int(binary.BigEndian.Uint32(prefix[4:]) & 0xffffff) }

// Decode decodes a whole frame. Only the frame's body points into data.
func Decode(data []byte) (f Frame, err error) {
	if len(data) < PrefixSize {
		return f, errCutOff
	}
	if size, err := Size(data, len(data)); err != nil || size != len(data) {
		return f, errors.Join(errors.New("the frame has a wrong size"), err)
	}

	end := PrefixSize + headerSizeOf(data)
	if f.IsBinary = data[4] == encodingBinary; f.IsBinary {
		err = f.decodeBinary(data[PrefixSize:end])
	} else {
		err = f.decodeJSON(data[PrefixSize:end])
	}
	if err == nil && len(f.Fields) > maxFields {
		err = errManyFields
	}
	if err != nil {
		return Frame{}, fmt.Errorf("decoding the header of a frame: %w", err)
	}

	if len(f.Language) > maxLanguageBytes { // the server keeps it for each consumer
		f.Language = languages[otherLanguage]
	}
	f.Body = data[end:]
	return f, nil
}

func (f *Frame) decodeBinary(header []byte) error {
	d := decoder{rest: header}
	f.Code = int(int16(d.uint16()))
	f.Language = languages[otherLanguage]
	if language := d.bytes(1); len(language) == 1 && int(language[0]) < len(languages) {
		f.Language = languages[language[0]]
	}
	f.Version = d.uint16()
	f.Opaque, f.Flag = d.int32(), d.int32()
	f.Remark = string(d.bytes(int(d.int32())))

	fields := decoder{rest: d.bytes(int(d.int32()))}
	f.Fields = make(Fields, 16)
	for len(fields.rest) > 0 && len(f.Fields) <= maxFields {
		name := string(fields.bytes(fields.uint16()))
		f.Fields[name] = string(fields.bytes(int(fields.int32())))
	}
	return errors.Join(d.err, fields.err)
}

// CountValues returns about how many values a text in JSON has. Each can take far more memory than text when it is
// decoded.
func CountValues(text []byte) int {
	count, isInString := 1, false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case c == '"':
			isInString = !isInString
		case c == ',' && !isInString:
			count++
		}
	}
	return count
}

func (f *Frame) decodeJSON(header []byte) error {
	if len(header) > maxUncountedBytes && CountValues(header) > 2*maxFields {
		return errManyFields
	}

	f.Fields = make(Fields, 16)
	err := json.Unmarshal(header, f)
	mismatch, isMismatch := errors.AsType[*json.UnmarshalTypeError](err)
	if !isMismatch || !strings.HasPrefix(mismatch.Field, "extFields") {
		return err
	}

	// The library for C++ writes some fields as numbers and booleans. All other members are decoded already.
	var loose struct {
		Fields map[string]json.RawMessage `json:"extFields"`
	}
	if err := json.Unmarshal(header, &loose); err != nil {
		return err
	}
	f.Fields = make(Fields, 16)
	for name, raw := range loose.Fields {
		value := string(raw)
		_ = json.Unmarshal(raw, &value) // anything but a string keeps its text
		f.Fields[name] = value
	}
	return nil
}

// AppendHeader appends all of the frame that comes before its body.
func (f *Frame) AppendHeader(b []byte) []byte {
	start := len(b)
	b = append(b, make([]byte, PrefixSize)...)

	encoding := uint32(encodingJSON)
	if f.IsBinary {
		b, encoding = f.appendBinary(b), encodingBinary
	} else {
		b = f.appendJSON(b)
	}

	headerSize := len(b) - start - PrefixSize
	binary.BigEndian.PutUint32(b[start:], uint32(4+headerSize+len(f.Body)))
	binary.BigEndian.PutUint32(b[start+4:], encoding<<24|uint32(headerSize))
	return b
}

func (f *Frame) appendBinary(b []byte) []byte {
	b = append(binary.BigEndian.AppendUint16(b, uint16(f.Code)), otherLanguage)
	b = binary.BigEndian.AppendUint16(b, uint16(f.Version))
	b = appendInt32(appendInt32(b, f.Opaque), f.Flag)
	b = append(appendInt32(b, int32(len(f.Remark))), f.Remark...)

	b = appendInt32(b, 0)
	start := len(b)
	for name, value := range f.Fields {
		b = append(binary.BigEndian.AppendUint16(b, uint16(len(name))), name...)
		b = append(appendInt32(b, int32(len(value))), value...)
	}
	binary.BigEndian.PutUint32(b[start-4:], uint32(len(b)-start))
	return b
}

func (f *Frame) appendJSON(b []byte) []byte {
	b = strconv.AppendInt(append(b, `{"language":"OTHER","code":`...), int64(f.Code), 10)
	b = strconv.AppendInt(append(b, `,"version":`...), int64(f.Version), 10)
	b = strconv.AppendInt(append(b, `,"opaque":`...), int64(f.Opaque), 10)
	b = strconv.AppendInt(append(b, `,"flag":`...), int64(f.Flag), 10)
	if f.Remark != "" {
		b = appendQuoted(append(b, `,"remark":`...), f.Remark)
	}

	b = append(b, `,"extFields":{`...)
	separator := ""
	for name, value := range f.Fields {
		b = appendQuoted(append(b, separator...), name)
		b = appendQuoted(append(b, ':'), value)
		separator = ","
	}
	return append(b, "}}"...)
}

// appendQuoted appends a string of JSON. Most are numbers and names, which need no escapes.
func appendQuoted(b []byte, text string) []byte {
	if strings.ContainsFunc(text, func(c rune) bool { return c < ' ' || c > '~' || c == '"' || c == '\\' }) {
		quoted, _ := json.Marshal(text) // it can't fail for a string
		return append(b, quoted...)
	}
	return append(append(append(b, '"'), text...), '"')
}
