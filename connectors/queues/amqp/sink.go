package amqp

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	goamqp "github.com/Azure/go-amqp"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/queue"
)

// SinkConfig is the configuration of the sink.
type SinkConfig struct {
	Connection

	Format       string `connect:"jms.message.format,default=string,one_of=string|json|bytes" doc:"string and json make a TextMessage, and bytes a BytesMessage."`
	DeliveryMode string `connect:"jms.producer.delivery.mode,default=persistent,one_of=persistent|non_persistent" doc:"Whether the broker stores messages before it accepts them."`

	ForwardsHeaders  bool `connect:"jms.forward.kafka.headers,default=false" doc:"Whether a record's headers become string properties."`
	ForwardsKey      bool `connect:"jms.forward.kafka.key,default=false" doc:"Whether a record's key becomes the correlation ID."`
	ForwardsMetadata bool `connect:"jms.forward.kafka.metadata,default=false" doc:"Whether messages get the properties KAFKA_TOPIC, KAFKA_PARTITION and KAFKA_OFFSET."`
}

// Sink is the connector amqp-sink.
var Sink = connectapi.Sink[SinkConfig]{
	Info: connectapi.Info{
		Name:         "amqp-sink",
		Version:      Version,
		Doc:          "Sends records to a queue or a topic over AMQP 1.0.",
		Aliases:      []string{"io.confluent.connect.jms.ActiveMqSinkConnector", "ActiveMqSinkConnector"},
		OtherKeys:    otherKeys,
		Capabilities: &connectapi.Capabilities{YieldsToJar: true, AppendsOnly: connectapi.Always},
	},
	Validate: func(ctx context.Context, cfg SinkConfig) error {
		return queue.Check(ctx, "amqp.url", func(connection *queue.Connection) error {
			p, err := cfg.attach(connection)
			if err == nil {
				p.Close()
			}
			return err
		})
	},
	Open: func(_ context.Context, cfg SinkConfig, task connectapi.SinkContext) (connectapi.SinkTask, error) {
		options, err := cfg.options()
		return queue.NewSinkTask(task, options, cfg.connect), err
	},
}

type producer struct {
	*client
	cfg      SinkConfig
	sender   *goamqp.Sender
	receipts chan goamqp.SendReceipt // of the unconfirmed messages, in order
	body     []byte
}

func (c SinkConfig) attach(connection *queue.Connection) (_ *producer, err error) {
	p := &producer{cfg: c}
	if p.client, err = c.dial(connection, ""); err != nil {
		return nil, err
	}

	p.sender, err = p.session.NewSender(p.ctx, c.Destination, &goamqp.SenderOptions{
		TargetCapabilities: []string{c.DestinationType},
		SettlementMode:     goamqp.SenderSettleModeUnsettled.Ptr(),
	})
	return p, explainAttach(err)
}

func (c SinkConfig) connect(window *queue.Window) (queue.Producer, error) {
	p, err := c.attach(window.Connection)
	if err != nil {
		return nil, err
	}

	p.receipts = make(chan goamqp.SendReceipt, window.Size())
	go func() { window.Fail(p.awaitOutcomes(window)) }()
	return p, nil
}

// passingConditions are those of a rejection that say nothing about the message. Artemis has "failed" for its own errors.
var passingConditions = []goamqp.ErrCond{
	goamqp.ErrCondResourceLimitExceeded, goamqp.ErrCondInternalError, goamqp.ErrCondNotFound, goamqp.ErrCondResourceDeleted,
	goamqp.ErrCondUnauthorizedAccess, goamqp.ErrCondIllegalState, "failed", "com.microsoft:server-busy",
}

// awaitOutcomes returns why the connection must end.
func (p *producer) awaitOutcomes(window *queue.Window) error {
	for number := uint64(0); ; number++ {
		var receipt goamqp.SendReceipt
		select {
		case receipt = <-p.receipts:
		case <-p.ctx.Done():
			return p.ctx.Err()
		}

		state, err := receipt.Wait(p.ctx)
		if err != nil {
			return err
		}
		if _, isAccepted := state.(*goamqp.StateAccepted); isAccepted {
			window.Confirm(number, nil)
			continue
		}

		rejected, isRejected := state.(*goamqp.StateRejected)
		switch {
		case !isRejected || rejected.Error == nil:
			return errors.New("it has given a message back, as when no queue has room for it")
		case slices.Contains(passingConditions, rejected.Error.Condition):
			return fmt.Errorf("it takes no messages now: %w", rejected.Error)
		}
		window.Confirm(number, fmt.Errorf("the broker rejects the message: %w", rejected.Error))
	}
}

// Send implements [queue.Producer].
func (p *producer) Send(ctx context.Context, _ uint64, record *connectapi.Record) error {
	m, err := p.messageOf(record)
	if err != nil {
		return connectapi.DataError(err)
	}

	receipt, err := p.sender.SendWithReceipt(ctx, m, nil)
	_, isDetached := errors.AsType[*goamqp.LinkError](err)
	if !isDetached && conditionOf(err) == goamqp.ErrCondMessageSizeExceeded {
		return connectapi.DataError(err)
	} else if err != nil {
		return err
	}
	p.receipts <- receipt
	return nil
}

func (p *producer) messageOf(record *connectapi.Record) (m *goamqp.Message, err error) {
	if p.body, err = queue.AppendText(p.body[:0], record.Value); err != nil {
		return nil, err
	}

	m = &goamqp.Message{
		Header:     &goamqp.MessageHeader{Durable: p.cfg.DeliveryMode == "persistent", Priority: defaultPriority},
		Properties: &goamqp.MessageProperties{MessageID: "ID:" + queue.MessageID(record)},
	}
	if !record.Time.IsZero() {
		m.Properties.CreationTime = &record.Time
	}
	switch {
	case p.cfg.Format == "bytes":
		m.Data = [][]byte{p.body}
	case utf8.Valid(p.body):
		m.Value = string(p.body)
	default:
		return nil, errors.New("the value is not UTF-8; set jms.message.format=bytes")
	}

	if p.cfg.ForwardsKey && !record.Key.IsNull() {
		key, err := queue.Text(record.Key)
		if err != nil {
			return nil, err
		}
		m.Properties.CorrelationID = textOrBytes(key)
	}
	if p.cfg.ForwardsHeaders || p.cfg.ForwardsMetadata {
		m.ApplicationProperties, err = p.propertiesOf(record)
	}
	return m, err
}

func textOrBytes(text string) any {
	if utf8.ValidString(text) {
		return text
	}
	return []byte(text)
}

func (p *producer) propertiesOf(record *connectapi.Record) (properties map[string]any, err error) {
	properties = map[string]any{}
	if p.cfg.ForwardsHeaders {
		err = queue.EachHeader(record, func(name, text string) error {
			if !utf8.ValidString(name) {
				return errors.New("its name is not UTF-8")
			}
			if !strings.HasPrefix(name, "amqp.") && !strings.HasPrefix(name, "_AMQ") { // the latter would instruct Artemis
				properties[name] = textOrBytes(text)
			}
			return nil
		})
	}

	if p.cfg.ForwardsMetadata {
		origin := record.Original
		properties["KAFKA_TOPIC"] = origin.Topic
		properties["KAFKA_PARTITION"], properties["KAFKA_OFFSET"] = origin.Partition, origin.Offset
	}
	return properties, err
}

// Flush implements [queue.Producer]. The client buffers nothing.
func (p *producer) Flush() error { return nil }
