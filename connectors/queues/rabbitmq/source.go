package rabbitmq

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strconv"
	"time"

	"github.com/rabbitmq/amqp091-go"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/queue"
)

// SourceConfig is the configuration of the source.
type SourceConfig struct {
	Connection

	Queues   []string `connect:"rabbitmq.queue,required,selects" doc:"Queues to read. They must exist."`
	Topic    string   `connect:"kafka.topic,required,affects=topics" doc:"Topic for the messages."`
	Prefetch int32    `connect:"rabbitmq.prefetch.count,default=0,min=0,max=65535,importance=low" doc:"Most unacknowledged messages of a task for each queue; 0: 2,000."`
}

const defaultPrefetch = 2000

// Source is the connector rabbitmq-source.
var Source = connectapi.Source[SourceConfig]{
	Info: connectapi.Info{
		Name:    "rabbitmq-source",
		Version: Version,
		Doc:     "Reads queues of RabbitMQ, and acknowledges each message when its record is durable.",
		Aliases: []string{"io.confluent.connect.rabbitmq.RabbitMQSourceConnector", "RabbitMQSourceConnector"},
		OtherKeys: append(slices.Clip(otherKeys),
			connectapi.OtherKey{Pattern: `rabbitmq\.prefetch\.global`, Ignored: "each queue has a channel of its own"}),
		Capabilities: &connectapi.Capabilities{YieldsToJar: true},
	},
	Validate: validateSource,
	Tasks:    queue.EqualTasks[SourceConfig],
	Open: func(_ context.Context, cfg SourceConfig, task connectapi.SourceContext) (connectapi.SourceTask, error) {
		if cfg.Prefetch == 0 { // which for RabbitMQ would mean no limit
			cfg.Prefetch = defaultPrefetch
		}
		return queue.NewSourceTask(task, cfg.options(int(cfg.Prefetch)*len(cfg.Queues)), cfg.subscribe), nil
	},
}

func validateSource(ctx context.Context, cfg SourceConfig) error {
	if len(cfg.Queues) == 0 || slices.Contains(cfg.Queues, "") {
		return connectapi.ConfigErrorf("rabbitmq.queue", "rabbitmq.queue needs the names of queues")
	}

	return queue.Check(ctx, "rabbitmq.host", func(connection *queue.Connection) error {
		return cfg.check(connection, func(channel *amqp091.Channel) error {
			for _, name := range cfg.Queues {
				if _, err := channel.QueueDeclarePassive(name, true, false, false, false, nil); err != nil {
					return explain("rabbitmq.queue", err)
				}
			}
			return nil
		})
	})
}

// message is a delivery whose consumer tag is the name of its queue.
type message = *amqp091.Delivery

type consumer struct {
	client   *amqp091.Connection
	channels []*amqp091.Channel
	rows     *queue.Rows
}

func (c SourceConfig) subscribe(inbox *queue.Inbox[message]) (queue.Consumer[message], error) {
	client, err := c.dial(inbox.Connection)
	if err != nil {
		return nil, err
	}

	var channels []*amqp091.Channel
	for _, name := range c.Queues {
		channel, err := client.Channel()
		if err == nil {
			err = c.consume(channel, name, inbox)
		}
		if err != nil {
			return nil, explain("rabbitmq.queue", err)
		}
		channels = append(channels, channel)
	}
	return &consumer{client: client, channels: channels, rows: queue.NewRows(c.Topic)}, nil
}

func (c SourceConfig) consume(channel *amqp091.Channel, name string, inbox *queue.Inbox[message]) error {
	closed := channel.NotifyClose(make(chan *amqp091.Error, 1))
	if err := channel.Qos(int(c.Prefetch), 0, false); err != nil {
		return err
	}
	deliveries, err := channel.Consume(name, name, false, false, false, false, nil)
	if err != nil {
		return err
	}

	go func() {
		for delivery := range deliveries {
			if delivery.DeliveryTag == 1 && delivery.Headers["x-stream-offset"] != nil {
				inbox.Status.Set(streamWarning(name))
			}
			inbox.Deliver(&delivery, len(delivery.Body))
		}

		if channel.IsClosed() {
			inbox.Fail(closeError(<-closed))
		} else {
			inbox.Fail(fmt.Errorf("the broker has cancelled the consumer of queue %s, which may have been deleted", name))
		}
	}()
	return nil
}

