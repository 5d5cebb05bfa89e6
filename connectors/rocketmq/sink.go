package rocketmq

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/types/known/timestamppb"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/queue"
	"github.com/penstockio/penstock/connectors/internal/rocketproxy"
)

// SinkConfig is the configuration of the sink.
type SinkConfig struct {
	Connection

	Topic string `connect:"rocketmq.topic,default=${topic},importance=high" doc:"Template of the RocketMQ topic."`
	Tag   string `connect:"rocketmq.tag,default=" doc:"Template of the tag. Default: the header rocketmq.tag, if the record has it."`
}

const maxRoutes = 1000

// Sink is the connector rocketmq-sink.
var Sink = connectapi.Sink[SinkConfig]{
	Info: connectapi.Info{
		Name:         "rocketmq-sink",
		Version:      Version,
		Doc:          "Sends records to topics of RocketMQ, with keys, tags and properties.",
		OtherKeys:    otherKeys,
		Capabilities: &connectapi.Capabilities{AppendsOnly: connectapi.Always},
	},
	Validate: func(ctx context.Context, cfg SinkConfig) error {
		return queue.Check(ctx, "rocketmq.endpoint", cfg.check)
	},
	Open: func(_ context.Context, cfg SinkConfig, task connectapi.SinkContext) (connectapi.SinkTask, error) {
		return queue.NewSinkTask(task, cfg.options(), cfg.connect), nil
	},
}

// check asks for the route of the topic. If the name is a template, any response will do.
func (c SinkConfig) check(connection *queue.Connection) error {
	p, err := c.newProducer(connection)
	if err != nil {
		return err
	}

	if !strings.Contains(c.Topic, "${") {
		_, err = p.routeOf(connection.Context(), c.Topic)
	} else if _, err = p.client.Route(connection.Context(), "penstock"); rocketproxy.CodeOf(err) != pb.Code_CODE_UNSPECIFIED {
		return nil
	}
	return explain(err)
}

type producer struct {
	cfg        SinkConfig
	client     *rocketproxy.Client
	topic, tag *queue.Template
	routes     map[string]*route // by topic
	lanes      *lanes
}

// route is where the messages of a topic go.
type route struct {
	topic   *pb.Resource
	proxies []pb.MessagingServiceClient // one for each queue
	isFIFO  bool
	expires time.Time
}

func (c SinkConfig) newProducer(connection *queue.Connection) (_ *producer, err error) {
	p := &producer{cfg: c, routes: map[string]*route{}}
	names := queue.Syntax{Reserved: " !\"#$&'()*+,./:;<=>?@[\\]^`{}~", MaxBytes: 127}
	if p.topic, err = queue.ParseTemplate("rocketmq.topic", c.Topic, names); err != nil {
		return nil, err
	}
	if p.tag, err = queue.ParseTemplate("rocketmq.tag", c.Tag, queue.Syntax{Reserved: "|", MaxBytes: 1024}); err != nil {
		return nil, err
	}

	p.client, err = c.newClient(connection)
	return p, err
}

func (c SinkConfig) connect(window *queue.Window) (queue.Producer, error) {
	p, err := c.newProducer(window.Connection)
	if err != nil {
		return nil, err
	}
	p.lanes = startLanes(window)
	return p, nil
}

func (p *producer) routeOf(ctx context.Context, topic string) (*route, error) {
	if r := p.routes[topic]; r != nil && time.Now().Before(r.expires) {
		return r, nil
	}
	queues, err := p.cfg.route(ctx, p.client, "rocketmq.topic", topic, pb.Permission_WRITE)
	if err != nil {
		return nil, err
	}

	types := queues[0].AcceptMessageTypes
	r := &route{
		topic:   p.client.Resource(topic),
		isFIFO:  slices.Contains(types, pb.MessageType_FIFO) && !slices.Contains(types, pb.MessageType_NORMAL),
		expires: time.Now().Add(routeLifetime),
	}
	for _, q := range queues {
		proxy, err := p.client.Proxy(q.GetBroker().GetEndpoints())
		if err != nil {
			return nil, err
		}
		r.proxies = append(r.proxies, proxy)
	}

	if len(p.routes) >= maxRoutes {
		clear(p.routes)
	}
	p.routes[topic] = r
	return r, nil
}

// Send implements [queue.Producer].
func (p *producer) Send(ctx context.Context, number uint64, record *connectapi.Record) error {
	topic, err := p.topic.Fill(record)
	if err != nil {
		return err
	}
	r, err := p.routeOf(ctx, topic)
	if rocketproxy.CodeOf(err) == pb.Code_ILLEGAL_TOPIC {
		return connectapi.DataError(err)
	} else if err != nil {
		return err
	}

	m, err := p.messageOf(record, r)
	if err != nil {
		return connectapi.DataError(err)
	}
	return p.lanes.add(number, m, r)
}

func (p *producer) messageOf(record *connectapi.Record, r *route) (*pb.Message, error) {
	body, err := queue.AppendText(nil, record.Value)
	if err != nil {
		return nil, err
	}
	if len(body) == 0 {
		return nil, errors.New("RocketMQ takes no message with an empty body; filter tombstones out")
	}
	key, err := queue.Text(record.Key)
	if err != nil {
		return nil, err
	}
	if !isProperty(key) {
		return nil, errors.New("the key is binary, and RocketMQ's keys are text")
	}

	id := sha256.Sum256([]byte(p.cfg.Raw["name"] + "/" + queue.MessageID(record)))
	system := &pb.SystemProperties{
		MessageId:     fmt.Sprintf("01%X", id[:16]), // of the length and the version that clients make
		Keys:          strings.FieldsFunc(key, func(r rune) bool { return r == ' ' }),
		BornTimestamp: timestamppb.New(cmp.Or(record.Time, time.Now())),
		BodyEncoding:  pb.Encoding_IDENTITY,
		MessageType:   pb.MessageType_NORMAL,
	}
	m := &pb.Message{Topic: r.topic, SystemProperties: system, Body: body}
	if err := queue.EachHeader(record, func(name, text string) error { return addHeader(m, name, text) }); err != nil {
		return nil, err
	}

	if p.cfg.Tag != "" {
		tag, err := p.tag.Fill(record)
		if err != nil {
			return nil, err
		}
		system.Tag = &tag
	}
	if r.isFIFO {
		group := cmp.Or(system.GetMessageGroup(), key, fmt.Sprint("partition-", record.Partition))
		system.MessageType, system.MessageGroup = pb.MessageType_FIFO, &group
	} else {
		system.MessageGroup = nil
	}
	return m, nil
}

func addHeader(m *pb.Message, name, text string) error {
	switch {
	case !isProperty(name) || !isProperty(text):
		return errors.New("it is binary, and RocketMQ's properties are text")
	case text == "": // RocketMQ drops such a property
	case name == tagHeader:
		m.SystemProperties.Tag = &text
	case name == groupHeader:
		m.SystemProperties.MessageGroup = &text
	case !strings.HasPrefix(name, headerPrefix):
		if m.UserProperties == nil {
			m.UserProperties = map[string]string{}
		}
		m.UserProperties[name] = text
	}
	return nil
}

// isProperty reports whether a text is UTF-8, without the two bytes with which RocketMQ separates properties.
func isProperty(text string) bool {
	return utf8.ValidString(text) && !strings.ContainsAny(text, "\x01\x02")
}

// Flush implements [queue.Producer].
func (p *producer) Flush() error { return p.lanes.flush() }

// Close implements [queue.Producer]. The proxy has no state of a producer.
func (p *producer) Close() {}
