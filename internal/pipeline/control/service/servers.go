package service

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/requests/plans"
	"github.com/penstockio/penstock/internal/pipeline/requests/reads"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/worker/topics"
)

// This file has what concerns all servers of a pipeline. With the key source there is one, whose name is empty.

// sourceOn returns the source connector of one of a pipeline's servers.
func sourceOn(name, server string) string {
	return pipelinefile.ConnectorName(name, pipelinefile.SourcePart(server))
}

func sourcesOf(p topics.Pipeline) (connectors []string) {
	for _, server := range pipelinefile.Servers(p.File) {
		connectors = append(connectors, sourceOn(p.File.Name, server))
	}
	return connectors
}

// on returns the flow of one server.
func (m members) on(server string) members {
	if server != "" {
		m.source, m.server, m.servers = sourceOn(m.pipeline, server), server, nil
	}
	return m
}

// focus completes what was observed of a pipeline with several servers. The flow of one server has only its own tables.
// The whole pipeline has the tables of all, for the requests of users.
func (s *flowSet) focus(f *control.Flow, m members) {
	if m.server != "" {
		for i, target := range f.Targets {
			f.Targets[i].Tables = maps.Clone(target.Tables)
			maps.DeleteFunc(f.Targets[i].Tables, func(topic string, _ connectapi.TableStatus) bool {
				return f.ServerOf(topic) != m.server
			})
		}
	}

	for _, server := range m.servers {
		name := m.on(server).source
		connector, _ := s.configs.Get(name)
		if side := s.observeSide(name, connector); f.Source.Tables == nil {
			f.Source = side
			f.Source.Tables = maps.Clone(side.Tables)
		} else {
			maps.Copy(f.Source.Tables, side.Tables)
		}
	}
}

// requestBarriers sends the same barrier to all servers. It is above each earlier one of any server.
func (s *flowSet) requestBarriers(ctx context.Context, m members) (barrier int64, _ error) {
	observed := s.observe(m)
	for _, server := range m.servers {
		next, _ := control.Request(s.stateOf(m.on(server).source), observed, time.Now())
		barrier = max(barrier, next.Barrier)
	}

	for _, server := range m.servers {
		if _, err := s.requestBarrierFrom(ctx, m.on(server), barrier); err != nil {
			return 0, err
		}
	}
	return barrier, nil
}

// signal sends signals to the servers whose tables they name. One without topics goes to all.
func (s *flowSet) signal(ctx context.Context, p topics.Pipeline, signals ...streamformat.Signal) error {
	flow := control.Flow{HasServers: pipelinefile.HasServers(p.File)}
	for _, server := range pipelinefile.Servers(p.File) {
		isOfOther := func(topic string) bool { return flow.ServerOf(topic) != server }
		for _, signal := range signals {
			own := signal
			own.Topics = slices.DeleteFunc(slices.Clone(own.Topics), isOfOther)
			if len(own.Topics) == 0 && len(signal.Topics) > 0 {
				continue
			}
			if err := s.send(ctx, p.Connectors[sourceOn(p.File.Name, server)], own); err != nil {
				return err
			}
		}
	}
	return nil
}

// describeServers returns what describeServer does, for all servers.
func (e *editor) describeServers(p topics.Pipeline, flow control.Flow) (status api.PipelineStatus) {
	if !flow.HasServers {
		return e.describeServer(p, "", flow)
	}

	for _, server := range pipelinefile.Servers(p.File) {
		ofServer := e.flows.observe(e.flows.membersOf(p).on(server))
		own, written := e.describeServer(p, server, ofServer), e.statuses.ActiveTopics(ofServer.Source.Connector)
		own.Tables = control.WithAbsentTables(ofServer, own, written)
		control.AddServer(&status, server, own)
	}
	slices.SortStableFunc(status.Tables, func(a, b api.PipelineTable) int { return cmp.Compare(a.Name, b.Name) })
	return status
}

// sourcePlans are the responses of a pipeline's servers, by their names.
type sourcePlans struct {
	plans      map[string]*plans.SourcePlan // without those that have failed
	roundTrips map[string]time.Duration
	failures   map[string]error
	whyUnseen  string
	renames    []plans.Renames
}

