package service

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/spec/topicspec"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/offsets"
	"github.com/penstockio/penstock/worker/topics"
)

// reconcile makes the connectors of a pipeline what its record says. That finishes what an earlier leader has begun, and undoes
// what a worker has changed that knows no pipelines.
func (e *editor) reconcile(ctx context.Context, name string) error {
	if p, _ := e.configs.Pipeline(name); e.isReconciled(p) {
		return nil
	}
	unlock, err := e.lock(ctx, name)
	if err != nil {
		return err
	}
	defer unlock()

	before, _ := e.configs.Pipeline(name)
	if e.isReconciled(before) {
		return nil
	}
	if before.IsDeleting && before.Cutover != nil {
		return e.finishCutover(ctx, before)
	}
	if before.IsDeleting {
		warnings, err := e.finishDeletion(ctx, before)
		e.logLeftovers(name, warnings)
		return err
	}

	after := before
	after.Retired, after.Connectors = nil, e.withLoads(before)
	for _, connector := range before.Retired {
		warnings, err := e.removeConnector(ctx, connector)
		if e.logLeftovers(name, warnings); err != nil {
			return err
		}
	}
	if err := e.deleteRetiredTopics(ctx, before); err != nil && kafka.IsTransient(err) {
		return err
	} else if err != nil {
		e.logLeftovers(name, []string{fmt.Sprintf("topics of a removed target are left: %v", err)})
	}
	if len(before.Retired) > 0 || !e.hasConnectors(after) {
		if err := e.store(ctx, before, after); err != nil {
			return err
		}
	}
	return e.setTargetStates(ctx, after)
}

func (e *editor) logLeftovers(name string, warnings []string) {
	for _, warning := range warnings {
		e.log.Warn("a pipeline leaves something behind", "pipeline", name, "warning", warning)
	}
}

func (e *editor) isReconciled(p topics.Pipeline) bool {
	hasWrongState := func(name string) bool { return e.wrongTargetState(p, name) != "" }
	p.Connectors = e.withLoads(p)
	return !p.IsDeleting && len(p.Retired) == 0 && e.hasConnectors(p) && !slices.ContainsFunc(connectorsOf(p), hasWrongState)
}

// withLoads returns the connectors of a pipeline, with the way of loading and the originals that their plugins allow now. A
// plugin may have been upgraded or replaced since the pipeline was applied.
func (e *environment) withLoads(p topics.Pipeline) map[string]map[string]string {
	if p.Connectors[sourcesOf(p)[0]] == nil || !e.knowsPlugins(p) {
		return p.Connectors
	}

	connectors := maps.Clone(p.Connectors)
	for _, source := range sourcesOf(p) {
		connectors[source] = control.WithLoads(p.File, p.Connectors[source], p.Connectors, e.herder.Capabilities)
		connectors[source] = control.WithOriginals(connectors[source], e.herder.Capabilities)
	}
	return connectors
}

// knowsPlugins reports whether all plugins of a pipeline are described. It asks for each, so that they are described together.
func (e *environment) knowsPlugins(p topics.Pipeline) bool {
	knowsAll := true
	for _, config := range p.Connectors {
		if e.herder.TypeOf(config) == "unknown" {
			knowsAll = false
		}
	}
	return knowsAll
}

func (e *environment) hasConnectors(p topics.Pipeline) bool {
	for name, config := range p.Connectors {
		if present, _ := e.configs.Get(name); !maps.Equal(present.Config, config) {
			return false
		}
	}
	return true
}

// wrongTargetState returns the target state that a connector should have, or "" if it has it.
func (e *editor) wrongTargetState(p topics.Pipeline, name string) runtime.TargetState {
	wanted := p.TargetState()
	if wanted == runtime.TargetStarted && e.mustWait(p, name) {
		wanted = runtime.TargetPaused
	}
	if present, _ := e.configs.Get(name); present.Target == wanted {
		return ""
	}
	return wanted
}

