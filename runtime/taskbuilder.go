package runtime

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/pipeline/spec/pollspec"
	"github.com/penstockio/penstock/internal/pipeline/spec/topicspec"
	"github.com/penstockio/penstock/runtime/budget"
	"github.com/penstockio/penstock/runtime/convert"
	"github.com/penstockio/penstock/runtime/deadletter"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/runtime/policy"
	"github.com/penstockio/penstock/runtime/sink"
	"github.com/penstockio/penstock/runtime/source"
	"github.com/penstockio/penstock/runtime/transform"
)

// runningTask is what *source.Task and *sink.Task have in common.
type runningTask interface {
	observable
	TableReports() <-chan struct{}
	Run(ctx context.Context) error
}

// taskBuilder makes the source or sink task that does a task's work, with all that it needs: transforms, converters and
// Kafka clients.
type taskBuilder struct {
	rt              *supervisor
	connector       string
	task            *task
	connectorConfig map[string]string // with references resolved
	taskConfig      map[string]string // with references resolved
	rights          *connectorRights
	account         *budget.Account
	log             *slog.Logger
	hideSecrets     func(string) string
	awaitConditions func() // returns when the task's new conditions are reported

	transforms  *transform.Chain
	converters  converters
	errorPolicy *policy.Policy
	topicGroups topicGroups // of a source

	cleanups []func()
}

// close frees what open made, in reverse order.
func (b *taskBuilder) close() {
	for i := len(b.cleanups) - 1; i >= 0; i-- {
		b.cleanups[i]()
	}
}

func (b *taskBuilder) onClose(cleanup func()) { b.cleanups = append(b.cleanups, cleanup) }

// taskLabel is the task's number in metrics.
func (b *taskBuilder) taskLabel() string { return strconv.Itoa(b.task.id) }

// clients returns what makes all Kafka clients of the task. They are charged to its account.
func (b *taskBuilder) clients() *kafka.Clients {
	return b.rt.clientsFor(b.connectorConfig).ChargedTo(b.account)
}

// clientRole names a client of the task, in the form that Kafka Connect uses for client ids.
func (b *taskBuilder) clientRole(kind string) string {
	return fmt.Sprintf("%s-%s-%d", kind, b.connector, b.task.id)
}

// open opens the task in its plugin.
func (b *taskBuilder) open(ctx context.Context) (runningTask, error) {
	if err := b.account.TakeTurn(ctx); err != nil {
		return nil, err
	}
	err := b.readConfig()
	b.account.EndTurn()
	if err != nil {
		return nil, &permanentError{err}
	}

	b.errorPolicy = policy.New(b.connectorConfig, b.log, b.rt.policyMetrics, b.connector, b.taskLabel())
	b.errorPolicy.HideSecrets = b.hideSecrets
	b.onClose(b.errorPolicy.FlushLog)
	b.onClose(func() { b.rt.policyMetrics.Forget(b.connector, b.taskLabel()) })

	ctx = b.rt.withShape(ctx, b.connectorConfig, b.transforms.Shape())
	if b.task.class.Sink && WritesEvents(b.connectorConfig) {
		return b.openEvents(ctx)
	}
	if b.task.class.Sink {
		return b.openSink(ctx)
	}
	if topicspec.IsSet(b.connectorConfig) {
		return b.openTopics(ctx)
	}
	return b.openSource(ctx)
}

// readConfig reads what needs nothing but the configuration. It was validated, but perhaps with other settings of the
// worker.
func (b *taskBuilder) readConfig() (err error) {
	if err := b.rt.checkAllowed(b.connectorConfig); err != nil {
		return err
	}
	if b.transforms, err = transform.NewCharged(b.connectorConfig, b.account); err != nil {
		return err
	}
	b.transforms.SetLogger(b.log)
	if b.task.class.Sink {
		b.transforms.ExpectTopics(b.knownTopics(), nil)
		b.transforms.IgnoreKeysOf(appendedTopics(b.task.class, b.connectorConfig))
	} else {
		b.transforms.ExpectTopics(nil, b.knownTopics())
	}

	options := b.rt.converterOptions(b.rights, b.account)
	b.converters, err = newConverters(b.connectorConfig, b.rt.defaultConverters(b.task.class), options)
	return err
}

