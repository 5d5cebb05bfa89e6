package runtime

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/format/javaregexp"
	"github.com/penstockio/penstock/runtime/kafka"
)

// topicCreationPrefix begins the keys by which a source connector's topics are created (KIP-158).
const topicCreationPrefix = "topic.creation."

// sourceTopics creates the topics of a source task as the connector's topic creation groups say, or lets the broker create
// them. It also reads topics for the task's plugin. It implements source.Topics.
type sourceTopics struct {
	groups   topicGroups
	rights   *connectorRights
	clients  *kafka.Clients
	producer *kgo.Client
	creator  *kadm.Client // creates topics

	replication Replication // for the topics of raw routes
}

// topicGroups are the topic creation groups of a source connector. The first one that includes a topic says how it is
// created. A connector without groups leaves its topics to the broker, which may create them when they are first used.
type topicGroups []*topicGroup

// topicGroup is how the topics of a topic creation group are created.
type topicGroup struct {
	name      string
	include   []*javaregexp.Regexp
	exclude   []*javaregexp.Regexp
	isDefault bool // the group "default", which comes last and includes every topic
	spec      kafka.TopicSpec

	lastTopic atomic.Pointer[string] // that it has included; nil: none
}

// topicGroups reads the topic creation groups of a connector's configuration. There are none if the worker does not
// create topics.
func (e *environment) topicGroups(cfg map[string]string) (topicGroups, error) {
	if !e.cfg.TopicCreation {
		return nil, nil
	}

	groups, err := parseTopicGroups(cfg)
	for _, group := range groups {
		e.ReplicationOf(cfg).ApplyTo(&group.spec)
	}
	return groups, err
}

func parseTopicGroups(cfg map[string]string) (topicGroups, error) {
	keys := keysUnder(cfg, topicCreationPrefix)
	delete(keys, "enable") // it belongs to the worker, and gets a warning
	if len(keys) == 0 {
		return nil, nil
	}

	defaultGroup, err := newTopicGroup("default", keysUnder(keys, "default."), nil)
	if err != nil {
		return nil, err
	}
	defaultGroup.isDefault = true

	names := kafka.SplitList(keys["groups"])
	if err := checkTopicGroupCount(names, keys); err != nil {
		return nil, err
	}

	var groups topicGroups
	for i, name := range names {
		if slices.Contains(names[:i], name) {
			key := topicCreationPrefix + "groups"
			return nil, &topicKeyError{key, fmt.Errorf("Invalid value for configuration %s: Duplicate alias provided: %.100s", key, name)}
		}

		group, err := newTopicGroup(name, keysUnder(keys, name+"."), &defaultGroup.spec)
		if err != nil {
			return nil, err
		}
		groups = append(groups, group)
	}
	return append(groups, defaultGroup), nil
}

// checkTopicGroupCount returns an error if groups have more patterns than are worth their memory.
func checkTopicGroupCount(names []string, keys map[string]string) error {
	const maxGroups, maxPatterns = 100, 2000

	patterns := 0
	for _, name := range names[:min(len(names), maxGroups)] {
		patterns += 1 + strings.Count(keys[name+".include"], ",") + strings.Count(keys[name+".exclude"], ",")
	}
	if len(names) > maxGroups || patterns > maxPatterns {
		return fmt.Errorf("configuration %sgroups can have %d groups with %d patterns in all", topicCreationPrefix, maxGroups, maxPatterns)
	}
	return nil
}

