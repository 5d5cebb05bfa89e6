package runtime

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/policy"
	"github.com/penstockio/penstock/runtime/providers"
)

// resolve resolves the references in a connector's configuration, and checks that this worker allows the result.
func (e *environment) resolve(cfg map[string]string) (*providers.Resolved, error) {
	resolved, err := e.secretsOf(cfg["name"], cfg).Resolve(cfg["name"], cfg, e.KeysOf(cfg))
	if err != nil {
		return nil, err
	}

	if err = e.checkAllowed(resolved.Values); err == nil {
		err = e.rightsOf(cfg["name"], cfg).requireOwnResources(resolved.Values)
	}
	return resolved, resolved.HideInError(err)
}

// frameworkPrefixes begin the keys that say where a connector's records and offsets are, and how records are written.
var frameworkPrefixes = []string{
	"producer.override.", "consumer.override.", "admin.override.", "key.converter", "value.converter", "header.converter",
	"transforms", "predicates", "errors.", "topic", offsetTopicKey,
}

// resolveFrameworkKeys is like resolve, but leaves out the keys that only the plugin needs, except for more. A worker that
// only answers a call need not know the password of a database.
func (e *environment) resolveFrameworkKeys(cfg map[string]string, more ...string) (*providers.Resolved, error) {
	needed := maps.Clone(cfg)
	maps.DeleteFunc(needed, func(key, _ string) bool {
		isIdentity := key == "name" || key == OwnerKey || key == connectapi.RebuildOfKey
		return !isIdentity && !slices.Contains(more, key) &&
			!slices.ContainsFunc(frameworkPrefixes, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
	})
	return e.resolve(needed)
}

// checkAllowed returns an error if this worker does not allow a configuration. It may have been validated by a worker
// with other settings.
func (e *environment) checkAllowed(cfg map[string]string) error {
	for _, key := range ownTopicKeys {
		if err := e.checkOwnTopic(key, cfg[key]); err != nil {
			return err
		}
	}
	return e.checkOverrides(cfg)
}

// ownTopicKeys name topics that the worker reads and writes for one connector.
var ownTopicKeys = []string{offsetTopicKey, policy.DeadLetterTopicKey}

// checkOwnTopic returns an error if a key names one of the worker's internal topics.
func (e *environment) checkOwnTopic(key, topic string) error {
	topic = strings.TrimSpace(topic)
	isSharedOffsets := key == offsetTopicKey && topic == e.cfg.OffsetTopic
	if slices.Contains(e.cfg.InternalTopics, topic) && !isSharedOffsets || topic == e.cfg.Secrets.Access.Topic() {
		return fmt.Errorf("Invalid value %s for configuration %s: this is an internal topic of the workers", topic, key)
	}
	return nil
}

// isSink reports whether a connector is a sink. If its plugin is missing, its keys tell.
func (e *environment) isSink(cfg map[string]string) bool {
	if class := e.plugins.Lookup(cfg[connectorClassKey]); class != nil {
		return class.Sink
	}
	return cfg["topics"] != "" || cfg["topics.regex"] != ""
}

// taskIDPrefix returns what precedes the task's number in the transactional id of a source task, as in Kafka Connect, and
// in the group.instance.id of a sink task.
func (e *environment) taskIDPrefix(connector string) string {
	return e.cfg.Group + "-" + connector + "-"
}
