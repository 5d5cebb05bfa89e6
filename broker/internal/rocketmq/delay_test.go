package rocketmq

import (
	"testing"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/types/known/timestamppb"
)

func newDelayedMessage(body string, delay time.Duration) *v2.Message {
	m := newMessage("orders", body)
	m.SystemProperties.DeliveryTimestamp = timestamppb.New(time.Now().Add(delay))
	return m
}

func (c *client) recall(topicName, handle string) *v2.RecallMessageResponse {
	c.t.Helper()
	resp, err := c.RecallMessage(c.ctx, &v2.RecallMessageRequest{Topic: resource(topicName), RecallHandle: handle})
	must(c.t, err)
	return resp
}

func TestDelayedMessageAppearsAtItsTime(t *testing.T) {
	h := newHarness(t)
	c := h.client("producer")
	m := newDelayedMessage("soon", 100*time.Millisecond)

	c.send(newDelayedMessage("next year", 399*24*time.Hour))
	entry := c.send(m)
	eventually(t, "the message is published", func() bool { return len(h.records("orders", 0)) > 0 })

	records := h.records("orders", 0)
	if len(records) != 1 || string(records[0].Value) != "soon" {
		t.Fatalf("the topic has %v", records)
	}
	if due := m.SystemProperties.DeliveryTimestamp.AsTime().UnixMilli(); records[0].Time < due {
		t.Errorf("the message was stored %d ms early", due-records[0].Time)
	}
	if entry.RecallHandle != "" { // a slow machine may have sent it after its time
		expectCode(t, c.recall("orders", entry.RecallHandle).Status, v2.Code_NOT_FOUND)
	}
}

func TestOverdueMessageIsPublishedWithItsSend(t *testing.T) {
	h := newHarness(t)

	entry := h.client("producer").send(newDelayedMessage("late", -time.Minute))

	if entry.Offset != 0 || len(h.records("orders", 0)) != 1 {
		t.Errorf("the entry is %v, and the topic has %v", entry, h.records("orders", 0))
	}
}

func TestRecallIsIdempotentAndBoundToItsTopic(t *testing.T) {
	h := newHarness(t)
	h.createTopic("other", 1, nil)
	c := h.client("producer")
	entry := c.send(newDelayedMessage("never", time.Hour))
	transactionID := c.send(newTransactionalMessage("open")).TransactionId

	expectCode(t, c.recall("other", entry.RecallHandle).Status, v2.Code_NOT_FOUND)
	for _, handle := range []string{"", "garbage", transactionID} {
		expectCode(t, c.recall("orders", handle).Status, v2.Code_INVALID_RECEIPT_HANDLE)
	}
	for range 2 {
		resp := c.recall("orders", entry.RecallHandle)
		if resp.Status.Code != v2.Code_OK || resp.MessageId != entry.MessageId || entry.Offset != -1 {
			t.Errorf("the recall of %v was answered with %v", entry, resp)
		}
	}
}

func TestDelayedMessagesBeyondTheLimitsAreRefused(t *testing.T) {
	h := newHarness(t, func(h *harness) { h.parkedConfig.MaxMessages = 1 })
	c := h.client("producer")

	expectCode(t, c.trySend(newDelayedMessage("too far", 401*24*time.Hour)).Status, v2.Code_ILLEGAL_DELIVERY_TIME)
	c.send(newDelayedMessage("fits", time.Hour))
	expectCode(t, c.trySend(newDelayedMessage("too many", time.Hour)).Status, v2.Code_TOO_MANY_REQUESTS)
}
