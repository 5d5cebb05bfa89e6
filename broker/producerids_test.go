package broker

import (
	"testing"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
)

func TestAWriterCannotMakeAnotherUsersBatchADuplicate(t *testing.T) {
	const topic, producerID = "shop.orders", 7
	b, admin := startWithTopics(t, topic)
	accesstest.PutUser(t, b.access, access.User{Name: "till"})
	accesstest.Allow(t, b.access, "User:till", access.Topic, topic, access.Write)
	shop, till := b.dialAs(t, "shop"), b.dialAs(t, "till")

	for i, step := range []struct {
		client   *wireClient
		sequence int32
		offset   int64
	}{
		{till, 0, 1},
		{shop, 0, 2},
		{admin, 0, 3},
		{shop, 0, 2}, // a retry is still recognized
		{shop, 1, 4},
		{b.dialAs(t, "shop"), 1, 4},
	} {
		got := step.client.produce(newProduceRequest(9, -1, topic, idempotentBatch(t, producerID, step.sequence)))
		if got.ErrorCode != 0 || got.BaseOffset != step.offset {
			t.Errorf("batch %d got the error %d and offset %d, want offset %d", i, got.ErrorCode, got.BaseOffset, step.offset)
		}
	}
}
