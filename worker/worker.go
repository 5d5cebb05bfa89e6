package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/connect-api/httpclient"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/approvals"
	"github.com/penstockio/penstock/internal/brokerinfo/topicwatch"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/eventbus"
	"github.com/penstockio/penstock/internal/peer"
	"github.com/penstockio/penstock/internal/sandbox"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/budget"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/kafka/table"
	"github.com/penstockio/penstock/runtime/providers"
	"github.com/penstockio/penstock/runtime/schemas/registry"
	"github.com/penstockio/penstock/runtime/tracing"
	"github.com/penstockio/penstock/worker/browse"
	"github.com/penstockio/penstock/worker/internal/group"
	"github.com/penstockio/penstock/worker/internal/herder"
)

// connectVersion is the version of Kafka Connect whose REST interface we serve. Clients use features depending on it.
const connectVersion = "4.0.0"

// Options are what a worker gets from the program in which it runs, beside its configuration.
type Options struct {
	WorkerID string // host:port at which this worker is advertised
	Version  string // of Penstock
	Commit   string

	IsHTTPS bool           // other workers call this one with https
	PeerTLS peer.TLSConfig // of calls to other workers; nil: the system's authorities

	Dialer   kafka.Dialer // connects to brokers; nil: over the network
	Log      *slog.Logger
	Registry prometheus.Registerer

	// Access has the users and rules of this process. nil: a store of the worker's own, without an audit log.
	Access *access.Store

	// AccessTopic makes the worker fill Access. nil: somebody else has done that.
	AccessTopic *AccessTopic

	// DataDir is the data directory of the server in which the worker runs, or "". The worker keeps its key there, and lets no
	// connector's reference read it.
	DataDir string

	// RemoteState is set if DataDir is only a cache of an object store.
	RemoteState *RemoteState

	// ProgramDir is the folder of this program, or "". The files penstock-connector-* in it are plugins, too.
	ProgramDir string

	// StartsOnlyNeededPlugins keeps the worker from starting every plugin to learn what it has. The process that has described
	// a plugin then also validates and runs its connector.
	StartsOnlyNeededPlugins bool

	// ExpectedPipeline is about to be applied, so its plugins start while the worker does. It may be nil.
	ExpectedPipeline *api.Pipeline

	// Plugins were started with the same configuration and options, and the worker takes them over. It may be nil.
	Plugins *Plugins

	// BackupDirs hold copies of the data directory, so no reference may read them either.
	BackupDirs []string

	// PrivatePaths are further files and folders of this process, which tenants' connectors can't use. Empty ones are ignored.
	PrivatePaths []string

	// Listeners returns the addresses that this process listens on, to which tenants can't connect. It may be nil.
	Listeners func() []netip.AddrPort

	// BundledBroker is the address of the broker of this process, if the worker uses it. CheckTopicSetting returns an
	// error if that broker would refuse the value.
	BundledBroker     string
	CheckTopicSetting func(name, value string) error

	// TopicWatcher tells which topics of that broker have changed. It may be nil.
	TopicWatcher topicwatch.Watcher

	// IsTopicSettingOnlyStored reports whether that broker accepts a setting without acting on it. It may be nil.
	IsTopicSettingOnlyStored func(name string) bool

	// NodeCheck returns why the node does not work although the worker does, for example because of its
	// broker. It may be nil.
	NodeCheck func() error

	// NewGroupConverters are the keys of the converters for connectors that name none, if the group is new and the worker's
	// configuration names none either. Nil: those of Kafka Connect.
	NewGroupConverters map[string]string

	// AlwaysSeals has secrets sealed with the key in DataDir even while there are no users and another worker lacks that key.
	AlwaysSeals bool

	// PipelinesReleased keeps the tasks of pipelines from starting until it is closed, so that a pipeline can be changed before it
	// runs again. It may be nil.
	PipelinesReleased <-chan struct{}

	// OnlyPlans keeps the worker from running any connector, pipeline or event bus. It is for making the plan of a pipeline on a
	// copy of a data directory, whose work would otherwise be done twice.
	OnlyPlans bool

	// RunsOnce makes a load wait longer for a late target, so that the source is read only once. Set it for a worker that stops
	// when all targets have caught up.
	RunsOnce bool

	// LogLevelRequested is called when somebody asked every worker of the group to change the level of a logger. It
	// may be nil.
	LogLevelRequested func(logger, level string)
}

