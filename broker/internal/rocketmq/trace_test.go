package rocketmq

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/penstockio/penstock/broker/internal/search"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/brokerinfo/messages"
)

func (h *harness) finder() *search.Finder {
	return search.New(search.Backend{Store: h.Store, Topics: h.Topics, Index: h.Keys, Parked: h.Parked, Traces: h.Traces})
}

func (h *harness) traceOrders() {
	must(h.t, h.Topics.AlterSettings(h.t.Context(), "orders", topic.Apply, func(own map[string]string) error {
		own[topic.RocketMQTrace] = "true"
		return nil
	}))
}

// expectTrace finds a message by its id, and checks its trace. The group hidden is not visible.
func (h *harness) expectTrace(topicName, id string, want ...string) {
	h.t.Helper()
	page, err := h.finder().Find(h.t.Context(), topicName, messages.Query{ID: id, Limit: 10})
	must(h.t, err)

	events := page.Trace
	for _, m := range page.Items {
		details, err := h.finder().Show(h.t.Context(), topicName, m.Location, func(group string) bool { return group != "hidden" })
		must(h.t, err)
		events = details.Trace
	}
	got := []string{fmt.Sprint("found ", len(page.Items))}
	for _, e := range events {
		got = append(got, strings.Join(strings.Fields(fmt.Sprint(e.Event, " ", e.Client, " ", e.Group, " ", e.Attempt)), " "))
	}
	if !slices.Equal(got, want) {
		h.t.Errorf("the trace is %q, want %q", got, want)
	}
}

func TestTraceFollowsAMessageFromItsSendToTheDeadLetters(t *testing.T) {
	h := newHarness(t)
	h.traceOrders()
	h.alterGroup("billing", "share.delivery.count.limit", "2")
	shop, biller, auditor := h.client("shop"), h.client("biller"), h.client("auditor")
	biller.expectBodies(receiveFrom("orders", "billing"))
	auditor.expectBodies(receiveFrom("orders", "hidden"))

	good, bad := shop.send(newMessage("orders", "good")), shop.send(newTransactionalMessage("bad"))
	expectCode(t, shop.end(bad.TransactionId, commit), v2.Code_OK)
	auditor.expectBodies(receiveFrom("orders", "hidden"), "good", "bad")
	got := biller.expectBodies(receiveFrom("orders", "billing"), "good", "bad")
	expectCode(t, biller.ackHandles("orders", "billing", handleOf(got[0])).Status, v2.Code_OK)
	expectCode(t, biller.hide("billing", got[1], 0), v2.Code_OK)
	got = biller.expectBodies(receiveFrom("orders", "billing"), "bad")
	resp, err := biller.ForwardMessageToDeadLetterQueue(biller.ctx, &v2.ForwardMessageToDeadLetterQueueRequest{
		Group: resource("billing"), Topic: resource("orders"), ReceiptHandle: handleOf(got[0]),
	})
	must(t, err)
	expectCode(t, resp.Status, v2.Code_OK)

	for range 2 {
		h.expectTrace("orders", good.MessageId,
			"found 1", "sent shop 0", "delivered biller billing 1", "acknowledged biller billing 1")
		h.expectTrace("orders", bad.MessageId, "found 1", "sent shop 0", "committed shop 0", "delivered biller billing 1",
			"released biller billing 1", "delivered biller billing 2", "dead letter biller billing 2")
		h.expectTrace("DLQ.billing", bad.MessageId, "found 1")
		h.cutPower(rand.New(rand.NewPCG(1, 2)))
	}
}

func TestTraceSaysWhatBecameOfAMessageThatIsGone(t *testing.T) {
	h := newHarness(t)
	c := h.client("shop")
	untraced := c.send(newDelayedMessage("before", time.Hour))
	h.traceOrders()
	recalled := c.send(newDelayedMessage("never", time.Hour))
	h.expectTrace("orders", recalled.MessageId, "found 1", "sent shop 0")

	for range 2 {
		expectCode(t, c.recall("orders", recalled.RecallHandle).Status, v2.Code_OK)
	}

	h.expectTrace("orders", recalled.MessageId, "found 0", "sent shop 0", "recalled shop 0")
	h.expectTrace("orders", untraced.MessageId, "found 1")
}
