package httpclient

import (
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

// Template is a part of a request with placeholders such as ${key}. Values are escaped for their place, so none can
// change the server, leave its path segment, or add a parameter or a header. It is safe for concurrent use.
type Template struct {
	literals     []string // one more than placeholders
	placeholders []placeholder
}

type placeholder struct {
	name   string
	escape escaper
}

type escaper func(dst []byte, value string) ([]byte, error)

var placeholderSyntax = regexp.MustCompile(`\$\{([^{}]*)\}`)

// newTemplate calls escaperAfter with the literal text before each placeholder.
func newTemplate(text string, escaperAfter func(before string) escaper) *Template {
	t := &Template{literals: placeholderSyntax.Split(text, -1)}
	for i, match := range placeholderSyntax.FindAllStringSubmatch(text, -1) {
		t.placeholders = append(t.placeholders, placeholder{match[1], escaperAfter(strings.Join(t.literals[:i+1], ""))})
	}
	return t
}

var fixedOrigin = regexp.MustCompile(`^[^/?]*//[^/?]*[/?]`)

// URLTemplate parses a URL of the scheme http or https, with placeholders in its path and query. Errors do not quote it.
func URLTemplate(text string) (*Template, error) {
	t := newTemplate(text, func(before string) escaper {
		if strings.Contains(before, "?") {
			return appendQueryValue
		}
		return appendSegment
	})
	if len(t.placeholders) > 0 && !fixedOrigin.MatchString(t.literals[0]) {
		return nil, errors.New("placeholders may only be in the path and the query of a URL")
	}

	literal := strings.Join(t.literals, "x")
	if strings.Contains(literal, "${") {
		return nil, errors.New("a placeholder lacks its closing brace")
	}

	u, err := url.Parse(literal)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || strings.ContainsAny(text, "# ") {
		return nil, errors.New("must be a URL such as https://host/path, without blanks and #")
	}
	return t, nil
}

// HeaderTemplate parses the value of a header. In its placeholders, control characters, % and bytes beyond ASCII are
// percent-encoded.
func HeaderTemplate(text string) *Template {
	return newTemplate(text, func(string) escaper { return appendHeaderValue })
}

// JSONTemplate parses a JSON text. A placeholder within quotes is escaped as a part of that string. One outside of quotes must
// have a number as its value, or none, which becomes null.
func JSONTemplate(text string) *Template {
	return newTemplate(text, func(before string) escaper {
		if strings.Count(strings.NewReplacer(`\\`, "", `\"`, "").Replace(before), `"`)%2 == 1 {
			return appendInString
		}
		return appendNumber
	})
}

// Names returns the names of the placeholders.
func (t *Template) Names() (names []string) {
	for _, p := range t.placeholders {
		names = append(names, p.name)
	}
	return names
}

// Fill returns the text with the values that valueOf returns for the names of the placeholders.
func (t *Template) Fill(valueOf func(name string) (string, error)) (string, error) {
	if len(t.placeholders) == 0 {
		return t.literals[0], nil
	}

	text := append(make([]byte, 0, 256), t.literals[0]...)
	for i, p := range t.placeholders {
		value, err := valueOf(p.name)
		if err == nil {
			text, err = p.escape(text, value)
		}
		if err != nil {
			return "", fmt.Errorf("filling in ${%s}: %w", p.name, err)
		}
		text = append(text, t.literals[i+1]...)
	}
	return string(text), nil
}

func appendSegment(dst []byte, value string) ([]byte, error) {
	if slices.Contains([]string{"", ".", ".."}, value) { // servers resolve dots even if they are encoded
		return nil, fmt.Errorf("the value %q would name another path", value)
	}
	return append(dst, url.PathEscape(value)...), nil
}

func appendQueryValue(dst []byte, value string) ([]byte, error) {
	return append(dst, url.QueryEscape(value)...), nil
}

func appendHeaderValue(dst []byte, value string) ([]byte, error) {
	for _, c := range []byte(value) {
		if c < ' ' || c > '~' || c == '%' {
			dst = fmt.Appendf(dst, "%%%02X", c)
		} else {
			dst = append(dst, c)
		}
	}
	return dst, nil
}

func appendInString(dst []byte, value string) ([]byte, error) {
	quoted := jsonvalue.AppendString(nil, value)
	return append(dst, quoted[1:len(quoted)-1]...), nil
}

var jsonNumber = regexp.MustCompile(`^-?(0|[1-9]\d*)(\.\d+)?([eE][-+]?\d+)?$`)

func appendNumber(dst []byte, value string) ([]byte, error) {
	if value == "" {
		return append(dst, "null"...), nil
	}
	if !jsonNumber.MatchString(value) {
		return nil, errors.New("the value is no number, so the placeholder must be in quotes")
	}
	return append(dst, value...), nil
}
