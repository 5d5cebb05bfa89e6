package rocketmq

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/types/known/durationpb"
)

const fifoGroup = "order"

// consumer is a simple consumer. Unless its filter is changed, it receives the messages whose tag is its group.
type consumer struct {
	*probe
	group, topic string
	filter       *v2.FilterExpression
	settings     *v2.Settings // that the server has answered
}

// newConsumer returns a consumer with a client id of its own, whose group has a position in the topic.
func (p *probe) newConsumer(group, topic string) *consumer {
	own := *p
	own.ctx = withClientID(p.t.Context(), rand.Text())
	c := &consumer{probe: &own, group: group, topic: topic}
	c.filter = &v2.FilterExpression{Type: v2.FilterType_TAG, Expression: group}

	answer, err := c.sendSettings(&v2.Settings{
		ClientType: v2.ClientType_SIMPLE_CONSUMER.Enum(),
		PubSub: &v2.Settings_Subscription{Subscription: &v2.Subscription{
			Group:         resource(group),
			Subscriptions: []*v2.SubscriptionEntry{{Topic: resource(topic), Expression: c.filter}},
		}},
	})
	if err != nil {
		p.t.Errorf("sending the settings of %s: %v", group, err)
	}
	c.settings = answer.GetSettings()
	c.receive(nil) // RocketMQ fixes the position only now
	return c
}

// receive returns the status code and the messages of one request, which change may modify first.
func (c *consumer) receive(change func(*v2.ReceiveMessageRequest)) (code string, messages []*v2.Message) {
	route, _ := c.route(c.topic)
	req := &v2.ReceiveMessageRequest{
		Group:              resource(c.group),
		MessageQueue:       route.GetMessageQueues()[0],
		FilterExpression:   c.filter,
		BatchSize:          16,
		InvisibleDuration:  durationpb.New(5 * time.Minute),
		LongPollingTimeout: durationpb.New(5 * time.Second),
	}
	req.MessageQueue.Id = -1 // any queue
	if change != nil {
		change(req)
	}

	ctx, cancel := context.WithTimeout(c.ctx, 30*time.Second)
	defer cancel()
	stream, err := c.ReceiveMessage(ctx, req)
	for err == nil {
		var resp *v2.ReceiveMessageResponse
		if resp, err = stream.Recv(); resp.GetStatus() != nil {
			code = resp.GetStatus().Code.String()
		} else if resp.GetMessage() != nil {
			messages = append(messages, resp.GetMessage())
		}
	}
	return code, messages
}

// await receives until it has n messages.
func (c *consumer) await(n int) (messages []*v2.Message) {
	for deadline := time.Now().Add(time.Minute); len(messages) < n && time.Now().Before(deadline); {
		_, more := c.receive(nil)
		messages = append(messages, more...)
		time.Sleep(10 * time.Millisecond)
	}
	return messages
}

// drain is await, with one more request for messages that should not come.
func (c *consumer) drain(n int) []*v2.Message {
	messages := c.await(n)
	_, more := c.receive(nil)
	return append(messages, more...)
}

// handle receives one message, and returns its receipt handle.
func (c *consumer) handle() string {
	for _, m := range c.await(1) {
		return m.SystemProperties.GetReceiptHandle()
	}
	return "no message came"
}

// ack returns the status code of an acknowledgement.
func (c *consumer) ack(handles ...string) string {
	req := &v2.AckMessageRequest{Group: resource(c.group), Topic: resource(c.topic)}
	for _, handle := range handles {
		req.Entries = append(req.Entries, &v2.AckMessageEntry{MessageId: "id", ReceiptHandle: handle})
	}
	return codeOf(c.AckMessage(c.ctx, req))
}

func (c *consumer) hideFor(handle string, d time.Duration) string {
	return codeOf(c.ChangeInvisibleDuration(c.ctx, &v2.ChangeInvisibleDurationRequest{
		Group:             resource(c.group),
		Topic:             resource(c.topic),
		MessageId:         "id",
		ReceiptHandle:     handle,
		InvisibleDuration: durationpb.New(d),
	}))
}

// describe returns the bodies of messages with their delivery attempts, sorted.
func describe(messages []*v2.Message) string {
	var parts []string
	for _, m := range messages {
		parts = append(parts, fmt.Sprintf("%s #%d", m.Body, m.SystemProperties.GetDeliveryAttempt()))
	}
	slices.Sort(parts)
	return strings.Join(parts, ", ")
}

func (p *probe) receiveChecks() {
	type request = v2.ReceiveMessageRequest
	c := p.newConsumer("checks", "probe")
	policy := c.settings.GetBackoffPolicy()
	delays := policy.GetCustomizedBackoff().GetNext()
	p.results["settings of a consumer"] = fmt.Sprint(policy.GetMaxAttempts(), delays, c.settings.GetSubscription().GetFifo())

	for name, change := range map[string]func(*request){
		"no message":               nil,
		"an unknown topic":         func(r *request) { r.MessageQueue.Topic = resource("missing") },
		"an illegal group":         func(r *request) { r.Group = resource("a b") },
		"1 second of invisibility": func(r *request) { r.InvisibleDuration = durationpb.New(time.Second) },
		"13 hours of invisibility": func(r *request) { r.InvisibleDuration = durationpb.New(13 * time.Hour) },
		"broken SQL":               func(r *request) { r.FilterExpression = sql("a >") },
	} {
		p.results["receive with "+name], _ = c.receive(change)
	}

	query := &v2.QueryAssignmentRequest{Topic: resource("probe"), Group: resource(c.group), Endpoints: p.used}
	resp, err := p.QueryAssignment(p.ctx, query)
	p.results["assignment"] = codeOf(resp, err)
	for _, a := range resp.GetAssignments() {
		p.results["assignment"] += fmt.Sprint(" ", a.MessageQueue.Id)
	}
}

