package service

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
)

// SealPipelines seals the secrets in the records of pipelines, and so in their connectors.
func (e *editor) SealPipelines(ctx context.Context) error {
	var problems []error
	for _, name := range e.configs.PipelineNames() {
		if err := e.sealPipeline(ctx, name); err != nil {
			problems = append(problems, fmt.Errorf("pipeline %s: %w", name, err))
		}
	}
	return errors.Join(problems...)
}

func (e *editor) sealPipeline(ctx context.Context, name string) error {
	unlock, err := e.lock(ctx, name)
	if err != nil {
		return err
	}
	defer unlock()

	before, exists := e.configs.Pipeline(name)
	if !exists || before.Problem != nil || before.IsDeleting || before.Cutover != nil {
		return nil
	}
	after := before
	after.Connectors = maps.Clone(before.Connectors)
	for connector, config := range before.Connectors {
		after.Connectors[connector] = e.herder.Sealed(ctx, connector, config)
	}

	if reflect.DeepEqual(before.Connectors, after.Connectors) {
		return nil
	}
	return e.store(ctx, before, after)
}
