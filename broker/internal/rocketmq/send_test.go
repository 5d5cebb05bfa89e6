package rocketmq

import (
	"math/rand/v2"
	"testing"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/penstockio/penstock/broker/internal/message"
)

func TestAnsweredSendSurvivesPowerCut(t *testing.T) {
	h := newHarness(t)
	c := h.client("producer")
	_, _, err := c.openTelemetry(settingsOfProducer("orders"))
	must(t, err)
	first, second := newMessage("orders", "one"), newMessage("orders", string(make([]byte, 4<<20)))

	resp := c.trySend(first, second)
	h.cutPower(rand.New(rand.NewPCG(1, 2)))

	expectCode(t, resp.Status, v2.Code_OK)
	records := h.records("orders", 0)
	if len(records) != 2 || len(resp.Entries) != 2 {
		t.Fatalf("there are %d records and %d entries, want 2", len(records), len(resp.Entries))
	}
	for i, m := range []*v2.Message{first, second} {
		id, entry := string(message.Header(records[i], message.HeaderID)), resp.Entries[i]
		if id != m.SystemProperties.MessageId || entry.MessageId != id || entry.Offset != int64(i) {
			t.Errorf("message %d has the id %s and the entry %v", i, id, entry)
		}
		if string(records[i].Value) != string(m.Body) {
			t.Errorf("message %d has another body", i)
		}
	}
}
