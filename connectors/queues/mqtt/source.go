package mqtt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/eclipse/paho.golang/packets"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/queue"
	"github.com/penstockio/penstock/connectors/queues/internal/mqttclient"
)

const codeSessionLost = "session-lost"

// SourceConfig is the configuration of the source.
type SourceConfig struct {
	Connection

	Filters       []string `connect:"mqtt.topics,required,selects" doc:"Topic filters."`
	Topic         string   `connect:"kafka.topic,default=mqtt,importance=high,affects=topics" doc:"Topic for the messages."`
	ClientID      string   `connect:"mqtt.client.id,default=" doc:"Client ID, which names the session. Default: penstock- and the connector's name."`
	IsClean       bool     `connect:"mqtt.clean.session.enabled,default=false" doc:"Whether each connection begins a new session, which loses the messages in between."`
	SessionExpiry int64    `connect:"mqtt.session.expiry.seconds,default=604800,min=1,max=4294967295,importance=low" doc:"Seconds that an MQTT 5 broker keeps the session of a task that is away."`
}

// Source is the connector mqtt-source.
var Source = connectapi.Source[SourceConfig]{
	Info: connectapi.Info{
		Name:         "mqtt-source",
		Version:      Version,
		Doc:          "Subscribes to MQTT topics, and acknowledges each message when its record is durable.",
		Aliases:      []string{"io.confluent.connect.mqtt.MqttSourceConnector", "MqttSourceConnector"},
		OtherKeys:    otherKeys,
		Capabilities: &connectapi.Capabilities{YieldsToJar: true},
	},
	Validate: validateSource,
	// There is one task, also for shared subscriptions. The session of a task that has gone would keep getting its share.
	Tasks: func(_ context.Context, cfg SourceConfig, _ int) ([]SourceConfig, error) {
		return []SourceConfig{cfg}, nil
	},
	Open: func(_ context.Context, cfg SourceConfig, task connectapi.SourceContext) (connectapi.SourceTask, error) {
		options, err := cfg.options()
		return queue.NewSourceTask(task, options, (&session{cfg: cfg}).subscribe), err
	},
}

func validateSource(ctx context.Context, cfg SourceConfig) error {
	if len(cfg.Filters) == 0 || slices.ContainsFunc(cfg.Filters, isMalformedFilter) {
		return connectapi.ConfigErrorf("mqtt.topics",
			"mqtt.topics needs filters in which + is a whole level, and # the last one")
	}

	findings := []error{queue.Check(ctx, "mqtt.server.uri", cfg.check), cfg.warnOfQoS()}
	if cfg.IsClean {
		findings = append(findings, &connectapi.ConfigWarning{
			Key:  "mqtt.clean.session.enabled",
			Text: "with a clean session, messages are lost whenever a task is away or killed",
		})
	}
	return errors.Join(findings...)
}

func isMalformedFilter(filter string) bool {
	levels := strings.Split(filter, "/")
	for i, level := range levels {
		isWildcard := level == "+" || level == "#" && i == len(levels)-1
		if !isWildcard && strings.ContainsAny(level, "+#\x00") {
			return true
		}
	}
	return filter == "" || len(filter) > maxStringBytes
}

// session is what outlasts the connections of a task.
type session struct {
	cfg      SourceConfig
	hasBegun bool
}

func (s *session) connectPacket() *packets.Connect {
	connect := &packets.Connect{
		ClientID:   cmp.Or(s.cfg.ClientID, "penstock-"+s.cfg.Raw["name"]),
		CleanStart: s.cfg.IsClean,
		Properties: &packets.Properties{ReceiveMaximum: new(uint16(s.cfg.MaxInFlight))},
	}
	if !s.cfg.IsClean {
		connect.Properties.SessionExpiryInterval = new(uint32(s.cfg.SessionExpiry))
	}
	return connect
}

