package eventbus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/eventbus/webhook"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/kafka/table"
)

const (
	maxPartitions = 256
	maxBatchBytes = 16 << 20 // of the records of a bus, if the cluster allows that
	maxSources    = 100
	maxInbound    = 100
)

// edit waits until nothing else changes a bus, and until this worker, which must lead, knows all that was stored.
func (s *Service) edit(ctx context.Context, name string) (unlock func(), err error) {
	if err := s.editing.Lock(ctx, name); err != nil {
		return nil, err
	}
	if err := s.host.Lead(ctx); err != nil {
		s.editing.Unlock(name)
		return nil, err
	}
	return func() { s.editing.Unlock(name) }, nil
}

// editExisting calls change with a bus that nothing else changes meanwhile.
func (s *Service) editExisting(ctx context.Context, name string, change func(*bus, *busRecord) error) error {
	unlock, err := s.edit(ctx, name)
	if err != nil {
		return err
	}
	defer unlock()

	b, record := s.lookUp(name)
	if record == nil {
		return NotFound(name)
	}
	return change(b, record)
}

// PutBus creates or changes a bus. A new source is read from its present end on.
func (s *Service) PutBus(ctx context.Context, given api.Bus) (isNew bool, err error) {
	if err := s.checkBus(given); err != nil {
		return false, err
	}
	unlock, err := s.edit(ctx, given.Name)
	if err != nil {
		return false, err
	}
	defer unlock()

	_, before := s.lookUp(given.Name)
	if isNew = before == nil; isNew {
		before = &busRecord{ID: newID(), Bus: api.Bus{Partitions: max(given.Partitions, 1)}}
		err = s.checkNewBus(ctx, given.Name)
	} else {
		err = cmp.Or(require(ctx, access.Bus, given.Name, access.AlterConfigs), before.problem)
	}
	if err != nil {
		return false, err
	}

	after := &busRecord{header: header{recordVersion, s.ownerOf(ctx)}, ID: before.ID, Bus: given}
	if err := s.acceptBus(ctx, before, after); err != nil {
		return false, err
	}
	record, err := newRecord(given.Name, after)
	if err != nil {
		return false, err
	}

	if err := s.prepareTopics(ctx, before, after); err != nil {
		return false, err
	}
	return isNew, s.host.Store(ctx, []table.Record{record}, nil)
}

func (s *Service) checkBus(b api.Bus) error {
	problems := []error{
		checkName("bus", b.Name),
		checkChoice("schemas", b.Schemas, "off", "check", "require"),
		checkChoice("trace", b.Trace, "all", "failed", "off"),
	}
	if b.Partitions < 0 || b.Partitions > maxPartitions || len(b.Sources) > maxSources || len(b.Webhooks) > maxInbound {
		return invalidf("a bus may have 1 to %d partitions, %d sources and %d webhooks", maxPartitions, maxSources, maxInbound)
	}

	for _, topic := range b.Sources {
		problems = append(problems, s.checkForeignTopic(topic))
	}
	for name, w := range b.Webhooks {
		problems = append(problems, checkName("webhook", name))
		if !slices.Contains(webhook.Schemes, w.Scheme) || len(w.Secrets) == 0 {
			problems = append(problems, invalidf("webhook %.70s needs secrets, and a scheme: %s",
				name, strings.Join(webhook.Schemes, ", ")))
		}
	}
	return cmp.Or(problems...)
}

// checkForeignTopic returns an error unless a topic can be a source or a target.
func (s *Service) checkForeignTopic(topic string) error {
	isInternal := slices.Contains(s.cfg.InternalTopics, topic) || topic == s.cfg.Secrets.Access.Topic()
	switch err := kafka.CheckTopicName(topic); {
	case err != nil || topic == "":
		return invalidf("%.300q is no name of a topic", topic)
	case isInternal || strings.HasPrefix(topic, "__"):
		return invalidf("topic %s is an internal one: name another", topic)
	case strings.HasPrefix(topic, topicPrefix):
		return invalidf("topic %s is named like those of buses: to connect two buses, give a rule the target bus", topic)
	}
	return nil
}

// checkNewBus returns an error unless the caller may create a bus, and may have those of its topics that exist.
func (s *Service) checkNewBus(ctx context.Context, name string) error {
	if err := require(ctx, access.Bus, name, access.Create); err != nil {
		return err
	}

	existing, err := s.listPartitions(ctx, []string{topicOf(name), deadTopicOf(name), traceTopicOf(name)})
	for _, topic := range topicsOf(existing) {
		if denied := require(ctx, access.Topic, topic, access.Read, access.Write, access.Delete); denied != nil {
			return fmt.Errorf("the bus would take over topic %s, which exists: %w", topic, denied)
		}
	}
	return err
}

