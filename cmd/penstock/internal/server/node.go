package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"os"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/penstockio/penstock/broker"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/internal/access/audit"
	"github.com/penstockio/penstock/internal/installation"
	"github.com/penstockio/penstock/internal/localuser"
	"github.com/penstockio/penstock/rest"
	"github.com/penstockio/penstock/rest/alerts"
	"github.com/penstockio/penstock/rest/logging"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/worker"
)

// node is this process, with the parts of Penstock that it runs.
type node struct {
	settings        *Settings
	shutdownTimeout time.Duration

	log     *slog.Logger
	levels  *logging.Levels
	logRing *logging.Ring
	metrics *prometheus.Registry // parts register theirs through alerts.Registerer
	alerts  *alerts.Monitor

	audit      *audit.Log
	security   broker.Security  // it is also that of a node without a broker
	localUsers *localuser.Guard // nil: everybody is served while there are no users

	broker  *broker.Broker  // nil: the node runs none
	plugins *worker.Plugins // nil unless they have started before the worker

	// restConfig has the listeners, which are opened first. server is nil until it serves them.
	restConfig rest.Config
	server     *rest.Server
}

// newNode returns a node that has read its settings, but has opened no port and written no file.
func newNode(s *Settings, p parts) (*node, error) {
	logRing := &logging.Ring{}
	log, levels, err := newLogger(s.Get("log.level", "info"), s.Get("log.format", "text"), logRing)
	if err != nil {
		return nil, err
	}
	for _, warning := range s.warnings {
		log.Warn(warning)
	}
	for _, problem := range s.findUnknown(KnownKeys()) {
		log.Warn("unknown setting", "key", problem)
	}
	for name, ours := range s.unreadVariables {
		log.Warn("an environment variable of Kafka Connect's is not read", "variable", name, "use", ours)
	}
	for _, problem := range worker.IgnoredKeys(s.values) {
		log.Warn("a key of Kafka Connect's that changes nothing here", "key", problem)
	}
	if err := errors.Join(s.checkProtections(p), s.checkBootstrapServers(p, log)); err != nil {
		return nil, err
	}

	n := &node{
		settings: s,
		log:      log,
		levels:   levels,
		logRing:  logRing,
		metrics:  prometheus.NewRegistry(),
	}
	n.metrics.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	if err := n.openAlerts(); err != nil {
		return nil, err
	}
	if n.shutdownTimeout, err = time.ParseDuration(s.Get("shutdown.timeout", defaultShutdownTimeout)); err != nil {
		return nil, fmt.Errorf("shutdown.timeout: %w", err)
	}
	return n, errors.Join(n.readRESTConfig(), n.openAccess(p))
}

// runNode starts the parts of a node, and waits until ctx ends or one of them fails. Then it stops them: first the REST
// interface, then the worker, then the broker.
func runNode(ctx context.Context, s *Settings, p parts) (err error) {
	if err := client.RefuseStoreURL(s.values["data-dir"]); err != nil {
		return err
	}
	resolved, err := s.resolveReferences()
	if err != nil {
		return err
	}
	defer func() { err = resolved.HideInError(err) }() // removes secrets from the error's text

	n, err := newNode(s, p)
	if err != nil {
		return err
	}
	slog.SetDefault(n.log)
	tuned := p
	tuned.hasSmallRequests = s.Get(rocketMQListenKey, "")+s.Get(nameServerListenKey, "")+
		s.Get(mqttListenKey, "")+s.Get(amqpListenKey, "") != ""
	if s.isForOnePipeline {
		tuneMemory(tuned, smallMemoryLimit)
	} else {
		tuneMemory(tuned, memoryLimit)
	}
	if p.worker {
		relaxTimers()
	}

	releaseStartLock := func() {}
	defer func() {
		err = errors.Join(err, n.close(), n.audit.Close())
		releaseStartLock()
	}()
	if err := n.openListeners(p, rest.Listen); err != nil {
		return err
	}
	if err := n.readRESTSecurity(); err != nil {
		return err
	}
	if p.broker && p.worker {
		defer n.startExpectedPlugins()()
	}
	if p.broker {
		releaseStartLock = n.takeStartLock(ctx)
		if ctx.Err() != nil {
			return nil
		}
		if err := n.startBroker(ctx); err != nil {
			return err
		}
		if err := n.checkOpenListeners(); err != nil {
			return err
		}
		n.restConfig.Warnings = n.broker.Warnings
		n.restConfig.Backups, n.restConfig.ShareGroups = n.broker, n.broker.ShareGroups()
		n.restConfig.Messages, n.restConfig.MQTT = n.broker.Messages(), n.broker.MQTTSessions()
		n.restConfig.Producers = n.broker.Producers()
		n.openSocket()
	}
	defer n.offerToken(ctx)()
	if !s.keepsStartLock {
		releaseStartLock()
	}
	if p.worker {
		return n.runWorker(ctx)
	}
	return n.runMonitor(ctx)
}

