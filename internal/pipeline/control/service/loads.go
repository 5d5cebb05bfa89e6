package service

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/peer"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/embedding"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/requests"
	cutovercalls "github.com/penstockio/penstock/internal/pipeline/requests/cutovers"
	"github.com/penstockio/penstock/internal/pipeline/requests/erasures"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/worker/topics"
)

// loader lets this worker take part in the loads of all pipelines (package internal/pipeline/load), wherever their tasks run. It starts the
// copiers of a pipeline when its source reports a load, and stops them a while after the last one.
type loader struct {
	*environment
	flows      *flowSet
	recorder   *recorder
	vectors    *embedders
	loadedRows *prometheus.CounterVec

	// lastServers has the server whose copiers were started last, for each pipeline that may have a series in loadedRows.
	// It belongs to followLoads.
	lastServers map[string]string
}

func newLoadedRows() *prometheus.CounterVec {
	return prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "penstock_pipeline_loaded_rows_total",
		Help: "Rows that this worker has read from a pipeline's source for loads, and has written to its targets.",
	}, []string{"pipeline"})
}

// copiersLinger is how long the copiers of a pipeline wait for another load.
const copiersLinger = 5 * time.Second

// The servers of a pipeline take turns on a worker, which bounds its memory and its connections to the targets. A server
// whose copiers have had no range for idleTurn, as when it is down, makes room for one that waits.
const maxLoadingServers, idleTurn = 4, 2 * time.Second

// copiers are those of one server of a pipeline on this worker.
type copiers struct {
	*loader
	pipeline topics.Pipeline
	server   string
	worker   *load.Worker
	stop     context.CancelFunc
	neededAt time.Time
	busyAt   time.Time

	mu        sync.Mutex
	processes map[string]*runtime.SinkReader // for the connectors whose plugins do not run here anyway
}

// followLoads starts and stops copiers until ctx ends.
func (l *loader) followLoads(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()

	all := map[string]*copiers{} // by their source connectors
	for {
		changed, began := l.statuses.Changed(), time.Now()
		interval := 250 * time.Millisecond
		if l.released == nil || wait.IsClosed(l.released) {
			l.updateCopiers(ctx, all, &running)
			if len(all) == 0 && l.lease() == nil { // a new load changes the status of its source
				interval = settledInterval
			}
		}

		wait.Sleep(ctx, 10*time.Since(began)) // with many tables, it must not keep a CPU busy
		select {
		case <-changed:
		case <-time.After(interval):
		case <-ctx.Done():
			return
		}
	}
}

func (l *loader) updateCopiers(ctx context.Context, all map[string]*copiers, running *sync.WaitGroup) {
	version := l.configs.Offset()
	for source, own := range all {
		if p, _ := l.configs.Pipeline(own.pipeline.File.Name); !reflect.DeepEqual(p, own.pipeline) || !own.areNeeded() {
			own.stop()
			delete(all, source)
		}
	}

	for name := range l.lastServers {
		if _, exists := l.configs.Pipeline(name); !exists {
			l.loadedRows.DeleteLabelValues(name)
			delete(l.lastServers, name)
		}
	}

	for _, name := range l.configs.PipelineNames() {
		p, _ := l.configs.Pipeline(name)
		servers := pipelinefile.Servers(p.File)
		next := slices.Index(servers, l.lastServers[name]) + 1
		for _, server := range slices.Concat(servers[next:], servers[:next]) {
			if all[sourceOn(name, server)] != nil || !l.isLoading(p, server) {
				continue
			}
			if !l.makeRoom(all, p) {
				break
			}

			copiersCtx, stop := context.WithCancel(ctx)
			own := &copiers{loader: l, pipeline: p, server: server, stop: stop, neededAt: time.Now(), busyAt: time.Now()}
			own.worker, own.processes = own.newWorker(version), map[string]*runtime.SinkReader{}
			all[sourceOn(name, server)], l.lastServers[name] = own, server
			running.Go(func() { own.run(copiersCtx) })
		}
	}
}

// makeRoom reports whether another server of a pipeline can get copiers. It stops idle ones for that.
func (l *loader) makeRoom(all map[string]*copiers, p topics.Pipeline) bool {
	active := slices.DeleteFunc(sourcesOf(p), func(source string) bool { return all[source] == nil })
	if len(active) < maxLoadingServers {
		return true
	}

	for _, source := range active {
		if own := all[source]; time.Since(own.busyAt) > idleTurn || !l.isLoading(p, own.server) {
			own.stop()
			delete(all, source)
			return true
		}
	}
	return false
}

func (l *loader) isLoading(p topics.Pipeline, server string) bool {
	name := sourceOn(p.File.Name, server)
	if p.IsPaused || p.IsDeleting || !control.LoadsRanges(p.Connectors[name]) || l.lease() != nil {
		return false
	}

	source, _ := l.configs.Get(name)
	return control.IsLoading(l.flows.observeSide(name, source))
}

func (c *copiers) areNeeded() bool {
	if c.worker.HasRanges() {
		c.busyAt = time.Now()
	}
	if time.Since(c.neededAt) > time.Second && c.isLoading(c.pipeline, c.server) {
		c.neededAt = time.Now()
	}
	return time.Since(c.neededAt) < copiersLinger
}

