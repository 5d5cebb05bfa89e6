package jsonfields

import (
	"strings"

	"github.com/tidwall/gjson"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/pipeline/columntypes"
	"github.com/penstockio/penstock/internal/pipeline/requests/plans"
)

const (
	maxDepth     = 4
	maxPaths     = 2000
	maxPathBytes = 200
	maxProposed  = 50

	// A field is proposed if one in so many documents has it. Rarer names are often the keys of a map, and so data.
	rarity = 10
)

// Survey finds the usual fields of some documents. The zero value is ready for use.
type Survey struct {
	documents int
	paths     []string // in the order in which they were found
	byPath    map[string]*sightings
}

// sightings describes the values that were found at one path.
type sightings struct {
	count  int
	byKind [table.Struct]int
	digits plans.Digits
}

// Add adds a valid document.
func (s *Survey) Add(document []byte) {
	if s.byPath == nil {
		s.byPath = map[string]*sightings{}
	}
	s.documents++
	s.addMembers(gjson.ParseBytes(document), "", 1)
}

var stepEscaper = strings.NewReplacer(`\`, `\\`, ".", `\.`, "[", `\[`, "$", `\$`)

func (s *Survey) addMembers(object gjson.Result, prefix string, depth int) {
	for name, value := range object.ForEach {
		path := prefix + stepEscaper.Replace(name.Str)
		if name.Str == "" || value.Type == gjson.Null || len(path) > maxPathBytes {
			continue
		}

		if kind, text := classify(value); kind == table.JSON && value.IsObject() && depth < maxDepth {
			s.addMembers(value, path+".", depth+1)
		} else {
			s.addValue(path, kind, text)
		}
	}
}

func (s *Survey) addValue(path string, kind table.Kind, text string) {
	if s.byPath[path] == nil {
		if len(s.paths) >= maxPaths {
			return
		}
		s.paths, s.byPath[path] = append(s.paths, path), &sightings{}
	}

	seen := s.byPath[path]
	seen.count++
	seen.byKind[kind]++
	if kind.IsNumber() {
		seen.digits = columntypes.Widen(seen.digits, text)
	}
}

// Fields returns the usual fields, each with the type that most of its values have.
func (s *Survey) Fields() (fields []plans.SampledField) {
	for _, path := range s.paths {
		if seen := s.byPath[path]; seen.count*rarity >= s.documents && len(fields) < maxProposed {
			fields = append(fields, plans.SampledField{Path: path, Type: seen.typeName()})
		}
	}
	return fields
}

var typeNames = map[table.Kind]string{
	table.Bool: "boolean", table.Int64: "bigint", table.String: "text", table.Bytes: "binary",
	table.UUID: "uuid", table.JSON: "json", table.Instant: "timestamptz",
}

func (s *sightings) typeName() string {
	var usual table.Kind
	for kind, count := range s.byKind {
		if count > s.byKind[usual] {
			usual = table.Kind(kind)
		}
	}

	switch {
	case usual.IsNumber() && s.byKind[table.Decimal] > 0:
		name, _ := columntypes.DecimalFor(s.digits)
		return name
	case usual.IsNumber() && s.byKind[table.Float64] > 0:
		return "double"
	}
	return typeNames[usual]
}
