package rabbitmq

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/rabbitmq/amqp091-go"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/queue"
)

// SinkConfig is the configuration of the sink.
type SinkConfig struct {
	Connection

	Exchange     string `connect:"rabbitmq.exchange,default=,importance=high" doc:"Exchange to publish to. Empty: the default exchange, whose routing keys are the names of queues."`
	RoutingKey   string `connect:"rabbitmq.routing.key,default=${topic},importance=high" doc:"Template of the routing key."`
	DeliveryMode string `connect:"rabbitmq.delivery.mode,default=PERSISTENT,one_of=PERSISTENT|TRANSIENT" doc:"Whether the broker stores messages before it confirms them."`
	ContentType  string `connect:"rabbitmq.content.type,default=,importance=low" doc:"Content type of the messages."`

	ForwardsHeaders  bool `connect:"rabbitmq.forward.kafka.headers,default=false" doc:"Whether a record's headers become those of its message."`
	ForwardsKey      bool `connect:"rabbitmq.forward.kafka.key,default=false" doc:"Whether a record's key becomes the correlation ID."`
	ForwardsMetadata bool `connect:"rabbitmq.forward.kafka.metadata,default=false" doc:"Whether messages get the headers KAFKA_TOPIC, KAFKA_PARTITION and KAFKA_OFFSET."`

	MaxInFlight int32 `connect:"max.in.flight.messages,default=2000,min=1,max=65535,importance=low" doc:"Most unconfirmed messages of a task."`
}

const maxShortString = 255

// Sink is the connector rabbitmq-sink.
var Sink = connectapi.Sink[SinkConfig]{
	Info: connectapi.Info{
		Name:    "rabbitmq-sink",
		Version: Version,
		Doc:     "Publishes records to an exchange of RabbitMQ, with confirms.",
		Aliases: []string{"io.confluent.connect.rabbitmq.sink.RabbitMQSinkConnector", "RabbitMQSinkConnector"},
		OtherKeys: append(slices.Clip(otherKeys), connectapi.OtherKey{
			Pattern: `rabbitmq\.publish\.(ack\.timeout|max\.batch\.size|max\.retries)`,
			Ignored: "use rabbitmq.connection.timeout.ms, max.in.flight.messages and errors.retry.timeout",
		}),
		Capabilities: &connectapi.Capabilities{YieldsToJar: true, AppendsOnly: connectapi.Always},
	},
	Validate: validateSink,
	Open: func(_ context.Context, cfg SinkConfig, task connectapi.SinkContext) (connectapi.SinkTask, error) {
		return queue.NewSinkTask(task, cfg.options(int(cfg.MaxInFlight)), cfg.connect), nil
	},
}

func (c SinkConfig) routingKey() (*queue.Template, error) {
	return queue.ParseTemplate("rabbitmq.routing.key", c.RoutingKey, queue.Syntax{Separator: ".", MaxBytes: maxShortString})
}

func validateSink(ctx context.Context, cfg SinkConfig) error {
	if _, err := cfg.routingKey(); err != nil {
		return err
	}

	return queue.Check(ctx, "rabbitmq.host", func(connection *queue.Connection) error {
		return cfg.check(connection, func(channel *amqp091.Channel) error {
			if cfg.Exchange == "" {
				return nil
			}
			return explain("rabbitmq.exchange",
				channel.ExchangeDeclarePassive(cfg.Exchange, "direct", true, false, false, false, nil))
		})
	})
}

type producer struct {
	cfg        SinkConfig
	client     *amqp091.Connection
	channel    *amqp091.Channel
	routingKey *queue.Template
	body       []byte

	// ids has the message IDs of the unconfirmed messages, in order. A returned message has no number, but its ID.
	ids chan string
}

func (c SinkConfig) connect(window *queue.Window) (_ queue.Producer, err error) {
	p := &producer{cfg: c, ids: make(chan string, window.Size())}
	if p.routingKey, err = c.routingKey(); err != nil {
		return nil, err
	}
	if p.client, err = c.dial(window.Connection); err != nil {
		return nil, err
	}
	if p.channel, err = p.client.Channel(); err != nil {
		return nil, err
	}

	// The client drops a notification that finds no room for some seconds.
	go p.awaitOutcomes(window, notifications{
		confirms: p.channel.NotifyPublish(make(chan amqp091.Confirmation, window.Size())),
		returns:  p.channel.NotifyReturn(make(chan amqp091.Return, window.Size())),
		closed:   p.channel.NotifyClose(make(chan *amqp091.Error, 1)),
	})
	go reportBlocks(window, p.client.NotifyBlocked(make(chan amqp091.Blocking, 1)))
	return p, p.channel.Confirm(false)
}

