package mqtt

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync/atomic"
	"unicode"
	"unicode/utf8"

	"github.com/eclipse/paho.golang/packets"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/queue"
	"github.com/penstockio/penstock/connectors/queues/internal/mqttclient"
)

// SinkConfig is the configuration of the sink.
type SinkConfig struct {
	Connection

	Topic           string `connect:"mqtt.topic,default=${topic},importance=high" doc:"Template of the MQTT topic."`
	IsRetained      bool   `connect:"mqtt.retained.enabled,default=false" doc:"Whether the broker keeps each topic's last message for later subscribers. A tombstone removes it."`
	ForwardsHeaders bool   `connect:"mqtt.forward.kafka.headers,default=false" doc:"Whether a record's headers become user properties. It needs MQTT 5."`
}

const (
	maxStringBytes = math.MaxUint16
	maxPacketBytes = 1<<28 - 1
	packetIDs      = math.MaxUint16 // 0 is none
)

// Sink is the connector mqtt-sink.
var Sink = connectapi.Sink[SinkConfig]{
	Info: connectapi.Info{
		Name:    "mqtt-sink",
		Version: Version,
		Doc:     "Publishes records to an MQTT broker.",
		Aliases: []string{"io.confluent.connect.mqtt.MqttSinkConnector", "MqttSinkConnector"},
		OtherKeys: append([]connectapi.OtherKey{
			{Pattern: `mqtt\.clean\.session\.enabled`, Ignored: "the sink needs no session"},
		}, otherKeys...),
		Capabilities: &connectapi.Capabilities{YieldsToJar: true, AppendsOnly: connectapi.Always},
	},
	Validate: func(ctx context.Context, cfg SinkConfig) error {
		_, err := cfg.topic()
		return errors.Join(err, queue.Check(ctx, "mqtt.server.uri", cfg.check), cfg.warnOfQoS())
	},
	Open: func(_ context.Context, cfg SinkConfig, task connectapi.SinkContext) (connectapi.SinkTask, error) {
		options, err := cfg.options()
		return queue.NewSinkTask(task, options, cfg.connect), err
	},
}

// topic returns the template. Topics that begin with $ belong to the broker.
func (c SinkConfig) topic() (*queue.Template, error) {
	if c.Topic == "" {
		return nil, connectapi.ConfigErrorf("mqtt.topic", "mqtt.topic is empty")
	}
	return queue.ParseTemplate("mqtt.topic", c.Topic, queue.Syntax{Separator: "/$", Reserved: "+#", MaxBytes: maxStringBytes})
}

type producer struct {
	cfg       SinkConfig
	client    *mqttclient.Client
	window    *queue.Window
	topic     *queue.Template
	maxPacket int

	message packets.Publish
	latest  atomic.Uint64 // the number of the last message
}

func (c SinkConfig) connect(window *queue.Window) (_ queue.Producer, err error) {
	p := &producer{cfg: c, window: window, maxPacket: maxPacketBytes}
	p.message = packets.Publish{QoS: byte(c.QoS), Retain: c.IsRetained, Properties: &packets.Properties{}}
	if p.topic, err = c.topic(); err != nil {
		return nil, err
	}
	if p.client, err = c.dial(window.Connection, cleanSession()); err != nil {
		return nil, err
	}

	limits := p.client.Connack.Properties
	switch {
	case limits.MaximumQOS != nil && int16(*limits.MaximumQOS) < c.QoS:
		return nil, connectapi.ConfigErrorf("mqtt.qos", "the broker allows at most mqtt.qos=%d", *limits.MaximumQOS)
	case limits.RetainAvailable != nil && *limits.RetainAvailable == 0 && c.IsRetained:
		return nil, connectapi.ConfigErrorf("mqtt.retained.enabled", "the broker retains no messages")
	case p.client.IsLegacy() && c.ForwardsHeaders:
		return nil, connectapi.ConfigErrorf("mqtt.forward.kafka.headers", "MQTT 3.1.1 has no properties for headers")
	}

	if limits.ReceiveMaximum != nil {
		window.Limit(int(*limits.ReceiveMaximum))
	} else if p.client.IsLegacy() && c.QoS == 2 {
		window.Limit(10) // such a broker does not tell its limit, and may drop messages above it
	}
	if limits.MaximumPacketSize != nil {
		p.maxPacket = int(min(*limits.MaximumPacketSize, maxPacketBytes))
	}
	go func() { window.Fail(p.awaitOutcomes()) }()
	return p, nil
}