func streamWarning(name string) connectapi.Condition {
	return connectapi.Condition{
		Code:     "queue-is-stream",
		Subject:  connectapi.Subject{Setting: "rabbitmq.queue"},
		Severity: connectapi.SeverityWarning,
		Message:  name + " is a stream, of which the source misses messages at each reconnect. Use a classic or a quorum queue",
	}
}

// Append implements [queue.Consumer].
func (c *consumer) Append(b *connectapi.Batch, m message) error {
	c.rows.Begin(b, m.MessageId, m.Body, timeOf(m.Timestamp))
	for _, name := range slices.Sorted(maps.Keys(m.Headers)) {
		c.rows.Header(name, headerText(m.Headers[name]))
	}

	c.rows.Header("rabbitmq.queue", m.ConsumerTag)
	c.rows.Header("rabbitmq.exchange", m.Exchange)
	c.rows.Header("rabbitmq.routing.key", m.RoutingKey)
	c.rows.Header("rabbitmq.redeliver", strconv.FormatBool(m.Redelivered))
	c.rows.OptionalHeader("rabbitmq.content.type", m.ContentType)
	c.rows.OptionalHeader("rabbitmq.content.encoding", m.ContentEncoding)
	c.rows.OptionalHeader("rabbitmq.correlation.id", m.CorrelationId)
	c.rows.OptionalHeader("rabbitmq.reply.to", m.ReplyTo)
	c.rows.OptionalHeader("rabbitmq.expiration", m.Expiration)
	c.rows.OptionalHeader("rabbitmq.type", m.Type)
	c.rows.OptionalHeader("rabbitmq.user.id", m.UserId)
	c.rows.OptionalHeader("rabbitmq.app.id", m.AppId)
	if m.Priority > 0 {
		c.rows.Header("rabbitmq.priority", strconv.Itoa(int(m.Priority)))
	}
	return c.rows.End()
}

// timeOf returns the time of a message. The protocol counts seconds, but many publishers send milliseconds. It returns zero
// for a time that is in the future either way.
func timeOf(sent time.Time) time.Time {
	for _, at := range []time.Time{sent, time.UnixMilli(sent.Unix())} {
		if at.Unix() <= time.Now().AddDate(1, 0, 0).Unix() {
			return at
		}
	}
	return time.Time{}
}

// headerText returns strings and bytes as they are, decimals and times as plain text, and other values as JSON.
func headerText(value any) string {
	switch v := value.(type) {
	case string:
		return v
	case []byte:
		return string(v)
	case amqp091.Decimal:
		return new(big.Rat).SetFrac(big.NewInt(int64(v.Value)), pow10(v.Scale)).FloatString(int(v.Scale))
	case time.Time:
		return v.UTC().Format(time.RFC3339)
	}

	text, err := json.Marshal(value)
	if err != nil { // such as NaN
		return fmt.Sprint(value)
	}
	return string(text)
}

func pow10(n uint8) *big.Int { return new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(n)), nil) }

// Settle implements [queue.Consumer].
func (c *consumer) Settle(_ context.Context, messages []message) error {
	lastOfQueue := map[string]message{}
	for _, m := range messages {
		lastOfQueue[m.ConsumerTag] = m
	}

	for _, m := range lastOfQueue {
		if err := m.Ack(true); err != nil {
			return err
		}
	}
	return nil
}

// Close implements [queue.Consumer]. It closes the channels first, since only their responses show that the broker has
// processed the acknowledgements.
func (c *consumer) Close() {
	for _, channel := range c.channels {
		_ = channel.Close()
	}
	_ = c.client.Close()
}
