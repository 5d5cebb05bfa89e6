package runtime

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/format/truncation"
	"github.com/penstockio/penstock/runtime/budget"
	"github.com/penstockio/penstock/runtime/convert"
	"github.com/penstockio/penstock/runtime/deadletter"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/runtime/policy"
	"github.com/penstockio/penstock/runtime/providers"
	"github.com/penstockio/penstock/runtime/schemas"
	"github.com/penstockio/penstock/runtime/sink"
	"github.com/penstockio/penstock/runtime/source"
	"github.com/penstockio/penstock/runtime/transform"
)

// DeadLetters is the open dead letter queue of a connector.
type DeadLetters struct {
	*deadletter.Queue

	rt     *deadLetterOpener
	config *providers.Resolved
	rights *connectorRights
	owner  string // of the connector; "" if it has none
	isSink bool

	// What Readable has returned:
	shownBytes  int
	shownValues int
}

// These limit what is shown of a dead letter. A schema can make a value much larger, and a record can have many headers.
const (
	maxShownBytes    = 4 << 20
	minShownBytes    = 64 << 10 // of each value, so that a large key does not hide the rest
	maxShownValues   = 1000
	maxDecodedValues = 64 // the schema of each has to be read
)

// WithDeadLetters calls use with the dead letter queue of a connector, whose configuration may hold references. If there is
// none, the error is of the kind [connectapi.Config].
func (o *deadLetterOpener) WithDeadLetters(ctx context.Context, connector string, cfg map[string]string, use func(*DeadLetters) error) error {
	resolved, err := o.resolveFrameworkKeys(cfg)
	if err != nil {
		return err
	}
	topic := deadletter.TopicOf(resolved.Values)
	if topic == "" {
		return connectapi.ConfigError(policy.DeadLetterTopicKey,
			fmt.Errorf("connector %s has no dead letter queue: set %s and errors.tolerance=all", connector, policy.DeadLetterTopicKey))
	}

	// Whoever configures a connector can name any topic as its queue.
	rights := o.rightsOf(connector, cfg)
	if err := cmp.Or(rights.require(access.Write, access.Topic, topic), requireOfCaller(ctx, access.Read, topic)); err != nil {
		return resolved.HideInError(err)
	}

	cluster := o.clientsFor(resolved.Values).OfProducers(kafka.Overrides(resolved.Values, "producer"))
	queue, err := deadletter.Open(ctx, cluster, connector, topic, o.cfg.ReplayNotes)
	if err != nil {
		return resolved.HideInError(err)
	}
	defer queue.Close()
	return resolved.HideInError(use(&DeadLetters{
		Queue:  queue,
		rt:     o,
		config: resolved,
		rights: rights,
		owner:  OwnerOf(cfg).User,
		isSink: o.isSink(cfg),
	}))
}

// Readable returns a key, a value or a header of a dead letter as JSON.
func (d *DeadLetters) Readable(ctx context.Context, letter *kgo.Record, kind convert.Kind, data []byte) json.RawMessage {
	var registry schemas.Registry
	if d.shownValues < maxDecodedValues && ctx.Err() == nil {
		registry = d.rt.schemasFor(callerRights{access.FromContext(ctx)})
	}

	reader := convert.NewReader(registry, d.rt.log)
	reader.MaxSize = max(maxShownBytes-d.shownBytes, minShownBytes)
	shown := slices.Clone(reader.JSON(ctx, letter, kind, data))

	d.shownBytes += len(shown)
	d.shownValues++
	return shown
}

// HasShownEnough reports whether further headers of a dead letter should be left out.
func (d *DeadLetters) HasShownEnough() bool {
	const roomForHeaders = 4 * minShownBytes // after a key and a value of the largest size
	return d.shownBytes > maxShownBytes+roomForHeaders || d.shownValues >= maxShownValues
}

// Replay produces dead letters again, see [deadletter.Queue.Replay].
func (d *DeadLetters) Replay(ctx context.Context, request deadletter.ReplayRequest) ([]deadletter.Outcome, error) {
	cfg := d.config.Values
	if d.isSink && !policy.Is(cfg["errors.tolerance"], "all") && !request.Force {
		return nil, connectapi.ConfigError("errors.tolerance", errors.New("without errors.tolerance=all the sink does not pass "+
			"a record that fails, and a replay would double it: restart the task instead, or use the option force"))
	}

	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)

	account, err := d.openAccount(stop)
	if err != nil {
		return nil, err
	}
	defer account.Close()

	pipeline, err := d.rt.newPipeline(cfg, d.rights, account)
	if err != nil {
		return nil, err
	}

	target := deadletter.Target{
		Restore:      d.restoreConsumed,
		CheckTopic:   d.checkTarget,
		CheckCompare: d.checkCompare,
	}
	if keepsRows := connectapi.Rule(connectapi.TruncateKey + "=false").Holds(cfg); !keepsRows {
		target.IsTruncation = findTruncations(pipeline.ValueConverter, account)
	}
	if d.isSink {
		target.HasSeveralTopics = mayReadSeveralTopics(cfg)
		target.ListTopics = func(ctx context.Context) ([]string, error) {
			return sink.ListTopics(ctx, d.rt.clientsFor(cfg), cfg, d.rights.mayRead)
		}
		target.Cluster = d.rt.clientsFor(cfg).OfConsumers(kafka.Overrides(cfg, "consumer"))
	} else {
		target.Restore = restoreInTurns(pipeline, account)
		target.Cluster = d.rt.clientsFor(cfg).OfProducers(kafka.Overrides(cfg, "producer"))
	}

	producer, err := d.newProducer()
	if err != nil {
		return nil, err
	}
	defer producer.Close()
	groups, err := d.rt.topicGroups(cfg)
	if err != nil {
		return nil, err
	}

	topics := sourceTopics{groups: groups, producer: producer, creator: kadm.NewClient(producer)}
	exists := map[string]bool{}
	target.Produce = func(ctx context.Context, record *kgo.Record) error {
		if !exists[record.Topic] {
			if err := d.requireForReplay(ctx, record.Topic); err != nil {
				return err
			}
			if _, err := topics.ensure(ctx, record.Topic); err != nil {
				return err
			}
			exists[record.Topic] = true
		}
		return kafka.ProduceAll(ctx, producer, record)[0]
	}

	outcomes, err := d.Queue.Replay(ctx, request, target)
	for i := range outcomes {
		outcomes[i].Topic, outcomes[i].Err = d.config.Hide(outcomes[i].Topic), d.config.HideInError(outcomes[i].Err)
	}
	return outcomes, err
}

