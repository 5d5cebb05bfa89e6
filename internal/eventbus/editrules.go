package eventbus

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/kafka/table"
	"github.com/penstockio/penstock/runtime/policy"
)

// Limits of a bus.
const (
	maxRules  = 200_000
	maxQueues = 1000 // each takes a topic or two, and a consumer
)

// change collects what one request does to a bus. Nothing happens before store.
type change struct {
	*Service
	bus       *bus
	busRecord *busRecord

	records    []table.Record
	connectors map[string]map[string]string // nil deletes one

	ownTopics            map[string]map[string]string // that must exist, with their settings
	foreignTopics        map[string]bool              // the targets, and whether each is missing
	oldTopics, oldGroups []string
	moreRules            int
	moreQueues           int
}

// PutRules creates or changes rules, all or none.
func (s *Service) PutRules(ctx context.Context, name string, rules []api.BusRule) error {
	return s.editExisting(ctx, name, func(b *bus, record *busRecord) error {
		c := &change{Service: s, bus: b, busRecord: record}
		c.ownTopics, c.foreignTopics = map[string]map[string]string{}, map[string]bool{}

		isGiven := map[string]bool{}
		for _, given := range rules {
			if err := checkName("rule", given.Name); err != nil {
				return err
			}
			if isGiven[given.Name] {
				return invalidf("rule %s is given twice", given.Name)
			}
			isGiven[given.Name] = true
			if err := c.putRule(ctx, given); err != nil {
				return refusal("rule "+given.Name, err)
			}
		}

		b.mu.RLock()
		isTooMuch := len(b.rules)+c.moreRules > maxRules || len(b.queued)+c.moreQueues > maxQueues
		b.mu.RUnlock()
		if isTooMuch {
			return invalidf("a bus may have %d rules, and %d webhooks and sinks: use a second bus", maxRules, maxQueues)
		}
		return c.store(ctx)
	})
}

// DeleteRule deletes a rule with its sinks, and what waits for its targets.
func (s *Service) DeleteRule(ctx context.Context, busName, name string) error {
	return s.editExisting(ctx, busName, func(b *bus, record *busRecord) error {
		r := b.rule(name)
		if r == nil {
			return ruleNotFound(name)
		}

		c := &change{Service: s, bus: b, busRecord: record}
		if err := c.deleteRule(ctx, r); err != nil {
			return err
		}
		return c.store(ctx)
	})
}

func ruleNotFound(name string) error {
	return errs.Errorf(errs.NotFound, "Rule %.100s not found", name)
}

func (c *change) putRule(ctx context.Context, given api.BusRule) error {
	record := ruleRecord{header: header{recordVersion, c.ownerOf(ctx)}, Rule: given, Queues: map[string]string{}}
	added, _, err := compileRule(record)
	if err != nil {
		return err
	}

	old := c.bus.rule(given.Name)
	if old == nil {
		old, c.moreRules = &rule{}, c.moreRules+1
	}
	for _, t := range old.targets {
		if !t.isOfKind(added.target(t.name)) {
			if err := c.removeTarget(ctx, t); err != nil {
				return err
			}
		}
	}

	record.Rule.Targets = map[string]api.BusTarget{}
	for _, t := range added.targets {
		if err := c.acceptTarget(ctx, t, old.target(t.name)); err != nil {
			return refusal("target "+t.name, err)
		}
		if record.Rule.Targets[t.name] = t.BusTarget; t.queue != "" {
			record.Queues[t.name] = t.queue
		}
	}

	encoded, err := newRecord(c.bus.name+ruleKeyPart+given.Name, record)
	c.records = append(c.records, encoded)
	return err
}

// isOfKind reports whether another target, which may be nil, can go on with the queue of this one.
func (t *target) isOfKind(other *target) bool {
	return other != nil && (t.Webhook != nil) == (other.Webhook != nil) && (len(t.Sink) > 0) == (len(other.Sink) > 0)
}

// acceptTarget checks a target and the caller's rights on it, and puts it into its stored form. old may be nil.
func (c *change) acceptTarget(ctx context.Context, t, old *target) error {
	if err := checkName("target", t.name); err != nil {
		return err
	}
	switch {
	case t.Bus == c.bus.name || slices.Contains(c.busRecord.Bus.Sources, t.Topic):
		return errors.New("it feeds the rule's own bus, so events would go round in a loop")
	case t.Bus != "":
		return c.acceptBusTarget(ctx, t.Bus)
	case t.Topic != "":
		return c.acceptTopic(ctx, t.Topic)
	}

	if t.isOfKind(old) {
		t.queue = old.queue
	} else {
		old, t.queue = nil, nameOfTarget(c.bus.name, t.rule.name, t.name)+"."+newID()
		c.moreQueues++
	}
	c.ownTopics[t.queue] = expiring(2 * maxAge) // an event becomes a dead letter before it is deleted

	if t.Webhook != nil {
		return c.acceptWebhook(ctx, t, old)
	}
	return c.acceptSink(ctx, t, old)
}

func (c *change) acceptBusTarget(ctx context.Context, name string) error {
	if err := require(ctx, access.Bus, name, access.Write); err != nil {
		return err
	}
	if _, record := c.lookUp(name); record == nil {
		return fmt.Errorf("there is no bus %.100s", name)
	}
	return nil
}