// knownTopics returns the topics that the connector names, or has used before.
func (b *taskBuilder) knownTopics() []string {
	topics := kafka.SplitList(b.connectorConfig["topics"])
	if tracker := b.rt.cfg.TopicTracker; tracker != nil {
		topics = append(topics, tracker.ActiveTopics(b.connector)...)
	}
	return topics
}

func (b *taskBuilder) openSource(ctx context.Context) (runningTask, error) {
	overrides := kafka.Overrides(b.connectorConfig, "producer")
	clients := b.clients()
	limits, err := clients.BatchLimits(overrides)
	if err != nil {
		return nil, err
	}

	isCompressionSet := clients.ProducerSetting("compression.type", overrides) != ""
	if convert.RepeatsSchemas(b.converters.value) && !isCompressionSet {
		overrides["compression.type"] = "lz4" // finds the repeated schemas, for which the default, Snappy, is not thorough enough
	}
	if IsReplica(b.connectorConfig) && clients.ProducerSetting("linger.ms", overrides) == "" {
		overrides["linger.ms"] = "1" // the plugin has already gathered the changes
	}
	plainOverrides := maps.Clone(overrides)
	newProducer := func() (*kgo.Client, error) {
		return clients.Producer(b.clientRole("connector-producer"), plainOverrides, limits.Option())
	}
	producer, err := newProducer()
	if err != nil {
		return nil, err
	}
	b.onClose(producer.Close)

	timeout, err := b.rt.transactionTimeout(b.connectorConfig)
	if err != nil {
		return nil, &permanentError{err}
	}
	overrides[kafka.TransactionTimeoutKey] = strconv.FormatInt(timeout.Milliseconds(), 10)
	transactionalID := b.rt.taskIDPrefix(b.connector) + b.taskLabel()
	transactional, err := clients.TransactionalProducer(
		b.clientRole("connector-positions"), overrides, transactionalID, limits.Option())
	if err != nil {
		return nil, err
	}
	b.onClose(transactional.Close)

	topics, err := b.newSourceTopics(producer)
	if err != nil {
		return nil, err
	}

	if err := deadletter.EnsureTopic(ctx, b.connectorConfig, clients); err != nil {
		return nil, err
	}
	offsetStore, err := b.rt.openOffsetStore(ctx, b.connector, b.connectorConfig, b.account)
	if err != nil {
		return nil, err
	}
	b.onClose(offsetStore.close)

	b.onClose(func() { b.rt.sourceMetrics.Forget(b.connector, b.taskLabel()) })
	trackTopic := b.rt.trackTopics(b.connector, b.task.id)
	polls := pollspec.IsSet(b.taskConfig) // its loads wait for an offset, and a crash repeats the rows after the last one
	task, err := source.Open(ctx, source.Config{
		Connector:  b.connector,
		Task:       b.task.id,
		Class:      b.task.class.Name,
		TaskConfig: b.taskConfig,
		Process:    b.task.process,
		Pause:      b.task.pause,
		Account:    b.account,

		Producer:              producer,
		TransactionalProducer: transactional,
		NewProducer:           newProducer,
		BatchLimits:           limits,
		Topics:                topics,

		Pipeline:        b.converters.after(b.transforms),
		ErrorPolicy:     b.errorPolicy,
		DeadLetterTopic: deadletter.TopicOf(b.connectorConfig),

		OffsetStore:    offsetStore,
		CommitInterval: b.rt.cfg.OffsetCommitInterval,
		IsHurried:      func() bool { return polls || b.task.isHurried() },
		ExactlyOnce:    b.rt.exactlyOnce(b.connectorConfig),
		CheckLease:     b.rt.cfg.CheckLease,
		AwaitUpload:    b.rt.cfg.AwaitUpload,
		DrainTimeout:   b.rt.drainTimeout,
		OnTopicUsed:    func(topic string) { trackTopic(topic, [16]byte{}, 0) },

		Metrics: b.rt.sourceMetrics.Task(b.connector, b.taskLabel()),
		Trace:   b.rt.cfg.Tracer.Source(b.connector, b.task.id),
		Log:     b.log,
	})
	if err != nil {
		return nil, err
	}
	return task, nil
}

