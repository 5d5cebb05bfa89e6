package replicator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// topicSettings are the values of settings by their names, for each topic.
type topicSettings map[string]map[string]*string

// settingsOf returns those settings of topics that the policy copies. It leaves out topics that do not exist.
func (f *flow) settingsOf(ctx context.Context, c *cluster, topics []string) (topicSettings, error) {
	resources, err := c.admin.DescribeTopicConfigs(ctx, topics...)
	if err != nil {
		return nil, fmt.Errorf("reading the settings of topics in the %s cluster: %w", c.role, err)
	}

	withDefaults := c == f.source && f.cfg.DefaultsFrom == "source"
	settings := topicSettings{}
	for _, resource := range resources {
		if errors.Is(resource.Err, kerr.UnknownTopicOrPartition) {
			continue
		}
		if resource.Err != nil {
			return nil, fmt.Errorf("reading the settings of topic %s in the %s cluster, which needs the ACL DescribeConfigs: %w",
				resource.Name, c.role, resource.Err)
		}

		settings[resource.Name] = map[string]*string{}
		for _, setting := range resource.Configs {
			isOwn := setting.Source == kmsg.ConfigSourceDynamicTopicConfig
			if (isOwn || withDefaults) && setting.Value != nil && f.policy.settings.selects(setting.Key) {
				settings[resource.Name][setting.Key] = setting.Value
			}
		}
	}
	return settings, nil
}

// createCopies creates the topics and partitions that the target lacks.
func (f *flow) createCopies(ctx context.Context, topics kadm.TopicDetails) error {
	settings, err := f.settingsOf(ctx, f.source, keysOf(topics))
	if err != nil && (f.cfg.SyncSettings || !isRefusal(err)) { // without that, the settings need not be readable
		return err
	}

	specs := map[string]topicSpec{}
	for name, topic := range topics {
		replicas := f.cfg.replication("replication.factor", f.cfg.Replicas)
		specs[f.policy.copyOf(name)] = topicSpec{len(topic.Partitions), replicas, settings[name]}
	}
	return f.target.ensureTopics(ctx, specs)
}

// syncSettings makes the settings of the copies equal to those of their topics. copied has those that earlier calls have applied.
//
// A copy with the name of its topic may be copied back. It only gets what has changed since, or each of the two directions would
// undo a change that the other has yet to copy.
func (f *flow) syncSettings(ctx context.Context, topics []string, copied topicSettings) error {
	metadata, err := f.source.describe(ctx, topics...)
	if err == nil { // the copier may not have got so far
		err = f.createCopies(ctx, metadata.Topics)
	}
	if err != nil {
		return err
	}

	var copies []string
	for _, topic := range topics {
		copies = append(copies, f.policy.copyOf(topic))
	}
	wanted, sourceErr := f.settingsOf(ctx, f.source, topics)
	present, targetErr := f.settingsOf(ctx, f.target, copies)
	if err := errors.Join(sourceErr, targetErr); err != nil {
		return err
	}

	var errs []error
	for _, topic := range keysOf(wanted) {
		name := f.policy.copyOf(topic)
		before := present[name]
		if last, isCopied := copied[topic]; isCopied && name == topic {
			before = last
		}

		err := f.target.alterSettings(ctx, name, changesOf(before, wanted[topic]))
		if errs = append(errs, err); err == nil {
			copied[topic] = wanted[topic]
		}
	}
	return cmp.Or(errs...)
}

func changesOf(present, wanted map[string]*string) (changes []kadm.AlterConfig) {
	for _, name := range keysOf(wanted) {
		if present[name] == nil || *present[name] != *wanted[name] {
			changes = append(changes, kadm.AlterConfig{Op: kadm.SetConfig, Name: name, Value: wanted[name]})
		}
	}
	for _, name := range keysOf(present) {
		if wanted[name] == nil {
			changes = append(changes, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: name})
		}
	}
	return changes
}

// alterSettings changes the settings of a topic. If the cluster refuses some, it still applies the others.
func (c *cluster) alterSettings(ctx context.Context, topic string, changes []kadm.AlterConfig) error {
	if len(changes) == 0 {
		return nil
	}
	responses, err := c.admin.AlterTopicConfigs(ctx, changes, topic)
	if err != nil {
		return fmt.Errorf("changing the settings of topic %s in the %s cluster: %w", topic, c.role, err)
	}

	response, _ := responses.On(topic, nil)
	switch {
	case response.Err == nil:
		return nil
	case len(changes) == 1:
		return fmt.Errorf("the %s cluster refuses the setting %s of topic %s, which config.properties.exclude can leave out: %w %s",
			c.role, changes[0].Name, topic, response.Err, response.ErrMessage)
	}

	var errs []error
	for change := range slices.Chunk(changes, 1) {
		errs = append(errs, c.alterSettings(ctx, topic, change))
	}
	return cmp.Or(errs...)
}