func (c *change) acceptTopic(ctx context.Context, topic string) error {
	if _, isChecked := c.foreignTopics[topic]; isChecked {
		return nil
	}
	if err := c.checkForeignTopic(topic); err != nil {
		return err
	}
	if err := require(ctx, access.Topic, topic, access.Write); err != nil {
		return err
	}

	partitions, err := c.listPartitions(ctx, []string{topic})
	if err != nil {
		return errs.Errorf(errs.Failed, "%v", err)
	}
	if c.foreignTopics[topic] = len(partitions) == 0; len(partitions) == 0 {
		return require(ctx, access.Topic, topic, access.Create)
	}
	return nil
}

func (c *change) acceptWebhook(ctx context.Context, t, old *target) error {
	var earlier api.WebhookTarget
	if old != nil {
		earlier = *old.Webhook
	}
	h := t.holder(c.bus.name)
	w, err := c.seal(ctx, &h, earlier)
	if err != nil {
		return err
	}
	if err := c.cfg.Allowlist.CheckURL(w.URL); err != nil {
		return fmt.Errorf("url: %w", w.resolved.HideInError(err))
	}

	t.Webhook = &h.stored
	c.ownTopics[ledgerOf(t.queue)] = map[string]string{"cleanup.policy": "compact", "segment.ms": "3600000"}
	return nil
}

// acceptSink makes the connector of a target. Only the connector has its settings, so it can be changed like any other.
func (c *change) acceptSink(ctx context.Context, t, old *target) error {
	name := nameOfTarget(c.bus.name, t.rule.name, t.name)
	existing, _ := c.host.Sink(name)
	needed := access.AlterConfigs
	if existing == nil {
		needed = access.Create
	} else if old == nil {
		return errs.Errorf(errs.AlreadyExists, "connector %s exists: delete it, or name the target otherwise", name)
	}
	if err := require(ctx, access.Connector, name, needed); err != nil {
		return err
	}

	config := map[string]string{
		"errors.tolerance":        "all",
		policy.DeadLetterTopicKey: sinkDeadTopicOf(t.queue),
		policy.ContextHeadersKey:  "true",
		"key.converter":           "org.apache.kafka.connect.storage.StringConverter",
	}
	if t.Sink["value.converter"] == "" {
		config["value.converter"] = "org.apache.kafka.connect.json.JsonConverter"
		config["value.converter.schemas.enable"] = "false"
	}
	maps.Copy(config, t.Sink)
	if config["name"]+config["topics"]+config["topics.regex"] != "" {
		return errors.New("the bus sets name and topics itself: remove them, and topics.regex")
	}
	config["name"], config["topics"] = name, t.queue

	stored, err := c.host.AcceptSink(ctx, config)
	c.setConnector(name, stored)
	t.Sink = api.Config{"connector.class": config["connector.class"], "value.converter": config["value.converter"]}
	return err
}

func (c *change) setConnector(name string, config map[string]string) {
	if c.connectors == nil {
		c.connectors = map[string]map[string]string{}
	}
	c.connectors[name] = config
}

func (c *change) deleteRule(ctx context.Context, r *rule) error {
	c.records = append(c.records, tombstone(c.bus.name+ruleKeyPart+r.name))
	for _, t := range r.targets {
		if err := c.removeTarget(ctx, t); err != nil {
			return err
		}
	}
	return nil
}

func (c *change) removeTarget(ctx context.Context, t *target) error {
	if t.queue == "" {
		return nil
	}
	c.moreQueues--

	if t.Webhook != nil {
		c.oldTopics, c.oldGroups = append(c.oldTopics, t.queue, ledgerOf(t.queue)), append(c.oldGroups, t.queue)
		return nil
	}
	name := nameOfTarget(c.bus.name, t.rule.name, t.name)
	c.setConnector(name, nil)
	c.oldTopics = append(c.oldTopics, t.queue, sinkDeadTopicOf(t.queue))
	return require(ctx, access.Connector, name, access.Delete)
}

// store creates the topics that the change needs, writes it, and then deletes what is no longer needed. After a crash in
// between, only topics are left over.
func (c *change) store(ctx context.Context) error {
	for topic, settings := range c.ownTopics {
		if err := c.ensureTopic(ctx, topic, 1, settings); err != nil {
			return err
		}
	}
	for topic, isMissing := range c.foreignTopics {
		if isMissing {
			if _, err := kafka.EnsureTopic(ctx, c.admin, kafka.TopicSpec{Name: topic}); err != nil {
				return err
			}
		}
	}
	if len(c.records) == 0 {
		return nil
	}

	if err := c.host.Store(ctx, c.records, c.connectors); err != nil {
		return err
	}
	c.cleanUp(context.WithoutCancel(ctx))
	return nil
}

func (c *change) cleanUp(ctx context.Context) {
	if len(c.oldTopics) > 0 {
		results, err := c.admin.DeleteTopics(ctx, c.oldTopics...)
		for _, result := range results {
			if !errors.Is(result.Err, kerr.UnknownTopicOrPartition) {
				err = errors.Join(err, result.Err)
			}
		}
		if err != nil {
			c.cfg.Log.Warn("topics that an event bus no longer needs may be left", "topics", c.oldTopics, "error", err)
		}
	}
	if len(c.oldGroups) > 0 {
		_, _ = c.admin.DeleteGroups(ctx, c.oldGroups...) // otherwise their offsets expire
	}
}
