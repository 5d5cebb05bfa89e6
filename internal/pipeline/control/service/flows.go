package service

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
	"uuid"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/sink"
	"github.com/penstockio/penstock/worker/topics"
)

// flowSet runs a controller for each source of table streams while this worker leads. A flow is such a source with its sinks:
// those of a pipeline, or connectors that a user has written. Package pipeline makes the decisions.
type flowSet struct {
	*environment
	started   time.Time
	reconcile func(ctx context.Context, pipeline string) error

	wake     wait.Signal // the flows may have changed
	reported reportedTables

	mu    sync.Mutex
	flows map[string]*flow // by source

	// These are protected by mu too.
	budget       int64 // for the waiting changes on the bundled broker, as last measured
	trend        control.Trend
	writeFailure writeFailure
}

// members are the connectors of a flow.
type members struct {
	pipeline string // "" if a user has written them
	source   string
	sinks    []string

	// With several servers, a flow has one of them. The members of the whole pipeline have all, and no source.
	server  string
	servers []string
}

// flow is what the leader remembers of one.
type flow struct {
	stepping wait.Mutex // held from reading the state until its signals are sent

	// These belong to maintain.
	warnedAt   time.Time // of topics that can't be read
	retentions retentions

	// These are protected by flowSet.mu.
	members members
	state   control.State
	pacing  control.Pacing
	lags    control.Lags
	idle    *idleFlow           // nil unless it is idle
	backlog api.PipelineBacklog // on a Kafka cluster
	stop    context.CancelFunc  // nil: its controller does not run yet
}

const (
	controlInterval = 250 * time.Millisecond // at least so often, since delays end without an event
	settledInterval = 2 * time.Second        // counts instead while no delay runs
	signalTimeout   = 20 * time.Second
)

// run starts and stops controllers until ctx ends.
func (s *flowSet) run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()

	var wanted map[string]members
	for offset := int64(-1); ; {
		changed := s.statuses.Changed()
		if now := s.configs.Offset(); !s.herder.Leads() {
			wanted, offset = nil, -1
		} else if now != offset {
			var isComplete bool
			if wanted, isComplete = s.findFlows(); isComplete {
				offset = now
			}
		}
		s.update(ctx, wanted, &running)
		s.reported.forgetDeleted(s.configs)

		select {
		case <-changed:
		case <-s.wake:
		case <-time.After(2 * time.Second):
		case <-ctx.Done():
			return
		}
	}
}

func (s *flowSet) update(ctx context.Context, wanted map[string]members, running *sync.WaitGroup) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for source, f := range s.flows {
		if _, isWanted := wanted[source]; !isWanted && f.stop != nil {
			f.stop()
			delete(s.flows, source)
		}
	}
	for _, m := range wanted {
		f := s.flowLocked(m)
		if f.members = m; f.stop == nil {
			flowCtx, stop := context.WithCancel(ctx)
			f.stop = stop
			running.Go(func() {
				s.awaitSettings(flowCtx, m.pipeline)
				s.control(flowCtx, f)
			})
			running.Go(func() { s.maintain(flowCtx, f) })
		}
	}
}

func (s *flowSet) flowLocked(m members) *flow {
	if s.flows[m.source] == nil {
		lags := control.ResumeLags(s.statuses.Capture(m.source).Until, time.Now())
		s.flows[m.source] = &flow{members: m, stepping: wait.NewMutex(), lags: lags}
	}
	return s.flows[m.source]
}

func (s *flowSet) membersOf(p topics.Pipeline) members {
	m := members{pipeline: p.File.Name, source: sourceOf(p.File.Name), servers: slices.Sorted(maps.Keys(p.File.Sources))}
	for _, target := range pipelinefile.TargetNames(p.File) {
		m.sinks = append(m.sinks, pipelinefile.ConnectorName(p.File.Name, target))
	}
	return m
}

// findFlows returns all flows by their sources. They are not complete while the plugin of a connector is unknown.
func (s *flowSet) findFlows() (flows map[string]members, isComplete bool) {
	flows, isComplete = map[string]members{}, true
	for _, name := range s.configs.PipelineNames() {
		if p, exists := s.configs.Pipeline(name); exists && p.Problem == nil && !p.HasEnded() {
			for _, server := range pipelinefile.Servers(p.File) {
				flows[sourceOn(name, server)] = s.membersOf(p).on(server)
			}
		}
	}

	var written []string
	s.configs.Each(func(name string, config map[string]string, _ int) {
		if runtime.IsReplica(config) {
			written = append(written, name)
		}
	})
	written = slices.DeleteFunc(written, func(name string) bool { return s.configs.PipelineOf(name) != "" })
	slices.Sort(written)

	for _, name := range written {
		source, _ := s.configs.Get(name)
		isComplete = isComplete && s.herder.TypeOf(source.Config) != "unknown"
		prefix := s.herder.Capabilities(source.Config).TopicPrefix(source.Config)
		if prefix == "" {
			continue
		}

		// A sink makes its source load tables. So a user can't attach one to the source of somebody else.
		anyTopic := streamformat.TopicOf(prefix, tablestream.Name{Namespace: "any", Table: "table"})
		flows[name] = members{source: name, sinks: slices.DeleteFunc(slices.Clone(written), func(other string) bool {
			connector, _ := s.configs.Get(other)
			owner := runtime.OwnerOf(connector.Config).User
			return owner != "" && owner != runtime.OwnerOf(source.Config).User || !sink.Guess(connector.Config)(anyTopic)
		})}
	}
	return flows, isComplete
}