// close closes the broker, and the listeners if no server has served them.
func (n *node) close() error {
	if n.server == nil {
		for _, listener := range append(n.restConfig.Listeners, n.restConfig.AdminListeners...) {
			_ = listener.Close()
		}
		if n.restConfig.Socket != nil {
			_ = n.restConfig.Socket.Close()
		}
	}
	if n.broker == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), n.shutdownTimeout)
	defer cancel()
	return n.broker.Close(ctx)
}

func (n *node) startBroker(ctx context.Context) error {
	cfg, err := n.brokerConfig()
	if err != nil {
		return err
	}
	if state := n.settings.remoteState; state != nil {
		cfg.Lease = state.lease
	}
	keys := newAccessKeys(n.settings)
	cfg.OpenAccessKey, n.restConfig.SealAccessKey = keys.open, keys.seal

	if n.broker, err = broker.Open(cfg, n.log.With(logging.NameKey, "broker"), n.alerts.Registerer()); err != nil {
		return err
	}
	return n.broker.Start(ctx)
}

func (n *node) brokerConfig() (broker.Config, error) {
	listeners, err := broker.ParseListeners(n.settings.Get("broker.listeners", defaultBrokerListeners))
	if err != nil {
		return broker.Config{}, fmt.Errorf("broker.listeners: %w", err)
	}
	var advertised []broker.Listener
	if list := n.settings.Get("broker.advertised.listeners", ""); list != "" {
		if advertised, err = broker.ParseListeners(list); err != nil {
			return broker.Config{}, fmt.Errorf("broker.advertised.listeners: %w", err)
		}
	}
	if n.settings.lacksBrokerListener {
		listeners, advertised = nil, nil
	}
	brokerSettings := n.settings.withPrefix("broker.")
	delete(brokerSettings, "listeners")
	delete(brokerSettings, "advertised.listeners")
	delete(brokerSettings, "backup.dirs")
	delete(brokerSettings, "rocketmq.listen")
	delete(brokerSettings, "namesrv.listen")
	delete(brokerSettings, "mqtt.listen")
	delete(brokerSettings, "amqp.listen")

	return broker.Config{
		DataDir:             n.settings.Get("data-dir", DefaultDataDir),
		Listeners:           listeners,
		AdvertisedListeners: advertised,
		RocketMQListen:      n.settings.Get(rocketMQListenKey, ""),
		NameServerListen:    n.settings.Get(nameServerListenKey, ""),
		MQTTListen:          n.settings.Get(mqttListenKey, ""),
		AMQPListen:          n.settings.Get(amqpListenKey, ""),
		Settings:            brokerSettings,
		Security:            n.security,
		IsSmall:             n.settings.isLocal,
		BackupDirs:          kafka.SplitList(n.settings.values["broker.backup.dirs"]),
	}, nil
}

// runMonitor waits until ctx ends. Meanwhile it serves the health and the metrics of the broker, if a listener is
// configured for that, and its users and rules on the local socket.
func (n *node) runMonitor(ctx context.Context) error {
	n.notifyReady()
	defer n.startAlerts(ctx, n.broker.AdvertisedAddr())()
	if len(n.restConfig.Listeners) == 0 && n.restConfig.Socket == nil {
		<-ctx.Done()
		return nil
	}

	n.server = rest.NewMonitor(n.restConfig, n.broker.Health)
	serverEnded := make(chan error, 1)
	go func() { serverEnded <- n.server.Serve() }()
	if len(n.restConfig.Listeners) > 0 {
		n.log.Info("health and metrics are served", "address", n.restAddress())
	}

	select {
	case err := <-serverEnded:
		return err
	case <-ctx.Done():
		return n.stopServer()
	}
}

