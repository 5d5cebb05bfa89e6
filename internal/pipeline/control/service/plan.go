package service

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/requests/plans"
	"github.com/penstockio/penstock/internal/pipeline/requests/reads"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/worker/topics"
)

// rehearse takes the steps of apply up to the one that stores, and begins a plan with their problems and warnings. The record is
// nil if the file does not compile, or if it needs a name that is taken.
func (e *editor) rehearse(ctx context.Context, before topics.Pipeline, file api.Pipeline) (*topics.Pipeline, api.PipelinePlan, error) {
	plan := api.PipelinePlan{Name: file.Name, Exists: before.File.Name != "", Tables: []api.PlannedTable{}}

	var after topics.Pipeline
	err := e.checkChange(ctx, before, file)
	if err == nil {
		after, err = e.compile(ctx, before, file)
	}
	if err == nil {
		plan.Problems, plan.Warnings, err = e.examine(ctx, before, after)
		plan.Warnings = slices.Concat(e.resolve(file).Warnings().Messages(), plan.Warnings, e.warnOfRemovals(before, after),
			control.RenameWarnings(before.File, after.File))
	}
	if errs.KindOf(err) == errs.Invalid {
		plan.Problems = problemsIn(err)
		return nil, plan, nil
	} else if err != nil {
		return nil, plan, err
	}

	if err := e.checkNamesAreFree(after); err != nil {
		plan.Problems = append(plan.Problems, api.PlanMessage{Message: err.Error()})
		return nil, plan, nil
	}
	return &after, plan, nil
}

// PlanPipeline returns what applying a file would do. It rehearses that, and then asks the plugins what their tasks would do. It
// needs the ACLs that applying the file would. The file may have no targets yet.
func (e *editor) PlanPipeline(ctx context.Context, file api.Pipeline) (api.PipelinePlan, error) {
	before, exists := e.configs.Pipeline(file.Name)
	if err := features.CheckDraft(file); err != nil {
		return api.PipelinePlan{}, invalid(err)
	}
	compiled, plan, err := e.rehearse(ctx, before, file)
	if compiled == nil {
		return plan, err
	}

	after := *compiled
	if file.IsWayBack && !exists {
		after.Connectors = control.WithAttaching(file.Name, after.Connectors, true)
	}
	stored, err := e.readAllStored(ctx, before)
	if err != nil {
		return plan, err
	}

	resolved := e.resolve(file)
	for _, server := range pipelinefile.Servers(file) {
		request := stored[server]
		request.WantsSamples = !resolved.IsCopy() // that prints no plan, and may be able to read its source only once
		stored[server] = request
	}
	forecast := e.forecast(ctx, after, stored, pipelinefile.TargetNames(after.File), &plan)
	forecast.Resolved, forecast.Connectors = resolved, after.Connectors
	e.planObjects(ctx, after, forecast, &plan)
	forecast.Complete(&plan)
	e.planCutover(before, after, forecast, &plan)
	if !exists {
		e.hideProvisionalNames(&plan, after)
	}
	return plan, ctx.Err()
}

// planCutover warns of all that would stop the cutover of a pipeline whose targets have the source's schema.
func (e *editor) planCutover(before, after topics.Pipeline, f control.Forecast, plan *api.PipelinePlan) {
	targets := slices.Concat(e.objectsOf(after).fullTargets(), wholeTargets(after))
	if len(targets) == 0 || len(plan.Problems) > 0 || pipelinefile.KindOf(after.File).Reading != pipelinefile.FromLog {
		return
	}

	var shortfall control.Shortfall
	if before.ID != "" {
		shortfall = control.ShortfallOf(e.describePipeline(before), targets)
	}
	shortfall.Missing, shortfall.WhyUnseen = control.NameLeftOut(*plan), f.WhyUnseen
	for _, obstacle := range shortfall.Obstacles(api.CutoverRequest{}) {
		plan.Warnings = append(plan.Warnings, api.PlanMessage{Message: "a cutover would stop, since " + obstacle})
	}
}