func (c *copiers) newWorker(version int64) *load.Worker {
	name := c.pipeline.File.Name
	source := sourceOn(name, c.server)
	w := &load.Worker{
		ID:        c.workerID,
		Settings:  control.LoadSettings(c.pipeline.File, c.pipeline.Connectors[source], c.backlogLimits),
		Log:       c.log.With("pipeline", name),
		Scheduler: c.callScheduler,
		Fill:      c.vectors.fillerOf(c.pipeline).FillRange,
		CountRows: func(rows int64) {
			c.loadedRows.WithLabelValues(name).Add(float64(rows))
			c.recorder.countLoadedRows(c.pipeline, rows)
		},

		OpenSource: func(ctx context.Context) (connectapi.Scanner, error) { return c.openSession(ctx, source) },
		OpenTarget: func(ctx context.Context, target string) (connectapi.Scanner, error) {
			return c.openSession(ctx, sinkOf(name, target))
		},
	}
	w.Settings.Version, w.Settings.HasSlowOffsets = version, c.hasRemoteState
	return w
}

func (c *copiers) run(ctx context.Context) {
	// A plugin that is not described yet counts as one that can't load ranges, so a restart would turn comparisons into loads.
	c.findPlugins(ctx, c.pipeline, time.Now().Add(pluginPatience))
	control.AllowComparisons(&c.worker.Settings, c.pipeline.File, c.pipeline.Connectors, c.herder.Capabilities)

	c.worker.Run(ctx)
	for process := range maps.Values(c.processes) {
		process.Stop()
	}
}

// openSession begins a session with the plugin of a connector. It starts a process only if the connector has none on this worker.
func (c *copiers) openSession(ctx context.Context, connector string) (_ connectapi.Scanner, err error) {
	config := c.pipeline.Connectors[connector]
	if config == nil {
		return nil, errors.New("this worker does not know it yet")
	}
	if runtime.WritesEvents(config) {
		return c.openEventSession(connector), nil
	}

	// A load may begin a moment before its sink has started. A second process would cost as much memory as the first.
	const startPatience = 3 * time.Second
	for began := time.Now(); ; {
		if runner := c.herder.RunnerOf(connector); runner != nil {
			if session, err := runner.OpenSession(ctx, config); !errors.Is(err, runtime.ErrNoProcess) {
				return session, err
			}
		}
		task, _ := c.statuses.Task(connector, 0)
		if runsElsewhere := task.WorkerID != "" && task.WorkerID != c.workerID; runsElsewhere || time.Since(began) > startPatience {
			break
		}
		if !wait.Sleep(ctx, 10*time.Millisecond) {
			return nil, ctx.Err()
		}
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	process := c.processes[connector]
	if process != nil && (process.HasEnded() || process.HasOldSecrets()) {
		process.Stop()
		process = nil
	}
	if process == nil {
		if process, err = c.runtime.StartSinkReader(ctx, connector, config); err != nil {
			delete(c.processes, connector)
			return nil, err
		}
		c.processes[connector] = process
	}
	return process.OpenScanner(ctx)
}

// callScheduler implements [load.Call].
func (c *copiers) callScheduler(ctx context.Context, request []byte) ([]byte, error) {
	return c.callTask(ctx, c.pipeline, c.server, request)
}

// callTask passes a message to the task of one of a pipeline's servers, on whichever worker that runs.
func (l *loader) callTask(ctx context.Context, p topics.Pipeline, server string, request []byte) ([]byte, error) {
	name := p.File.Name
	workerURL, err := l.findSource(ctx, sourceOn(name, server))
	switch {
	case err != nil:
		return nil, err
	case workerURL == "":
		return l.runtime.callSource(ctx, sourceOn(name, server), request)
	}

	message := peer.LoadMessage{PipelineID: p.ID, Server: server, Message: request}
	return l.peers.CallScheduler(ctx, workerURL, l.herder.Signer(), name, message)
}

// findSource returns the URL of the worker that runs the task of a source, or "" if that is this one.
func (l *loader) findSource(ctx context.Context, source string) (string, error) {
	workerURL, err := l.herder.Owner(ctx, api.TaskID{Connector: source})
	if err != nil || workerURL == "" {
		return "", err
	}

	// Other workers than the leader only get the leader's URL, but the task's status has the address.
	scheme, _, _ := strings.Cut(workerURL, "://")
	if task, _ := l.statuses.Task(source, 0); task.WorkerID != "" && !l.herder.Leads() {
		return scheme + "://" + task.WorkerID, nil
	}
	return workerURL, nil
}

// ServeLoads passes a message from a copier or a cutover on another worker to the source of a pipeline, whose task runs here. It
// passes a request for vectors to the pipeline's embedder.
func (l *loader) ServeLoads(ctx context.Context, name string, signed peer.SignedBody) (result peer.LoadMessage, err error) {
	if err := l.herder.VerifySignature(signed); err != nil {
		return result, err
	}

	var request peer.LoadMessage
	if json.Unmarshal(signed.Body, &request) != nil || !mayComeFromPeer(request.Message) {
		return result, errs.Errorf(errs.Invalid, "The body is not a message about loads")
	}
	p, exists := l.configs.Pipeline(name)
	if !exists || p.ID != request.PipelineID {
		return result, pipelineNotFound(name)
	}

	if connector := runtime.EventConnectorOf(request.Message); p.Connectors[connector] != nil {
		result.Message, err = l.herder.RunnerOf(connector).ServeEvents(request.Message)
	} else if embedding.IsMessage(request.Message) {
		result.Message, err = l.vectors.serve(ctx, p, request.Message)
	} else {
		result.Message, err = l.runtime.callSource(ctx, sourceOn(name, request.Server), request.Message)
	}
	if err != nil {
		return result, errs.Errorf(errs.NotReady, "%v", err)
	}
	return result, nil
}

func mayComeFromPeer(message []byte) bool {
	forSource := []requests.Name{requests.Loads, cutovercalls.ReadActivity.Name, cutovercalls.ReadSequences.Name, erasures.Locate.Name}
	return slices.Contains(forSource, requests.NameOf(message)) || embedding.IsMessage(message) || runtime.EventConnectorOf(message) != ""
}