// planSources asks each server what its task would do with some stored state.
func (e *editor) planSources(ctx context.Context, p topics.Pipeline, stored map[string]plans.PlanRequest) sourcePlans {
	all := sourcePlans{
		plans:      map[string]*plans.SourcePlan{},
		roundTrips: map[string]time.Duration{},
		failures:   map[string]error{},
	}
	var mu sync.Mutex
	var asking sync.WaitGroup
	places := make(chan struct{}, maxProcesses)

	for _, server := range pipelinefile.Servers(p.File) {
		places <- struct{}{}
		asking.Go(func() {
			defer func() { <-places }()
			var source plans.Source
			err := e.askPlugin(ctx, p, pipelinefile.SourcePart(server), func(c reads.Client, hide hider) (err error) {
				source, err = plans.OfSource.Call(ctx, c, plans.Request{Plan: stored[server]})
				hide.inSource(&source.Plan)
				return err
			})

			mu.Lock()
			defer mu.Unlock()
			if all.failures[server] = err; err == nil {
				all.plans[server], all.roundTrips[server] = &source.Plan, source.RoundTrip
			}
			all.whyUnseen = cmp.Or(all.whyUnseen, source.WhyUnseen)
			if len(source.Renames.Streams)+len(source.Renames.Columns) > 0 {
				all.renames = append(all.renames, source.Renames)
			}
		})
	}
	asking.Wait()
	return all
}

// checkDatabases refuses a new address under which a pipeline reads one of its databases again. A server that does not
// respond is left out, since it must not hold up an edit of the others.
func (e *editor) checkDatabases(ctx context.Context, before, after topics.Pipeline) error {
	const patience = 30 * time.Second

	isNew := func(server string) bool {
		return pipelinefile.FindServer(before.File, after.File.Sources[server]) == ""
	}
	if len(after.File.Sources) < 2 || !slices.ContainsFunc(pipelinefile.Servers(after.File), isNew) {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if err := control.CheckDatabases(e.planSources(ctx, after, nil).plans); err != nil {
		return errs.Errorf(errs.Invalid, "%v", err)
	}
	return nil
}

// checkVerifiable returns an error unless the servers of a verification have listed their tables. Otherwise the pipeline
// would be called equal without them.
func (v *verifier) checkVerifiable(p topics.Pipeline, only string) error {
	if _, exists := p.File.Sources[only]; only != "" && !exists {
		return errs.Errorf(errs.Invalid, "Pipeline %s has no server %.100q", p.File.Name, only)
	}

	for server := range p.File.Sources {
		flow := v.pipelines.flows.observe(members{pipeline: p.File.Name}.on(server))
		if server == cmp.Or(only, server) && flow.Source.Tables == nil {
			return errs.Errorf(errs.Invalid, "Server %s has not listed its tables: try again when it runs", server)
		}
	}
	return nil
}

// checkListed returns an error if some patterns could match tables of a server that has not listed them. A request would
// otherwise succeed without that server.
func (e *editor) checkListed(p topics.Pipeline, patterns []string) error {
	for _, server := range slices.Sorted(maps.Keys(p.File.Sources)) {
		mayMatch := func(pattern string) bool {
			_, named := streamspec.CutPartName(pattern)
			return named == "" || named == server
		}
		flow := e.flows.observe(members{pipeline: p.File.Name}.on(server))
		if flow.Source.Tables == nil && slices.ContainsFunc(patterns, mayMatch) {
			return errs.Errorf(errs.Invalid, "Server %s has not listed its tables: try again when it runs, or name the "+
				"parts of other servers as TABLE@SERVER", server)
		}
	}
	return nil
}

// warnOfRemovals returns a warning for each server that an edit removes. Its cleanup runs later and only once, and a server
// is often removed because it is down.
func (e *editor) warnOfRemovals(before, after topics.Pipeline) (warnings []api.PlanMessage) {
	for _, server := range slices.Sorted(maps.Keys(before.File.Sources)) {
		if _, stays := after.File.Sources[server]; stays {
			continue
		}

		message := "the server is removed. Its rows stay in the targets, and its waiting changes are discarded"
		for _, r := range e.resourcesOf(before.Connectors[sourceOn(before.File.Name, server)]) {
			message += fmt.Sprintf(". If it is unreachable, drop the %s %s there yourself", r.Kind, r.Name)
		}
		warnings = append(warnings, api.PlanMessage{Subject: pipelinefile.SourcePart(server), Message: message})
	}
	return warnings
}