// readAllStored returns the result of readStored for each server of a pipeline.
func (e *editor) readAllStored(ctx context.Context, p topics.Pipeline) (_ map[string]plans.PlanRequest, err error) {
	stored := map[string]plans.PlanRequest{}
	for _, server := range pipelinefile.Servers(p.File) {
		if stored[server], err = e.readStored(ctx, p, server); err != nil {
			return nil, fmt.Errorf("reading what the source of pipeline %s has stored: %w", p.File.Name, err)
		}
	}
	return stored, nil
}

// readStored returns the state with which the task of a pipeline's source would start. The offsets are read first, so that the
// topic has all records that they name.
func (e *editor) readStored(ctx context.Context, p topics.Pipeline, server string) (stored plans.PlanRequest, err error) {
	if p.ID == "" {
		return stored, nil
	}

	source := sourceOn(p.File.Name, server)
	positions, err := e.runtime.Offsets(ctx, source, p.Connectors[source])
	if err != nil {
		return stored, err
	}
	stored.Offsets = map[connectapi.Partition]connectapi.Offset{}
	for _, position := range positions {
		stored.Offsets[position.Partition] = position.Offset
	}

	topic := control.ServerPrefix(p.File.Name, p.ID, server) + streamformat.StateTopicSuffix
	err = e.clients.ReadTopic(ctx, e.admin, topic, kafka.ReadOptions{}, func(r *kgo.Record) error {
		if r != nil { // else a fetch has ended
			stored.Records = append(stored.Records, plans.StoredRecord{Key: slices.Clone(r.Key), Value: slices.Clone(r.Value)})
		}
		return nil
	})
	return stored, err
}

// forecast asks the source for its tables, and then some targets at once. Each plugin that fails adds a problem to the plan.
// A source that the validation has refused is still asked, since its tables help to correct the file.
func (e *editor) forecast(
	ctx context.Context, p topics.Pipeline, stored map[string]plans.PlanRequest, names []string, plan *api.PipelinePlan,
) control.Forecast {
	f := control.Forecast{
		File:    p.File,
		Targets: map[string]map[string]plans.PlannedReplica{},
		Hints:   map[string]control.Hints{},

		OnlyLoads: map[string]string{},
	}
	for target := range p.File.Targets {
		f.OnlyLoads[target] = control.WhyOnlyLoads(p.File, target, p.Connectors, e.herder.Capabilities)
	}
	for _, name := range append(pipelinefile.TargetNames(p.File), pipelinefile.SourceName) {
		f.Hints[name] = control.HintsFor(p, name, e.runtime.Plugins().All())
	}

	isRefused := func(name string) bool {
		return slices.ContainsFunc(plan.Problems, func(problem api.PlanMessage) bool { return problem.Subject == name })
	}
	note := func(name string, err error) {
		if err != nil && !isRefused(name) {
			plan.Problems = append(plan.Problems, api.PlanMessage{Subject: name, Message: f.Hints[name].AddTo(err.Error())})
		}
	}

	sources := e.planSources(ctx, p, stored)
	for _, server := range pipelinefile.Servers(p.File) {
		note(pipelinefile.SourcePart(server), sources.failures[server])
		noteRoundTrip(plan, pipelinefile.SourcePart(server), sources.roundTrips[server])
	}
	note("", control.CheckDatabases(sources.plans))
	f.WhyUnseen = sources.whyUnseen
	if f.Source = control.JoinPlans(p.File, sources.plans); f.Source == nil {
		return f
	}

	names, streams := slices.DeleteFunc(names, isRefused), f.Streams()
	request := plans.Request{Plan: plans.PlanRequest{Streams: streams, Databases: f.Source.Databases}}
	targets, failures := make([]plans.Target, len(names)), make([]error, len(names))

	var asking sync.WaitGroup
	places := make(chan struct{}, maxProcesses)
	for i, name := range names {
		places <- struct{}{}
		asking.Go(func() {
			defer func() { <-places }()
			failures[i] = e.askPlugin(ctx, p, name, func(c reads.Client, hide hider) (err error) {
				targets[i], err = plans.OfTarget.Call(ctx, c, request)
				hide.inReplicas(targets[i].Replicas)
				return err
			})
		})
	}
	asking.Wait()

	for i, name := range names {
		if note(name, failures[i]); failures[i] == nil {
			f.Targets[name] = targets[i].Replicas
			noteRoundTrip(plan, name, targets[i].RoundTrip)
		}
	}
	return f
}

