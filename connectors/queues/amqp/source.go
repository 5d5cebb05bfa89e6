package amqp

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	goamqp "github.com/Azure/go-amqp"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/queue"
)

// SourceConfig is the configuration of the source.
type SourceConfig struct {
	Connection

	Topic        string `connect:"kafka.topic,required,affects=topics" doc:"Topic for the messages."`
	Selector     string `connect:"jms.message.selector,default=,selects" doc:"JMS selector that messages must match."`
	IsDurable    bool   `connect:"jms.subscription.durable,default=false" doc:"Whether the broker keeps a topic's messages while the task is away."`
	Subscription string `connect:"jms.subscription.name,default=" doc:"Name of the durable subscription. Default: the connector's name."`
	ClientID     string `connect:"jms.client.id,default=,importance=low" doc:"Client ID, to which that subscription belongs. Default: the connector's name."`
	Format       string `connect:"record.format,default=auto,one_of=auto|body|envelope,affects=columns" doc:"Whether a record's value is the body, or a struct with the whole message. auto: the struct if connector.class is the Java class."`
}

// Source is the connector amqp-source.
var Source = connectapi.Source[SourceConfig]{
	Info: connectapi.Info{
		Name:         "amqp-source",
		Version:      Version,
		Doc:          "Reads a queue or a topic over AMQP 1.0, and accepts each message when its record is durable.",
		Aliases:      []string{"io.confluent.connect.activemq.ActiveMQSourceConnector", "ActiveMQSourceConnector"},
		OtherKeys:    otherKeys,
		Capabilities: &connectapi.Capabilities{YieldsToJar: true},
	},
	Validate: validateSource,
	Tasks: func(ctx context.Context, cfg SourceConfig, maxTasks int) ([]SourceConfig, error) {
		if cfg.DestinationType == "topic" { // each task would get all messages
			maxTasks = 1
		}
		return queue.EqualTasks(ctx, cfg, maxTasks)
	},
	Open: func(_ context.Context, cfg SourceConfig, task connectapi.SourceContext) (connectapi.SourceTask, error) {
		options, err := cfg.options()
		return queue.NewSourceTask(task, options, cfg.subscribe), err
	},
}

func validateSource(ctx context.Context, cfg SourceConfig) error {
	err := queue.Check(ctx, "amqp.url", func(connection *queue.Connection) error {
		c, err := cfg.dial(connection, "")
		if err != nil {
			return err
		}
		defer c.Close()

		options := cfg.receiverOptions()
		options.Credit = -1 // no messages
		_, err = c.session.NewReceiver(c.ctx, cfg.Destination, options)
		return explainAttach(err)
	})

	if cfg.DestinationType == "topic" && !cfg.IsDurable {
		return errors.Join(err, &connectapi.ConfigWarning{
			Key:  "jms.subscription.durable",
			Text: "messages are lost whenever the task is away or killed, unless jms.subscription.durable is true",
		})
	}
	return err
}

func (c SourceConfig) receiverOptions() *goamqp.ReceiverOptions {
	options := &goamqp.ReceiverOptions{
		Credit:                    c.MaxInFlight,
		MaxMessageSize:            queue.MaxMessageBytes,
		SourceCapabilities:        []string{c.DestinationType},
		RequestedSenderSettleMode: goamqp.SenderSettleModeUnsettled.Ptr(),
	}
	if c.Selector != "" {
		options.Filters = []goamqp.LinkFilter{goamqp.NewSelectorFilter(c.Selector)}
	}
	return options
}

type consumer struct {
	*client
	receiver *goamqp.Receiver
	rows     *queue.Rows
	envelope *envelope // nil: records have the body
}

