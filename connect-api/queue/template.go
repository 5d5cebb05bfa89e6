package queue

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Syntax describes the names of a broker's destinations.
type Syntax struct {
	Separator string // of the levels of a name; a record's values can't add any, but its topic can
	Reserved  string // other characters with a meaning, such as wildcards
	MaxBytes  int
}

// Template makes the destination of a record, such as a routing key. Its text may have ${topic}, ${partition}, ${key},
// ${key.FIELD}, ${value.FIELD} and ${header.NAME}. In their values, reserved characters, control characters, % and bytes that
// are not UTF-8 are escaped as %XX. A Template is not safe for concurrent use.
type Template struct {
	setting string
	syntax  Syntax
	parts   []templatePart

	name, value []byte
	last        string // the latest result, which often is the next one too
}

type templatePart struct {
	literal string // precedes the variable
	source  string // such as "key"; empty if there is no variable
	path    []string
}

// ParseTemplate parses the value of a setting. An error is a [connectapi.ConfigError].
func ParseTemplate(setting, text string, syntax Syntax) (*Template, error) {
	t := &Template{setting: setting, syntax: syntax}
	for text != "" {
		literal, rest, hasVariable := strings.Cut(text, "${")
		if strings.ContainsAny(literal, syntax.Reserved) || strings.ContainsFunc(literal, unicode.IsControl) {
			return nil, connectapi.ConfigErrorf(setting,
				"%s must have neither control characters nor any of %q", setting, syntax.Reserved)
		}

		part := templatePart{literal: literal}
		variable, rest, isClosed := strings.Cut(rest, "}")
		if hasVariable && (!isClosed || !part.parse(variable)) {
			return nil, connectapi.ConfigErrorf(setting, "%s has the unknown variable %s; use ${topic}, ${partition}, "+
				"${key}, ${key.FIELD}, ${value.FIELD} or ${header.NAME}", setting, text[len(literal):len(text)-len(rest)])
		}
		t.parts, text = append(t.parts, part), rest
	}
	return t, nil
}

// parse sets the part's variable, and reports whether it is a known one.
func (p *templatePart) parse(variable string) bool {
	source, path, hasPath := strings.Cut(variable, ".")
	p.source = source
	if source == "header" {
		p.path = []string{path}
	} else if hasPath {
		p.path = strings.Split(path, ".")
	}

	switch source {
	case "topic", "partition":
		return !hasPath
	case "key":
		return !hasPath || path != ""
	case "value", "header":
		return path != ""
	}
	return false
}

// Fill returns the destination of a record. It returns a [connectapi.DataError] if a value is missing or empty, or if the
// result is too long.
func (t *Template) Fill(record *connectapi.Record) (string, error) {
	t.name = t.name[:0]
	for _, part := range t.parts {
		t.name = append(t.name, part.literal...)
		if part.source == "" {
			continue
		}

		var err error
		if t.value, err = part.appendValue(t.value[:0], record); err == nil && len(t.value) == 0 {
			err = errors.New("it is missing, null or empty")
		}
		if err != nil {
			variable := strings.Join(append([]string{part.source}, part.path...), ".")
			return "", connectapi.DataError(fmt.Errorf("%s needs ${%s} of the record: %w", t.setting, variable, err))
		}
		t.appendEscaped(part.source == "topic")
	}

	if len(t.name) > t.syntax.MaxBytes {
		return "", connectapi.DataError(fmt.Errorf("%s gives a name of more than %d bytes for the record",
			t.setting, t.syntax.MaxBytes))
	}
	if string(t.name) != t.last {
		t.last = string(t.name)
	}
	return t.last, nil
}

func (p templatePart) appendValue(dst []byte, record *connectapi.Record) (_ []byte, err error) {
	value := record.Value
	switch p.source {
	case "topic":
		return append(dst, record.Topic...), nil
	case "partition":
		return strconv.AppendInt(dst, int64(record.Partition), 10), nil
	case "header":
		value, _ = record.Headers.Get(p.path[0])
		return AppendText(dst, value)
	case "key":
		value = record.Key
	}

	if len(p.path) > 0 {
		if value, err = value.Field(p.path...); err != nil {
			return dst, err
		}
	}
	return AppendText(dst, value)
}

// appendEscaped appends the value to the name. It stops once that is too long.
func (t *Template) appendEscaped(keepsSeparators bool) {
	for rest := t.value; len(rest) > 0 && len(t.name) <= t.syntax.MaxBytes; {
		r, size := utf8.DecodeRune(rest)
		isUnsafe := r == '%' || r == utf8.RuneError || unicode.IsControl(r) || unicode.Is(unicode.Noncharacter_Code_Point, r)
		addsLevel := !keepsSeparators && strings.ContainsRune(t.syntax.Separator, r)

		for _, b := range rest[:size] {
			if isUnsafe || addsLevel || strings.ContainsRune(t.syntax.Reserved, r) {
				t.name = fmt.Appendf(t.name, "%%%02X", b)
			} else {
				t.name = append(t.name, b)
			}
		}
		rest = rest[size:]
	}
}
