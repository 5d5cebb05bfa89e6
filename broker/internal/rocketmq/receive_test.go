package rocketmq

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/penstockio/penstock/broker/internal/message"
	"github.com/penstockio/penstock/broker/sharegroup"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
)

// receiveFrom returns the request of a simple consumer that does not wait.
func receiveFrom(topicName, group string) *v2.ReceiveMessageRequest {
	return &v2.ReceiveMessageRequest{
		Group:              resource(group),
		MessageQueue:       &v2.MessageQueue{Topic: resource(topicName)},
		BatchSize:          32,
		InvisibleDuration:  durationpb.New(time.Hour),
		LongPollingTimeout: durationpb.New(0),
	}
}

// tryReceive returns the status and the messages of a receive, and checks the order of the responses.
func (c *client) tryReceive(ctx context.Context, req *v2.ReceiveMessageRequest) (*v2.Status, []*v2.Message, error) {
	stream, err := c.ReceiveMessage(ctx, req)
	if err != nil {
		return nil, nil, err
	}
	first, err := stream.Recv()
	var messages []*v2.Message
	for hasTime := false; err == nil; {
		var resp *v2.ReceiveMessageResponse
		if resp, err = stream.Recv(); err == nil && (hasTime || resp.GetStatus() != nil) {
			err = fmt.Errorf("%v is out of place", resp)
		}
		if hasTime = resp.GetDeliveryTimestamp() != nil; resp.GetMessage() != nil {
			messages = append(messages, resp.GetMessage())
		}
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return first.GetStatus(), messages, err
}

// expectBodies receives, and checks the bodies of the messages.
func (c *client) expectBodies(req *v2.ReceiveMessageRequest, want ...string) []*v2.Message {
	c.t.Helper()
	status, messages, err := c.tryReceive(c.ctx, req)
	must(c.t, err)
	expectCode(c.t, status, map[bool]v2.Code{true: v2.Code_OK, false: v2.Code_MESSAGE_NOT_FOUND}[len(want) > 0])

	if !slices.EqualFunc(messages, want, func(m *v2.Message, body string) bool { return string(m.Body) == body }) {
		c.t.Fatalf("the messages are %v, want %q", messages, want)
	}
	return messages
}

func (c *client) ackHandles(topicName, group string, handles ...string) *v2.AckMessageResponse {
	c.t.Helper()
	req := &v2.AckMessageRequest{Group: resource(group), Topic: resource(topicName)}
	for _, handle := range handles {
		req.Entries = append(req.Entries, &v2.AckMessageEntry{ReceiptHandle: handle})
	}
	resp, err := c.AckMessage(c.ctx, req)
	must(c.t, err)
	return resp
}

func (c *client) hide(group string, m *v2.Message, d time.Duration) *v2.Status {
	c.t.Helper()
	resp, err := c.ChangeInvisibleDuration(c.ctx, &v2.ChangeInvisibleDurationRequest{
		Group:             resource(group),
		Topic:             m.Topic,
		ReceiptHandle:     handleOf(m),
		InvisibleDuration: durationpb.New(d),
	})
	must(c.t, err)
	if resp.ReceiptHandle != handleOf(m) {
		c.t.Errorf("the handle has become %q", resp.ReceiptHandle)
	}
	return resp.Status
}

func handleOf(m *v2.Message) string { return m.SystemProperties.GetReceiptHandle() }

func settingsOfPushConsumer(group string, topics ...string) *v2.Settings {
	subscription := &v2.Subscription{Group: resource(group)}
	for _, name := range topics {
		subscription.Subscriptions = append(subscription.Subscriptions, &v2.SubscriptionEntry{Topic: resource(name)})
	}
	return &v2.Settings{ClientType: v2.ClientType_PUSH_CONSUMER.Enum(), PubSub: &v2.Settings_Subscription{Subscription: subscription}}
}

func (h *harness) alterGroup(group, key, value string) {
	h.t.Helper()
	must(h.t, h.ShareGroups.AlterSettings(group, "", topic.Apply, func(own map[string]string) error {
		own[key] = value
		return nil
	}))
}

func TestGroupBeginsWithItsFirstSettingsAndReceiptsOutlastAPowerCut(t *testing.T) {
	h := newHarness(t)
	c := h.client("c")
	c.send(newMessage("orders", "old"))
	_, _, err := c.openTelemetry(settingsOfPushConsumer("g", "orders"))
	must(t, err)
	for _, body := range []string{"acknowledged", "held", "retried"} {
		c.send(newMessage("orders", body))
	}
	got := c.expectBodies(receiveFrom("orders", "g"), "acknowledged", "held", "retried")
	expectCode(t, c.ackHandles("orders", "g", handleOf(got[0])).Status, v2.Code_OK)

	h.cutPower(rand.New(rand.NewPCG(1, 1)))

	c = h.client("c")
	c.expectBodies(receiveFrom("orders", "g"))
	expectCode(t, c.hide("g", got[2], 0), v2.Code_OK)
	again := c.expectBodies(receiveFrom("orders", "g"), "retried")[0]
	resp := c.ackHandles("orders", "g", handleOf(got[0]), handleOf(got[1]), handleOf(got[2]), "garbage", handleOf(again))
	expectCode(t, resp.Status, v2.Code_MULTIPLE_RESULTS)
	for i, want := range []v2.Code{v2.Code_OK, v2.Code_OK, v2.Code_INVALID_RECEIPT_HANDLE, v2.Code_INVALID_RECEIPT_HANDLE, v2.Code_OK} {
		expectCode(t, resp.Entries[i].Status, want)
	}
	if lag := h.ShareGroups.Positions("g")[0].Lag; lag != 0 || again.SystemProperties.GetDeliveryAttempt() != 2 {
		t.Errorf("the lag is %d after %v", lag, again)
	}
}

func TestHandleIsGoodOnlyForItsGroupAndTopic(t *testing.T) {
	h := newHarness(t)
	h.createTopic("other", 1, nil)
	c := h.client("c")
	c.expectBodies(receiveFrom("orders", "g"))
	c.expectBodies(receiveFrom("orders", "h"))
	c.expectBodies(receiveFrom("other", "g"))
	c.send(newMessage("orders", "x"))
	m := c.expectBodies(receiveFrom("orders", "g"), "x")[0]

	forged := handleOf(m)[:16] + "B" + handleOf(m)[17:]
	for _, use := range [][3]string{{"orders", "h", handleOf(m)}, {"orders", "none", handleOf(m)}, {"other", "g", handleOf(m)}, {"orders", "g", forged}} {
		expectCode(t, c.ackHandles(use[0], use[1], use[2]).Status, v2.Code_INVALID_RECEIPT_HANDLE)
	}
	expectCode(t, c.ackHandles("orders", "g").Status, v2.Code_BAD_REQUEST)
	expectCode(t, c.hide("g", m, 13*time.Hour), v2.Code_ILLEGAL_INVISIBLE_TIME)
	expectCode(t, c.hide("g", m, -1), v2.Code_ILLEGAL_INVISIBLE_TIME)
}

func TestBadReceivesGetTheirCodes(t *testing.T) {
	h := newHarness(t)
	_, err := h.ShareGroups.Heartbeat("kafka", "", sharegroup.Member{ID: "m", Topics: []string{"orders"}})
	must(t, err)
	c := h.client("c")
	filter := func(kind v2.FilterType, text string) func(*v2.ReceiveMessageRequest) {
		return func(r *v2.ReceiveMessageRequest) {
			r.FilterExpression = &v2.FilterExpression{Type: kind, Expression: text}
		}
	}

	results := make(chan error)
	cases := []struct {
		change func(*v2.ReceiveMessageRequest)
		want   v2.Code
	}{
		{func(r *v2.ReceiveMessageRequest) { r.MessageQueue = nil }, v2.Code_ILLEGAL_TOPIC},
		{func(r *v2.ReceiveMessageRequest) { r.MessageQueue.Topic.Name = "none" }, v2.Code_TOPIC_NOT_FOUND},
		{func(r *v2.ReceiveMessageRequest) { r.Group = nil }, v2.Code_ILLEGAL_CONSUMER_GROUP},
		{func(r *v2.ReceiveMessageRequest) { r.Group.Name = "kafka" }, v2.Code_ILLEGAL_CONSUMER_GROUP},
		{func(r *v2.ReceiveMessageRequest) { r.BatchSize = -1 }, v2.Code_BAD_REQUEST},
		{func(r *v2.ReceiveMessageRequest) { r.InvisibleDuration.Seconds = 9 }, v2.Code_ILLEGAL_INVISIBLE_TIME},
		{func(r *v2.ReceiveMessageRequest) { r.InvisibleDuration.Seconds = 1 << 60 }, v2.Code_ILLEGAL_INVISIBLE_TIME},
		{filter(v2.FilterType_SQL, "a = = 1"), v2.Code_ILLEGAL_FILTER_EXPRESSION},
		{filter(v2.FilterType_SQL, strings.Repeat("(", 4000)), v2.Code_ILLEGAL_FILTER_EXPRESSION},
		{filter(v2.FilterType_TAG, strings.Repeat("a||", 10_000)), v2.Code_ILLEGAL_FILTER_EXPRESSION},
	}
	for i, bad := range cases { // side by side, since each refusal is held back
		go func() {
			req := receiveFrom("orders", "g")
			bad.change(req)
			status, _, err := c.tryReceive(c.ctx, req)
			if err == nil && status.Code != bad.want {
				err = fmt.Errorf("case %d got %v, want %v", i, status, bad.want)
			}
			results <- err
		}()
	}
	for range cases {
		if err := <-results; err != nil {
			t.Error(err)
		}
	}
}

func TestWaitingReceiveGetsWhatMatchesFromAnyPartition(t *testing.T) {
	h := newHarness(t)
	h.createTopic("wide", 16, nil)
	c := h.client("c")
	req := receiveFrom("wide", "g")
	req.FilterExpression = &v2.FilterExpression{Type: v2.FilterType_SQL, Expression: "TAGS = 'paid' AND amount > 10"}
	c.expectBodies(req)
	req.LongPollingTimeout = durationpb.New(time.Hour)

	received := make(chan []*v2.Message)
	go func() {
		_, messages, _ := c.tryReceive(c.ctx, req)
		received <- messages
	}()
	eventually(t, "the receive waits", func() bool { return h.receives.count() == 1 })
	for amount := range 12 {
		m := newMessage("wide", fmt.Sprint(amount))
		m.SystemProperties.Tag, m.UserProperties = new("paid"), map[string]string{"amount": fmt.Sprint(amount)}
		c.send(m)
	}

	if messages := <-received; len(messages) != 1 || string(messages[0].Body) != "11" {
		t.Errorf("the messages are %v", messages)
	}
}

func TestMessageGroupsKeepTheirOrderForEveryPushConsumer(t *testing.T) {
	for _, c := range []struct {
		topicType, language string
		want                []string
	}{
		{"FIFO", "JAVA", []string{"a1", "b1", "a2"}},
		{"FIFO", "GO", []string{"a1", "b1"}},
		{"MIXED", "JAVA", []string{"a1", "b1"}},
	} {
		topicType, want := c.topicType, c.want
		h := newHarness(t)
		h.createTopic("steps", 1, map[string]string{topic.RocketMQMessageType: topicType})
		first, second := h.client("first", languageKey, c.language), h.client("second")
		_, settings, err := first.openTelemetry(settingsOfPushConsumer("g", "steps"))
		must(t, err)
		for _, body := range []string{"a1", "b1", "a2"} {
			m := newMessage("steps", body)
			m.SystemProperties.MessageGroup = new(body[:1])
			first.send(m)
		}
		push := receiveFrom("steps", "g")
		push.AutoRenew, push.InvisibleDuration = true, nil

		got := first.expectBodies(push, want...)
		expectCode(t, first.hide("g", got[0], time.Hour), v2.Code_OK)
		second.expectBodies(push)
		_, err = first.NotifyClientTermination(first.ctx, &v2.NotifyClientTerminationRequest{})
		must(t, err)
		second.expectBodies(push, "b1")

		if settings.GetSubscription().GetFifo() != (topicType == "FIFO") || settings.BackoffPolicy.MaxAttempts != 17 {
			t.Errorf("the settings for a %s topic are %v", topicType, settings)
		}
	}
}

func TestPushConsumerOfNodeGetsExponentialBackoff(t *testing.T) {
	settings := settingsOfPushConsumer("g", "orders")
	settings.UserAgent = &v2.UA{Language: v2.Language_NODE_JS}

	_, answer, err := newHarness(t).client("node").openTelemetry(settings)

	must(t, err)
	if backoff := answer.BackoffPolicy.GetExponentialBackoff(); backoff.GetMax().AsDuration() != 2*time.Hour {
		t.Errorf("the policy is %v", answer.BackoffPolicy)
	}
}

func TestDeadLettersAreCopiedOnceAndCanBeReplayed(t *testing.T) {
	h := newHarness(t)
	h.alterGroup("g", "share.delivery.count.limit", "1")
	c := h.client("c")
	c.expectBodies(receiveFrom("orders", "g"))
	c.send(newMessage("orders", "forwarded"))
	c.send(newMessage("orders", "exhausted"))
	got := c.expectBodies(receiveFrom("orders", "g"), "forwarded", "exhausted")

	for range 2 {
		resp, err := c.ForwardMessageToDeadLetterQueue(c.ctx, &v2.ForwardMessageToDeadLetterQueueRequest{
			Group: resource("g"), Topic: resource("orders"), ReceiptHandle: handleOf(got[0]),
		})
		must(t, err)
		expectCode(t, resp.Status, v2.Code_OK)
	}
	expectCode(t, c.hide("g", got[1], 0), v2.Code_OK)
	c.expectBodies(receiveFrom("orders", "g"))

	for i, letter := range c.expectBodies(receiveFrom("%DLQ%g", "operators"), "forwarded", "exhausted") {
		origin := letter.SystemProperties.DeadLetterQueue
		if origin.Topic != "orders" || origin.MessageId != got[i].SystemProperties.MessageId || letter.UserProperties[message.HeaderOriginGroup] != "g" {
			t.Errorf("a dead letter is %v", letter)
		}
	}
	replay := sharegroup.Removal{Messages: []sharegroup.MessageID{{Topic: "orders", Offset: 1}}, Action: sharegroup.Replay}
	errs, err := h.ShareGroups.RemoveDeadLetters("g", replay)
	must(t, errors.Join(append(errs, err)...))
	c.expectBodies(receiveFrom("orders", "g"), "exhausted")
}

func TestChangedRetryPolicyIsSentAfterAHeartbeat(t *testing.T) {
	h := newHarness(t)
	c := h.client("c")
	stream, _, err := c.openTelemetry(settingsOfPushConsumer("g", "orders"))
	must(t, err)
	h.alterGroup("g", "penstock.share.retry.delays", "2s,3s")

	_, err = c.Heartbeat(c.ctx, &v2.HeartbeatRequest{ClientType: v2.ClientType_PUSH_CONSUMER})
	must(t, err)

	command, err := stream.Recv()
	if next := command.GetSettings().GetBackoffPolicy().GetCustomizedBackoff().GetNext(); err != nil || len(next) != 2 {
		t.Errorf("the command is %v, %v", command, err)
	}
}

func TestClientThatDoesNotReadLosesItsMemoryAndItsMessages(t *testing.T) {
	h := newHarness(t, func(h *harness) { h.cfg.ResponseMemory = 1 << 20 })
	c := h.client("c")
	c.expectBodies(receiveFrom("orders", "g"))
	body := strings.Repeat("x", 300<<10)
	for range 3 {
		c.send(newMessage("orders", body))
	}
	conn, err := grpc.NewClient(h.address,
		grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithStaticStreamWindowSize(64<<10))
	must(t, err)
	defer conn.Close()
	_, err = v2.NewMessagingServiceClient(conn).ReceiveMessage(c.ctx, receiveFrom("orders", "g"))
	must(t, err)
	eventually(t, "the response waits", func() bool {
		h.responses.mu.Lock()
		defer h.responses.mu.Unlock()
		return h.responses.sending.Len() == 1
	})

	req := receiveFrom("orders", "g")
	req.LongPollingTimeout = durationpb.New(time.Hour)
	got := c.expectBodies(req, body, body, body)

	if attempt := got[0].SystemProperties.GetDeliveryAttempt(); attempt != 1 {
		t.Errorf("the attempt is %d", attempt)
	}
	eventually(t, "all memory is free", func() bool { return h.metric("penstock_rocketmq_response_memory_bytes", "") == 0 })
}

func TestWaitingReceivesAreLimitedAndEndWithTheirConsumer(t *testing.T) {
	h := newHarness(t, func(h *harness) { h.cfg.MaxReceives = 1 })
	c := h.client("c")
	_, _, err := c.openTelemetry(settingsOfPushConsumer("g", "orders"))
	must(t, err)
	req := receiveFrom("orders", "g")
	req.LongPollingTimeout = durationpb.New(time.Hour)
	ended := make(chan *v2.Status)
	go func() {
		status, _, _ := c.tryReceive(c.ctx, req)
		ended <- status
	}()
	eventually(t, "the receive waits", func() bool { return h.receives.count() == 1 })

	status, _, err := c.tryReceive(c.ctx, req)
	must(t, err)
	expectCode(t, status, v2.Code_TOO_MANY_REQUESTS)

	_, err = c.NotifyClientTermination(c.ctx, &v2.NotifyClientTerminationRequest{})
	must(t, err)
	expectCode(t, <-ended, v2.Code_MESSAGE_NOT_FOUND)
}

func TestACLThatDeniesAGroupDeniesItsLanes(t *testing.T) {
	h := newHarness(t, withUsers(nil))
	h.createTopic("laned", 1, map[string]string{topic.LaneHeader: "lane"})
	accesstest.Allow(t, h.users, "User:shop", access.Topic, access.Any, access.Read)
	accesstest.Allow(t, h.users, "User:shop", access.Group, access.Any, access.Read)
	accesstest.Change(t, h.users, func(c *access.Changes) error {
		return c.AddRule(access.Rule{Subject: "User:shop", IsDenial: true, Operation: access.Read, Type: access.Group, Name: "g", From: access.Any})
	})
	c := h.clientOf("shop")

	expectCode(t, c.ackHandles("laned", "g%lane%v2", "x").Status, v2.Code_FORBIDDEN)
	c.expectBodies(receiveFrom("laned", "h%lane%v2"))
	c.expectBodies(receiveFrom("orders", "g%lane%v2"))
}