// observe returns what the connectors of a flow report now.
func (s *flowSet) observe(m members) control.Flow {
	source, _ := s.configs.Get(m.source)
	f := control.Flow{Prefix: s.herder.Capabilities(source.Config).TopicPrefix(source.Config), Source: s.observeSide(m.source, source)}
	p, _ := s.configs.Pipeline(m.pipeline)
	f.Config, f.RunsOnce = runtime.Fingerprint(source.Config), s.runsOnce
	kind := pipelinefile.KindOf(p.File)
	f.ReadsTopics, f.HasConnector, f.HasServers = kind.ReadsTopics(), kind.HasConnector(), kind.HasServers
	retainedWAL := pipelinefile.ForServer(p.File, m.server).Source.MaxRetainedWAL
	f.MaxRetainedBytes, _ = pipelinefile.ParseRetainedWAL(retainedWAL) // it was checked

	for _, name := range m.sinks {
		connector, _ := s.configs.Get(name)
		side := s.observeSide(name, connector)
		side.Name = cmp.Or(connector.Config[control.TargetKey], strings.TrimPrefix(name, m.pipeline+"."))
		side.Patterns = kafka.SplitList(connector.Config[control.TablesKey])
		side.IsTransactional = connector.Config[streamspec.ConsistencyKey] == streamspec.Transactional
		side.Mode, f.Config = connector.Config[control.ModeKey], f.Config+runtime.Fingerprint(connector.Config)
		isExport := connector.Config[copies.ExportKey] != ""
		if s.herder.Capabilities(connector.Config).AppendsOnly == connectapi.Always && !isExport { // it has that mode without the setting
			side.Mode = "history"
		}
		s.addRefusals(&side, connector.Config)
		f.Targets = append(f.Targets, side)
	}

	if f.HasServers {
		s.focus(&f, m)
	}
	return f
}

// observeSide leaves out the tables of tasks that have ended, or that have an earlier configuration. But a copy of a data
// directory in an object store runs no task, and shows the last reports of the original.
func (s *flowSet) observeSide(name string, connector topics.Connector) control.Side {
	side := control.Side{Connector: name, IsPaused: connector.Target == runtime.TargetPaused || connector.Target == runtime.TargetStopped}
	noteFailure := func(status topics.Status) {
		if status.State == string(runtime.Failed) && side.Failure == "" {
			trace := s.herder.ShownTrace(name, *cmp.Or(status.Trace, new("")), connector)
			side.Failure, _, _ = strings.Cut(cmp.Or(trace, "it has failed"), "\nconnector "+name+", task ")
		}
	}
	status, _ := s.statuses.Connector(name)
	noteFailure(status)

	var current []*topics.TableReport
	var tasks []topics.Status // of those reports
	reports, fingerprint := s.statuses.TableReports(name), runtime.Fingerprint(connector.Config)
	for _, task := range s.statuses.Tasks(name) {
		if task.ID >= len(connector.Tasks) {
			continue
		}
		noteFailure(task.Status)
		isRunning := task.State == string(runtime.Running)
		side.IsRunning = side.IsRunning || isRunning
		side.IsUnreachable = side.IsUnreachable || isRunning && task.WaitsForServer

		report := reports[task.ID]
		if report == nil || report.Config != fingerprint || report.WorkerID != task.WorkerID {
			continue
		}
		isOfKilledProcess := report.WorkerID == s.workerID && report.At.Before(s.started)
		hasEnded := isOfKilledProcess || !isRunning && task.State != string(runtime.Paused)
		if isCopy := s.onlyPlans && s.hasRemoteState; hasEnded && !isCopy {
			continue
		}

		if _, err := report.Tables(); err != nil {
			side.Failure = cmp.Or(side.Failure, err.Error())
			continue
		}
		side.Log, side.ReportedAt, side.Traffic = report.Log, report.At, side.Traffic.Plus(report.Traffic)
		current, tasks = append(current, report), append(tasks, task.Status)
	}

	side.Tables = s.reported.of(name, current)
	for _, task := range tasks {
		addModelWaits(&side, task, connector.Config)
	}
	return side
}

func (s *flowSet) stateOf(source string) control.State {
	s.mu.Lock()
	defer s.mu.Unlock()

	if f := s.flows[source]; f != nil {
		return f.state
	}
	return control.State{}
}

