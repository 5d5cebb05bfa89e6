package worker

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/grants"
	"github.com/penstockio/penstock/internal/peer"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/budget"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/plugins"
)

// Config is the configuration of a worker. configValues declares the keys from which it is read.
type Config struct {
	Bootstrap         []string
	Group             string
	PluginPath        []string
	PluginEnvironment []string
	Java              plugins.JavaConfig

	ConfigTopic kafka.TopicSpec
	OffsetTopic kafka.TopicSpec
	StatusTopic kafka.TopicSpec
	SchemaTopic kafka.TopicSpec
	AccessTopic kafka.TopicSpec

	SessionTimeout       time.Duration
	HeartbeatInterval    time.Duration
	RebalanceTimeout     time.Duration
	MaxRebalanceDelay    time.Duration // how long the work of a worker that crashed is kept for it
	OffsetCommitInterval time.Duration
	DrainTimeout         time.Duration

	ExactlyOnce      ExactlyOnce
	TopicCreation    bool
	TopicTracking    bool
	TopicReset       bool
	ClientOverrides  runtime.OverridePolicy
	InterWorkerCalls peer.Signing

	KeyFile               string // secrets.key.file
	SecretRefreshInterval time.Duration
	ShowsSecrets          bool

	WebhookHosts []string // bus.webhook.allowed
	TenantHosts  []string // tenant.http.allowed
	TenantGrants []grants.Resource

	AddsTraceContexts bool // tracing.records=sampled

	MaxUserConnectors, MaxUserTasks int
	MaxUserMemory                   int64 // bytes

	// These bound the backlogs of pipelines on the bundled broker. With zero bytes, the defaults of both apply.
	MaxBacklogBytes int64
	MaxBacklogWait  time.Duration
	BacklogBudget   int64 // bytes for all pipelines together; 0: it depends on the disk

	// Properties has all keys that were given, and the classes of the default converters. Kafka clients and converters
	// read their settings from it.
	Properties map[string]string

	// UnsetConverters has key.converter and value.converter if these keys were not given. For these the worker uses the
	// converters that the group has recorded in the config topic, if there are any.
	UnsetConverters []string
}

// ExactlyOnce is the value of exactly.once.source.support (KIP-618).
type ExactlyOnce string

// A running group gets exactly-once support in two rolling restarts: first with Preparing, then with Enabled.
// With Preparing, new tasks of a source don't start before the producers of its earlier tasks have been fenced.
// With Enabled, they also write their records and offsets in one transaction.
const (
	Disabled  ExactlyOnce = "disabled"
	Preparing ExactlyOnce = "preparing"
	Enabled   ExactlyOnce = "enabled"
)