// runWorker runs a worker with its REST interface until ctx ends.
func (n *node) runWorker(ctx context.Context) error {
	n.restConfig.WorkerID = localWorkerID
	if !n.settings.lacksRESTListener {
		advertised, err := n.advertisedListener()
		if err != nil {
			return err
		}
		n.restConfig.WorkerID = advertisedAddress(n.settings.values, advertised.Addr())
		n.restConfig.IsAdvertisedHTTPS = rest.IsHTTPS(advertised)
	}

	w, err := n.newWorker()
	if err != nil {
		return err
	}
	n.restConfig.Schemas = w.Schemas()
	n.restConfig.Requests = w.Requests
	n.restConfig.Security.KnowsAccess, n.restConfig.Security.AccessDenial = w.KnowsAccess, w.AccessDenial
	n.restConfig.Alerts = rest.Alerts{Monitor: n.alerts, Workers: w.BusyWorkers}
	defer n.startAlerts(ctx, n.restConfig.WorkerID)()
	n.server = rest.New(n.restConfig, w)
	serverEnded := make(chan error, 1)
	go func() { serverEnded <- n.server.Serve() }()
	n.log.Info("REST interface is listening",
		"address", n.restAddress(), "plugin.path", n.settings.values["plugin.path"])
	n.notifyReady()
	n.settings.probes.noteRunning(probedState{health: w.Health, metrics: n.metrics}, n.settings.pipelinesReleased)
	if n.settings.onStarted != nil {
		n.settings.onStarted(w, n.broker)
	}

	// The worker runs on until the REST interface has stopped, so that calls in progress are answered.
	workerCtx, stopWorker := context.WithCancel(context.WithoutCancel(ctx))
	defer stopWorker()
	workerEnded := make(chan error, 1)
	go func() { workerEnded <- w.Run(workerCtx) }()

	var serverErr error
	select {
	case err := <-workerEnded:
		return errors.Join(err, n.stopServer())
	case serverErr = <-serverEnded:
	case <-ctx.Done():
		n.log.Info("stopping: tasks finish what they have begun, and offsets are committed", "timeout", n.shutdownTimeout)
		serverErr = n.stopServer()
	}

	stopWorker()
	select {
	case err := <-workerEnded:
		return errors.Join(serverErr, err)
	case <-time.After(n.shutdownTimeout):
		return errors.Join(serverErr, fmt.Errorf(
			"the worker did not stop within %v; what was not committed is done again after the next start", n.shutdownTimeout))
	}
}

// startExpectedPlugins starts the plugins of the pipeline that the command will apply, so that they get ready while the broker
// waits for its disk. After an error it leaves that to the worker, which reports the error.
func (n *node) startExpectedPlugins() (stop func()) {
	if n.settings.expectedPipeline == nil {
		return func() {}
	}

	properties := maps.Clone(n.settings.values)
	properties["plugin.path"] = n.settings.pluginPath()
	options := n.workerOptions()
	options.DataDir = n.settings.Get("data-dir", DefaultDataDir)

	cfg, err := worker.ParseConfig(properties)
	if err == nil {
		n.plugins, err = worker.StartPlugins(cfg, options)
	}
	if err != nil {
		return func() {}
	}
	return n.plugins.Close
}

// workerOptions returns the options that do not depend on the broker.
func (n *node) workerOptions() worker.Options {
	build := installation.This()
	options := worker.Options{
		WorkerID:          n.restConfig.WorkerID,
		IsHTTPS:           n.restConfig.IsAdvertisedHTTPS,
		PeerTLS:           n.restConfig.PeerTLS,
		Access:            n.security.Access,
		PrivatePaths:      n.settings.privatePaths(),
		Version:           build.Version,
		Commit:            build.Commit,
		Log:               n.log,
		Registry:          n.alerts.Registerer(),
		LogLevelRequested: n.logLevelRequested,
		PipelinesReleased: n.settings.pipelinesReleased,
		ExpectedPipeline:  n.settings.expectedPipeline,
		Plugins:           n.plugins,
		OnlyPlans:         n.settings.onlyPlans,
		RunsOnce:          n.settings.runsOnce,
		AlwaysSeals:       n.settings.isForOnePipeline, // the directory of a server may have other workers, which lack its key,
	}
	options.StartsOnlyNeededPlugins = n.settings.isForOnePipeline
	if n.settings.origins["plugin.path"] != flagOrigin {
		options.ProgramDir = installation.ProgramDir()
	}
	return options
}

