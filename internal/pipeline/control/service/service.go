package service

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kadm"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/brokerinfo/topicwatch"
	"github.com/penstockio/penstock/internal/peer"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/embedding"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/providers"
	"github.com/penstockio/penstock/worker/topics"
)

// Herder is what pipelines need of the worker's herder.
type Herder interface {
	Group
	Catalog
	Connectors
}

// Group describes this worker's place in its group.
type Group interface {
	Leads() bool

	// WriteAsLeader calls do while this worker alone may write to the config topic, and has read all of it.
	WriteAsLeader(ctx context.Context, do func(context.Context, *topics.ConfigWriter) error) error

	// Owner returns the URL of the worker that runs a task, or that of the leader. It is "" if the task runs here.
	Owner(ctx context.Context, id api.TaskID) (string, error)

	// RunnerOf returns nil if nothing of a connector runs here. AwaitRunner waits some seconds for that to change.
	RunnerOf(connector string) *runtime.Runner
	AwaitRunner(ctx context.Context, connector string) (*runtime.Runner, error)

	Signer() peer.Signer
	VerifySignature(signed peer.SignedBody) error
}

// Catalog describes connectors and their plugins.
type Catalog interface {
	Capabilities(config map[string]string) *connectapi.Capabilities
	Status(connector string) (api.StateInfo, error)

	// TypeOf returns "source", "sink" or "unknown".
	TypeOf(config map[string]string) string

	// LimitedCaller returns the session of the user who makes a request, or nil if no ACLs apply to it.
	LimitedCaller(ctx context.Context) *access.Session

	// AdviceConfig and ShownTrace return a configuration and the trace of a failure without their secrets.
	AdviceConfig(connector string, config map[string]string) map[string]string
	ShownTrace(name, trace string, connector topics.Connector) string
}

// Connectors checks and changes connectors.
type Connectors interface {
	// ConfigToStore returns a configuration in the form in which the caller may store it in the place of another, which may be nil.
	ConfigToStore(ctx context.Context, given, stored map[string]string) (map[string]string, error)

	// Examine has a plugin validate a configuration.
	Examine(ctx context.Context, config, stored map[string]string) (*runtime.Validation, error)

	CheckUserLimits(user string, configs ...map[string]string) error
	CheckSealed(config map[string]string) error

	// Seal returns a configuration with its secrets sealed, if the group seals secrets.
	Seal(connector string, config map[string]string) map[string]string

	Pause(ctx context.Context, connector string) error
	Resume(ctx context.Context, connector string) error
	Stop(ctx context.Context, connector string) error
	RequestRestart(ctx context.Context, connector string, includeTasks, onlyFailed bool) (api.StateInfo, error)
	AcknowledgeConditions(ctx context.Context, connector, code string) error

	// These are for a connector that is stopped. CleanUp removes what it keeps in another system, such as a replication slot.
	AwaitTasksEnded(ctx context.Context, connector string) error
	EditOffsets(ctx context.Context, edit runtime.OffsetsEdit) error
	CleanUp(ctx context.Context, connector string, config map[string]string) error
	DeleteConnector(ctx context.Context, connector string) error
}

// Config is what a service needs.
type Config struct {
	Herder   Herder
	Info     api.ServerInfo
	WorkerID string
	Group    string
	Log      *slog.Logger

	Configs  *topics.Config
	Statuses *topics.Statuses
	Runtime  *runtime.Runtime
	Admin    *kadm.Client
	Clients  *kafka.Clients
	Peers    *peer.Client
	Secrets  providers.Resolver

	Lease    func() error    // returns nil while this worker may act on its assignment
	Released <-chan struct{} // no table is loaded here until it is closed; may be nil
	Backlog  control.Limits

	OnlyPlans bool   // see worker.Options
	RunsOnce  bool   // see worker.Options
	DataDir   string // may be empty

	HasRemoteState bool // see worker.RemoteState
	ShowsSecrets   bool // rest.secrets.plain
}

