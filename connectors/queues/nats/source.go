package nats

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"time"

	natsgo "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/queue"
)

// SourceConfig is the configuration of the source.
type SourceConfig struct {
	Connection

	Stream   string        `connect:"nats.stream,required,selects" doc:"Stream to read. It must exist."`
	Topic    string        `connect:"kafka.topic,required,affects=topics" doc:"Topic for the messages."`
	Consumer string        `connect:"nats.consumer,default=" doc:"Durable pull consumer, which the tasks share. It is created if it is missing. Default: penstock- and the connector's name."`
	Subject  string        `connect:"nats.filter.subject,default=,selects" doc:"Subjects that the consumer takes, such as orders.>. Default: all."`
	Start    string        `connect:"nats.deliver.policy,default=all,one_of=all|new" doc:"Whether a new consumer gets the messages that the stream has already."`
	AckWait  time.Duration `connect:"nats.ack.wait.ms,default=30000,min=1000,importance=low" doc:"Time after which a new consumer delivers the messages of a killed task again."`
}

// Source is the connector nats-source.
var Source = connectapi.Source[SourceConfig]{
	Info: connectapi.Info{
		Name:    "nats-source",
		Version: Version,
		Doc:     "Reads a stream of NATS JetStream, and acknowledges each message when its record is durable.",
	},
	Validate: func(ctx context.Context, cfg SourceConfig) error { return queue.Check(ctx, "nats.url", cfg.check) },
	Tasks:    queue.EqualTasks[SourceConfig],
	Open: func(_ context.Context, cfg SourceConfig, task connectapi.SourceContext) (connectapi.SourceTask, error) {
		options, err := cfg.options()
		return queue.NewSourceTask(task, options, (&subscriber{SourceConfig: cfg}).subscribe), err
	},
}

var notInNames = regexp.MustCompile(`[^A-Za-z0-9-]`)

func (c SourceConfig) consumerName() string {
	if c.Consumer != "" {
		return c.Consumer
	}
	return "penstock-" + notInNames.ReplaceAllStringFunc(c.Raw["name"],
		func(s string) string { return fmt.Sprintf("_%X", s) })
}

func (c SourceConfig) check(connection *queue.Connection) error {
	js, err := c.dial(connection)
	if err != nil {
		return err
	}
	defer js.Conn().Close()

	_, err = c.findConsumer(connection.Context(), js)
	return err
}

// findConsumer returns the consumer if it exists and fits the settings, and nil if it is missing.
func (c SourceConfig) findConsumer(ctx context.Context, js jetstream.JetStream) (jetstream.Consumer, error) {
	name := c.consumerName()
	found, err := js.Consumer(ctx, c.Stream, name)
	switch {
	case errors.Is(err, jetstream.ErrConsumerNotFound):
		return nil, nil
	case errors.Is(err, jetstream.ErrStreamNotFound), errors.Is(err, jetstream.ErrInvalidStreamName):
		return nil, queue.Missing("nats.stream",
			fmt.Errorf("the stream %s does not exist; create it, or correct nats.stream", c.Stream))
	case errors.Is(err, jetstream.ErrInvalidConsumerName), errors.Is(err, jetstream.ErrNotPullConsumer):
		return nil, connectapi.ConfigError("nats.consumer", err)
	case errors.Is(err, natsgo.ErrNoResponders):
		return nil, errors.New("JetStream is not enabled, or has no leader")
	case err != nil:
		return nil, err
	}

	switch config := found.CachedInfo().Config; {
	case config.AckPolicy != jetstream.AckExplicitPolicy:
		return nil, connectapi.ConfigErrorf("nats.consumer",
			"the consumer %s needs the ack policy explicit, or it may lose messages", name)
	case c.Subject != "" && config.FilterSubject != c.Subject:
		return nil, connectapi.ConfigErrorf("nats.filter.subject",
			"the consumer %s exists with the filter %q; change it there, or set another nats.consumer",
			name, config.FilterSubject)
	}
	return found, nil
}

// subscriber is what outlasts the connections of a task.
type subscriber struct {
	SourceConfig
	since *time.Time // when the task's first consumer was created, by the server's clock
}

