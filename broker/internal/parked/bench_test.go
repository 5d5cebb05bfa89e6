package parked

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
)

// BenchmarkLateness parks messages of 1 KB on a real disk, and measures from their times until they can be read.
func BenchmarkLateness(b *testing.B) {
	b.Run("1000 a second", func(b *testing.B) { measureLateness(b, 5000, 5*time.Second) })
	b.Run("100000 in a second", func(b *testing.B) { measureLateness(b, 100_000, time.Second) })
	b.Run("100000 at once", func(b *testing.B) { measureLateness(b, 100_000, 0) })
}

func measureLateness(b *testing.B, messages int, span time.Duration) {
	m := onRealDisk(b)
	start := time.Now().Add(time.Second + time.Duration(messages)*20*time.Microsecond)
	due := func(i int64) int64 { return start.UnixMilli() + i*span.Milliseconds()/int64(messages) }

	var lateness []time.Duration
	var published sync.WaitGroup
	published.Add(messages)
	q, _ := m.orders().Queue(0)
	m.store.Watch(func(advances []store.Advance) {
		for _, a := range advances {
			for offset := a.From; a.Queue == q && offset < a.To; offset++ {
				lateness = append(lateness, time.Since(time.UnixMilli(due(offset))))
				published.Done()
			}
		}
	})

	requests := slices.Repeat([]Request{m.request(strings.Repeat("x", 1000), 0)}, 1000)
	for first := 0; first < messages; first += len(requests) {
		for i := range requests {
			requests[i].DeliverAt = due(int64(first + i))
		}
		_, err := m.Park(m.orders(), requests...)
		must(b, err)
	}
	published.Wait()

	slices.Sort(lateness)
	b.ReportMetric(0, "ns/op")
	ranks := map[string]int{"min-ms": 0, "p50-ms": messages / 2, "p99-ms": messages * 99 / 100, "max-ms": messages - 1}
	for unit, i := range ranks {
		b.ReportMetric(lateness[i].Seconds()*1000, unit)
	}
}

// onRealDisk returns a machine with the default options of the store, whose jobs run.
func onRealDisk(b *testing.B) *machine {
	log := slog.New(slog.DiscardHandler)
	st, err := store.Open(b.TempDir(), store.Options{}, log, nil)
	must(b, err)
	topics := topic.New(st, topic.NewDefaults(nil), log, nil)
	c := New(st, topics, Config{MaxMessages: 1 << 30, MaxBytes: 1 << 40, MaxDelay: time.Hour, MaxAppendBytes: 64 << 20}, log, nil)

	must(b, st.Start(b.Context()))
	topics.Start()
	must(b, c.Start())
	b.Cleanup(func() {
		c.Close()
		must(b, st.Close(context.Background()))
	})

	m := &machine{Coordinator: c, t: b, store: st}
	m.create("orders")
	return m
}