func noteRoundTrip(plan *api.PipelinePlan, name string, roundTrip time.Duration) {
	if roundTrip == 0 {
		return
	}
	if plan.RoundTripMillis == nil {
		plan.RoundTripMillis = map[string]float64{}
	}
	plan.RoundTripMillis[name] = float64(roundTrip.Microseconds()) / 1000
}

// hider removes the secrets of a connector's configuration from an error. A session does that with its own errors, but not with
// the messages within its results, which may quote a server's response or a setting.
type hider func(error) error

func (hide hider) inText(text *string) {
	if *text != "" {
		*text = hide(errors.New(*text)).Error()
	}
}

func (hide hider) inSource(plan *plans.SourcePlan) {
	for i := range plan.Tables {
		hide.inText(&plan.Tables[i].Problem)
	}
	for i := range plan.LeftOut {
		hide.inText(&plan.LeftOut[i].Reason)
	}
	for i := range plan.Warnings {
		hide.inText(&plan.Warnings[i])
	}
}

func (hide hider) inReplicas(replicas map[string]plans.PlannedReplica) {
	for topic, replica := range replicas {
		hide.inText(&replica.Cause)
		hide.inText(&replica.Refusal)
		hide.inText(&replica.WhyUnchecked)
		replicas[topic] = replica
	}
}

// askPlugin is like withSession for a request about a plan.
func (e *editor) askPlugin(ctx context.Context, p topics.Pipeline, name string, ask func(reads.Client, hider) error) error {
	return e.withSession(ctx, p, name, func(c reads.Client, hide hider) error {
		switch err := ask(c, hide); {
		case err == nil:
			return nil
		case errors.Is(err, plans.ErrNoPlan): // it has come in a result
			return hide(err)
		default:
			return fmt.Errorf("its plugin has made no plan: %w", err)
		}
	})
}

// withSession calls do with a session in a plugin process of its own, for a target or for pipelinefile.SourceName.
func (e *editor) withSession(ctx context.Context, p topics.Pipeline, name string, do func(reads.Client, hider) error) error {
	connector := pipelinefile.ConnectorName(p.File.Name, name)
	return e.runtime.withScanner(ctx, connector, p.Connectors[connector], func(scanner connectapi.Scanner) error {
		hide := scanner.(interface{ Hide(error) error }).Hide // all sessions of the runtime have it
		return do(reads.Client{Scanner: scanner}, hide)
	})
}

// hideProvisionalNames puts placeholders into the names that a new pipeline gets only when it is applied, so that nobody
// prepares the database for them.
func (e *editor) hideProvisionalNames(plan *api.PipelinePlan, p topics.Pipeline) {
	const sitePlaceholder = "<site>"
	pairs := []string{p.ID, "<id>"}
	for server := range p.File.Sources {
		pairs = append(pairs, control.ServerID(p.ID, server), "<id>")
	}
	if e.onlyPlans { // a new data directory will have another site
		pairs = append(pairs, control.SiteOf(e.clusterID, e.group), sitePlaceholder)
	}

	replacer := strings.NewReplacer(pairs...)
	hide := func(message *string) {
		if *message = replacer.Replace(*message); strings.Contains(*message, sitePlaceholder) {
			*message += " (penstock sync prints this with the value of " + sitePlaceholder + ", which comes from its data directory)"
		}
	}

	for _, messages := range [][]api.PlanMessage{plan.Problems, plan.Warnings} {
		for i := range messages {
			hide(&messages[i].Message)
		}
	}
	for i := range plan.Tables {
		hide(&plan.Tables[i].Problem)
	}
	for i, change := range plan.SourceChanges {
		plan.SourceChanges[i].Name = replacer.Replace(change.Name)
	}
}
