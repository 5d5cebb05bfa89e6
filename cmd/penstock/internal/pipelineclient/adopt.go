package pipelineclient

import (
	"context"
	"maps"

	"github.com/penstockio/penstock/rest/api"
)

// WithAdoption returns a copy of a pipeline in which every target may adopt every table.
func WithAdoption(p api.Pipeline) api.Pipeline {
	p.Targets = maps.Clone(p.Targets)
	for name, target := range p.Targets {
		target.Adopt = []string{"*"}
		p.Targets[name] = target
	}
	return p
}

// TakeTablesBack lets a pipeline adopt the tables that another pipeline has taken from it. It does nothing for a new pipeline.
func (s *Session) TakeTablesBack(ctx context.Context, applied api.PipelineResult) error {
	if applied.Result == "created" {
		return nil
	}

	result, err := s.Worker.ResumePipeline(ctx, applied.Name, api.PipelineRequest{Adopts: true})
	s.NoteOnce(result.Warnings)
	return err
}
