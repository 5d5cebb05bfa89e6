package runtime

import (
	"context"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/connect-api/httpclient"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/sandbox"
	"github.com/penstockio/penstock/runtime/budget"
	"github.com/penstockio/penstock/runtime/deadletter"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/runtime/policy"
	"github.com/penstockio/penstock/runtime/providers"
	"github.com/penstockio/penstock/runtime/schemas/registry"
	"github.com/penstockio/penstock/runtime/sink"
	"github.com/penstockio/penstock/runtime/source"
	"github.com/penstockio/penstock/runtime/tracing"
	"github.com/penstockio/penstock/runtime/traffic"
)

// Config is what all connectors of a worker share.
type Config struct {
	Group    string            // the worker group; transactional ids and the group.instance.id of consumers begin with it
	Defaults map[string]string // the worker's configuration, with converters and restart policy for connectors without

	OffsetCommitInterval time.Duration // offset.flush.interval.ms
	SessionTimeout       time.Duration // session.timeout.ms, also of sinks' consumers
	DrainTimeout         time.Duration // task.shutdown.graceful.timeout.ms

	TopicCreation bool           // topic.creation.enable
	ExactlyOnce   bool           // exactly.once.source.support=enabled
	Overrides     OverridePolicy // which settings of its clients a connector may override

	// HasBundledBroker is set if the worker uses the broker of its own process, which keeps one replica of each topic.
	HasBundledBroker bool

	// OwnReplicas is the number of replicas that the worker's own topics have; 0: it is not known.
	OwnReplicas int16

	// CheckTopicSetting returns an error if the worker's broker would refuse the value. It is nil if that is not known.
	CheckTopicSetting func(name, value string) error

	// IsTopicSettingOnlyStored reports whether the worker's broker accepts a setting without acting on it. It may be nil.
	IsTopicSettingOnlyStored func(name string) bool

	// Secrets resolves references in configurations. Its store also has the rights of connectors; nil: an open one.
	Secrets               providers.Resolver
	SecretRefreshInterval time.Duration // secrets.refresh.interval.ms; 0: never

	// TenantHosts has the hosts that connectors with an owner may call over HTTP. nil: any.
	TenantHosts *httpclient.Allowlist

	// Sandbox keeps connectors with an owner from the worker's own resources. nil: they may use all.
	Sandbox *sandbox.Policy

	// NewPreparer returns what completes the records for a task of a sink that reads table streams. It may be nil.
	NewPreparer func(connector string) sink.Preparer

	// UserMemory bounds what the connectors of each owner take together.
	UserMemory budget.Config

	InternalTopics []string // of the workers, which connectors must not use for other things
	OffsetTopic    string   // offset.storage.topic

	// OpenOffsetTopic opens a connector's own topic of source offsets, and creates it if need be.
	OpenOffsetTopic func(context.Context, OwnOffsetTopic) (OffsetTopic, error)

	ReplayNotes deadletter.Notes

	// Schemas is the worker's schema registry, for converters that name no other one.
	Schemas *registry.Registry

	Tracer *tracing.Tracer // nil: tracing is off

	// TopicTracker learns which topics tasks use. It may be nil.
	TopicTracker TopicTracker

	// CheckLease returns an error while this worker may have lost its place in the group. It may be nil.
	CheckLease func() error

	// AwaitUpload returns when all that the broker has acknowledged would outlast this machine. It may be nil.
	AwaitUpload func(context.Context) error
}

// Runtime runs connectors, and does for users what needs their plugins or their clients. It has the exported methods of its
// parts by embedding. It is safe for concurrent use.
type Runtime struct {
	*environment
	*supervisor
	*validator
	*offsetEditor
	*rebuilder
	*sourceOperator
	*deadLetterOpener
}

// environment turns the configuration of a connector into what it works with on this worker: secrets, permissions, clients,
// converters, an offset store and a plugin process. All parts of a runtime build on it.
type environment struct {
	cfg     Config
	plugins *plugins.Registry
	clients *kafka.Clients
	offsets OffsetTopic
	budgets *budget.Budgets
	log     *slog.Logger

	validated validatedProcesses
}

// supervisor makes the runners of connectors, and holds what they measure.
type supervisor struct {
	*environment

	traffic       traffic.Store
	metrics       *metrics
	sourceMetrics *source.Metrics
	sinkMetrics   *sink.Metrics
	policyMetrics *policy.Metrics

	stopGrace time.Duration // tests set it instead of defaultStopGrace
}

// validator describes and checks configurations. It changes nothing.
type validator struct {
	*environment
	offsetEditor *offsetEditor // for the offsets that an earlier connector has left
}

// offsetEditor reads and changes the offsets of connectors.
type offsetEditor struct{ *environment }

// rebuilder configures the loader of a sink, and has its plugin swap the targets.
type rebuilder struct {
	*environment
	offsetEditor *offsetEditor
}

// sourceOperator acts on a source from outside its tasks: it sends signals, and cleans up at its deletion.
type sourceOperator struct {
	*environment
	offsetEditor *offsetEditor
}

// deadLetterOpener opens the dead letter queues of connectors.
type deadLetterOpener struct{ *environment }

// New returns a runtime that runs nothing yet.
func New(
	cfg Config,
	registry *plugins.Registry,
	clients *kafka.Clients,
	offsets OffsetTopic,
	log *slog.Logger,
	prom prometheus.Registerer,
) *Runtime {
	if cfg.Secrets.Access == nil {
		cfg.Secrets.Access = access.NewStore(access.Config{})
	}

	env := &environment{
		cfg:     cfg,
		plugins: registry,
		clients: clients,
		offsets: offsets,
		budgets: budget.New(cfg.UserMemory, prom),
		log:     log,
	}
	editor := &offsetEditor{env}

	return &Runtime{
		environment: env,
		supervisor: &supervisor{
			environment:   env,
			metrics:       newMetrics(prom),
			sourceMetrics: source.NewMetrics(prom),
			sinkMetrics:   sink.NewMetrics(prom),
			policyMetrics: policy.NewMetrics(prom),
		},
		validator:        &validator{env, editor},
		offsetEditor:     editor,
		rebuilder:        &rebuilder{env, editor},
		sourceOperator:   &sourceOperator{env, editor},
		deadLetterOpener: &deadLetterOpener{env},
	}
}

// Plugins returns the registry of plugins.
func (e *environment) Plugins() *plugins.Registry { return e.plugins }

// connectorLog returns the logger of a connector, whose level can be set on its own.
func (e *environment) connectorLog(connector string) *slog.Logger {
	return e.log.With("logger", "connector."+connector, "connector", connector)
}