// RemoteState is what a worker needs to know of a data directory that lasts only in an object store. Such a worker makes no key of
// its own, stores no secret in clear, and keeps nothing that only its disk would have. The functions may be nil.
type RemoteState struct {
	// Keyring is used if secrets.key.file is not set. It may be nil.
	Keyring *providers.Keyring

	// CheckLease returns an error while another process may take the store over. The worker and its plugins then stop writing within
	// two session timeouts.
	CheckLease func() error

	// AwaitUpload returns when the store has all that the broker has acknowledged.
	AwaitUpload func(context.Context) error
}

// Worker is a worker of a worker group. Most calls of the REST interface are answered by its herder.
type Worker struct {
	*herder.Herder

	cfg  Config
	opts Options
	log  *slog.Logger

	plugins      *Plugins
	clients      *kafka.Clients
	secrets      providers.Resolver
	schemas      *registry.Registry
	lastSchemaID *lastSchemaID
	buses        *eventbus.Service

	tenantHosts  *httpclient.Allowlist // nil: any
	sandbox      *sandbox.Policy
	browser      *browse.Browser  // nil until it is ready
	requests     *approvals.Store // nil until it is ready
	tracer       *tracing.Tracer  // set by Run; nil: tracing is off
	groupMetrics *group.Metrics

	accessTable    atomic.Pointer[table.Table] // nil unless the worker follows the topic of users and rules
	hasReadAccess  atomic.Bool
	isAccessDenied atomic.Bool // the cluster does not tell whether that topic exists

	mu      sync.Mutex
	startup string        // what it does at present until it is ready
	member  *group.Member // nil until it is ready
}

// New returns a worker that does nothing until Run is called.
func New(cfg Config, opts Options) (*Worker, error) {
	if opts.Access == nil {
		opts.Access = access.NewStore(access.Config{})
	}
	w := &Worker{
		cfg:     cfg,
		opts:    opts,
		startup: "connecting to the broker at " + fmt.Sprint(cfg.Bootstrap),
	}
	w.log = w.logger("worker")
	w.Herder = herder.New(w.logger("worker.herder"))

	var err error
	if w.secrets, err = newResolver(cfg, opts); err != nil {
		return nil, err
	}
	w.sandbox = &sandbox.Policy{
		Granted:   cfg.TenantGrants,
		DataPaths: slices.Concat(w.secrets.PrivatePaths, opts.PrivatePaths, []string{hashFolder(cfg, opts)}),
		Listeners: opts.Listeners,
	}
	clientConfig := kafka.Config{
		Bootstrap: cfg.Bootstrap,
		ClientID:  cfg.Properties["client.id"],
		Props:     cfg.Properties,
		Dialer:    opts.Dialer,
		Watcher:   opts.TopicWatcher,
		Sandbox:   w.sandbox,
	}
	if w.clients, err = kafka.New(clientConfig, w.logger("kafka")); err != nil {
		return nil, err
	}
	if w.plugins = opts.Plugins; w.plugins == nil {
		if w.plugins, err = newPlugins(cfg, opts); err != nil {
			return nil, err
		}
	}
	w.schemas = registry.New(w.clients, cfg.SchemaTopic, w.logger("schemas"))
	w.lastSchemaID = newLastSchemaID(cfg.SchemaTopic.Name)
	w.schemas.KeepLastIDIn(w.lastSchemaID)

	allowlist, err := httpclient.ParseAllowlist(eventbus.AllowlistKey, cfg.WebhookHosts)
	if err != nil {
		return nil, err
	}
	if w.tenantHosts, err = cfg.tenantAllowlist(); err != nil {
		return nil, err
	}
	w.buses = eventbus.New(eventbus.Config{
		Clients:        w.clients,
		Secrets:        w.secrets,
		Schemas:        w.schemas,
		Allowlist:      allowlist,
		InternalTopics: w.internalTopics(),
		Log:            w.logger("bus"),
		Registry:       opts.Registry,
		AwaitUpload:    w.remoteState().AwaitUpload,
	})

	w.groupMetrics = group.NewMetrics(opts.Registry)
	if opts.Registry != nil {
		opts.Registry.MustRegister(w.Collectors()...)
	}
	return w, nil
}