// newTopicGroup reads the keys of one group. Partitions and replication factor that it does not have come from
// defaults. If defaults is nil, the group must have them.
func newTopicGroup(name string, keys map[string]string, defaults *kafka.TopicSpec) (*topicGroup, error) {
	group := &topicGroup{name: name, spec: kafka.TopicSpec{Settings: map[string]string{}}}
	if defaults != nil {
		group.spec.Partitions, group.spec.Replication = defaults.Partitions, defaults.Replication
	}

	for _, key := range []string{"partitions", "replication.factor"} {
		value, isSet := keys[key]
		fullKey := topicCreationPrefix + name + "." + key
		if !isSet && defaults == nil {
			return group, &topicKeyError{fullKey, fmt.Errorf(`Missing required configuration "%s" which has no default `+
				`value: it is needed as soon as any %s key is set`, fullKey, topicCreationPrefix)}
		}
		if !isSet {
			continue
		}

		highest := int64(math.MaxInt32)
		if key == "replication.factor" {
			highest = math.MaxInt16
		}
		n, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64)
		if err != nil || n == 0 || n < -1 || n > highest {
			return group, &topicKeyError{fullKey, fmt.Errorf("Invalid value %s for configuration %s: must be a positive "+
				"number up to %d, or -1 for the broker's default", value, fullKey, highest)}
		}

		if key == "partitions" {
			group.spec.Partitions = int32(n)
		} else {
			group.spec.Replication = int16(n)
		}
	}

	for key, value := range keys {
		switch key {
		case "partitions", "replication.factor", "include", "exclude":
		default:
			group.spec.Settings[key] = value
		}
	}

	var err error
	if group.include, err = compilePatterns(keys["include"]); err != nil {
		return group, &topicKeyError{topicCreationPrefix + name + ".include", err}
	}
	if group.exclude, err = compilePatterns(keys["exclude"]); err != nil {
		return group, &topicKeyError{topicCreationPrefix + name + ".exclude", err}
	}
	return group, nil
}

// topicKeyError is what is wrong with one key of a topic creation group.
type topicKeyError struct {
	key string
	err error
}

func (e *topicKeyError) Error() string { return withKey(e.key, e.err.Error()) }

func compilePatterns(list string) ([]*javaregexp.Regexp, error) {
	var patterns []*javaregexp.Regexp
	for _, text := range kafka.SplitList(list) {
		pattern, err := javaregexp.Compile(text)
		if err != nil {
			return nil, err
		}
		patterns = append(patterns, pattern)
	}
	return patterns, nil
}

// maxGroupMatchingTime limits the time of all patterns for one topic. That of a single one has a limit of its own.
const maxGroupMatchingTime = 5 * time.Second

var errSlowPatterns = errors.New("the patterns of topic.creation.groups take too long: make them simpler")

func (g *topicGroup) includes(topic string, deadline time.Time) (bool, error) {
	if g.isDefault {
		return true, nil
	}
	if isIncluded, err := matchesAny(g.include, topic, deadline); !isIncluded {
		return false, err
	}
	isExcluded, err := matchesAny(g.exclude, topic, deadline)
	return !isExcluded && err == nil, err
}

func matchesAny(patterns []*javaregexp.Regexp, topic string, deadline time.Time) (bool, error) {
	for _, pattern := range patterns {
		if time.Now().After(deadline) {
			return false, errSlowPatterns
		}
		if isMatch, err := pattern.Matches(topic); isMatch || err != nil {
			return isMatch, err
		}
	}
	return false, nil
}

// groupOf returns the group that includes a topic, or nil if there are no groups.
func (g topicGroups) groupOf(topic string, deadline time.Time) (*topicGroup, error) {
	for _, group := range g {
		isIncluded, err := group.includes(topic, deadline)
		if err != nil {
			return nil, connectapi.ConfigError(topicCreationPrefix+"groups", fmt.Errorf("finding the group of topic %s: %w", topic, err))
		}

		if isIncluded {
			group.lastTopic.Store(&topic)
			return group, nil
		}
	}
	return nil, nil
}

// specOf returns how a topic is created, or nil if that is left to the broker.
func (g topicGroups) specOf(topic string, deadline time.Time) (*kafka.TopicSpec, error) {
	group, err := g.groupOf(topic, deadline)
	if group == nil {
		return nil, err
	}

	spec := group.spec
	spec.Name = topic
	return &spec, nil
}

// conditions returns the warning about unused groups, if there is one.
func (g topicGroups) conditions() []connectapi.Condition {
	warning := g.warning()
	if warning == "" {
		return nil
	}
	return []connectapi.Condition{{Code: "topic-group-unused", Severity: connectapi.SeverityWarning, Message: warning}}
}

