package herder

import (
	"slices"
	"strings"

	"github.com/penstockio/penstock/internal/installation"
	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/internal/pipeline/spec/pollspec"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/plugins"
)

// pipelineKindsOf returns the kinds of URLs by which a pipeline can name a class.
func pipelineKindsOf(class *plugins.ConnectorClass) (kinds []api.PipelineKind) {
	for _, endpoint := range plugins.CapabilitiesOf(class).Endpoints {
		kind := api.PipelineKind{Schemes: endpoint.Schemes, Example: endpoint.Example, Parts: []string{}, Needs: endpoint.Needs}
		for _, part := range slices.Compact(slices.Sorted(slices.Values(endpoint.Parts()))) {
			name, _, _ := strings.Cut(part, ".")
			hasKey := part == "query.replica_identity" // in the pipeline file
			if !hasKey && slices.Contains([]string{"host", "port", "user", "password", "database", "path", "query"}, name) {
				kind.Parts = append(kind.Parts, part)
			}
		}

		for _, scheme := range endpoint.Schemes {
			kind.Systems = append(kind.Systems, installation.FamilyOf(scheme).Name)
		}
		if len(endpoint.Schemes) > 0 {
			addFeatures(&kind, class)
		}
		kinds = append(kinds, kind)
	}
	return kinds
}

// addFeatures lists what works with a kind of URL.
func addFeatures(kind *api.PipelineKind, class *plugins.ConnectorClass) {
	url, classes := kind.Schemes[0]+"://", []*plugins.ConnectorClass{class}
	ofSource := func(changes string, reading *features.Feature) []string {
		p := features.Resolve(api.Pipeline{Source: api.PipelineSource{URL: url, Changes: changes}}, classes)
		if p.Require(reading) != nil {
			return nil
		}
		return p.NamesFor(p.Sources[0])
	}

	if class.Sink {
		p := features.Resolve(api.Pipeline{Targets: map[string]api.PipelineTarget{"target": {URL: url}}}, classes)
		kind.Features = p.NamesFor(p.Targets[0])
	} else {
		kind.Features, kind.PolledFeatures = ofSource("", features.Log), ofSource(pollspec.Poll, features.Polling)
	}

	for _, name := range kind.Features {
		if name == "replica_identity" && !class.Sink || name == "schema: full" || name == "consistency: transactional" {
			key, _, _ := strings.Cut(name, ":")
			kind.Options = append(kind.Options, key)
		}
	}
}