// ParseConfig reads a worker's configuration and checks it.
func ParseConfig(properties map[string]string) (Config, error) {
	definition, err := connectapi.NewConfigDef(Keys()...)
	if err != nil {
		return Config{}, err
	}

	properties = maps.Clone(properties)
	for _, key := range []string{"exactly.once.source.support", "connect.protocol"} { // Kafka Connect ignores their case
		if value, isSet := properties[key]; isSet {
			properties[key] = strings.ToLower(value)
		}
	}
	values, err := connectapi.DecodeConfig[configValues](definition, properties)
	if err != nil {
		return Config{}, fmt.Errorf("reading the worker's configuration: %w", err)
	}

	c := Config{
		Bootstrap:         values.Bootstrap,
		Group:             values.Group,
		PluginPath:        values.PluginPath,
		PluginEnvironment: values.PluginEnvironment,
		Java: plugins.JavaConfig{
			Path:    values.JavaPluginPath,
			Home:    values.JavaHome,
			Heap:    values.JavaHeap,
			Options: strings.Fields(values.JavaOptions),
		},

		ConfigTopic: storageTopic("config.storage", properties, kafka.TopicSpec{
			Name:        values.ConfigTopic,
			Partitions:  1,
			Replication: values.ConfigReplication,
		}),
		OffsetTopic: storageTopic("offset.storage", properties, kafka.TopicSpec{
			Name:        values.OffsetTopic,
			Partitions:  values.OffsetPartitions,
			Replication: values.OffsetReplication,
		}),
		StatusTopic: storageTopic("status.storage", properties, kafka.TopicSpec{
			Name:        values.StatusTopic,
			Partitions:  values.StatusPartitions,
			Replication: values.StatusReplication,
		}),
		SchemaTopic: storageTopic("schema.storage", properties, kafka.TopicSpec{
			Name:        values.SchemaTopic,
			Partitions:  1,
			Replication: values.SchemaReplication,
		}),
		AccessTopic: storageTopic("access.storage", properties, kafka.TopicSpec{
			Name:        values.AccessTopic,
			Partitions:  1,
			Replication: values.AccessReplication,
		}),

		SessionTimeout:       values.SessionTimeout.duration(),
		HeartbeatInterval:    values.HeartbeatInterval.duration(),
		RebalanceTimeout:     max(values.RebalanceTimeout, values.SessionTimeout).duration(),
		MaxRebalanceDelay:    values.MaxRebalanceDelay.duration(),
		OffsetCommitInterval: values.OffsetCommitInterval.duration(),
		DrainTimeout:         values.DrainTimeout.duration(),

		ExactlyOnce:   ExactlyOnce(values.ExactlyOnce),
		TopicCreation: values.TopicCreation,
		TopicTracking: values.TopicTracking,
		TopicReset:    values.TopicReset,
		InterWorkerCalls: peer.Signing{
			KeyAlgorithm: values.KeyAlgorithm,
			KeyBits:      int(values.KeyBits),
			KeyTTL:       values.KeyTTL.duration(),
			Algorithm:    values.SignatureAlgorithm,
			Accepted:     values.AcceptedAlgorithms,
		},

		MaxBacklogBytes: values.MaxBacklogBytes,
		MaxBacklogWait:  values.MaxBacklogWait.duration(),
		BacklogBudget:   values.BacklogBudget,

		KeyFile:               values.KeyFile,
		SecretRefreshInterval: values.SecretRefreshInterval.duration(),
		ShowsSecrets:          values.ShowsSecrets,

		WebhookHosts: values.WebhookHosts,
		TenantHosts:  values.TenantHosts,

		AddsTraceContexts: values.TracingRecords == "sampled",

		MaxUserConnectors: int(values.MaxUserConnectors),
		MaxUserTasks:      int(values.MaxUserTasks),
		MaxUserMemory:     cmp.Or(values.MaxUserMemory, budget.DefaultBytes()),

		Properties: maps.Clone(properties),
	}

	if c.MaxUserMemory < budget.MinBytes {
		return c, fmt.Errorf("%s=%d is too small: it is in bytes, and must be at least %d", budget.Key, c.MaxUserMemory, budget.MinBytes)
	}

	if c.TenantGrants, err = grants.Parse(values.TenantGrants); err != nil {
		return Config{}, err
	}

	c.ClientOverrides, err = runtime.NewOverridePolicy(values.OverridePolicy, values.OverrideAllowlist)
	if err != nil {
		return Config{}, fmt.Errorf("reading the worker's configuration: %w", err)
	}
	c.ClientOverrides.AllowedPaths, c.ClientOverrides.AllowedURLs = values.OverridePaths, values.OverrideURLs

	for _, key := range []string{"key.converter", "value.converter"} {
		if properties[key] == "" {
			c.UnsetConverters = append(c.UnsetConverters, key)
		}
	}
	c.Properties["key.converter"] = values.KeyConverter
	c.Properties["value.converter"] = values.ValueConverter
	c.Properties["header.converter"] = values.HeaderConverter

	// With Kafka's default, sinks would write what a source has aborted, and again when the source repeats it.
	const isolationKey = "consumer.isolation.level"
	if c.ExactlyOnce == Enabled && c.Properties[isolationKey] == "" {
		c.Properties[isolationKey] = "read_committed"
	}

	// Connectors that name no converter get those of the worker. Without this check the first task that needs
	// one would fail.
	if err := runtime.CheckConverters(c.Properties); err != nil {
		return Config{}, fmt.Errorf("reading the worker's configuration: %w", err)
	}

	return c, c.validate()
}