func (n *node) newWorker() (*worker.Worker, error) {
	properties, options := n.settings.values, n.workerOptions()
	properties["plugin.path"] = n.settings.pluginPath()
	options.Listeners = n.listenerAddresses
	if n.broker != nil {
		properties["bootstrap.servers"] = n.broker.AdvertisedAddr()
		useOneReplica(properties)
		options.BundledBroker = n.broker.AdvertisedAddr()
		options.CheckTopicSetting, options.IsTopicSettingOnlyStored = topic.CheckSetting, topic.IsOnlyStored
		options.Dialer, options.TopicWatcher = n.dialBroker, n.broker.TopicWatcher()
		options.NodeCheck = n.broker.Health
		options.DataDir = n.settings.Get("data-dir", DefaultDataDir)
		options.BackupDirs = kafka.SplitList(properties["broker.backup.dirs"])
		if folder := broker.TierFolder(properties["broker."+broker.TierURL]); folder != "" {
			options.BackupDirs = append(options.BackupDirs, folder) // connectors must not reach it either
		}
		if state := n.settings.remoteState; state != nil {
			options.RemoteState = state.forWorker(n.broker)
		}
		n.remindOfKey()
		options.NewGroupConverters = newGroupConverters()
	} else {
		options.AccessTopic = n.accessTopic()
	}

	cfg, err := worker.ParseConfig(properties)
	if err != nil {
		return nil, err
	}
	return worker.New(cfg, options)
}

// newGroupConverters returns the converters for connectors that name none. Records are plain JSON, which every tool shows,
// with the id of their schema in a header, by which sinks know the types. A table may change in any way.
//
// A worker over a Kafka cluster has Kafka Connect's defaults: the cluster may have a schema registry of its own.
func newGroupConverters() map[string]string {
	converters := map[string]string{}
	for _, kind := range []string{"key", "value"} {
		key := kind + ".converter"
		converters[key] = "io.confluent.connect.json.JsonSchemaConverter"
		converters[key+"."+kind+".schema.id.serializer"] = "io.confluent.kafka.serializers.schema.id.HeaderSchemaIdSerializer"
		converters[key+".decimal.format"] = "NUMERIC"
		converters[key+".auto.register.incompatible.schemas"] = "true"
	}
	return converters
}

// dialBroker connects to the broker of this node in memory, and to all others over the network.
func (n *node) dialBroker(ctx context.Context, network, address string) (net.Conn, error) {
	if address == n.broker.AdvertisedAddr() {
		return n.broker.Dial(ctx, "worker")
	}
	var dialer net.Dialer
	return dialer.DialContext(ctx, network, address)
}

// useOneReplica gives the internal topics one replica, unless the user has chosen a number. The broker of this node has
// no others to replicate them to.
func useOneReplica(properties map[string]string) {
	for _, topic := range []string{"config", "offset", "status", "schema"} {
		key := topic + ".storage.replication.factor"
		if properties[key] == "" {
			properties[key] = "1"
		}
	}
}

func (n *node) stopServer() error {
	ctx, cancel := context.WithTimeout(context.Background(), min(n.shutdownTimeout, 5*time.Second))
	defer cancel()
	return n.server.Shutdown(ctx)
}

func (n *node) restAddress() string {
	if len(n.restConfig.Listeners) == 0 {
		return "only the local socket"
	}
	return protocolOf(n.restConfig.Listeners[0]) + "://" + n.restConfig.Listeners[0].Addr().String()
}

// pluginPath returns the folders in which the worker looks for plugins, comma separated.
func (s *Settings) pluginPath() string {
	if s.origins["plugin.path"] == flagOrigin {
		return s.values["plugin.path"]
	}
	// A plugin.path from Kafka Connect has none of our plugins.
	return strings.Join(append(kafka.SplitList(s.values["plugin.path"]), installation.PluginDir()), ",")
}

// advertisedAddress returns the host:port at which other workers reach this one. It is also the worker_id in states.
func advertisedAddress(properties map[string]string, listener net.Addr) string {
	host, port, err := net.SplitHostPort(listener.String())
	if err != nil {
		return listener.String()
	}
	if configured := properties["rest.advertised.host.name"]; configured != "" {
		host = configured
	}
	if configured := properties["rest.advertised.port"]; configured != "" && configured != "0" {
		port = configured
	}

	ip := net.ParseIP(host)
	isEveryInterface := host == "" || ip != nil && ip.IsUnspecified()
	if isEveryInterface {
		if name, err := os.Hostname(); err == nil {
			host = strings.ToLower(name)
		}
	}
	return net.JoinHostPort(host, port)
}
