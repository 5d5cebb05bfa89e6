package rocketmq

import (
	"math/rand/v2"
	"testing"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/penstockio/penstock/broker/internal/parked"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
	"github.com/penstockio/penstock/internal/test/tier"
)

const (
	commit   = v2.TransactionResolution_COMMIT
	rollBack = v2.TransactionResolution_ROLLBACK
)

func newTransactionalMessage(body string) *v2.Message {
	m := newMessage("orders", body)
	m.SystemProperties.MessageType = v2.MessageType_TRANSACTION
	return m
}

func (c *client) end(transactionID string, resolution v2.TransactionResolution) *v2.Status {
	c.t.Helper()
	resp, err := c.EndTransaction(c.ctx,
		&v2.EndTransactionRequest{Topic: resource("orders"), TransactionId: transactionID, Resolution: resolution})
	must(c.t, err)
	return resp.Status
}

func TestEndTransactionIsIdempotentAcrossPowerCuts(t *testing.T) {
	h := newHarness(t)
	c := h.client("producer")
	kept, dropped := c.send(newTransactionalMessage("kept")), c.send(newTransactionalMessage("dropped"))
	expectCode(t, c.end(kept.TransactionId, v2.TransactionResolution_TRANSACTION_RESOLUTION_UNSPECIFIED), v2.Code_OK)
	if records := h.records("orders", 0); len(records) > 0 {
		t.Fatalf("before a decision the topic has %v", records)
	}

	for range 2 {
		h.cutPower(rand.New(rand.NewPCG(1, 2)))
		c = h.client("another")
		expectCode(t, c.end(kept.TransactionId, commit), v2.Code_OK)
		expectCode(t, c.end(dropped.TransactionId, rollBack), v2.Code_OK)
	}

	expectCode(t, c.end(kept.TransactionId, rollBack), v2.Code_INVALID_TRANSACTION_ID)
	for _, id := range []string{dropped.TransactionId, "", kept.MessageId} {
		expectCode(t, c.end(id, commit), v2.Code_INVALID_TRANSACTION_ID)
	}
	if records := h.records("orders", 0); len(records) != 1 || string(records[0].Value) != "kept" {
		t.Errorf("the topic has %v", records)
	}
}

func TestCheckReachesAProducerThatConnectsLater(t *testing.T) {
	tier.In(t, tier.Full)
	h := newHarness(t)
	m := newTransactionalMessage("orphan")
	m.SystemProperties.OrphanedTransactionRecoveryDuration = durationpb.New(time.Millisecond)
	entry := h.client("gone").send(m)

	heir := h.client("heir")
	stream, _, err := heir.openTelemetry(settingsOfProducer("orders"))
	must(t, err)
	command, err := stream.Recv()
	must(t, err)

	check := command.GetRecoverOrphanedTransactionCommand()
	if check.GetTransactionId() != entry.TransactionId || string(check.Message.Body) != "orphan" ||
		check.Message.SystemProperties.MessageId != entry.MessageId || check.Message.Topic.Name != "orders" {
		t.Fatalf("the producer got %v", command)
	}
	expectCode(t, heir.end(check.TransactionId, commit), v2.Code_OK)
	if records := h.records("orders", 0); len(records) != 1 {
		t.Errorf("the topic has %v", records)
	}
}

func TestOnlyWritersAreAskedAndMayDecide(t *testing.T) {
	h := newHarness(t, withUsers(nil))
	accesstest.Allow(t, h.users, "User:shop", access.Topic, "orders", access.Read)
	admin, shop := h.clientOf("admin"), h.clientOf("shop")
	transactionID, recallHandle := admin.send(newTransactionalMessage("secret")).TransactionId,
		admin.send(newDelayedMessage("secret", time.Hour)).RecallHandle
	_, _, err := shop.openTelemetry(settingsOfProducer("orders"))
	must(t, err)
	asked, orders := &producerSessions{server: h.Server}, h.Topics.Get("orders")

	expectCode(t, shop.end(transactionID, commit), v2.Code_FORBIDDEN)
	expectCode(t, shop.recall("orders", recallHandle).Status, v2.Code_FORBIDDEN)
	if asked.CanAsk(orders) || asked.Ask(&parked.Message{Topic: orders}) {
		t.Error("a producer that may not write the topic is asked")
	}

	accesstest.Allow(t, h.users, "User:shop", access.Topic, "orders", access.Write)
	if !asked.CanAsk(orders) {
		t.Error("a producer that may write the topic is not asked")
	}
}
