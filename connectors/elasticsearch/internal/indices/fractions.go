package indices

import (
	"context"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/document"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/taskenv"
)

// This file warns when documents without a schema have fractions in a field of integers. Elasticsearch guesses such a
// field from a first value without a fraction, and later indexes 2.75 as 2 without an error.

// NoteFractions looks for fractions in a document without a schema.
func (x *Manager) NoteFractions(ctx context.Context, index, topic string, doc []byte) {
	state := x.stateOf(index)
	if state.fractions == nil {
		state.fractions = document.Fractions{}
	}

	if state.fractions.Add(doc, x.pathBuffer[:]) {
		x.checkFractions(ctx, index, topic, state)
	}
}

// checkFractions warns of fields of integers that have got fractions. A field that is not mapped yet is left for the next call.
func (x *Manager) checkFractions(ctx context.Context, index, topic string, state *indexState) {
	var unchecked []string
	for path, isChecked := range state.fractions {
		if !isChecked {
			unchecked = append(unchecked, path)
		}
	}
	if len(unchecked) == 0 {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, taskenv.CheckTime)
	defer cancel()
	current, err := x.env.QuietAdmin.ReadMapping(ctx, index)
	if err != nil { // documents don't depend on it
		return
	}

	served := x.servedName(index)
	chosen := x.env.Set.ChosenTypes.ForTopic(topic, served)
	for _, path := range slices.Sorted(slices.Values(unchecked)) {
		field := mapping.FindField(mapping.Properties(current.Newest), path)
		state.fractions[path] = field != nil
		if mapped := mapping.TypeOf(field); mapping.IsIntegerType(mapped) && chosen.Of(served, path) != mapped {
			x.warnOfCutField(served, path, mapped)
		}
	}
}

// checkIgnoredSchema warns if a schema that is ignored has fractions in a field which Elasticsearch has taken for an integer.
func (x *Manager) checkIgnoredSchema(state *indexState, target document.Target, fields []mapping.Field) {
	const maxIntegers = 1000 // an index has no more fields by default
	if state.integers == nil {
		state.integers = map[string]bool{}
	}

	mapping.Walk(fields, "", func(path string, f mapping.Field) {
		chosen := target.Chosen.Of(target.Index, path)
		mapped := chosen
		if field := mapping.FindField(mapping.Properties(target.Mapping), path); field != nil {
			mapped = mapping.TypeOf(field)
		} else if mapped == "" && state.integers[path] { // the documents that will map it are still under way
			mapped = "long"
		}
		if f.Type.Kind.IsInteger() && len(state.integers) < maxIntegers {
			state.integers[path] = true
		}

		if f.LosesFractionsIn(mapped) && chosen != mapped {
			x.warnOfCutField(target.Index, path, mapped)
		}
	})
}

func (x *Manager) warnOfCutField(served, path, mapped string) {
	x.env.Warn(table.CodeValueRounded, connectapi.Subject{Table: served, Column: path},
		"index %s cuts off fractions: its field %s is a %s, so searches and sums are wrong. Add %[2]s:double to "+
			"field.types, and rebuild the index", served, path, mapped)
}