// storageTopic completes an internal topic. The worker's keys for it begin with prefix. Those that the worker
// does not read itself are settings of the topic, such as config.storage.segment.bytes.
func storageTopic(prefix string, properties map[string]string, topic kafka.TopicSpec) kafka.TopicSpec {
	// A small cluster may have fewer brokers than the default asks for.
	topic.AllowFewerReplicas = properties[prefix+".replication.factor"] == ""

	topic.Settings = map[string]string{}
	for key, value := range properties {
		setting, ok := strings.CutPrefix(key, prefix+".")
		isOwn := slices.Contains([]string{"topic", "partitions", "replication.factor", "cleanup.policy"}, setting)
		if ok && !isOwn {
			topic.Settings[setting] = value
		}
	}
	return topic
}

// validate checks what the definitions of single keys can't check, such as values that depend on each other.
func (c *Config) validate() error {
	signing := c.InterWorkerCalls
	for _, algorithm := range signing.Accepted {
		if !slices.Contains(peer.Algorithms(), algorithm) {
			return fmt.Errorf("inter.worker.verification.algorithms: %s is not one of %s",
				algorithm, strings.Join(peer.Algorithms(), ", "))
		}
	}

	if slices.ContainsFunc(c.ClientOverrides.AllowedURLs, func(url string) bool { return !strings.HasPrefix(url, "https://") }) {
		return errors.New("connector.client.config.override.allowed.urls: each must begin with https://")
	}

	areTopicsDifferent := c.ConfigTopic.Name != c.OffsetTopic.Name &&
		c.ConfigTopic.Name != c.StatusTopic.Name &&
		c.OffsetTopic.Name != c.StatusTopic.Name
	isKeySizeValid := signing.KeyBits == 0 || signing.KeyBits >= 128 && signing.KeyBits <= 8192
	switch {
	case c.Group == "":
		return errors.New("group.id is empty: name the worker group")
	case c.HeartbeatInterval >= c.SessionTimeout:
		return fmt.Errorf("heartbeat.interval.ms (%v) must be below session.timeout.ms (%v)",
			c.HeartbeatInterval, c.SessionTimeout)
	case signing.KeyTTL > 0 && signing.KeyTTL < time.Second:
		return fmt.Errorf("inter.worker.key.ttl.ms (%v) must be at least a second, or 0 to keep the key", signing.KeyTTL)
	case !isKeySizeValid:
		return fmt.Errorf("inter.worker.key.size (%d) must be from 128 to 8192 bits, or 0", signing.KeyBits)
	case !slices.Contains(signing.Accepted, signing.Algorithm):
		return fmt.Errorf("inter.worker.verification.algorithms (%s) must contain inter.worker.signature.algorithm (%s)",
			strings.Join(signing.Accepted, ","), signing.Algorithm)
	case c.OffsetCommitInterval <= 0:
		return errors.New("offset.flush.interval.ms must be above 0")
	case !areTopicsDifferent:
		return errors.New("config.storage.topic, offset.storage.topic and status.storage.topic must be three topics")
	case slices.Contains([]string{c.ConfigTopic.Name, c.OffsetTopic.Name, c.StatusTopic.Name}, c.SchemaTopic.Name):
		return fmt.Errorf("schema.storage.topic (%s) must differ from the worker's other internal topics", c.SchemaTopic.Name)
	case slices.Contains([]string{c.ConfigTopic.Name, c.OffsetTopic.Name, c.StatusTopic.Name, c.SchemaTopic.Name}, c.AccessTopic.Name):
		return fmt.Errorf("access.storage.topic (%s) must differ from the worker's other internal topics", c.AccessTopic.Name)
	}
	return nil
}
