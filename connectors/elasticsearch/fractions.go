package elasticsearch

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// This file warns when documents without a schema have fractions in a field of integers. Elasticsearch guesses such a
// field from a first value without a fraction, and later indexes 2.75 as 2 without an error.

const (
	maxFractionFields = 1000 // an index has no more fields by default
	maxFractionDepth  = 20   // nor deeper ones
)

// fractionFields has the paths of the fields in which documents had a fraction. The value is true once the type of the field is
// known.
type fractionFields map[string]bool

// add adds the fields with fractions in a value, and reports whether one of them is new.
func (f fractionFields) add(path []byte, value gjson.Result, depth int) (isNew bool) {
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
	isNumber := value.Type == gjson.Number || value.Type == gjson.String && strings.Trim(value.Str, "-.0123456789") == ""
	return isNumber && value.Float() != math.Trunc(value.Float())
}

// noteFractions looks for fractions in a document without a schema.
func (x *indices) noteFractions(ctx context.Context, need indexNeed, document []byte) {
	state := x.stateOf(need.index)
	if state.fractions == nil {
		state.fractions = fractionFields{}
	}

	if state.fractions.add(x.pathBuffer[:0], gjson.ParseBytes(document), 0) {
		x.checkFractions(ctx, indexTopic{need.index, need.topic}, state)
	}
}

// checkFractions warns of fields of integers that have got fractions. A field that is not mapped yet is left for the next call.
func (x *indices) checkFractions(ctx context.Context, key indexTopic, state *indexState) {
	var unchecked []string
	for path, isChecked := range state.fractions {
		if !isChecked {
			unchecked = append(unchecked, path)
		}
	}
	if len(unchecked) == 0 {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, identifyTimeout)
	defer cancel()
	current, err := x.t.quietAdmin.readMapping(ctx, key.index)
	if err != nil { // documents don't depend on it
		return
	}

	served := x.servedName(key.index)
	chosen := x.t.set.chosenTypes.forTopic(key.topic, served)
	for _, path := range slices.Sorted(slices.Values(unchecked)) {
		field := findField(propertiesOf(current.newest), path)
		state.fractions[path] = field != nil
		if mapped := typeOf(field); isIntegerType(mapped) && chosen.of(served, path) != mapped {
			x.warnOfCutField(served, path, mapped)
		}
	}
}

func isIntegerType(mapped string) bool {
	return slices.Contains(integerTypes, mapped) || mapped == "unsigned_long"
}

func cutFractionsWarning(served string) string { return "index " + served + " cuts off fractions" }

func (x *indices) warnOfCutField(served, path, mapped string) {
	x.t.warnings.set("fractions in "+served, fmt.Sprintf("%s%s: its field %s is a %s, so searches and sums are wrong. "+
		"Add %s:double to %s, and run `%s`", connectapi.LastingPrefix, cutFractionsWarning(served), path, mapped, path,
		fieldTypesKey, x.t.set.reloadCommand()), "index", served)
}