// RegisterMetrics registers the metrics of a worker's group member and herder, and starts neither. It lets a program list them.
func RegisterMetrics(registry prometheus.Registerer) {
	group.NewMetrics(registry)
	registry.MustRegister(herder.New(slog.New(slog.DiscardHandler)).Collectors()...)
}

// Check returns what a worker, or its tasks, would refuse in a configuration. It starts nothing.
func Check(cfg Config, log *slog.Logger) error {
	_, secretsErr := newResolver(cfg, Options{})
	_, clientsErr := kafka.New(kafka.Config{Bootstrap: cfg.Bootstrap, Props: cfg.Properties}, log)
	_, allowlistErr := httpclient.ParseAllowlist(eventbus.AllowlistKey, cfg.WebhookHosts)
	_, tenantsErr := cfg.tenantAllowlist()
	problems := []error{secretsErr, clientsErr, allowlistErr, tenantsErr}

	for _, key := range slices.Sorted(maps.Keys(cfg.Properties)) {
		client, setting, _ := strings.Cut(key, ".")
		if isOfClient := client == "producer" || client == "consumer" || client == "admin"; !isOfClient || kafka.IsIgnored(key) {
			continue
		}
		if err := kafka.CheckSetting(client, setting, cfg.Properties[key]); err != nil {
			problems = append(problems, fmt.Errorf("invalid value for configuration %s: %w", key, err))
		}
	}
	return errors.Join(problems...)
}

// tenantAllowlist returns the hosts that the connectors of tenants may call, or nil if they may call any.
func (c Config) tenantAllowlist() (*httpclient.Allowlist, error) {
	if len(c.TenantHosts) == 0 {
		return nil, nil
	}
	return httpclient.ParseAllowlist(httpclient.TenantAllowlistKey, c.TenantHosts)
}

// Schemas returns the schema registry.
func (w *Worker) Schemas() *registry.Registry { return w.schemas }

// Buses returns the event buses.
func (w *Worker) Buses() *eventbus.Service { return w.buses }

// logger returns the logger of a part of the worker. The attribute gives it its name, and so its level.
func (w *Worker) logger(name string) *slog.Logger {
	return w.opts.Log.With("logger", name)
}