type notifications struct {
	confirms <-chan amqp091.Confirmation // in the order of the messages
	returns  <-chan amqp091.Return       // each before the confirm of its message
	closed   <-chan *amqp091.Error
}

func (p *producer) awaitOutcomes(window *queue.Window, n notifications) {
	refusals := map[string]error{} // by message ID
	for confirm := range n.confirms {
		for len(n.returns) > 0 {
			returned := <-n.returns
			refusals[returned.MessageId] = fmt.Errorf("RabbitMQ has returned the message with %s; bind a queue to exchange %q "+
				"for its routing key", returned.ReplyText, returned.Exchange)
		}

		id := <-p.ids
		if !confirm.Ack {
			window.Fail(errors.New("it has not taken a message, as when a queue is full or has no leader"))
			continue
		}
		if refusals[id] != nil && !strings.Contains(p.cfg.RoutingKey, "${") { // no other record would do better
			window.Fail(errors.New("no queue is bound for rabbitmq.routing.key"))
			continue
		}
		window.Confirm(confirm.DeliveryTag-1, refusals[id])
		delete(refusals, id)
	}

	cause := <-n.closed
	if cause != nil && cause.Code == amqp091.PreconditionFailed { // such as a message that is too large
		window.Fail(connectapi.DataError(fmt.Errorf("RabbitMQ refuses the message: %w", cause)))
	}
	window.Fail(explain("rabbitmq.exchange", closeError(cause)))
}

func reportBlocks(window *queue.Window, blocks <-chan amqp091.Blocking) {
	defer window.Unblock()
	for block := range blocks {
		if block.Active {
			window.Block(block.Reason)
		} else {
			window.Unblock()
		}
	}
}

// Send implements [queue.Producer].
func (p *producer) Send(ctx context.Context, _ uint64, record *connectapi.Record) error {
	routingKey, err := p.routingKey.Fill(record)
	if err != nil {
		return err
	}
	message, err := p.messageOf(record)
	if err != nil {
		return connectapi.DataError(err)
	}

	p.ids <- message.MessageId
	if err := p.channel.Publish(p.cfg.Exchange, routingKey, true, false, message); err != nil {
		<-ctx.Done() // awaitOutcomes learns the cause
		return err
	}
	return nil
}

func (p *producer) messageOf(record *connectapi.Record) (m amqp091.Publishing, err error) {
	if p.body, err = queue.AppendText(p.body[:0], record.Value); err != nil {
		return m, err
	}

	id := queue.MessageID(record)
	m = amqp091.Publishing{
		MessageId:    id[max(0, len(id)-maxShortString):],
		Timestamp:    record.Time,
		ContentType:  p.cfg.ContentType,
		DeliveryMode: amqp091.Persistent,
		Body:         p.body,
	}
	if p.cfg.DeliveryMode == "TRANSIENT" {
		m.DeliveryMode = amqp091.Transient
	}

	if p.cfg.ForwardsKey {
		if m.CorrelationId, err = queue.Text(record.Key); err != nil {
			return m, err
		}
		if len(m.CorrelationId) > maxShortString {
			return m, fmt.Errorf("the key is longer than the %d bytes of a correlation ID", maxShortString)
		}
	}
	if p.cfg.ForwardsHeaders || p.cfg.ForwardsMetadata {
		m.Headers, err = p.headersOf(record)
	}
	return m, err
}

func (p *producer) headersOf(record *connectapi.Record) (amqp091.Table, error) {
	headers := amqp091.Table{}
	if p.cfg.ForwardsHeaders {
		// All properties must fit into one frame, or the broker closes the connection.
		const entryBytes, otherProperties = 6, 2048
		room := p.client.Config.FrameSize - otherProperties

		err := queue.EachHeader(record, func(name, text string) error {
			room -= len(name) + len(text) + entryBytes
			if len(name) > maxShortString || room < 0 && p.client.Config.FrameSize > 0 {
				return errors.New("its name is longer than 255 bytes, or the headers exceed the broker's frame_max")
			}
			if name != "CC" && name != "BCC" && !strings.HasPrefix(name, "rabbitmq.") { // the first two would add routing keys
				headers[name] = text
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}

	if p.cfg.ForwardsMetadata {
		origin := record.Original
		headers["KAFKA_TOPIC"] = origin.Topic
		headers["KAFKA_PARTITION"], headers["KAFKA_OFFSET"] = origin.Partition, origin.Offset
	}
	return headers, nil
}

// Flush implements [queue.Producer]. The client buffers nothing.
func (p *producer) Flush() error { return nil }

// Close implements [queue.Producer].
func (p *producer) Close() { _ = p.client.Close() }
