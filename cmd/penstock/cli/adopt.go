package cli

import (
	"context"
	"maps"

	"github.com/penstockio/penstock/rest/api"
)

// withAdoption returns a pipeline all of whose targets adopt all tables.
func withAdoption(p api.Pipeline) api.Pipeline {
	p.Targets = maps.Clone(p.Targets)
	for name, target := range p.Targets {
		target.Adopt = []string{"*"}
		p.Targets[name] = target
	}
	return p
}

// takeTablesBack lets a pipeline that was just applied adopt the tables that another has taken from it. A new one has lost none.
func (s *session) takeTablesBack(ctx context.Context, applied api.PipelineResult) error {
	if applied.Result == "created" {
		return nil
	}

	result, err := s.worker.ResumePipeline(ctx, applied.Name, api.PipelineRequest{Adopts: true})
	s.noteOnce(result.Warnings)
	return err
}
