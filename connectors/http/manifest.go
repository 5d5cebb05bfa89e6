package http

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/tidwall/gjson"
	"go.yaml.in/yaml/v4"

	"github.com/penstockio/penstock/connect-api/httpclient"
)

// manifest describes the streams of an API. docs/connectors/http-source.md explains its fields.
type manifest struct {
	Streams []*streamSpec `yaml:"streams"`
}

type streamSpec struct {
	Name     string            `yaml:"name"`
	Topic    string            `yaml:"topic"`
	URL      string            `yaml:"url"`
	Headers  map[string]string `yaml:"headers"`
	Body     string            `yaml:"body"`
	Interval time.Duration     `yaml:"interval"`
	Records  pointer           `yaml:"records"`
	Key      pointer           `yaml:"key"`
	Cursor   cursorSpec        `yaml:"cursor"`
	Paging   pagingSpec        `yaml:"paging"`

	method    string
	url, body *httpclient.Template
	headers   []header

	isFiltered bool // the request has the cursor
}

type cursorSpec struct {
	Field   pointer `yaml:"field"`
	Initial string  `yaml:"initial"`
	Order   string  `yaml:"order"`
}

// The orders of records by their cursor.
const (
	ascending  = "ascending"
	descending = "descending"
)

type pagingSpec struct {
	Type      string  `yaml:"type"`
	Next      pointer `yaml:"next"`
	More      pointer `yaml:"more"`
	Parameter string  `yaml:"parameter"`
	First     *int    `yaml:"first"`
	MaxPages  int     `yaml:"max_pages"`
}

// The types of paging.
const (
	byLink   = "link"
	byURL    = "url"
	byToken  = "token"
	byNumber = "number"
	byOffset = "offset"
)

// pointer is a JSON Pointer, in which - stands for the last element of an array. The zero value is the whole text.
type pointer struct{ text, path string }

// UnmarshalYAML translates the pointer into a path for package gjson.
func (p *pointer) UnmarshalYAML(node *yaml.Node) error {
	if node.Kind != yaml.ScalarNode || node.Value != "" && node.Value[0] != '/' {
		return fmt.Errorf("line %d: a JSON Pointer such as /data/items is expected", node.Line)
	}

	var steps []string
	for _, name := range strings.Split(node.Value, "/")[1:] {
		if name == "-" {
			steps = append(steps, "@reverse.0")
		} else {
			steps = append(steps, gjson.Escape(strings.NewReplacer("~1", "/", "~0", "~").Replace(name)))
		}
	}
	*p = pointer{node.Value, strings.Join(steps, ".")}
	return nil
}

func (p pointer) isSet() bool { return p.text != "" }

func (p pointer) in(value gjson.Result) gjson.Result {
	if !p.isSet() {
		return value
	}
	return value.Get(p.path)
}

// textIn returns a string without its quotes, any other value as JSON, and "" for null or none.
func (p pointer) textIn(value gjson.Result) string {
	found := p.in(value)
	if found.Type == gjson.String || found.Type == gjson.Null {
		return found.Str
	}
	return found.Raw
}

var (
	unknownField = regexp.MustCompile(`field (\S+) not found in type \S+`)
	quotedValue  = regexp.MustCompile(" `[^`]*`| into http\\.\\w+") // a value may be a secret
)

// parseManifest returns the streams. They all get the common headers.
func parseManifest(text []byte, common []header) ([]*streamSpec, error) {
	var m manifest
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	decoder.KnownFields(true)
	if err := decoder.Decode(&m); err != nil {
		return nil, errors.New(quotedValue.ReplaceAllString(unknownField.ReplaceAllString(err.Error(), "there is no field $1"), ""))
	}
	if len(m.Streams) == 0 || slices.Contains(m.Streams, nil) {
		return nil, errors.New("it needs a list streams, of which each has a name and a url")
	}

	isTaken := map[string]bool{"": true}
	for i, s := range m.Streams {
		if isTaken[s.Name] {
			return nil, fmt.Errorf("stream %d needs a name of its own", i+1)
		}
		isTaken[s.Name] = true

		if err := s.prepare(common); err != nil {
			return nil, fmt.Errorf("stream %s: %w", s.Name, err)
		}
	}
	return m.Streams, nil
}

var topicName = regexp.MustCompile(`^[\w.-]{1,249}$`)

// prepare fills in defaults, parses templates, and checks the stream.
func (s *streamSpec) prepare(common []header) (err error) {
	s.Topic, s.Interval = cmp.Or(s.Topic, s.Name), cmp.Or(s.Interval, time.Minute)
	s.Paging.MaxPages = cmp.Or(s.Paging.MaxPages, 10_000)
	s.method, s.body, s.headers = http.MethodGet, httpclient.JSONTemplate(s.Body), slices.Clone(common)
	if s.Body != "" {
		s.method = http.MethodPost
	}

	if s.url, err = httpclient.URLTemplate(s.URL); err != nil {
		return fmt.Errorf("url: %w", err)
	}
	if err := checkHost(s.URL); err != nil {
		return fmt.Errorf("url: %w", err)
	}
	for name, value := range s.Headers {
		h, isValid := newHeader(name, value)
		if !isValid {
			return fmt.Errorf("the header %q is not valid", name)
		}
		s.headers = append(s.headers, h)
	}

	names := slices.Concat(s.url.Names(), s.body.Names())
	for _, h := range s.headers {
		names = append(names, h.value.Names()...)
	}
	s.isFiltered = slices.Contains(names, "cursor")
	return s.check(names)
}

// check gets the names of all placeholders.
func (s *streamSpec) check(names []string) error {
	paging, cursor := s.Paging, s.Cursor
	hasPage := slices.Contains([]string{byToken, byNumber, byOffset}, paging.Type)
	isUnknown := func(name string) bool { return name != "cursor" && name != "page" }

	switch {
	case !topicName.MatchString(s.Topic):
		return fmt.Errorf("%q is no name of a topic: set topic", s.Topic)
	case s.Interval < 0, paging.MaxPages < 0:
		return errors.New("interval and paging.max_pages must be positive")
	case slices.ContainsFunc(names, isUnknown):
		return errors.New("the only placeholders are ${cursor} and ${page}")

	case !cursor.Field.isSet() && (slices.Contains(names, "cursor") || cursor != cursorSpec{}):
		return errors.New("a cursor needs cursor.field")
	case !slices.Contains([]string{"", ascending, descending}, cursor.Order), cursor.Field.isSet() && paging.Type != "" && cursor.Order == "":
		return errors.New("cursor.order must say how the pages are sorted by cursor.field: ascending or descending")

	case !hasPage && paging.Type != byLink && paging.Type != byURL && paging != pagingSpec{MaxPages: paging.MaxPages}:
		return errors.New("paging.type must be link, url, token, number or offset")
	case paging.Next.isSet() != (paging.Type == byURL || paging.Type == byToken):
		return errors.New("paging.next belongs to the types url and token, which need it")
	case hasPage != (paging.Parameter != "" || slices.Contains(names, "page")):
		return errors.New("paging.parameter and ${page} belong to the types token, number and offset, which need one of them")
	}
	return nil
}
