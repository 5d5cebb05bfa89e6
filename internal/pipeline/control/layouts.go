package control

import (
	"encoding/json"
	"slices"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/rest/api"
)

// addLayouts adds the layouts of the tables to the settings of a sink. A sink without layouts ignores them, since they are meant
// for all targets.
func (in Input) addLayouts(fixed map[string]string, sink *features.Part) {
	if sink.HasSetting(tablestream.LayoutsKey) {
		fixed[tablestream.LayoutsKey] = encodeLayouts(in.File.Tables)
	}
}

// encodeLayouts returns the value of tablestream.LayoutsKey.
func encodeLayouts(rules []api.TableRule) string {
	hasLayout := func(r api.TableRule) bool { return !pipelinefile.LayoutOf(r).IsZero() }
	return encodeForSink(rules, hasLayout, func(match string, r api.TableRule) any {
		return tablestream.LayoutRule{Match: match, Layout: pipelinefile.LayoutOf(r)}
	})
}

// encodeForSink returns a JSON array with what a sink gets of each rule, or "" if no rule has the key in question. A sink knows a
// table only by the name that its rule gives it. So the rules with "to" match that name, and come first, since the pattern of
// another rule may match it too.
func encodeForSink(rules []api.TableRule, hasKey func(api.TableRule) bool, convert func(match string, r api.TableRule) any) string {
	if !slices.ContainsFunc(rules, hasKey) {
		return ""
	}

	var renamed, renamedWithout, others []any
	for _, r := range rules {
		switch {
		case r.To == "":
			others = append(others, convert(r.Match, r))
		case hasKey(r): // several rules may lead to one table, and only one needs to have the key
			renamed = append(renamed, convert(r.To, r))
		default:
			renamedWithout = append(renamedWithout, convert(r.To, r))
		}
	}
	encoded, _ := json.Marshal(slices.Concat(renamed, renamedWithout, others)) // texts always can be
	return string(encoded)
}

// sourceRule returns what the source gets of a rule, which is all but its layout and freshness.
func sourceRule(r api.TableRule) (rule streamspec.Rule) {
	encoded, _ := json.Marshal(r)      // texts always can be
	_ = json.Unmarshal(encoded, &rule) // both types have the same members
	return rule
}