func (c *subscriber) createConsumer(ctx context.Context, js jetstream.JetStream) (jetstream.Consumer, error) {
	config := jetstream.ConsumerConfig{
		Durable:       c.consumerName(),
		FilterSubject: c.Subject,
		AckPolicy:     jetstream.AckExplicitPolicy,
		AckWait:       c.AckWait,
		MaxAckPending: -1, // each task has its own limit, and the messages of a killed one must not hold up the others
	}
	if c.Start == "new" && c.since != nil { // the consumer or its stream was deleted, and what came since must not be skipped
		config.DeliverPolicy, config.OptStartTime = jetstream.DeliverByStartTimePolicy, c.since
	} else if c.Start == "new" {
		config.DeliverPolicy = jetstream.DeliverNewPolicy
	}
	return js.CreateConsumer(ctx, c.Stream, config)
}

type consumer struct {
	client  *natsgo.Conn
	pulls   jetstream.ConsumeContext
	ackWait time.Duration
	rows    *queue.Rows
}

func (c *subscriber) subscribe(inbox *queue.Inbox[jetstream.Msg]) (queue.Consumer[jetstream.Msg], error) {
	js, err := c.dial(inbox.Connection)
	if err != nil {
		return nil, err
	}
	durable, err := c.findConsumer(inbox.Context(), js)
	if err == nil && durable == nil {
		durable, err = c.createConsumer(inbox.Context(), js)
	}
	if err != nil {
		return nil, err
	}
	if c.since == nil {
		c.since = new(durable.CachedInfo().Created)
	}

	const maxPullMessages, maxPullBytes = 1000, 4 << 20
	pullBytes := max(maxPullBytes, 2*int(js.Conn().MaxPayload()))
	deliver := func(m jetstream.Msg) {
		if !inbox.Deliver(m, len(m.Data())) {
			_ = m.Nak() // otherwise it comes again after the ack wait
		}
	}
	pulls, err := durable.Consume(deliver,
		jetstream.PullMaxMessagesWithBytesLimit(min(int(c.MaxInFlight), maxPullMessages), pullBytes),
		jetstream.ConsumeErrHandler(func(_ jetstream.ConsumeContext, err error) { inbox.Fail(err) }))
	if err != nil {
		return nil, err
	}
	return &consumer{
		client:  js.Conn(),
		pulls:   pulls,
		ackWait: durable.CachedInfo().Config.AckWait,
		rows:    queue.NewRows(c.Topic),
	}, nil
}

// Append implements [queue.Consumer].
func (c *consumer) Append(b *connectapi.Batch, m jetstream.Msg) error {
	metadata, err := m.Metadata()
	if err != nil {
		return err
	}

	c.rows.Begin(b, m.Subject(), m.Data(), metadata.Timestamp)
	if headers := m.Headers(); len(headers) > 0 {
		for _, name := range slices.Sorted(maps.Keys(headers)) {
			for _, text := range headers[name] {
				c.rows.Header(name, text)
			}
		}
	}
	c.rows.Header("nats.sequence", strconv.FormatUint(metadata.Sequence.Stream, 10))
	return c.rows.End()
}

func each(messages []jetstream.Msg, respond func(jetstream.Msg) error) error {
	for _, m := range messages {
		if err := respond(m); err != nil {
			return err
		}
	}
	return nil
}

// Settle implements [queue.Consumer].
func (c *consumer) Settle(_ context.Context, messages []jetstream.Msg) error {
	return each(messages, jetstream.Msg.Ack)
}

// Lease implements [queue.Leaser].
func (c *consumer) Lease() time.Duration { return c.ackWait }

// Extend implements [queue.Leaser].
func (c *consumer) Extend(_ context.Context, messages []jetstream.Msg) error {
	return each(messages, jetstream.Msg.InProgress)
}

// Release implements [queue.Leaser].
func (c *consumer) Release(_ context.Context, messages []jetstream.Msg) error {
	c.pulls.Stop() // or they would come back here
	return each(messages, jetstream.Msg.Nak)
}

// Close implements [queue.Consumer].
func (c *consumer) Close() {
	c.pulls.Stop()
	_ = c.client.Flush()
	c.client.Close()
}