// Run opens the internal topics, joins the group, and runs what the group assigns to this worker until ctx
// ends. Then it stops everything and leaves the group. It returns an error if the worker could not start.
func (w *Worker) Run(ctx context.Context) error {
	defer w.schemas.Close()
	defer w.plugins.Close()

	var pluginScan sync.WaitGroup
	defer pluginScan.Wait()
	scanCtx, stopScan := context.WithCancel(ctx)
	defer stopScan()
	pluginScan.Go(func() { w.plugins.registry.Run(scanCtx) })
	defer w.renewTokens(ctx)()

	tracer, err := tracing.Start(ctx, tracing.Config{
		WorkerID:     w.opts.WorkerID,
		Version:      w.opts.Version,
		AddsContexts: w.cfg.AddsTraceContexts,
		Log:          w.logger("runtime"),
	})
	if err != nil {
		return err
	}
	defer tracer.Close()
	w.tracer = tracer

	topics, err := w.openTopics(ctx)
	if err != nil {
		if ctx.Err() != nil {
			return nil // it was stopped before it had started
		}
		return err
	}
	defer topics.close()
	if err := w.skipSchemaIDsOfLostHistory(ctx, topics.admin); err != nil && ctx.Err() == nil {
		return err
	}
	w.lastSchemaID.open(topics.offsets)

	stopFollowing, err := w.followAccess(ctx, topics.admin)
	defer stopFollowing()
	if ctx.Err() != nil {
		return nil // it was stopped before it had started
	}
	if err != nil {
		return err
	}

	converters, err := topics.configs.LoadOrRecordConverters(ctx, w.cfg.convertersToRecord(w.opts.NewGroupConverters))
	if ctx.Err() != nil {
		return nil // it was stopped before it had started
	}
	if err != nil {
		return fmt.Errorf("recording the converters of a new group: %w", err)
	}
	defaults, err := w.cfg.withGroupConverters(converters, w.logger("worker"))
	if err != nil {
		return err
	}

	member, err := w.newMember(topics)
	if err != nil {
		return err
	}
	w.plugins.useLeaseOf(member, w.cfg.SessionTimeout)
	rt := w.newRuntime(topics, member, defaults)
	requestTopic := w.cfg.AccessTopic
	requestTopic.Name = w.opts.Access.RequestTopic()
	w.requests = approvals.NewStore(w.clients, requestTopic, w.logger("worker"))
	defer w.requests.Close()
	w.browser = browse.New(browse.Config{
		Clients:        w.clients,
		WorkerGroup:    w.cfg.Group,
		InternalTopics: append(w.internalTopics(), w.opts.Access.Topic(), requestTopic.Name),
		NewReader:      rt.NewReader,
	})
	w.Open(herder.Config{
		Info: api.ServerInfo{
			Version:        connectVersion,
			Commit:         w.opts.Commit,
			KafkaClusterID: topics.clusterID,
			Penstock:       w.opts.Version,
			BundledBroker:  w.opts.BundledBroker,
		},
		WorkerID:     w.opts.WorkerID,
		Group:        w.cfg.Group,
		Configs:      topics.configs,
		Statuses:     topics.statuses,
		Offsets:      topics.offsets,
		Runtime:      rt,
		FencerClient: topics.fencer,
		Admin:        topics.admin,
		Clients:      w.clients,
		Secrets:      w.secrets,
		AlwaysSeals:  w.cfg.KeyFile != "" || w.remoteState().Keyring != nil || w.opts.AlwaysSeals,
		ShowsSecrets: w.cfg.ShowsSecrets,
		UserLimits:   herder.UserLimits{Connectors: w.cfg.MaxUserConnectors, Tasks: w.cfg.MaxUserTasks},
		Signing:      w.cfg.InterWorkerCalls,
		PeerTLS:      w.opts.PeerTLS,
		ExactlyOnce:  w.cfg.ExactlyOnce != Disabled,
		Lease:        member.Lease,
		Rebalance:    member.Rejoin,
		NodeCheck:    w.opts.NodeCheck,
		Buses:        w.buses,

		PipelinesReleased: w.opts.PipelinesReleased,
		OnlyPlans:         w.opts.OnlyPlans,
		RunsOnce:          w.opts.RunsOnce,
		DataDir:           w.opts.DataDir,
		HasRemoteState:    w.opts.RemoteState != nil,
		CheckStateLease:   w.remoteState().CheckLease,
		MaxBacklogBytes:   w.cfg.MaxBacklogBytes,
		MaxBacklogWait:    w.cfg.MaxBacklogWait,
		IsMaxBacklogSet:   w.cfg.Properties["pipeline.backlog.max.bytes"] != "",
		BacklogBudget:     w.cfg.BacklogBudget,
	})
	w.mu.Lock()
	w.member = member
	w.mu.Unlock()

	// The worker leaves the group only after the herder has stopped everything. Otherwise other workers would
	// start connectors and tasks that still run here.
	memberCtx, leaveGroup := context.WithCancel(context.WithoutCancel(ctx))
	defer leaveGroup()
	herderCtx, stopHerder := context.WithCancel(ctx)
	defer stopHerder()
	memberEnded := make(chan error, 1)
	go func() {
		memberEnded <- member.Run(memberCtx)
		stopHerder() // if the membership has ended first, the broker refuses this worker
	}()
	w.Herder.Run(herderCtx)
	leaveGroup()
	return <-memberEnded
}

func (w *Worker) remoteState() *RemoteState { return cmp.Or(w.opts.RemoteState, &RemoteState{}) }

func (w *Worker) newMember(topics *internalTopics) (*group.Member, error) {
	scheme := "http://"
	if w.opts.IsHTTPS {
		scheme = "https://"
	}

	return group.New(group.Config{
		Group:             w.cfg.Group,
		URL:               scheme + w.opts.WorkerID + "/",
		SessionTimeout:    w.cfg.SessionTimeout,
		HeartbeatInterval: w.cfg.HeartbeatInterval,
		RebalanceTimeout:  w.cfg.RebalanceTimeout,
		MaxRebalanceDelay: w.cfg.MaxRebalanceDelay,
		KeyIDs:            w.secrets.Keyring.KeyIDs(),
		CheckStateLease:   w.remoteState().CheckLease,
		View:              herder.NewView(topics.configs, topics.statuses),
		Metrics:           w.groupMetrics,
		BeforeJoin:        w.BeforeJoin,
		OnAssigned:        w.OnAssigned,
		OnLost:            w.OnLost,
	}, w.clients, w.logger("worker.group"))
}

