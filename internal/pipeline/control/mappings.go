package control

import (
	"fmt"
	"maps"

	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
)

// TargetsWithNewMappings returns the search targets to which an edit brings other mappings or index settings. It returns none if the
// edit removes the last ones.
func TargetsWithNewMappings(before api.Pipeline, after *features.Pipeline) (names []string) {
	mappings := mappingsIn(after.File)
	if len(mappings) == 0 {
		return nil
	}

	isEdited := !maps.Equal(mappingsIn(before), mappings)
	for _, target := range after.Targets {
		if target.Can().IsSearchIndex && (isEdited || before.Targets[target.Name].URL != target.Target.URL) {
			names = append(names, target.Name)
		}
	}
	return names
}

// mappingsIn returns the mappings and index settings of a file as texts, by their places.
func mappingsIn(file api.Pipeline) map[string]string {
	found := map[string]string{}
	add := func(place string, mapping map[string]map[string]string, settings map[string]string) {
		if len(mapping)+len(settings) > 0 {
			found[place] = fmt.Sprintf("%q %q", mapping, settings)
		}
	}

	var addEmbedded func(place string, fields map[string]api.Embedding)
	addEmbedded = func(place string, fields map[string]api.Embedding) {
		for name, e := range fields {
			add(place+"."+name, e.Mapping, nil)
			addEmbedded(place+"."+name, e.Embed)
		}
	}

	for _, rule := range file.Tables {
		add("tables."+rule.Match, rule.Mapping, rule.IndexSettings)
	}
	for name, d := range file.Documents {
		add("documents."+name, d.Mapping, d.IndexSettings)
		addEmbedded("documents."+name, d.Embed)
	}
	return found
}

// MappingChecks returns a message for each table whose mapping a target refuses, and one for each target that has failed to check
// some.
func (f Forecast) MappingChecks() (refusals, unchecked []api.PlanMessage) {
	if f.Source == nil {
		return nil, nil
	}

	for _, target := range pipelinefile.TargetNames(f.File) {
		whyUnchecked := ""
		for _, t := range f.Source.Tables {
			switch r := f.Targets[target][t.Topic]; {
			case r.Refusal != "":
				refusals = append(refusals, api.PlanMessage{Subject: target, Message: r.Refusal})
			case r.WhyUnchecked != "":
				whyUnchecked = r.WhyUnchecked
			}
		}
		if whyUnchecked != "" {
			unchecked = append(unchecked, api.PlanMessage{Subject: target, Message: "the mappings were not checked: " + whyUnchecked})
		}
	}
	return refusals, unchecked
}