// newSourceTopics returns what creates and reads the topics of a source task. Topics are created through the task's
// producer, unless the connector has overrides for admin clients.
func (b *taskBuilder) newSourceTopics(producer *kgo.Client) (*sourceTopics, error) {
	groups, err := b.rt.topicGroups(b.connectorConfig)
	if err != nil {
		return nil, err
	}
	deadline := time.Now().Add(maxGroupMatchingTime)
	for _, topic := range b.knownTopics() {
		_, _ = groups.specOf(topic, deadline) // so that a group of earlier topics does not count as unused
	}
	b.topicGroups = groups

	creator := kadm.NewClient(producer)
	if overrides := kafka.Overrides(b.connectorConfig, "admin"); len(overrides) > 0 {
		creator, err = b.clients().Admin(b.clientRole("connector-adminclient"), overrides)
		if err != nil {
			return nil, err
		}
		b.onClose(creator.Close)
	}

	return &sourceTopics{
		groups:   groups,
		rights:   b.rights,
		clients:  b.clients().OfProducers(kafka.Overrides(b.connectorConfig, "producer")),
		producer: producer,
		creator:  creator,

		replication: b.rt.ReplicationOf(b.connectorConfig),
	}, nil
}

func (b *taskBuilder) openSink(ctx context.Context) (runningTask, error) {
	screen, err := b.newScreen()
	if err != nil {
		return nil, err
	}

	clients := b.clients()
	deadLetterQueue, err := sink.OpenDeadLetterQueue(ctx, b.connectorConfig, clients, b.connector, b.task.id)
	if err != nil {
		return nil, err
	}
	b.onClose(deadLetterQueue.Close)

	var beforeCommit func()
	if followsEvents(b.connectorConfig) { // its offsets let the barriers of its target pass
		beforeCommit = b.awaitConditions
	}

	b.onClose(func() { b.rt.sinkMetrics.Forget(b.connector, b.taskLabel()) })
	task, err := sink.Open(ctx, sink.Config{
		Connector:  b.connector,
		Task:       b.task.id,
		Class:      b.task.class.Name,
		TaskConfig: withUnfitValuesMode(b.taskConfig, b.connectorConfig),
		Process:    b.task.process,
		Pause:      b.task.pause,
		Account:    b.account,

		Clients:           clients,
		ConsumerOverrides: consumerOverrides(b.connectorConfig),
		ExpectsNewTopics:  IsReplica(b.connectorConfig) || followsEvents(b.connectorConfig),
		NoticesGaps:       noticesGaps(b.task.class, b.connectorConfig),
		Group:             b.rt.consumerGroup(b.connector, b.connectorConfig),
		InstanceID:        b.rt.taskIDPrefix(b.connector) + b.taskLabel(),
		SessionTimeout:    b.rt.cfg.SessionTimeout,

		MayRead:  b.rights.mayRead,
		Preparer: b.rt.preparerFor(b.connector, b.connectorConfig),
		Screen:   screen,

		Removals:    removalPolicy(b.task.class, b.connectorConfig, b.transforms.Shape()),
		KnownTopics: b.knownTopics,

		Transforms:      b.transforms,
		KeyConverter:    b.converters.key,
		ValueConverter:  b.converters.value,
		HeaderConverter: b.converters.header,
		ErrorPolicy:     b.errorPolicy,
		DeadLetterQueue: deadLetterQueue,

		CommitInterval: b.rt.commitIntervalOf(b.connectorConfig),
		StoresOffsets:  IsReplica(b.connectorConfig),
		CommitsSeldom:  commitsSeldom(b.task.class, b.connectorConfig),
		BeforeCommit:   beforeCommit,
		DrainTimeout:   b.rt.drainTimeout,
		OnTopicUsed:    b.rt.trackTopics(b.connector, b.task.id),
		OrdersByOffset: ordersByOffset(b.task.class, b.connectorConfig),

		Metrics: b.rt.sinkMetrics.Task(b.connector, b.taskLabel()),
		Trace:   b.rt.cfg.Tracer.Sink(b.connector, b.task.id, b.rt.consumerGroup(b.connector, b.connectorConfig)),
		Log:     b.log,
	})
	if err != nil {
		return nil, err
	}
	return task, nil
}