func (w *Worker) newRuntime(topics *internalTopics, member *group.Member, defaults map[string]string) *runtime.Runtime {
	cfg := runtime.Config{
		Group:                w.cfg.Group,
		Defaults:             defaults,
		OffsetCommitInterval: w.cfg.OffsetCommitInterval,
		SessionTimeout:       w.cfg.SessionTimeout,
		DrainTimeout:         w.cfg.DrainTimeout,
		TopicCreation:        w.cfg.TopicCreation,
		ExactlyOnce:          w.cfg.ExactlyOnce == Enabled,
		Overrides:            w.cfg.ClientOverrides,
		HasBundledBroker:     w.opts.BundledBroker != "",
		OwnReplicas:          topics.replicas,
		CheckTopicSetting:    w.opts.CheckTopicSetting,

		IsTopicSettingOnlyStored: w.opts.IsTopicSettingOnlyStored,
		CheckLease:               member.Lease,
		AwaitUpload:              w.remoteState().AwaitUpload,
		Schemas:                  w.schemas,
		Tracer:                   w.tracer,
		UserMemory:               budget.Config{Bytes: w.cfg.MaxUserMemory, Tasks: w.cfg.MaxUserTasks},

		TenantHosts:           w.tenantHosts,
		Sandbox:               w.sandbox,
		NewPreparer:           w.NewPreparer,
		Secrets:               w.secrets,
		SecretRefreshInterval: w.cfg.SecretRefreshInterval,

		InternalTopics:  w.internalTopics(),
		OffsetTopic:     w.cfg.OffsetTopic.Name,
		OpenOffsetTopic: w.openOffsetTopic,
		ReplayNotes:     sourceOffsets{topics.offsets},
	}
	if w.cfg.TopicTracking {
		cfg.TopicTracker = w.Herder
	}
	return runtime.New(cfg, w.plugins.registry, w.clients, sourceOffsets{topics.offsets}, w.logger("runtime"), w.opts.Registry)
}

func (w *Worker) internalTopics() []string {
	return []string{w.cfg.ConfigTopic.Name, w.cfg.OffsetTopic.Name, w.cfg.StatusTopic.Name, w.cfg.SchemaTopic.Name}
}

// Requests returns the changes that users have asked for.
func (w *Worker) Requests() *approvals.Store { return w.requests }

// Browser returns what looks at topics and groups for callers.
func (w *Worker) Browser() *browse.Browser { return w.browser }

// Ready reports whether other methods than Health may be called. It is false until the internal topics have
// been read.
func (w *Worker) Ready() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.member != nil
}

// Health returns nil if the worker works. started is false until it has joined its group for the first time.
func (w *Worker) Health(ctx context.Context) (started bool, err error) {
	w.mu.Lock()
	member, startup := w.member, w.startup
	w.mu.Unlock()
	if member == nil {
		return false, cmp.Or(w.AccessDenial(), fmt.Errorf("Worker is still starting up: %s", startup))
	}

	started, err = w.Herder.Health(ctx)
	if took := member.OverdueRebalance(); err == nil && took > 0 {
		err = fmt.Errorf("group %s has been rebalancing for %v, longer than rebalance.timeout.ms: a member does not respond, "+
			"and until it is removed after its own session timeout, connectors and tasks that are new do not start",
			w.cfg.Group, took.Round(time.Second))
	}
	return started, cmp.Or(err, w.schemas.Problem(), w.accessProblem())
}

// ActiveTopics returns the topics that a connector has used since it was created, or since they were reset.
func (w *Worker) ActiveTopics(connector string) ([]string, error) {
	if !w.cfg.TopicTracking {
		return nil, errTrackingDisabled
	}
	return w.Herder.ActiveTopics(connector), nil
}

// ResetActiveTopics forgets which topics a connector has used.
func (w *Worker) ResetActiveTopics(ctx context.Context, connector string) error {
	if !w.cfg.TopicTracking {
		return errTrackingDisabled
	}
	if !w.cfg.TopicReset {
		return errs.Errorf(errs.Forbidden, "Topic tracking reset is disabled (topic.tracking.allow.reset=false).")
	}
	return w.Herder.ResetActiveTopics(ctx, connector)
}

var errTrackingDisabled = errs.Errorf(errs.Forbidden, "Topic tracking is disabled (topic.tracking.enable=false).")