// acceptBus checks the caller's rights on what a bus uses, and puts the bus into its stored form.
func (s *Service) acceptBus(ctx context.Context, before, after *busRecord) error {
	b := &after.Bus
	if b.Partitions = cmp.Or(b.Partitions, before.Bus.Partitions); b.Partitions != before.Bus.Partitions {
		return invalidf("partitions can't change here: add them to the topic %s", topicOf(b.Name))
	}

	b.Sources = slices.Compact(slices.Sorted(slices.Values(b.Sources)))
	for _, topic := range b.Sources {
		if err := require(ctx, access.Topic, topic, access.Read); err != nil {
			return err
		}
	}

	b.Webhooks = maps.Clone(b.Webhooks)
	for name, w := range b.Webhooks {
		h := after.holder(name)
		if _, err := s.seal(ctx, &h, before.holder(name).stored); err != nil {
			return refusal("webhook "+name, err)
		}
		b.Webhooks[name] = api.InboundWebhook{Scheme: w.Scheme, Secrets: h.stored.Secrets}
	}
	if len(b.Webhooks) > 0 { // who has their secrets can publish
		return require(ctx, access.Bus, b.Name, access.Write)
	}
	return nil
}

// refusal returns an error about a part of a request. Unless it has a kind, the request is at fault.
func refusal(part string, err error) error {
	if errors.Is(err, access.ErrDenied) {
		return fmt.Errorf("%s: %w", part, err)
	}
	return errs.Errorf(cmp.Or(errs.KindOf(err), errs.Invalid), "%s: %v", part, err)
}

// prepareTopics creates the topics of a bus, and sets the offsets at which it begins to read those that are new to it.
func (s *Service) prepareTopics(ctx context.Context, before, after *busRecord) error {
	name := after.Bus.Name
	for topic, partitions := range map[string]int32{topicOf(name): after.Bus.Partitions, deadTopicOf(name): 1, traceTopicOf(name): 1} {
		if err := s.ensureTopic(ctx, topic, partitions, expiring(maxAge)); err != nil {
			return err
		}
	}

	added := slices.DeleteFunc(slices.Clone(after.Bus.Sources), func(topic string) bool {
		return slices.Contains(before.Bus.Sources, topic)
	})
	if len(added) == 0 {
		return nil
	}
	positions, err := s.locate(ctx, "", added...)
	if err != nil {
		return err
	}
	for i := range positions {
		positions[i].next = positions[i].end
	}
	return s.commit(ctx, after.group(), positions)
}

func expiring(retention time.Duration) map[string]string {
	return map[string]string{"cleanup.policy": "delete", "retention.ms": strconv.FormatInt(retention.Milliseconds(), 10)}
}

// ensureTopic creates a topic of a bus, unless it exists.
func (s *Service) ensureTopic(ctx context.Context, name string, partitions int32, settings map[string]string) error {
	spec := kafka.TopicSpec{Name: name, Partitions: partitions, Replication: 3, AllowFewerReplicas: true}
	spec.Settings = maps.Clone(settings)
	spec.Settings["max.message.bytes"] = strconv.Itoa(maxBatchBytes)

	_, err := kafka.EnsureTopic(ctx, s.admin, spec)
	if errors.Is(err, kerr.PolicyViolation) || errors.Is(err, kerr.InvalidConfig) { // hosted clusters have lower limits
		spec.Settings = settings
		_, err = kafka.EnsureTopic(ctx, s.admin, spec)
	}
	return err
}

// batchLimitOf returns how large the batches for a topic of a bus may be. A hosted cluster or an operator may allow less
// than ensureTopic asks for.
func (s *Service) batchLimitOf(ctx context.Context, topic string) (int32, error) {
	const leastOfClient = 512

	all, err := s.admin.DescribeTopicConfigs(ctx, topic)
	described, topicErr := all.On(topic, nil)
	if err = cmp.Or(err, topicErr, described.Err); err != nil && !kafka.IsDenied(err) {
		return 0, fmt.Errorf("reading the settings of topic %s: %w", topic, err)
	}

	for _, setting := range described.Configs {
		if limit, err := strconv.ParseInt(setting.MaybeValue(), 10, 32); err == nil && setting.Key == "max.message.bytes" {
			return int32(min(max(limit, leastOfClient), maxBatchBytes)), nil
		}
	}
	return maxBatchBytes, nil
}

// DeleteBus deletes a bus with its rules, replays, sinks and topics. Its schemas and its sources stay.
func (s *Service) DeleteBus(ctx context.Context, name string) error {
	return s.editExisting(ctx, name, func(b *bus, record *busRecord) error {
		c := &change{Service: s, bus: b, busRecord: record, records: []table.Record{tombstone(name)}}
		c.oldTopics = []string{topicOf(name), deadTopicOf(name), traceTopicOf(name)}
		c.oldGroups = []string{record.group()}

		b.mu.RLock()
		rules, replays := slices.Collect(maps.Values(b.rules)), maps.Clone(b.replays)
		b.mu.RUnlock()
		for _, r := range rules {
			if err := c.deleteRule(ctx, r); err != nil {
				return err
			}
		}
		for name, replay := range replays {
			c.deleteReplay(name, replay)
		}
		return c.store(ctx)
	})
}
