package worker

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/worker/peer"
)

// Config is the configuration of a worker. [Keys] describes the keys from which it is read.
type Config struct {
	Bootstrap  []string
	Group      string
	PluginPath []string

	ConfigTopic kafka.TopicSpec
	OffsetTopic kafka.TopicSpec
	StatusTopic kafka.TopicSpec
	SchemaTopic kafka.TopicSpec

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

	// Properties has all keys that were given, and the classes of the default converters. Kafka clients and converters
	// read their settings from it.
	Properties map[string]string

	// UnsetConverters has key.converter and value.converter if no key was given that begins like that. For these the
	// worker uses the converters that the group has recorded in the config topic, if there are any.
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
	parsed, err := definition.Parse(properties)
	if err != nil {
		return Config{}, fmt.Errorf("reading the worker's configuration: %w", err)
	}
	values := configValues(parsed)

	c := Config{
		Bootstrap:  values.list("bootstrap.servers"),
		Group:      values.text("group.id"),
		PluginPath: values.list("plugin.path"),

		ConfigTopic: storageTopic("config.storage", 1, values, properties),
		OffsetTopic: storageTopic("offset.storage", values.integer("offset.storage.partitions"), values, properties),
		StatusTopic: storageTopic("status.storage", values.integer("status.storage.partitions"), values, properties),
		SchemaTopic: storageTopic("schema.storage", 1, values, properties),

		SessionTimeout:       values.duration("session.timeout.ms"),
		HeartbeatInterval:    values.duration("heartbeat.interval.ms"),
		RebalanceTimeout:     values.duration("rebalance.timeout.ms"),
		MaxRebalanceDelay:    values.duration("scheduled.rebalance.max.delay.ms"),
		OffsetCommitInterval: values.duration("offset.flush.interval.ms"),
		DrainTimeout:         values.duration("task.shutdown.graceful.timeout.ms"),

		ExactlyOnce:   ExactlyOnce(values.text("exactly.once.source.support")),
		TopicCreation: values.boolean("topic.creation.enable"),
		TopicTracking: values.boolean("topic.tracking.enable"),
		TopicReset:    values.boolean("topic.tracking.allow.reset"),
		InterWorkerCalls: peer.Signing{
			KeyAlgorithm: values.text("inter.worker.key.generation.algorithm"),
			KeyBits:      int(values.integer("inter.worker.key.size")),
			KeyTTL:       values.duration("inter.worker.key.ttl.ms"),
			Algorithm:    values.text("inter.worker.signature.algorithm"),
			Accepted:     values.list("inter.worker.verification.algorithms"),
		},

		Properties: maps.Clone(properties),
	}

	c.ClientOverrides, err = runtime.NewOverridePolicy(
		values.text("connector.client.config.override.policy"), values.list("connector.client.config.override.allowlist"))
	if err != nil {
		return Config{}, fmt.Errorf("reading the worker's configuration: %w", err)
	}

	for _, key := range []string{"key.converter", "value.converter"} {
		if !hasKeyWithPrefix(properties, key) {
			c.UnsetConverters = append(c.UnsetConverters, key)
		}
	}
	for _, key := range []string{"key.converter", "value.converter", "header.converter"} {
		c.Properties[key] = values.text(key)
	}

	// Connectors that name no converter get those of the worker. Without this check the first task that needs
	// one would fail.
	if err := runtime.CheckConverters(c.Properties); err != nil {
		return Config{}, fmt.Errorf("reading the worker's configuration: %w", err)
	}

	return c, c.validate()
}

func hasKeyWithPrefix(properties map[string]string, prefix string) bool {
	for key := range properties {
		if strings.HasPrefix(key, prefix) {
			return true
		}
	}
	return false
}

// configValues are the values of a worker's keys. Each of them has the type that [Keys] declares.
type configValues map[string]any

func (v configValues) text(key string) string {
	value, _ := v[key].(string)
	return value
}

func (v configValues) integer(key string) int32 {
	value, _ := v[key].(int32)
	return value
}

func (v configValues) short(key string) int16 {
	value, _ := v[key].(int16)
	return value
}

func (v configValues) boolean(key string) bool {
	value, _ := v[key].(bool)
	return value
}

func (v configValues) list(key string) []string {
	value, _ := v[key].([]string)
	return value
}

// duration returns the value of a key whose unit is milliseconds.
func (v configValues) duration(key string) time.Duration {
	return time.Duration(v.integer(key)) * time.Millisecond
}

// storageTopic describes an internal topic. The worker's keys for it begin with prefix. Those that the worker
// does not read itself are settings of the topic, such as config.storage.segment.bytes.
func storageTopic(prefix string, partitions int32, values configValues, properties map[string]string) kafka.TopicSpec {
	replicationKey := prefix + ".replication.factor"
	hasDefaultReplication := properties[replicationKey] == ""
	topic := kafka.TopicSpec{
		Name:               values.text(prefix + ".topic"),
		Partitions:         partitions,
		Replication:        values.short(replicationKey),
		AllowFewerReplicas: hasDefaultReplication, // a small cluster may have fewer brokers than the default asks for
		Settings:           map[string]string{},
	}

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

	areTopicsDifferent := c.ConfigTopic.Name != c.OffsetTopic.Name &&
		c.ConfigTopic.Name != c.StatusTopic.Name &&
		c.OffsetTopic.Name != c.StatusTopic.Name
	isKeySizeValid := signing.KeyBits == 0 || signing.KeyBits >= 128 && signing.KeyBits <= 8192
	switch {
	case c.Group == "":
		return errors.New("group.id is empty: name the worker group")
	case c.SessionTimeout > c.RebalanceTimeout:
		return fmt.Errorf("session.timeout.ms (%v) must not be above rebalance.timeout.ms (%v)",
			c.SessionTimeout, c.RebalanceTimeout)
	case c.HeartbeatInterval >= c.SessionTimeout:
		return fmt.Errorf("heartbeat.interval.ms (%v) must be below session.timeout.ms (%v)",
			c.HeartbeatInterval, c.SessionTimeout)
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
	}
	return nil
}