func (c SourceConfig) subscribe(inbox *queue.Inbox[*goamqp.Message]) (_ queue.Consumer[*goamqp.Message], err error) {
	options, containerID := c.receiverOptions(), ""
	if c.DestinationType == "topic" && c.IsDurable {
		containerID, options.Name = cmp.Or(c.ClientID, c.Raw["name"]), cmp.Or(c.Subscription, c.Raw["name"])
		options.SourceDurability, options.SourceExpiryPolicy = goamqp.DurabilityUnsettledState, goamqp.ExpiryPolicyNever
	}

	s := &consumer{rows: queue.NewRows(c.Topic)}
	if c.Format == "envelope" || c.Format == "auto" && strings.Contains(c.Raw["connector.class"], "ActiveMQ") {
		s.envelope = newEnvelope(c)
	}
	if s.client, err = c.dial(inbox.Connection, containerID); err != nil {
		return nil, err
	}
	if s.receiver, err = s.session.NewReceiver(s.ctx, c.Destination, options); err != nil {
		return nil, explainAttach(err)
	}

	go func() {
		for {
			m, err := s.receiver.Receive(s.ctx, nil)
			if err != nil {
				inbox.Fail(err)
				return
			}
			inbox.Deliver(m, sizeOf(m))
		}
	}()
	return s, nil
}

func sizeOf(m *goamqp.Message) int {
	if text, isText := m.Value.(string); isText {
		return len(text)
	}
	body, _ := bodyOf(m)
	return len(body)
}

// bodyOf returns bytes and text as they are, and any other body as JSON.
func bodyOf(m *goamqp.Message) ([]byte, error) {
	value := m.Value
	switch {
	case len(m.Data) == 1:
		return m.Data[0], nil
	case len(m.Sequence) > 0:
		value = slices.Concat(m.Sequence...)
	case value == nil:
		return slices.Concat(m.Data...), nil
	}

	switch v := value.(type) {
	case string:
		return []byte(v), nil
	case []byte:
		return v, nil
	}
	return json.Marshal(forJSON(value))
}

// forJSON returns a value that JSON can express: the keys of maps, and numbers that are not finite, become strings.
func forJSON(value any) any {
	object := map[string]any{}
	switch v := value.(type) {
	case map[string]any:
		for key, member := range v {
			object[key] = forJSON(member)
		}
		return object
	case map[any]any:
		for key, member := range v {
			object[textOf(key)] = forJSON(member)
		}
		return object
	case []any:
		list := make([]any, len(v))
		for i, element := range v {
			list[i] = forJSON(element)
		}
		return list
	case goamqp.UUID:
		return v.String()
	}

	if _, err := json.Marshal(value); err != nil {
		return fmt.Sprint(value)
	}
	return value
}

// textOf returns the text of an ID or a property, and "" for nil.
func textOf(value any) string {
	switch v := value.(type) {
	case nil:
		return ""
	case string:
		return v
	case *string:
		if v == nil {
			return ""
		}
		return *v
	case []byte:
		return string(v)
	case time.Time:
		return v.UTC().Format(time.RFC3339Nano)
	}
	return fmt.Sprint(value)
}

// Append implements [queue.Consumer].
func (c *consumer) Append(b *connectapi.Batch, m *goamqp.Message) error {
	properties := cmp.Or(m.Properties, &noProperties)
	var createdAt time.Time
	if properties.CreationTime != nil {
		createdAt = *properties.CreationTime
	}
	body, err := bodyOf(m)
	if err != nil {
		return err
	}
	if c.envelope != nil {
		return c.envelope.append(b, m, body, createdAt)
	}

	c.rows.Begin(b, textOf(properties.MessageID), body, createdAt)
	for _, name := range slices.Sorted(maps.Keys(m.ApplicationProperties)) {
		c.rows.Header(name, textOf(m.ApplicationProperties[name]))
	}
	c.rows.OptionalHeader("amqp.subject", textOf(properties.Subject))
	c.rows.OptionalHeader("amqp.correlation.id", textOf(properties.CorrelationID))
	c.rows.OptionalHeader("amqp.reply.to", textOf(properties.ReplyTo))
	c.rows.OptionalHeader("amqp.content.type", textOf(properties.ContentType))
	c.rows.OptionalHeader("amqp.content.encoding", textOf(properties.ContentEncoding))
	c.rows.OptionalHeader("amqp.group.id", textOf(properties.GroupID))
	if m.Header != nil && m.Header.DeliveryCount > 0 {
		c.rows.Header("amqp.delivery.count", strconv.Itoa(int(m.Header.DeliveryCount)))
	}
	return c.rows.End()
}

var noProperties goamqp.MessageProperties

// Settle implements [queue.Consumer].
func (c *consumer) Settle(ctx context.Context, messages []*goamqp.Message) error {
	for _, m := range messages {
		if err := c.receiver.AcceptMessage(ctx, m); err != nil {
			return err
		}
	}
	return nil
}