func (p *probe) fields() {
	c := p.newConsumer("fields", "probe")
	sent := newMessage("probe", c.group, "body")
	sent.SystemProperties.Keys = []string{"one", "two words"}
	sent.SystemProperties.TraceContext = new("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01")
	sent.UserProperties = map[string]string{"region": "eu"}
	p.sendEntry(sent)

	for _, m := range c.await(1) {
		s := m.SystemProperties
		isSame := s.MessageId == sent.SystemProperties.MessageId &&
			s.BornTimestamp.AsTime().UnixMilli() == sent.SystemProperties.BornTimestamp.AsTime().UnixMilli()
		p.results["received fields"] = fmt.Sprintf("%v %s %s %q %v %v %s %s %v", isSame, m.Topic.Name, s.GetTag(), s.Keys,
			s.MessageType, s.BodyEncoding, s.BornHost, s.GetTraceContext(), s.BodyDigest)

		_, hasTrace := m.UserProperties["TRACE_CONTEXT"]
		p.results["received property"] = m.UserProperties["region"]
		p.results["trace context received as a property too"] = fmt.Sprint(hasTrace)
	}
}

func (p *probe) settling() {
	c := p.newConsumer("settling", "probe")
	p.sendEntry(newMessage("probe", c.group, "body"))
	handle := c.handle()
	p.results["invisibility changed to 13 hours"] = c.hideFor(handle, 13*time.Hour)
	p.results["invisibility changed to a second"] = c.hideFor(handle, time.Second)

	again := c.await(1)
	p.results["receive after the invisibility"] = describe(again)
	for _, m := range again {
		handle = m.SystemProperties.GetReceiptHandle()
	}

	other := *c
	other.group = "checks"
	p.results["acknowledgement by another group"] = other.ack(handle)
	p.results["acknowledgement"] = c.ack(handle)
	p.results["second acknowledgement"] = c.ack(handle)
	p.results["acknowledgement with a made-up handle"] = c.ack("garbage")
	p.results["acknowledgement with a good and a made-up handle"] = c.ack(handle, "garbage")
	p.results["acknowledgement of nothing"] = c.ack()
	p.results["receive after the acknowledgement"] = describe(c.drain(0))
}

func (p *probe) deadLetters() {
	c := p.newConsumer("dead", "probe")
	p.sendEntry(newMessage("probe", c.group, "body"))

	resp, err := c.ForwardMessageToDeadLetterQueue(c.ctx, &v2.ForwardMessageToDeadLetterQueueRequest{
		Group:               resource(c.group),
		Topic:               resource(c.topic),
		ReceiptHandle:       c.handle(),
		MessageId:           "id",
		DeliveryAttempt:     1,
		MaxDeliveryAttempts: 1,
	})
	p.results["forwarding of a dead letter"] = codeOf(resp, err)

	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
		if p.results["route of dead letters"] = codeOf(p.route("%DLQ%dead")); p.results["route of dead letters"] == "OK" {
			break
		}
	}
}

func (p *probe) order() {
	c := p.newConsumer(fifoGroup, "steps")
	p.results["settings of a FIFO consumer"] = fmt.Sprint(c.settings.GetSubscription().GetFifo())
	send := func(body string) {
		m := newMessage("steps", c.group, body)
		m.SystemProperties.MessageType, m.SystemProperties.MessageGroup = v2.MessageType_FIFO, new("order-1")
		p.sendEntry(m)
	}

	send("first")
	first := c.handle()
	send("second")
	p.results["receive while a message group is held"] = describe(c.drain(0))
	c.ack(first)
	p.results["receive when a message group is free"] = describe(c.await(1))
}

func sql(expression string) *v2.FilterExpression {
	return &v2.FilterExpression{Type: v2.FilterType_SQL, Expression: expression}
}

func (p *probe) filters() {
	filters := map[string]*v2.FilterExpression{"two tags": {Type: v2.FilterType_TAG, Expression: "red || green"}}
	for _, expression := range []string{
		"amount > 10 AND region = 'eu'", "amount BETWEEN 5 AND 20", "region IN ('us', 'asia')", "NOT (region = 'eu')",
		"amount IS NOT NULL AND region IS NULL", "TAGS = 'blue' OR amount < 10", "region STARTSWITH 'e'", "region LIKE 'e%'",
	} {
		filters[expression] = sql(expression)
	}

	// The consumers have their positions before the messages are sent. A group with a filter is read only with that.
	var mu sync.Mutex
	var running, started sync.WaitGroup
	sent := make(chan struct{})
	for name, filter := range filters {
		started.Add(1)
		running.Go(func() {
			c := p.newConsumer(rand.Text(), "normal")
			c.filter = filter
			started.Done()
			<-sent
			_, first := c.receive(nil)
			result := describe(append(first, c.drain(0)...))

			mu.Lock()
			defer mu.Unlock()
			p.results["receive with the filter "+name] = strings.ReplaceAll("["+result+"]", " #1", "")
		})
	}

	started.Wait()
	for tag, properties := range map[string]map[string]string{
		"red":   {"amount": "20", "region": "eu"},
		"green": {"amount": "5", "region": "us"},
		"blue":  {"amount": "30"},
	} {
		m := newMessage("normal", tag, tag)
		m.UserProperties = properties
		p.sendEntry(m)
	}
	close(sent)
	running.Wait()
}
