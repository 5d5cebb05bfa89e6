package service

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
)

// Rewrite returns a new form of a connector's stored configuration. It must not change the map that it gets.
type Rewrite func(connector string, config map[string]string) map[string]string

// RewritePipelines replaces the configurations in the records of pipelines, and so those of their connectors.
func (e *editor) RewritePipelines(ctx context.Context, rewrite Rewrite) error {
	var problems []error
	for _, name := range e.configs.PipelineNames() {
		if err := e.rewritePipeline(ctx, name, rewrite); err != nil {
			problems = append(problems, fmt.Errorf("pipeline %s: %w", name, err))
		}
	}
	for _, name := range e.configs.FormerPipelineNames() {
		if err := e.rewriteFormer(ctx, name, rewrite); err != nil {
			problems = append(problems, fmt.Errorf("deleted pipeline %s: %w", name, err))
		}
	}
	return errors.Join(problems...)
}

func (e *editor) rewriteFormer(ctx context.Context, name string, rewrite Rewrite) error {
	unlock, err := e.lock(ctx, name)
	if err != nil {
		return err
	}
	defer unlock()

	former, exists := e.configs.FormerPipeline(name)
	if !exists || former.Problem != nil {
		return nil
	}
	before := former.Config
	if former.Config = rewrite(former.Connector, before); maps.Equal(before, former.Config) {
		return nil
	}
	return e.putFormer(ctx, former)
}

func (e *editor) rewritePipeline(ctx context.Context, name string, rewrite Rewrite) error {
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
		after.Connectors[connector] = rewrite(connector, config)
	}

	if before.PlainSettings != nil {
		after.PlainSettings = rewrite(name, before.PlainSettings)
	}

	if reflect.DeepEqual(before, after) {
		return nil
	}
	return e.store(ctx, before, after)
}
