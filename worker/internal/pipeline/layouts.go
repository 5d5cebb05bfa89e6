package pipeline

import (
	"encoding/json"
	"slices"
	"strconv"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
)

// addLayouts adds the layouts of the tables and the freshness of a target to the settings of its sink. A sink without layouts
// ignores them, since they are meant for all targets.
func (in Input) addLayouts(fixed map[string]string, sink *features.Part) {
	if sink.HasSetting(tablestream.LayoutsKey) {
		fixed[tablestream.LayoutsKey] = encodeLayouts(in.File.Tables)
	}
	if freshness, err := pipelinefile.ParseFreshness(sink.Target.Freshness); err == nil { // else it is left out
		fixed[tablestream.FreshnessKey] = strconv.FormatInt(freshness.Milliseconds(), 10)
	}
}

// encodeLayouts returns the value of tablestream.LayoutsKey. A sink knows a table only by the name that its rule gives it. So the
// rules with "to" match that name, and come first, since the pattern of another rule may match it too.
func encodeLayouts(rules []api.TableRule) string {
	hasLayout := func(r api.TableRule) bool { return !pipelinefile.LayoutOf(r).IsZero() }
	if !slices.ContainsFunc(rules, hasLayout) {
		return ""
	}

	var renamed, renamedWithout, others []tablestream.LayoutRule
	for _, r := range rules {
		switch layout := pipelinefile.LayoutOf(r); {
		case r.To == "":
			others = append(others, tablestream.LayoutRule{Match: r.Match, Layout: layout})
		case hasLayout(r): // several rules may lead to one table, and only one needs to have its layout
			renamed = append(renamed, tablestream.LayoutRule{Match: r.To, Layout: layout})
		default:
			renamedWithout = append(renamedWithout, tablestream.LayoutRule{Match: r.To})
		}
	}
	encoded, _ := json.Marshal(slices.Concat(renamed, renamedWithout, others)) // texts always can be
	return string(encoded)
}

// sourceRule returns what the source gets of a rule, which is all but its layout.
func sourceRule(r api.TableRule) (rule tablestream.Rule) {
	encoded, _ := json.Marshal(r)      // texts always can be
	_ = json.Unmarshal(encoded, &rule) // both types have the same members
	return rule
}