// environment is what all parts of a service share.
type environment struct {
	herder           Herder
	workerCtx        context.Context // ends when the worker stops
	workerID         string
	clusterID, group string
	log              *slog.Logger

	configs  *topics.Config
	statuses *topics.Statuses
	runtime  connectorRuntime
	admin    *kadm.Client
	clients  *kafka.Clients
	watcher  topicwatch.Watcher // nil on a Kafka cluster
	peers    *peer.Client
	secrets  providers.Resolver

	lease            func() error
	released         <-chan struct{}
	hasBundledBroker bool
	backlogLimits    control.Limits
	onlyPlans        bool
	runsOnce         bool
	hasRemoteState   bool
	showsSecrets     bool
}

// Service has the exported methods of its parts, which are safe for concurrent use. Only PipelineCollector may be called before
// OpenPipelines.
type Service struct {
	editor
	verifier
	loader
	recorder
	cutovers
	jobRunner
	vectors embedders

	isOpen atomic.Bool
}

// OpenPipelines gives the service what it needs. Work that outlasts a request ends with workerCtx.
func (s *Service) OpenPipelines(workerCtx context.Context, cfg Config) {
	env := &environment{
		herder:    cfg.Herder,
		workerCtx: workerCtx,
		workerID:  cfg.WorkerID,
		clusterID: cfg.Info.KafkaClusterID,
		group:     cfg.Group,
		log:       cfg.Log,

		configs:  cfg.Configs,
		statuses: cfg.Statuses,
		runtime:  processRuntime{cfg.Runtime, cfg.Herder},
		admin:    cfg.Admin,
		clients:  cfg.Clients,
		peers:    cfg.Peers,
		secrets:  cfg.Secrets,

		lease:            cfg.Lease,
		released:         cfg.Released,
		hasBundledBroker: cfg.Info.BundledBroker != "",
		backlogLimits:    cfg.Backlog,
		onlyPlans:        cfg.OnlyPlans,
		runsOnce:         cfg.RunsOnce,
		hasRemoteState:   cfg.HasRemoteState,
		showsSecrets:     cfg.ShowsSecrets,
	}
	if cfg.Clients != nil {
		env.watcher = cfg.Clients.Watcher()
	}
	flows := &flowSet{
		environment: env,
		started:     time.Now().Truncate(time.Millisecond),
		reconcile:   s.reconcile,
		wake:        wait.NewSignal(),
		flows:       map[string]*flow{},
	}

	s.editor = editor{environment: env, flows: flows}
	s.verifier = verifier{environment: env, pipelines: &s.editor, runs: &verifications{byPipeline: map[string][]*verification{}}}
	s.recorder = recorder{environment: env, pipelines: &s.editor, histories: map[string]*history{}}
	s.loader = loader{
		environment: env,
		flows:       flows,
		recorder:    &s.recorder,
		loadedRows:  newLoadedRows(),
		lastServers: map[string]string{},
		vectors:     &s.vectors,
	}
	s.vectors = embedders{
		environment: env,
		loader:      &s.loader,
		verifier:    &s.verifier,
		metrics:     embedding.NewMetrics(),
		dir:         vectorDir(cfg),
		byID:        map[string]*embedder{},
	}
	s.cutovers = cutovers{
		environment: env,
		pipelines:   &s.editor,
		loads:       &s.loader,
		byName:      map[string]*cutover{},
		followers:   map[string]*objectFollower{},
	}
	s.jobRunner = jobRunner{environment: env, verifier: &s.verifier, loads: &s.loader, cancels: map[string]context.CancelFunc{}}
	s.isOpen.Store(true)
}

// RunPipelines works until ctx ends. It returns when the plugin processes that it has started have ended.
func (s *Service) RunPipelines(ctx context.Context) {
	go s.editor.flows.run(ctx) // like a request of a user, a step ends with the worker

	var running sync.WaitGroup
	running.Go(func() { s.followSchedules(ctx) })
	running.Go(func() { s.followJobs(ctx) })
	running.Go(func() { s.followLoads(ctx) })
	running.Go(func() { s.followObjects(ctx) })
	running.Go(func() { s.vectors.run(ctx) })
	running.Go(func() { s.editor.removeUnusedHashes(ctx) })
	running.Go(func() { s.recordHistories(ctx) })
	running.Go(func() { s.editor.flows.storeCaptures(ctx) })
	running.Wait()
}

// PipelineCollector returns the metrics of all pipelines. Only the leader has those of their tables.
func (s *Service) PipelineCollector() prometheus.Collector { return collector{s} }