// warning names the groups that have included no topic, once some topic has been left to the default group. It is safe for
// concurrent use.
func (g topicGroups) warning() string {
	if len(g) == 0 || g[len(g)-1].lastTopic.Load() == nil {
		return ""
	}

	var unused []string
	for _, group := range g {
		if group.lastTopic.Load() == nil {
			unused = append(unused, topicCreationPrefix+group.name+".include")
		}
	}
	if len(unused) == 0 {
		return ""
	}
	return fmt.Sprintf("%s has matched no topic so far: a pattern must match the whole name of one, such as %s",
		strings.Join(unused, ", "), *g[len(g)-1].lastTopic.Load())
}

// Ensure creates a topic, by the topic creation group that includes it or else by the broker's own settings, and returns
// which records the topic takes.
func (t *sourceTopics) Ensure(ctx context.Context, topic string) (*kafka.TopicRules, error) {
	if err := t.rights.require(access.Write, access.Topic, topic); err != nil {
		return nil, err
	}
	return t.ensure(ctx, topic)
}

// EnsureMany does the work of Ensure for many topics with few requests. Its result lacks the topics for which that has failed.
func (t *sourceTopics) EnsureMany(ctx context.Context, topics []string) map[string]*kafka.TopicRules {
	topics = slices.DeleteFunc(slices.Clone(topics), func(topic string) bool {
		return kafka.CheckTopicName(topic) != nil || t.rights.require(access.Write, access.Topic, topic) != nil
	})

	groupOf, deadline := map[string]*topicGroup{}, time.Now().Add(maxGroupMatchingTime)
	topics = slices.DeleteFunc(topics, func(topic string) bool {
		group, err := t.groups.groupOf(topic, deadline)
		groupOf[topic] = group
		return err != nil
	})

	found, missing := kafka.ReadRulesOfTopics(ctx, t.producer, topics)
	for _, group := range t.groups {
		own := slices.DeleteFunc(slices.Clone(missing), func(topic string) bool { return groupOf[topic] != group })
		kafka.TryToCreateTopics(ctx, t.creator, group.spec, own)
	}

	created, _ := kafka.ReadRulesOfTopics(ctx, t.producer, missing)
	maps.Copy(found, created)
	return found
}

// ensure is Ensure for a caller that has checked the rights.
func (t *sourceTopics) ensure(ctx context.Context, topic string) (*kafka.TopicRules, error) {
	spec, err := t.groups.specOf(topic, time.Now().Add(maxGroupMatchingTime))
	if err != nil {
		return nil, err
	}
	if spec != nil {
		if _, err := kafka.EnsureTopic(ctx, t.creator, *spec); err != nil {
			return nil, err
		}
	}

	// This fetches the rules. It creates the topic only if no group has.
	return kafka.FindOrCreateTopic(ctx, t.producer, topic)
}

// EnsureRaw creates the topic of a raw route with the route's settings, and returns which records the topic takes.
func (t *sourceTopics) EnsureRaw(
	ctx context.Context, topic string, settings map[string]string,
) (*kafka.TopicRules, error) {
	if err := t.rights.require(access.Write, access.Topic, topic); err != nil {
		return nil, err
	}
	spec, err := rawTopicSpec(topic, settings)
	if err != nil {
		return nil, err
	}

	t.replication.ApplyTo(&spec)
	if _, err := kafka.EnsureTopic(ctx, t.creator, spec); err != nil {
		return nil, err
	}
	return kafka.FindOrCreateTopic(ctx, t.producer, topic)
}

// rawTopicSpec returns how the topic of a raw route is created.
func rawTopicSpec(topic string, settings map[string]string) (kafka.TopicSpec, error) {
	spec := kafka.TopicSpec{Name: topic, Settings: map[string]string{}}
	maps.Copy(spec.Settings, settings)
	delete(spec.Settings, "partitions")
	delete(spec.Settings, "replication.factor")

	partitions, partitionsErr := strconv.ParseInt(cmp.Or(settings["partitions"], "0"), 10, 32)
	replication, replicationErr := strconv.ParseInt(cmp.Or(settings["replication.factor"], "0"), 10, 16)
	if err := errors.Join(partitionsErr, replicationErr); err != nil {
		return spec, fmt.Errorf("the connector's partitions or replication.factor for topic %s: %w", topic, err)
	}

	spec.Partitions, spec.Replication = int32(partitions), int16(replication)
	return spec, nil
}