func (e *editor) setTargetStates(ctx context.Context, p topics.Pipeline) error {
	ctx = context.WithValue(ctx, ownWork{}, true)
	for _, name := range connectorsOf(p) {
		var err error
		switch e.wrongTargetState(p, name) {
		case runtime.TargetPaused:
			err = e.herder.Pause(ctx, name)
		case runtime.TargetStarted:
			err = e.herder.Resume(ctx, name)
		case runtime.TargetStopped:
			err = e.herder.Stop(ctx, name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// DeletePipeline deletes a pipeline with its connectors, their offsets, its topics and what it keeps in its source. It never
// touches a target. If it is interrupted, the leader finishes it. It also deletes what a connector of that name has left for its
// successor.
func (e *editor) DeletePipeline(ctx context.Context, name string, request api.PipelineRequest) (api.PipelineResult, error) {
	_, exists := e.configs.Pipeline(name)
	if _, isFormer := e.configs.FormerPipeline(name); isFormer && !exists {
		return api.PipelineResult{Name: name, Result: "deleted"}, e.deleteFormer(ctx, name)
	}

	return e.deletePipeline(ctx, name, func(p topics.Pipeline) error {
		for _, connector := range sourcesOf(p) {
			source := p.Connectors[connector]
			if resources := e.resourcesOf(source); len(resources) > 0 && !request.IsForced {
				if _, err := e.secrets.Resolve(connector, source, e.runtime.KeysOf(source)); err != nil {
					return errs.Errorf(errs.Invalid, "Pipeline %s is not deleted, since its %s %s would be left: %v. "+
						"Provide that, or add --force (?force=true)", name, resources[0].Kind, resources[0].Name, err)
				}
			}
		}
		return e.forgetFormer(ctx, name)
	})
}

// deletePipeline deletes a pipeline unless prepare returns an error. That is called before anything is changed.
func (e *editor) deletePipeline(ctx context.Context, name string, prepare func(topics.Pipeline) error) (api.PipelineResult, error) {
	result := api.PipelineResult{Name: name, Result: "deleted"}
	unlock, err := e.lock(ctx, name)
	if err != nil {
		return result, err
	}
	defer unlock()

	before, err := e.findToDelete(ctx, name)
	if err != nil {
		return result, err
	}
	if err := prepare(before); err != nil {
		return result, err
	}

	after := before
	after.IsDeleting, after.Cutover = true, nil
	if err := e.store(ctx, before, after); err != nil {
		return result, err
	}
	result.Warnings, err = e.finishDeletion(e.workerCtx, after) // it is not given up if the user goes away
	return result, err
}

// findToDelete returns a pipeline whose connectors and topics the caller may delete.
func (e *editor) findToDelete(ctx context.Context, name string) (topics.Pipeline, error) {
	p, err := e.find(ctx, name, access.Delete)
	if err != nil {
		return p, err
	}
	own, err := e.topicsOf(ctx, p)
	if err != nil {
		return p, err
	}
	return p, e.require(ctx, access.Delete, access.Topic, own...)
}

// finishDeletion removes all of a pipeline, and its record last. Each step can be repeated.
func (e *editor) finishDeletion(ctx context.Context, p topics.Pipeline) (warnings []string, err error) {
	if warnings, err = e.removeParts(ctx, p); err != nil {
		return warnings, err
	}

	if pipelinefile.HasServers(p.File) { // its jobs are stored under this name, which no connector has
		if err := e.statuses.DeleteConnector(ctx, sourceOf(p.File.Name)); err != nil {
			return warnings, err
		}
	}

	err = e.herder.WriteAsLeader(ctx, func(ctx context.Context, w *topics.ConfigWriter) error {
		return w.DeletePipeline(ctx, p.File.Name)
	})
	if err == nil {
		e.log.Info("pipeline deleted", "pipeline", p.File.Name)
	}
	return warnings, err
}

// removeParts removes the connectors and the topics of a pipeline, and what it keeps in its source.
func (e *editor) removeParts(ctx context.Context, p topics.Pipeline) (warnings []string, err error) {
	ctx = context.WithValue(ctx, ownWork{}, true)
	connectors := slices.Concat(connectorsOf(p), p.Retired)
	for _, name := range connectors { // all at once, which takes fewer rebalances
		if err := e.herder.Stop(ctx, name); err != nil && errs.KindOf(err) != errs.NotFound {
			return nil, err
		}
	}
	for _, name := range connectors {
		left, err := e.removeConnector(ctx, name)
		if warnings = append(warnings, left...); err != nil {
			return warnings, err
		}
	}

	if err := e.deleteTopics(ctx, p); err != nil {
		warnings = append(warnings, fmt.Sprintf("topics that begin with %s are left: %v", control.Prefix(p.File.Name, p.ID), err))
	}
	return warnings, nil
}

// removeConnector deletes a connector with its offsets. What it can't remove from another system is a warning, since that system
// may be gone for good.
func (e *editor) removeConnector(ctx context.Context, name string) (warnings []string, err error) {
	const tasksEndTimeout, offsetsTimeout = 30 * time.Second, 20 * time.Second
	ctx = context.WithValue(ctx, ownWork{}, true)

	stopped, exists := e.configs.Get(name)
	if !exists {
		return nil, nil
	}
	if stopped.Target != runtime.TargetStopped || len(stopped.Tasks) > 0 {
		if err := e.herder.Stop(ctx, name); err != nil {
			return nil, err
		}
	}
	waitCtx, cancel := context.WithTimeout(ctx, tasksEndTimeout)
	defer cancel()
	if err := e.herder.AwaitTasksEnded(waitCtx, name); err != nil {
		return nil, errs.Errorf(errs.Failed, "Not all workers have confirmed yet that the tasks of connector %s have ended. "+
			"It is deleted when they have", name)
	}

	if e.runtime.MayNeedCleanup(ctx, stopped.Config) {
		if err := e.herder.CleanUp(ctx, name, stopped.Config); err != nil {
			used := "" // only the error can tell which objects are left
			if resources := e.resourcesOf(stopped.Config); len(resources) > 0 {
				used = ", where it used the " + resources[0].Kind + " " + resources[0].Name
			}
			warnings = append(warnings, fmt.Sprintf("connector %s could not finish cleaning up its source%s: %v", name, used, err))
		}
	}

	offsetsCtx, cancel := context.WithTimeout(ctx, offsetsTimeout)
	defer cancel()
	if err := e.deleteOffsets(offsetsCtx, name, stopped.Config); err != nil {
		warnings = append(warnings, fmt.Sprintf("the offsets of connector %s are left: %v", name, err))
	}
	if ctx.Err() != nil { // the steps above were cut off
		return nil, ctx.Err()
	}
	return warnings, e.herder.DeleteConnector(ctx, name)
}

// deleteOffsets deletes those that the worker keeps. The plugin of a sink is not asked, since its target must stay as it is.
func (e *editor) deleteOffsets(ctx context.Context, name string, config map[string]string) error {
	if config["topics.regex"] == "" && !topicspec.IsSet(config) {
		edit := runtime.OffsetsEdit{Connector: name, Config: config, Request: offsets.Request{To: offsets.Deleted}}
		return e.herder.EditOffsets(ctx, edit)
	}

	if _, err := e.admin.DeleteGroup(ctx, groupOf(name)); !errors.Is(err, kerr.GroupIDNotFound) {
		return err
	}
	return nil
}

func groupOf(sink string) string { return "connect-" + sink }

// topicsOf returns the existing topics that only a pipeline uses.
func (e *editor) topicsOf(ctx context.Context, p topics.Pipeline) ([]string, error) {
	existing, err := e.admin.ListTopics(ctx)
	if err != nil {
		return nil, fmt.Errorf("listing the topics of pipeline %s: %w", p.File.Name, err)
	}

	prefix := control.Prefix(p.File.Name, p.ID)
	var declared []string
	for _, connector := range sourcesOf(p) {
		source := p.Connectors[connector]
		for _, topic := range e.herder.Capabilities(source).OwnTopics {
			declared = append(declared, topic.Of(source))
		}
	}
	return slices.DeleteFunc(existing.Names(), func(topic string) bool {
		isOwn := strings.HasPrefix(topic, prefix) || slices.Contains(declared, topic) && strings.Contains(topic, p.ID)
		return !isOwn
	}), nil
}

func (e *editor) deleteTopics(ctx context.Context, p topics.Pipeline) error {
	own, err := e.topicsOf(ctx, p)
	if err != nil {
		return err
	}
	return e.deleteNamedTopics(ctx, own)
}

func (e *editor) deleteNamedTopics(ctx context.Context, names []string) error {
	if len(names) == 0 {
		return nil
	}
	results, err := e.admin.DeleteTopics(ctx, names...)
	for _, result := range results {
		if err == nil && !errors.Is(result.Err, kerr.UnknownTopicOrPartition) {
			err = result.Err
		}
	}
	return err
}