// awaitOutcomes returns why the connection must end.
func (p *producer) awaitOutcomes() error {
	for {
		packet, err := p.client.Read()
		if e, isDisconnect := errors.AsType[*mqttclient.DisconnectError](err); isDisconnect && isAboutMessage(e.ReasonCode) {
			return connectapi.DataError(err)
		}

		switch response := packet.(type) {
		case *packets.Puback:
			err = p.confirm(response.PacketID, response.ReasonCode)
		case *packets.Pubcomp:
			err = p.confirm(response.PacketID, 0)
		case *packets.Pubrec:
			if response.ReasonCode >= firstFailure {
				err = p.confirm(response.PacketID, response.ReasonCode)
			} else {
				err = p.client.Send(&packets.Pubrel{PacketID: response.PacketID})
			}
		}
		if err != nil {
			return err
		}
	}
}

func isAboutMessage(reason byte) bool {
	return reason == packets.DisconnectPacketTooLarge || reason == packets.PubackTopicNameInvalid ||
		reason == packets.PubackPayloadFormatInvalid
}

func (p *producer) confirm(packetID uint16, reason byte) error {
	latest := p.latest.Load()
	number := latest - (latest+packetIDs-uint64(packetID-1))%packetIDs

	switch {
	case reason < firstFailure:
		p.window.Confirm(number, nil)
	case reason == packets.PubackNotAuthorized || isAboutMessage(reason):
		p.window.Confirm(number, fmt.Errorf("the broker refuses the message with %s", describe(reason)))
	default:
		return fmt.Errorf("it has not taken a message, with %s", describe(reason))
	}
	return nil
}

func describe(reason byte) string {
	return fmt.Sprintf("code %#x: %s", reason, (&packets.Puback{ReasonCode: reason}).Reason())
}

// Send implements [queue.Producer].
func (p *producer) Send(_ context.Context, number uint64, record *connectapi.Record) (err error) {
	m := &p.message
	if m.Topic, err = p.topic.Fill(record); err != nil {
		return err
	}
	if m.Payload, err = queue.AppendText(m.Payload[:0], record.Value); err != nil {
		return err
	}
	m.Properties.User = m.Properties.User[:0]
	if p.cfg.ForwardsHeaders {
		if err := queue.EachHeader(record, p.addProperty); err != nil {
			return err
		}
	}
	if size := sizeOf(m); size > p.maxPacket {
		return connectapi.DataError(fmt.Errorf("the message has %d bytes, and the broker's maximum packet size is %d",
			size, p.maxPacket))
	}

	m.PacketID = uint16(number%packetIDs) + 1
	p.latest.Store(number)
	if err = p.client.Write(m); err == nil && m.QoS == 0 {
		p.window.Confirm(number, nil)
	}
	return err
}

// sizeOf returns the size of a packet, or a few bytes more.
func sizeOf(m *packets.Publish) int {
	const maxFixedBytes, propertyBytes = 13, 5
	size := maxFixedBytes + len(m.Topic) + len(m.Payload)
	for _, property := range m.Properties.User {
		size += propertyBytes + len(property.Key) + len(property.Value)
	}
	return size
}

func (p *producer) addProperty(name, text string) error {
	if !isString(name) || !isString(text) {
		return errors.New("MQTT takes only UTF-8 of up to 65,535 bytes, without control characters")
	}
	if !strings.HasPrefix(name, "mqtt.") {
		p.message.Properties.User = append(p.message.Properties.User, packets.User{Key: name, Value: text})
	}
	return nil
}

// isString reports whether every broker takes a text. Others may make it close the connection.
func isString(text string) bool {
	isForbidden := func(r rune) bool { return unicode.IsControl(r) || unicode.Is(unicode.Noncharacter_Code_Point, r) }
	return len(text) <= maxStringBytes && utf8.ValidString(text) && !strings.ContainsFunc(text, isForbidden)
}

// Flush implements [queue.Producer].
func (p *producer) Flush() error { return p.client.Flush() }

// Close implements [queue.Producer].
func (p *producer) Close() { _ = p.client.Send(&packets.Disconnect{}) }