const consumerGroupKey = "consumer.override.group.id"

func (e *environment) consumerGroup(connector string, cfg map[string]string) string {
	return cmp.Or(strings.TrimSpace(cmp.Or(cfg[consumerGroupKey], e.cfg.Defaults["consumer.group.id"])), "connect-"+connector)
}

// converters are those of one connector.
type converters struct {
	key    convert.Converter
	value  convert.Converter
	header convert.HeaderConverter
}

// after returns the pipeline of a source, in which the converters follow transforms.
func (c converters) after(transforms *transform.Chain) source.Pipeline {
	return source.Pipeline{
		Transforms:      transforms,
		KeyConverter:    c.key,
		ValueConverter:  c.value,
		HeaderConverter: c.header,
	}
}

// defaultConverters returns the settings of the converters that a connector of a class does not name. The class may be nil.
func (e *environment) defaultConverters(class *plugins.ConnectorClass) map[string]string {
	if class == nil || class.Capabilities == nil || !class.Capabilities.SendsBytes {
		return e.cfg.Defaults
	}

	const bytes = "org.apache.kafka.connect.converters.ByteArrayConverter"
	return map[string]string{"key.converter": bytes, "value.converter": bytes, "header.converter": bytes}
}

// newConverters returns the converters that a connector's configuration names, and the worker's where it names none.
// The error holds everything that is wrong.
func newConverters(connector, worker map[string]string, options convert.Options) (converters, error) {
	var problems []error
	addProblem := func(key string, err error) {
		if err != nil {
			problems = append(problems, fmt.Errorf("%s: %w", key, err))
		}
	}

	optionsOf := func(key string) convert.Options {
		own := options
		if connector[key] == "" { // the operator has chosen the registry of the worker's converter
			own.Allowlist = nil
		}
		return own
	}

	class, config := converterConfig(connector, worker, "key.converter")
	key, err := convert.New(class, optionsOf("key.converter").Of(convert.Key), config)
	addProblem("key.converter", err)

	class, config = converterConfig(connector, worker, "value.converter")
	if unpacksPayload(connector) {
		config["envelopes.pass"] = "true"
	}
	value, err := convert.New(class, optionsOf("value.converter").Of(convert.Value), config)
	addProblem("value.converter", err)

	class, config = converterConfig(connector, worker, "header.converter")
	header, err := convert.NewHeader(class, optionsOf("header.converter"), config)
	addProblem("header.converter", err)

	return converters{key: key, value: value, header: header}, errors.Join(problems...)
}

// unpacksPayload reports whether a transform names the member "payload". Its user then means to read JsonConverter's
// envelopes as plain JSON.
func unpacksPayload(connector map[string]string) bool {
	for _, value := range keysUnder(connector, "transforms.") {
		if strings.HasPrefix(value, "payload") {
			return true
		}
	}
	return false
}

// converterConfig returns a converter's class and its own keys. Both come from the connector if that names a class, and
// otherwise from the worker.
func converterConfig(connector, worker map[string]string, key string) (class string, config map[string]string) {
	from := worker
	if connector[key] != "" {
		from = connector
	}
	return strings.TrimSpace(from[key]), keysUnder(from, key+".")
}

// CheckConverters returns an error if the converters in a worker's configuration can't be used. Otherwise only the
// first task that needs them would find out.
func CheckConverters(worker map[string]string) error {
	_, err := newConverters(nil, worker, convert.Options{})
	return err
}

// keysUnder returns the keys that begin with a prefix, without it.
func keysUnder(cfg map[string]string, prefix string) map[string]string {
	keys := map[string]string{}
	for key, value := range cfg {
		if rest, ok := strings.CutPrefix(key, prefix); ok {
			keys[rest] = value
		}
	}
	return keys
}
