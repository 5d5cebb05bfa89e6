package jsonschema

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/runtime/schemas"
)

const (
	maxDepth    = 200
	maxObjects  = 20_000 // every schema in a schema is one
	maxExponent = 400    // of a number; the largest float64 has 308

	maxInstructions = 500_000 // of compiled patterns; each takes about 40 bytes
)

// sizeChecker refuses documents that are small, but would take very much memory or time as schemas.
type sizeChecker struct {
	objects      int
	booleans     int // true and false can be schemas, too
	pathsSize    int // of the places of all values; each schema and each mistake remembers its own
	instructions int // of all patterns that may be compiled
}

// check checks a value at a place with a path of so many bytes.
func (c *sizeChecker) check(value any, pathSize, depth int) error {
	if depth > maxDepth {
		return fmt.Errorf("it is nested deeper than %d", maxDepth)
	}
	if c.pathsSize += pathSize; c.pathsSize > schemas.MaxNamesSize {
		return errors.New("its names are too long for how deep it is nested")
	}

	switch v := value.(type) {
	case bool:
		if c.booleans++; c.booleans > maxObjects {
			return fmt.Errorf("it has more than %d booleans", maxObjects)
		}
	case json.Number:
		_, exponent, _ := strings.Cut(strings.ToLower(v.String()), "e")
		if n, err := strconv.Atoi(exponent); exponent != "" && (err != nil || n > maxExponent || n < -maxExponent) {
			return fmt.Errorf("the number %.60s is too large or too small", v)
		}
	case []any:
		for _, element := range v {
			if err := c.check(element, pathSize+5, depth+1); err != nil {
				return err
			}
		}
	case map[string]any:
		c.objects++
		if c.objects > maxObjects {
			return fmt.Errorf("it has more than %d objects", maxObjects)
		}
		if err := c.checkPatterns(v); err != nil {
			return err
		}
		for name, member := range v {
			if err := c.check(member, pathSize+len(name)+1, depth+1); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkPatterns checks the patterns for the names of properties. No other patterns are ever compiled.
func (c *sizeChecker) checkPatterns(object map[string]any) error {
	patterns, _ := object["patternProperties"].(map[string]any)
	for text := range patterns {
		if c.instructions += compiledSize(text); c.instructions > maxInstructions {
			return errors.New("its patternProperties are too large: use * or + instead of counts such as {1000}")
		}
	}
	return nil
}
