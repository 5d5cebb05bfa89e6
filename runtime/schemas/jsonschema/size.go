package jsonschema

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/runtime/schemas"
)

const (
	maxDepth    = 200
	maxObjects  = 20_000 // JSON objects, each of which may be a subschema
	maxExponent = 400    // of a number; the largest float64 has 308
	maxDigits   = 400    // of a number; the time to read and to divide numbers grows faster than they do

	// Any value can be a mistake, for which the compiler takes about 200 bytes for each level above it.
	maxLevels = 300_000

	maxIDs         = 1000
	maxUnusualRefs = 500 // the compiler searches the whole document again for each

	maxInstructions = 500_000 // of compiled patterns; each takes about 40 bytes

	maxComparisons = 20_000_000 // see checkUniqueLists
)

// sizeChecker refuses documents that are small, but would take very much memory or time as schemas.
type sizeChecker struct {
	objects      int
	booleans     int // true and false can be schemas, too
	pathsSize    int // bytes of the paths of all values; the compiler stores one with each subschema and error
	levels       int // the sum of the depths of all values but objects
	instructions int // of all patterns that may be compiled
	comparisons  int
	loadedBytes  int // of dependencies
	ids          int
	unusualRefs  map[string]bool
	defsRefs     map[string]bool // those that are usual only since the draft of 2019
	hasOldDraft  bool            // in any document, or in a part of one
}

// checkDocument counts a whole document against the limits. The paths of all its values begin with its address.
func (c *sizeChecker) checkDocument(address string, document any) error {
	if c.unusualRefs == nil {
		c.unusualRefs, c.defsRefs = map[string]bool{}, map[string]bool{}
	}
	if root, isObject := document.(map[string]any); isObject && root["$schema"] == nil {
		c.hasOldDraft = true
	}

	if err := c.check(document, len(address), 0); err != nil {
		return err
	}

	// The target of an unusual reference is validated once more, with all lists in it.
	repeats := len(c.unusualRefs)
	if c.hasOldDraft {
		repeats += len(c.defsRefs)
	}
	if c.comparisons*repeats > 5*maxComparisons {
		return errors.New("it has too many arrays and objects in lists such as enum for its number of references")
	}

	if c.hasOldDraft && len(c.unusualRefs)+len(c.defsRefs) > maxUnusualRefs {
		return fmt.Errorf("more than %d of its references lead to $defs, which its draft does not know: "+
			"use definitions, or name the draft 2020-12 in $schema", maxUnusualRefs)
	}
	return nil
}

// newDraft matches the values of $schema for which the compiler knows $defs.
var newDraft = regexp.MustCompile(`^https?://json-schema\.org/draft/20(?:19-09|20-12)/schema#?$`)

// check counts a JSON value and its contents against the limits. pathSize is the length of its path in bytes.
func (c *sizeChecker) check(value any, pathSize, depth int) error {
	if depth > maxDepth {
		return fmt.Errorf("it is nested deeper than %d", maxDepth)
	}
	if c.pathsSize += pathSize; c.pathsSize > schemas.MaxNamesSize {
		return errors.New("its names are too long for how deep it is nested")
	}
	if _, isObject := value.(map[string]any); !isObject {
		if c.levels += depth; c.levels > maxLevels {
			return errors.New("it has too many values for how deep it is nested")
		}
	}

	switch v := value.(type) {
	case bool:
		if c.booleans++; c.booleans > maxObjects {
			return fmt.Errorf("it has more than %d booleans", maxObjects)
		}
	case json.Number:
		_, exponent, _ := strings.Cut(strings.ToLower(v.String()), "e")
		n, err := strconv.Atoi(exponent)
		isInRange := err == nil && -maxExponent <= n && n <= maxExponent
		if exponent != "" && !isInRange {
			return fmt.Errorf("the number %.60s is too large or too small", v)
		}
		if len(v) > maxDigits {
			return fmt.Errorf("the number %.60s… has more than %d digits", v, maxDigits)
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

		if err := c.checkUniqueLists(v); err != nil {
			return err
		}

		idSize, err := c.checkLinks(v)
		if err != nil {
			return err
		}

		pathSize += idSize // the addresses of all schemas below begin with it
		for name, member := range v {
			if err := c.check(member, pathSize+len(name)+1, depth+1); err != nil {
				return err
			}
		}
	}
	return nil
}

// usualRef matches the references whose targets the compiler knows from its first walk.
var usualRef = regexp.MustCompile(`^[^#]*(?:#(?:/(?:definitions|\$defs|properties)/[^/]+|/items)*)?$`)

// checkLinks counts the id and the references of an object, and returns the length of the id.
func (c *sizeChecker) checkLinks(object map[string]any) (idSize int, err error) {
	for _, keyword := range []string{"$id", "id"} {
		if id, hasID := object[keyword].(string); hasID {
			c.ids++
			idSize += len(id)
		}
	}
	for _, keyword := range []string{"$ref", "$dynamicRef", "$recursiveRef"} {
		if ref, _ := object[keyword].(string); !usualRef.MatchString(ref) {
			c.unusualRefs[ref] = true
		} else if strings.Contains(ref, "/$defs/") {
			c.defsRefs[ref] = true
		}
	}
	if draft, isNamed := object["$schema"].(string); isNamed && !newDraft.MatchString(draft) {
		c.hasOldDraft = true
	}

	switch {
	case idSize > schemas.MaxNameSize || c.ids > maxIDs:
		return 0, fmt.Errorf("it has more than %d ids, or one with more than %d letters", maxIDs, schemas.MaxNameSize)
	case len(c.unusualRefs) > maxUnusualRefs:
		return 0, fmt.Errorf("more than %d of its references lead elsewhere than to definitions or $defs", maxUnusualRefs)
	}
	return idSize, nil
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

// checkUniqueLists checks the lists in which the compiler looks for duplicates. It may compare each array or object there
// with all others, since it is easy to give them the same hash.
func (c *sizeChecker) checkUniqueLists(object map[string]any) error {
	lists := []any{object["enum"], object["required"], object["type"]}
	for _, keyword := range []string{"dependencies", "dependentRequired"} {
		byName, _ := object[keyword].(map[string]any)
		lists = slices.AppendSeq(lists, maps.Values(byName))
	}

	for _, list := range lists {
		elements, _ := list.([]any)
		earlierCost := 0
		for _, element := range elements {
			switch element.(type) {
			case []any, map[string]any:
				c.comparisons += earlierCost
				earlierCost += comparisonCost(element)
			}
			if c.comparisons > maxComparisons {
				return errors.New("it has too many arrays and objects in lists such as enum")
			}
		}
	}
	return nil
}

// comparisonCost estimates the time for comparing a value with another, in comparisons of short strings.
func comparisonCost(value any) int {
	cost := 1
	switch v := value.(type) {
	case json.Number: // both are parsed into fractions
		cost += 200 + len(v)
	case string:
		cost += len(v) / 100
	case []any:
		for _, element := range v {
			cost += comparisonCost(element)
		}
	case map[string]any:
		for name, member := range v {
			cost += comparisonCost(name) + comparisonCost(member)
		}
	}
	return cost
}
