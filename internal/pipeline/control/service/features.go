package service

import (
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/worker/topics"
)

// resolve describes a file with the plugins of this worker.
func (e *environment) resolve(file api.Pipeline) *features.Pipeline {
	return features.Resolve(file, e.runtime.Plugins().All())
}

// requireFeature returns an error unless a stored pipeline has all that a feature needs.
func (e *environment) requireFeature(p topics.Pipeline, f *features.Feature) error {
	if err := e.resolve(p.File).Require(f); err != nil {
		return errs.Errorf(errs.Invalid, "Pipeline %s: %v", p.File.Name, err)
	}
	return nil
}

// invalidError has the kind [errs.Invalid], and keeps its cause.
type invalidError struct{ error }

func invalid(cause error) error { return invalidError{cause} }

func (e invalidError) Unwrap() []error {
	return []error{errs.Errorf(errs.Invalid, "%v", e.error), e.error}
}

// problemsIn returns an error about a file as the problems of its plan. Each refusal is one, with its path.
func problemsIn(err error) (problems []api.PlanMessage) {
	switch err := err.(type) {
	case features.Findings:
		return err.Messages()
	case invalidError:
		return problemsIn(err.error)
	case interface{ Unwrap() []error }:
		for _, part := range err.Unwrap() {
			problems = append(problems, problemsIn(part)...)
		}
		return problems
	}
	return []api.PlanMessage{{Message: err.Error()}}
}
