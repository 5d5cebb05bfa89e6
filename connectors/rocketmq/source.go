package rocketmq

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/types/known/durationpb"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/backoff"
	"github.com/penstockio/penstock/connect-api/queue"
	"github.com/penstockio/penstock/connectors/internal/rocketproxy"
)

// SourceConfig is the configuration of the source.
type SourceConfig struct {
	Connection

	Topics     []string      `connect:"rocketmq.topics,required,selects" doc:"RocketMQ topics to read."`
	Group      string        `connect:"rocketmq.consumer.group,required" doc:"Consumer group, which the tasks share."`
	Topic      string        `connect:"kafka.topic,default=${topic},importance=high,affects=topics" doc:"Topic for the messages. ${topic} stands for their RocketMQ topic."`
	Filter     string        `connect:"rocketmq.filter,default=*,selects" doc:"Tags or condition that messages must have."`
	FilterType string        `connect:"rocketmq.filter.type,default=TAG,one_of=TAG|SQL" doc:"Language of the filter."`
	Invisible  time.Duration `connect:"rocketmq.invisible.ms,default=30000,min=1000,importance=low" doc:"Time after which the messages of a killed task are delivered again. A proxy takes 10,000 or more by default."`
}

const (
	pollMessages      = 32              // the most that a broker returns
	pollTime          = 5 * time.Second // the least that a proxy takes
	pollsPerBroker    = 4
	heartbeatInterval = 10 * time.Second
)

// Source is the connector rocketmq-source.
var Source = connectapi.Source[SourceConfig]{
	Info: connectapi.Info{
		Name:      "rocketmq-source",
		Version:   Version,
		Doc:       "Reads topics of RocketMQ with their keys, tags and properties, and acknowledges what is durable.",
		OtherKeys: otherKeys,
	},
	Validate: func(ctx context.Context, cfg SourceConfig) error {
		return queue.Check(ctx, "rocketmq.endpoint", func(connection *queue.Connection) error {
			client, err := cfg.newClient(connection)
			if err == nil {
				_, err = cfg.brokerQueues(connection.Context(), client)
			}
			return err
		})
	},
	Tasks: queue.EqualTasks[SourceConfig],
	Open: func(_ context.Context, cfg SourceConfig, task connectapi.SourceContext) (connectapi.SourceTask, error) {
		return queue.NewSourceTask(task, cfg.options(), cfg.subscribe), nil
	},
}

// brokerQueues returns one queue for each broker of each topic. A poll covers all queues of its broker.
func (c SourceConfig) brokerQueues(ctx context.Context, client *rocketproxy.Client) (all []*pb.MessageQueue, _ error) {
	if len(c.Topics) == 0 {
		return nil, connectapi.ConfigErrorf("rocketmq.topics", "rocketmq.topics is empty")
	}

	for _, topic := range c.Topics {
		queues, err := c.route(ctx, client, "rocketmq.topics", topic, pb.Permission_READ)
		if err != nil {
			return nil, err
		}
		for _, q := range queues {
			if !hasBrokerOf(all, q) {
				all = append(all, q)
			}
		}
	}
	return all, nil
}

func hasBrokerOf(queues []*pb.MessageQueue, q *pb.MessageQueue) bool {
	return slices.ContainsFunc(queues, func(other *pb.MessageQueue) bool {
		return other.GetTopic().GetName() == q.GetTopic().GetName() && other.GetBroker().GetName() == q.GetBroker().GetName()
	})
}

func (c SourceConfig) filter() *pb.FilterExpression {
	return &pb.FilterExpression{Type: pb.FilterType(pb.FilterType_value[c.FilterType]), Expression: c.Filter}
}

func (c SourceConfig) subscribe(inbox *queue.Inbox[*message]) (queue.Consumer[*message], error) {
	client, err := c.newClient(inbox.Connection)
	if err != nil {
		return nil, err
	}
	s := &consumer{cfg: c, client: client, inbox: inbox, group: client.Resource(c.Group), rows: map[string]*queue.Rows{}}
	queues, err := c.brokerQueues(inbox.Context(), client)
	if err != nil {
		return nil, err
	}

	for _, q := range queues {
		proxy, err := s.join(q)
		if err != nil {
			return nil, explain(err)
		}
		from := &origin{proxy: proxy, topic: q.Topic}
		for range pollsPerBroker {
			go func() { inbox.Fail(explain(s.poll(from, q))) }()
		}
	}
	go func() { inbox.Fail(explain(s.watch(queues))) }()
	return s, nil
}

