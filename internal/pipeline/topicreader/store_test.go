package topicreader

import (
	"crypto/rand"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestTheStateOfManyPartitionsFitsItsTopic(t *testing.T) {
	const partitions = 1000
	w, ctx := newWorld(t, partitions, ""), t.Context()
	insert := func(id int) *kgo.Record {
		row := fmt.Sprintf(`{"id":%d}`, id)
		return &kgo.Record{Topic: orders, Partition: int32(id % partitions), Key: []byte(row), Value: []byte(event(id, "c", "null", row))}
	}
	must(t, w.writer.ProduceSync(ctx, insert(1)).FirstErr())
	w.catchUp()
	var records []*kgo.Record
	for id := range partitions {
		records = append(records, insert(2+id))
	}
	must(t, w.writer.ProduceSync(ctx, records...).FirstErr())
	w.catchUp()

	// Each truncation is a record of its own, and so has a checkpoint.
	for i := range maxFlushRecords {
		w.put(0, "", event(2*partitions+i, "t", "null", "null"))
	}

	w.expect()
	for _, r := range w.read(w.store.stateTopic()) {
		if len(r.Value) > 1<<20 {
			t.Fatalf("a state has %d bytes", len(r.Value))
		}
	}
}

func TestTheStatesOfManyStreamsAreStoredInOneTransaction(t *testing.T) {
	w := newWorld(t, 1, "")
	var states []*kgo.Record
	for i := range 20 {
		state := make([]byte, 150_000)
		rand.Read(state)
		states = append(states, w.store.stateRecord(fmt.Sprint(i), state))
	}

	must(t, w.store.commit(t.Context(), states...))

	if got := len(w.read(w.store.stateTopic())); got != len(states) {
		t.Errorf("%d states are stored, want %d", got, len(states))
	}
}