func (s *session) subscribe(inbox *queue.Inbox[*packets.Publish]) (queue.Consumer[*packets.Publish], error) {
	client, err := s.cfg.dial(inbox.Connection, s.connectPacket())
	if err != nil {
		return nil, err
	}
	if s.hasBegun && !s.cfg.IsClean && !client.Connack.SessionPresent {
		inbox.Status.Set(connectapi.Condition{
			Code:     codeSessionLost,
			Subject:  connectapi.Subject{Topic: s.cfg.Topic},
			Severity: connectapi.SeverityDataLoss,
			Message:  "the broker has lost the task's session, so messages may be missing. Enable persistence in the broker",
		})
	}
	s.hasBegun = true

	// QoS 2 would add nothing, since a record is written again if the task dies before its acknowledgement.
	const retainedOnlyIfNew = 1
	request := &packets.Subscribe{PacketID: 1}
	for _, filter := range s.cfg.Filters {
		options := packets.SubOptions{Topic: filter, QoS: byte(min(s.cfg.QoS, 1)), RetainHandling: retainedOnlyIfNew}
		request.Subscriptions = append(request.Subscriptions, options)
	}
	if err := client.Send(request); err != nil {
		return nil, err
	}

	c := &consumer{cfg: s.cfg, client: client, inbox: inbox, rows: queue.NewRows(s.cfg.Topic)}
	go func() { inbox.Fail(c.receive()) }()
	return c, nil
}

type consumer struct {
	cfg    SourceConfig
	client *mqttclient.Client
	inbox  *queue.Inbox[*packets.Publish]
	rows   *queue.Rows
}

// receive returns why the connection must end. The messages of a resumed session come before the SUBACK.
func (c *consumer) receive() error {
	for {
		packet, err := c.client.Read()
		if err != nil {
			return err
		}

		switch p := packet.(type) {
		case *packets.Publish:
			if p.QoS > 1 {
				return connectapi.ConfigErrorf("mqtt.client.id",
					"the session has messages of QoS 2 from another client; set another ID")
			}
			c.inbox.Deliver(p, cap(p.Payload)+len(p.Topic))
		case *packets.Suback:
			if err := c.checkSubscriptions(p); err != nil {
				return err
			}
		}
	}
}

func (c *consumer) checkSubscriptions(response *packets.Suback) error {
	for i, filter := range c.cfg.Filters {
		switch {
		case i >= len(response.Reasons):
			return fmt.Errorf("it has not responded to the subscription to %s", filter)
		case response.Reasons[i] >= firstFailure:
			return connectapi.ConfigErrorf("mqtt.topics",
				"the broker refuses the subscription to %s with code %#x; check its ACLs", filter, response.Reasons[i])
		case response.Reasons[i] == 0 && c.cfg.QoS > 0:
			return connectapi.ConfigErrorf("mqtt.qos",
				"the broker grants only QoS 0 for %s; set mqtt.qos=0 to accept losses", filter)
		}
	}
	return nil
}

// Append implements [queue.Consumer].
func (c *consumer) Append(b *connectapi.Batch, m *packets.Publish) error {
	c.rows.Begin(b, m.Topic, m.Payload, time.Time{})
	for _, property := range m.Properties.User {
		c.rows.Header(property.Key, property.Value)
	}

	c.rows.Header("mqtt.qos", strconv.Itoa(int(m.QoS)))
	c.rows.Header("mqtt.retained", strconv.FormatBool(m.Retain))
	c.rows.Header("mqtt.duplicate", strconv.FormatBool(m.Duplicate))
	c.rows.OptionalHeader("mqtt.content.type", m.Properties.ContentType)
	c.rows.OptionalHeader("mqtt.response.topic", m.Properties.ResponseTopic)
	c.rows.OptionalHeader("mqtt.correlation.data", string(m.Properties.CorrelationData))
	return c.rows.End()
}

// Settle implements [queue.Consumer].
func (c *consumer) Settle(_ context.Context, messages []*packets.Publish) error {
	ack := &packets.Puback{}
	for _, m := range messages {
		if ack.PacketID = m.PacketID; m.QoS == 0 {
			continue
		}
		if err := c.client.Write(ack); err != nil {
			return err
		}
	}
	return c.client.Flush()
}

// Close implements [queue.Consumer]. It waits until the broker closes the socket, and so has read all acknowledgements.
func (c *consumer) Close() {
	if c.client.Send(&packets.Disconnect{}) == nil {
		<-c.inbox.Context().Done()
	}
}
