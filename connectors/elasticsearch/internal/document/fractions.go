package document

import (
	"math"
	"strings"

	"github.com/tidwall/gjson"
)

const (
	maxFractionFields = 1000 // an index has no more fields by default
	maxFractionDepth  = 20   // nor deeper ones
)

// Fractions has the paths of the fields in which documents had a fraction. The value is true once the type of the field is
// known.
type Fractions map[string]bool

// Add adds the fields with fractions in a document, and reports whether one of them is new. The buffer is for paths.
func (f Fractions) Add(document, buffer []byte) bool {
	return f.add(buffer[:0], gjson.ParseBytes(document), 0)
}

func (f Fractions) add(path []byte, value gjson.Result, depth int) (isNew bool) {
	if value.Type != gjson.JSON {
		if !hasFraction(value) || len(f) >= maxFractionFields {
			return false
		}
		_, isKnown := f[string(path)]
		if !isKnown {
			f[string(path)] = false
		}
		return !isKnown
	}

	isObject := value.IsObject()
	if isObject && depth > 0 {
		path = append(path, '.')
	}
	value.ForEach(func(name, member gjson.Result) bool {
		const maxPathBytes = 1000
		if depth < maxFractionDepth && len(path)+len(name.Str) <= maxPathBytes {
			isNew = f.add(append(path, name.Str...), member, depth+1) || isNew
		}
		return true
	})
	return isNew
}

// hasFraction reports whether a value is a number with a fraction. Elasticsearch also takes one that is written as a string.
func hasFraction(value gjson.Result) bool {
	isNumber := value.Type == gjson.Number || value.Type == gjson.String && !strings.ContainsFunc(value.Str, isNoPartOfNumber)
	return isNumber && value.Float() != math.Trunc(value.Float())
}

func isNoPartOfNumber(c rune) bool { return c != '-' && c != '.' && (c < '0' || c > '9') }
