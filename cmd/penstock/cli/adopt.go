package cli

import (
	"context"
	"maps"

	"github.com/penstockio/penstock/rest/api"
)

// withAdoption returns a copy of a pipeline in which every target may adopt every table.
func withAdoption(p api.Pipeline) api.Pipeline {
	p.Targets = maps.Clone(p.Targets)
	for name, target := range p.Targets {
		target.Adopt = []string{"*"}
		p.Targets[name] = target
	}
	return p
}

// takeTablesBack lets a pipeline adopt the tables that another pipeline has taken from it. It does nothing for a new pipeline.
func (s *session) takeTablesBack(ctx context.Context, applied api.PipelineResult) error {
	if applied.Result == "created" {
		return nil
	}

	result, err := s.worker.ResumePipeline(ctx, applied.Name, api.PipelineRequest{Adopts: true})
	s.noteOnce(result.Warnings)
	return err
}
