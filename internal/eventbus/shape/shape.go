package shape

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/internal/eventbus/rawjson"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

const (
	maxSpecBytes   = 8 << 10
	maxVariables   = 100
	maxResultBytes = 4 << 20
)

// Spec describes a shape. At most one of Path, Constant and Template is set.
type Spec struct {
	Path      string
	Constant  string            // JSON, or else text
	Template  string            // JSON if it begins with { or [, and else text
	Variables map[string]string // of the template: paths by name
}

// Shape makes data from events. It is safe for concurrent use.
type Shape struct {
	IsJSON bool // otherwise it makes text
	pieces []piece
}

// piece is a literal text, or the value at a path.
type piece struct {
	literal    string
	path       path // nil for a literal
	isInString bool
}

// New returns the shape of a specification, or nil if that leaves events as they are.
func New(spec Spec) (*Shape, error) {
	given := slices.DeleteFunc([]string{spec.Path, spec.Constant, spec.Template}, func(s string) bool { return s == "" })
	switch {
	case len(given) > 1:
		return nil, errors.New("give only one of path, constant and template")
	case len(spec.Variables) > 0 && spec.Template == "":
		return nil, errors.New("variables need a template")
	case len(given) == 0:
		return nil, nil
	case len(given[0]) > maxSpecBytes || len(spec.Variables) > maxVariables:
		return nil, fmt.Errorf("it may have %d KiB and %d variables", maxSpecBytes>>10, maxVariables)
	case spec.Constant != "":
		return &Shape{IsJSON: rawjson.Check([]byte(spec.Constant)) == nil, pieces: []piece{{literal: spec.Constant}}}, nil
	case spec.Template != "":
		return parseTemplate(spec.Template, spec.Variables)
	}

	p, err := parsePath(spec.Path)
	return &Shape{IsJSON: true, pieces: []piece{{path: p}}}, err
}

var placeholder = regexp.MustCompile(`<([\w-]+|\$[^<>]*)>|\$\{([^{}]*)\}`)

func parseTemplate(text string, variables map[string]string) (*Shape, error) {
	paths := map[string]path{}
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		var err error
		if paths[name], err = parsePath(variables[name]); err != nil {
			return nil, fmt.Errorf("variable %.40s: %w", name, err)
		}
	}

	s := &Shape{IsJSON: strings.IndexAny(strings.TrimSpace(text), "{[") == 0}
	end := 0
	for _, span := range placeholder.FindAllStringIndex(text, -1) {
		p, err := pathOfPlaceholder(text[span[0]:span[1]], paths)
		if err != nil {
			return nil, err
		}
		if p != nil {
			s.pieces, end = append(s.pieces, piece{literal: text[end:span[0]]}, piece{path: p}), span[1]
		}
	}
	s.pieces = append(s.pieces, piece{literal: text[end:]})

	if s.IsJSON {
		return s, s.placeValues()
	}
	return s, nil
}

// pathOfPlaceholder returns nil for a name in angle brackets that is no variable, since it may be a tag of HTML.
func pathOfPlaceholder(text string, variables map[string]path) (path, error) {
	match := placeholder.FindStringSubmatch(text)
	switch name := match[1] + match[2]; {
	case variables[name] != nil:
		return variables[name], nil
	case strings.HasPrefix(name, "$"):
		return parsePath(name)
	case match[1] == "":
		return nil, fmt.Errorf("the template has %.40s, but there is no such variable", text)
	}
	return nil, nil
}

var endsInEscape = regexp.MustCompile(`(?:^|[^\\])(?:\\\\)*\\(?:u[0-9a-fA-F]{0,3})?$`)

// placeValues notes which values of a JSON template are inside strings, and checks that every result is JSON.
func (s *Shape) placeValues() error {
	isInString := false
	for i := range s.pieces {
		p := &s.pieces[i]
		if endsInEscape.MatchString(p.literal) {
			return errors.New("in the template, a placeholder follows a backslash: write two of them")
		}

		p.isInString = isInString
		for j := 0; j < len(p.literal); j++ {
			switch p.literal[j] {
			case '\\':
				j++
			case '"':
				isInString = !isInString
			}
		}
	}

	probe, _ := s.Append(nil, nil) // all values are missing, so it is short
	if err := rawjson.Check(probe); err != nil {
		return fmt.Errorf("with null for each value, the template gives %w", err)
	}
	return nil
}

var errLargeResult = fmt.Errorf("the result has more than %d MiB", maxResultBytes>>20)

// Append appends the data for an event, which is valid JSON. A missing value is null in JSON, and nothing in text.
func (s *Shape) Append(dst, event []byte) ([]byte, error) {
	start := len(dst)
	for _, p := range s.pieces {
		if p.path == nil {
			dst = append(dst, p.literal...)
		} else if value := p.path.find(event); s.mayFit(value) {
			dst = s.appendValue(dst, value, p.isInString)
		} else {
			return nil, errLargeResult
		}

		if len(dst)-start > maxResultBytes {
			return nil, errLargeResult
		}
	}
	return dst, nil
}

// mayFit reports whether a value could fit in maxResultBytes. A string loses its quotes, and in text also its escapes.
func (s *Shape) mayFit(value []byte) bool {
	limit := maxResultBytes
	if !s.IsJSON {
		limit *= len(`\u0000`)
	}
	return len(value) <= limit+len(`""`)
}

func (s *Shape) appendValue(dst, value []byte, isInString bool) []byte {
	switch isWholeValue := s.IsJSON && !isInString; {
	case isWholeValue && value == nil:
		return append(dst, "null"...)
	case isWholeValue:
		return append(dst, value...)
	case value == nil:
		return dst
	case !s.IsJSON:
		return append(dst, rawjson.Text(value)...)
	case value[0] != '"':
		value = jsonvalue.AppendString(nil, value)
	}
	return append(dst, value[1:len(value)-1]...)
}