func mayReadSeveralTopics(sink map[string]string) bool {
	return len(kafka.SplitList(sink["topics"])) != 1
}

// openAccount charges a replay to the owner of the connector, as if it were one more task.
func (d *DeadLetters) openAccount(stop func(error)) (*budget.Account, error) {
	account, err := d.rt.budgets.OpenTask(d.owner, taskSize+transform.MemorySize(d.config.Values), stop)
	if err != nil {
		return nil, fmt.Errorf("making the transforms and converters for a replay: %w", err)
	}
	return account, nil
}

// restoreInTurns returns a function for [deadletter.Target.Restore] that takes turns with the tasks of the owner.
func restoreInTurns(
	pipeline source.Pipeline, account *budget.Account,
) func(context.Context, *kgo.Record) (*kgo.Record, error) {
	return func(ctx context.Context, letter *kgo.Record) (*kgo.Record, error) {
		if err := account.TakeTurn(ctx); err != nil {
			return nil, err
		}
		defer account.EndTurn()

		return pipeline.Restore(ctx, letter)
	}
}

// findTruncations returns a function for [deadletter.Target.IsTruncation] that takes turns with the tasks of the owner.
func findTruncations(values convert.Converter, account *budget.Account) func(context.Context, *kgo.Record) (bool, error) {
	var events truncation.Finder
	return func(ctx context.Context, record *kgo.Record) (bool, error) {
		if record.Value == nil {
			return slices.ContainsFunc(record.Headers, func(h kgo.RecordHeader) bool { return h.Key == truncation.Header }), nil
		}
		if err := account.TakeTurn(ctx); err != nil {
			return false, err
		}
		defer account.EndTurn()

		value, err := values.Decode(ctx, record, record.Value)
		if convert.IsRegistryUnavailable(err) {
			return false, err
		}
		return err == nil && events.Is(value, truncation.OpTruncate), nil
	}
}

// requireForReplay checks the rights for a replay to a topic. It must be one that the connector may use, and the caller must
// be allowed to write it. A check before the replay is not enough, since dead letters can be added meanwhile.
func (d *DeadLetters) requireForReplay(ctx context.Context, topic string) error {
	use := access.Write
	if d.isSink {
		use = access.Read
	}
	return cmp.Or(d.rights.require(use, access.Topic, topic), requireOfCaller(ctx, access.Write, topic))
}

// checkCompare checks the rights for looking for later records in a topic.
func (d *DeadLetters) checkCompare(ctx context.Context, topic string) error {
	if err := cmp.Or(d.checkTarget(topic), d.requireForReplay(ctx, topic)); err != nil {
		return err
	}
	if err := requireOfCaller(ctx, access.Read, topic); err != nil {
		return fmt.Errorf("looking for later records with the same key, which the option force leaves out: %w", err)
	}
	return nil
}

// newPipeline returns the transforms and converters of a connector.
func (o *deadLetterOpener) newPipeline(
	cfg map[string]string, rights *connectorRights, account *budget.Account,
) (source.Pipeline, error) {
	transforms, transformsErr := transform.NewCharged(cfg, account)
	options := o.converterOptions(rights, account)
	converters, err := newConverters(cfg, o.defaultConverters(o.plugins.Select(plugins.SelectorOf(cfg))), options)
	return converters.after(transforms), errors.Join(transformsErr, err)
}

// newProducer returns a producer for the cluster of the original topics.
func (d *DeadLetters) newProducer() (*kgo.Client, error) {
	const role = "dead-letter-replay"
	if d.isSink {
		return d.rt.clientsFor(d.config.Values).ProducerForConsumers(role, kafka.Overrides(d.config.Values, "consumer"))
	}
	return d.rt.clientsFor(d.config.Values).Producer(role, kafka.Overrides(d.config.Values, "producer"))
}

// restoreConsumed returns the record that a sink had consumed.
func (d *DeadLetters) restoreConsumed(_ context.Context, letter *kgo.Record) (*kgo.Record, error) {
	origin := deadletter.FailureOf(letter).Origin
	if !sink.Reads(d.config.Values, origin.Topic) { // whoever writes to the sink's topics can forge the headers
		origin.Topic = ""
	}

	return &kgo.Record{
		Topic:     origin.Topic,
		Partition: max(origin.Partition, kafka.ByKey),
		Timestamp: letter.Timestamp,
		Key:       letter.Key,
		Value:     letter.Value,
		Headers:   deadletter.OwnHeaders(letter),
	}, nil
}

// checkTarget refuses topics that no replay may write to. Whoever can write to the queue can forge its headers.
func (d *DeadLetters) checkTarget(topic string) error {
	if topic == d.Topic || slices.Contains(d.rt.cfg.InternalTopics, topic) {
		return errors.New("dead letters can't be replayed to their own queue, or to an internal topic of the workers")
	}
	return kafka.CheckTopicName(topic)
}
