package replicator

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/javaregexp"
)

const heartbeatsTopic = "heartbeats"

// stateTopics are the default names of the topics in which workers keep their state. Copied under the same names, they would
// change the target's connectors and schemas.
var stateTopics = []string{"connect-configs", "connect-offsets", "connect-status", "_schemas"}

// policy decides what is copied, and under which name.
type policy struct {
	cfg               Config
	isIdentity        bool
	internalSeparator string

	topics, groups, settings filter
}

var topicNamePart = regexp.MustCompile(`^[a-zA-Z0-9._-]+$`)

func newPolicy(cfg Config) (*policy, error) {
	p := &policy{cfg: cfg, internalSeparator: "."}
	if cfg.SeparatesAll {
		p.internalSeparator = cfg.Separator
	}

	var errs []error
	switch strings.TrimPrefix(cfg.Policy, "org.apache.kafka.connect.mirror.") {
	case "DefaultReplicationPolicy":
	case "IdentityReplicationPolicy", "io.strimzi.kafka.connect.mirror.IdentityReplicationPolicy":
		p.isIdentity = true
	default:
		errs = append(errs, connectapi.ConfigErrorf("replication.policy.class",
			"%q is neither DefaultReplicationPolicy nor IdentityReplicationPolicy; another class needs MirrorMaker's jar", cfg.Policy))
	}

	for key, value := range map[string]string{
		"source.cluster.alias":         cfg.SourceAlias,
		"target.cluster.alias":         cfg.TargetAlias,
		"replication.policy.separator": cfg.Separator,
	} {
		if !topicNamePart.MatchString(value) {
			errs = append(errs, connectapi.ConfigErrorf(key,
				"%q becomes a part of topic names, so it must consist of letters, digits, dots, underscores and hyphens", value))
		}
	}
	if cfg.SourceAlias == cfg.TargetAlias {
		errs = append(errs, connectapi.ConfigErrorf("target.cluster.alias", "must differ from source.cluster.alias"))
	}

	compile := func(key string, patterns ...string) *javaregexp.Regexp {
		compiled, err := javaregexp.Compile(strings.Join(patterns, "|"))
		if err != nil {
			errs = append(errs, connectapi.ConfigError(key, err))
		}
		return compiled
	}
	p.topics = filter{compile("topics", cfg.Topics...), compile("topics.exclude", cfg.ExcludedTopics...)}
	p.groups = filter{compile("groups", cfg.Groups...), compile("groups.exclude", cfg.ExcludedGroups...)}

	// The settings of the bundled broker name groups and close partitions of the cluster that has them.
	excluded := append([]string{`penstock\..*`}, cfg.ExcludedSettings...)
	p.settings = filter{compile("", ".*"), compile("config.properties.exclude", excluded...)}
	return p, errors.Join(errs...)
}

// filter selects names.
type filter struct{ include, exclude *javaregexp.Regexp }

// selects reports whether a name is included and not excluded. A match that takes too long selects nothing.
func (f filter) selects(name string) bool {
	isIncluded, _ := f.include.Matches(name)
	isExcluded, err := f.exclude.Matches(name)
	return isIncluded && !isExcluded && err == nil
}

func (p *policy) copiesTopic(topic string) bool {
	aliases, original := p.split(topic)
	isSelected := p.topics.selects(topic) || p.cfg.CopyHeartbeats && original == heartbeatsTopic
	isCycle := slices.Contains(aliases, p.cfg.TargetAlias) // I3
	isState := p.isIdentity && slices.Contains(stateTopics, topic) && !slices.Contains(p.cfg.Topics, topic)
	return isSelected && !isCycle && !isState && !p.isInternal(topic)
}

// split returns the clusters through which a topic has come by its name, and the name that it had in the first.
func (p *policy) split(topic string) (aliases []string, original string) {
	if p.keepsName(topic) {
		return nil, topic
	}
	all := strings.Split(topic, p.cfg.Separator)
	return all[:len(all)-1], all[len(all)-1]
}

func (p *policy) keepsName(topic string) bool {
	return p.isIdentity && !strings.HasSuffix(topic, heartbeatsTopic)
}

func (p *policy) isInternal(topic string) bool {
	isOfMirrorMaker := strings.HasPrefix(topic, "mm2") && strings.HasSuffix(topic, p.internalSeparator+"internal") ||
		strings.HasSuffix(topic, p.checkpointsTopic(""))
	return isOfMirrorMaker || strings.HasPrefix(topic, "__") || strings.HasPrefix(topic, ".")
}

// copyOf returns the name that a topic has at the target.
func (p *policy) copyOf(topic string) string {
	if p.keepsName(topic) {
		return topic
	}
	return p.cfg.SourceAlias + p.cfg.Separator + topic
}

func (p *policy) syncsTopic(alias string) string {
	return strings.Join([]string{"mm2-offset-syncs", alias, "internal"}, p.internalSeparator)
}

func (p *policy) checkpointsTopic(alias string) string {
	return strings.Join([]string{alias, "checkpoints", "internal"}, p.internalSeparator)
}