// join returns the proxy of a queue, which then knows the consumer.
func (c *consumer) join(q *pb.MessageQueue) (pb.MessagingServiceClient, error) {
	proxy, err := c.client.Proxy(q.GetBroker().GetEndpoints())
	if err != nil || slices.Contains(c.proxies, proxy) {
		return proxy, err
	}
	c.proxies = append(c.proxies, proxy)

	subscription := &pb.Subscription{Group: c.group, LongPollingTimeout: durationpb.New(pollTime)}
	for _, topic := range c.cfg.Topics {
		entry := &pb.SubscriptionEntry{Topic: c.client.Resource(topic), Expression: c.cfg.filter()}
		subscription.Subscriptions = append(subscription.Subscriptions, entry)
	}
	return proxy, c.client.Announce(c.inbox.Context(), proxy, subscription, c.cfg.Timeout)
}

// poll receives from one broker, and returns why the connection must end.
func (c *consumer) poll(from *origin, q *pb.MessageQueue) error {
	request := &pb.ReceiveMessageRequest{
		Group:              c.group,
		MessageQueue:       q,
		FilterExpression:   c.cfg.filter(),
		BatchSize:          min(pollMessages, c.cfg.MaxInFlight),
		InvisibleDuration:  durationpb.New(c.cfg.Invisible),
		LongPollingTimeout: durationpb.New(pollTime),
	}

	var throttle backoff.Backoff
	for {
		isOpen, err := c.pollOnce(from, request)
		switch {
		case !isOpen:
			<-c.inbox.Context().Done() // a stopping task still needs the connection
			return c.inbox.Context().Err()
		case rocketproxy.CodeOf(err) == pb.Code_TOO_MANY_REQUESTS:
			_ = throttle.Wait(c.inbox.Context()) // then the next poll fails
		case err != nil:
			return fmt.Errorf("receiving from topic %s: %w", q.GetTopic().GetName(), err)
		default:
			throttle.Reset()
		}
	}
}

// pollOnce reports whether the inbox still takes messages. The timeout does not run while it has no room.
func (c *consumer) pollOnce(from *origin, request *pb.ReceiveMessageRequest) (isOpen bool, _ error) {
	call, end := context.WithTimeout(c.inbox.Context(), time.Hour) // the proxy needs a deadline
	defer end()
	ctx, cancel := context.WithCancelCause(call)
	defer cancel(nil)
	patience := pollTime + c.cfg.Timeout
	timer := time.AfterFunc(patience, func() { cancel(fmt.Errorf("no response within %v", patience)) })
	defer timer.Stop()

	isOpen = true
	err := rocketproxy.Receive(ctx, from.proxy, request, func(m *pb.Message) {
		timer.Stop()
		receipt := m.GetSystemProperties().GetReceiptHandle()
		isOpen = c.inbox.Deliver(&message{Message: m, origin: from, receipt: receipt}, len(m.Body))
		timer.Reset(patience)
	})
	return isOpen, cmp.Or(context.Cause(ctx), err)
}

// watch sends heartbeats, and returns an error when a topic has another broker.
func (c *consumer) watch(known []*pb.MessageQueue) error {
	ctx := c.inbox.Context()
	for backoff.Sleep(ctx, heartbeatInterval) == nil {
		for _, proxy := range c.proxies {
			call, cancel := context.WithTimeout(ctx, c.cfg.Timeout)
			response, err := proxy.Heartbeat(call,
				&pb.HeartbeatRequest{Group: c.group, ClientType: pb.ClientType_SIMPLE_CONSUMER})
			cancel()
			if err := rocketproxy.Check(response.GetStatus(), err); err != nil {
				return err
			}
		}

		queues, err := c.cfg.brokerQueues(ctx, c.client)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(queues, func(q *pb.MessageQueue) bool { return !hasBrokerOf(known, q) }) {
			return errors.New("a topic has a new broker")
		}
	}
	return ctx.Err()
}
