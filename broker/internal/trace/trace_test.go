package trace

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/broker/internal/keyindex"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/sharegroup"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/test/golden"
)

// The traces of real sends and receives are tested in package rocketmq.

func TestStoredBytes(t *testing.T) {
	id := topic.ID{1, 2}
	var stored strings.Builder
	for _, e := range []Event{
		{Kind: Sent, Time: 1_800_000_000_000, Topic: id, MessageID: "id", Handle: "h", Client: "c", User: "u", Address: "a:1"},
		{Kind: Committed, Time: 1_800_000_000_001, Topic: id, Handle: "h"},
		{Kind: Delivered, Topic: id, Partition: 2, First: 15, Last: 32, Client: "c", Group: "g", Lane: "blue", Attempt: 3},
	} {
		for _, r := range e.appendRecords(nil) {
			fmt.Fprintf(&stored, "%x %x\n", r.Key, r.Value)

			decoded, err := decodeEvent(r.Value)
			if decoded.Topic, decoded.MessageID = id, e.MessageID; decoded != e {
				t.Errorf("%+v was decoded as %+v, %v", e, decoded, err)
			}
		}
	}
	golden.Compare(t, "records.txt", []byte(stored.String()))
}

func TestEventsThatFindNoRoomAreCounted(t *testing.T) {
	registry := prometheus.NewRegistry()
	r := New(Backend{ShareGroups: new(sharegroup.Coordinator)}, 1<<20, slog.New(slog.DiscardHandler), registry)
	traced := &topic.Topic{Config: topic.Config{IsTraced: true}}
	const fitting = maxQueuedBytes / (eventBytes + maxTextBytes)

	r.Note(&topic.Topic{}, Event{Kind: Sent})
	for range fitting + 7 {
		r.Note(traced, Event{Kind: Sent, Client: strings.Repeat("x", 500)})
	}

	families, _ := registry.Gather()
	if dropped := families[0].Metric[0].Counter.GetValue(); len(r.queued) != fitting || dropped != 7 {
		t.Errorf("%d events wait and %v were dropped, want %d and 7", len(r.queued), dropped, fitting)
	}
}

// BenchmarkEvent notes, writes and indexes the acknowledgement of one message.
func BenchmarkEvent(b *testing.B) {
	log := slog.New(slog.DiscardHandler)
	st, err := store.Open(b.TempDir(), store.Options{}, log, nil)
	if err != nil {
		b.Fatal(err)
	}
	index := keyindex.New(st, nil, log, nil)
	r := New(Backend{Store: st, Index: index, ShareGroups: new(sharegroup.Coordinator)}, 1<<30, log, nil)
	err = st.Start(b.Context())

	for offset := int64(0); b.Loop(); offset++ {
		r.add(Event{
			Kind:    Acknowledged,
			First:   offset,
			Last:    offset,
			Client:  "host-17@4711@0@sk2l0v9x",
			Group:   "billing",
			Attempt: 1,
		})
		if offset%10_000 == 9999 && err == nil {
			r.flush(b.Context())
			_, err = index.CatchUp(b.Context(), keyindex.Hidden(queue.Trace))
		}
	}

	size, _ := st.Size(queue.Trace)
	b.ReportMetric(float64(size)/float64(b.N), "log-B/op")
	if err := errors.Join(err, st.Close(context.Background())); err != nil {
		b.Fatal(err)
	}
}