func (s *flowSet) pacingOf(source string) control.Pacing {
	s.mu.Lock()
	defer s.mu.Unlock()

	if f := s.flows[source]; f != nil {
		return f.pacing
	}
	return control.Pacing{}
}

func (s *flowSet) isThrottled(source string) bool { return s.pacingOf(source).IsThrottled }

// awaitSettings waits for a while until the connectors of a pipeline have the settings that their plugins allow. After an
// upgrade, maintain changes those settings. The change restarts the source, which would interrupt a load.
func (s *flowSet) awaitSettings(ctx context.Context, name string) {
	const patience, interval = 10 * time.Second, 20 * time.Millisecond // a plugin may be missing
	for began := time.Now(); time.Since(began) < patience; {
		p, exists := s.configs.Pipeline(name)
		if !exists || p.IsDeleting {
			return
		}

		p.Connectors = s.withLoads(p)
		if isReady := s.knowsPlugins(p) && s.hasConnectors(p); isReady || !wait.Sleep(ctx, interval) {
			return
		}
	}
}

// control sends barriers and loads until ctx ends.
func (s *flowSet) control(ctx context.Context, f *flow) {
	backoff := wait.Backoff{First: time.Second, Max: 30 * time.Second}
	var last control.Flow
	stepUnlessSettled := func(state control.State, flow control.Flow, now time.Time) (control.State, []streamformat.Signal) {
		isUnchanged := state.IsSettled() && flow.HasSameStates(last)
		last = flow
		if isUnchanged {
			return state, nil
		}
		return control.Step(state, flow, now)
	}

	for {
		changed, began := s.statuses.Changed(), time.Now()
		state, err := s.step(ctx, f, stepUnlessSettled)
		if err != nil { // the state is that of an earlier flow
			last = control.Flow{}
		}

		took := time.Since(began)
		pause := max(5*time.Millisecond, min(4*took, time.Second)) // with many tables, it must not keep a CPU busy
		if err == nil {
			backoff.Reset()
		} else if pause = backoff.Next(); ctx.Err() == nil {
			s.log.Warn("sending a signal to the source of a table stream failed, trying again", "error", err, "in", pause)
		}
		if !wait.Sleep(ctx, pause) {
			return
		}

		interval := controlInterval
		if err == nil && state.IsSettled() {
			interval = settledInterval
		}
		select {
		case <-changed:
		case <-time.After(interval + min(20*took, 4*time.Second)):
		case <-ctx.Done():
			return
		}
	}
}

type decision func(control.State, control.Flow, time.Time) (control.State, []streamformat.Signal)

// step carries out a decision about a flow.
func (s *flowSet) step(ctx context.Context, f *flow, decide decision) (control.State, error) {
	if err := f.stepping.Lock(ctx); err != nil {
		return control.State{}, err
	}
	defer f.stepping.Unlock()

	s.mu.Lock()
	m, before := f.members, f.state
	s.mu.Unlock()
	if p, _ := s.configs.Pipeline(m.pipeline); p.IsDeleting || p.HasEnded() { // a signal would create its topic again
		return before, nil
	}

	after, signals := decide(before, s.observe(m), time.Now())
	source, _ := s.configs.Get(m.source)
	if err := s.send(ctx, source.Config, signals...); err != nil {
		return before, err
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	f.state = after
	return after, nil
}

func (s *flowSet) requestBarrier(ctx context.Context, m members) (int64, error) {
	if len(m.servers) > 0 {
		return s.requestBarriers(ctx, m)
	}
	return s.requestBarrierFrom(ctx, m, 0)
}

func (s *flowSet) requestBarrierFrom(ctx context.Context, m members, lowest int64) (int64, error) {
	s.mu.Lock()
	f := s.flowLocked(m)
	s.mu.Unlock()

	state, err := s.step(ctx, f, func(state control.State, flow control.Flow, now time.Time) (control.State, []streamformat.Signal) {
		state.Barrier = max(state.Barrier, lowest-1)
		state, signal := control.Request(state, flow, now)
		return state, []streamformat.Signal{signal}
	})
	return state.Barrier, err
}

// send writes signals for a source, in their order.
func (s *flowSet) send(ctx context.Context, source map[string]string, signals ...streamformat.Signal) error {
	ctx, cancel := context.WithTimeout(ctx, signalTimeout)
	defer cancel()

	for _, signal := range signals {
		record := map[string]any{"id": uuid.New().String(), "type": streamformat.SignalType, "data": signal, "channel": "rest"}
		value, err := json.Marshal(record)
		if err != nil {
			return err
		}
		if err := s.runtime.WriteSignal(ctx, source, value); err != nil {
			return err
		}

		if signal.Action == streamformat.ActionLoad {
			s.log.Info("a load of tables was asked for", "connector", source["name"], "tables", len(signal.Topics),
				"targets", signal.Targets, "reason", signal.Reason)
		}
	}
	return nil
}
