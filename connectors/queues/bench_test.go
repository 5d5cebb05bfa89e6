package queues

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/penstockio/penstock/bench/process"
	"github.com/penstockio/penstock/bench/stats"
	connectapi "github.com/penstockio/penstock/connect-api"
)

var benchBody = bytes.Repeat([]byte("0123456789"), 20)

// benchmark lets the bare loops and the plugin take turns in writing messages to a destination and in reading them. The
// plugin is fed from memory, and its batches count as durable at once. The first round warms the server up.
func (b *broker) benchmark(tb *testing.B, messages int) {
	rates := map[string][]float64{}
	var peak float64
	for round := 0; round == 0 || tb.Loop(); round++ {
		measure := func(name string, run func()) {
			start := time.Now()
			if run(); round > 0 {
				rates[name] = append(rates[name], float64(messages)/time.Since(start).Seconds())
			}
		}

		bare, ours := fmt.Sprint("bare", round), fmt.Sprint("ours", round)
		b.create(tb, bare)
		b.create(tb, ours)
		left := messages
		countDown := func() bool { left--; return left > 0 }

		measure("sink-loop", func() { b.publish(tb, bare, messages, func(int) []byte { return benchBody }) })
		measure("source-loop", func() { b.consume(tb, bare, func([]byte) bool { return countDown() }) })

		sink := b.openSink(tb, b.sink(ours))
		measure("sink", func() { sink.writeCopies(messages) })
		left = messages
		var source *sourceTask
		measure("source", func() { // with the start of the process, since a task reads as soon as it is open
			source = b.openSource(tb, b.source(ours))
			source.read(func(*connectapi.RawRow) bool { return countDown() })
			source.stop()
		})

		for _, pid := range []int{sink.process.PID(), source.process.PID()} {
			megabytes, err := process.PeakResidentMB(pid)
			must(tb, err)
			peak = max(peak, megabytes)
		}
	}

	for _, side := range []string{"sink", "source"} {
		ours, loop := stats.Median(rates[side]), stats.Median(rates[side+"-loop"])
		tb.ReportMetric(ours, side+"/s")
		tb.ReportMetric(loop, side+"-loop/s")
		tb.ReportMetric(ours/loop, side+"-x-loop")
	}
	tb.ReportMetric(peak, "peak-MB")
	tb.ReportMetric(0, "ns/op")
}

// writeCopies writes records in batches of 1 MB, as a worker does that has a backlog.
func (s *sinkTask) writeCopies(n int) {
	for batch := s.NewBatch(); n > 0; n-- {
		if err := batch.Append(s.route, 1_700_000_000_000, s.sent, nil, benchBody); err != nil {
			s.t.Fatal(err)
		}
		if s.sent++; batch.Size() >= 1<<20 || n == 1 {
			must(s.t, s.Send(s.t.Context(), batch, s.offsets()))
		}
	}
	s.awaitDurable()
}

// stop returns when the task has settled its messages and closed.
func (s *sourceTask) stop() {
	must(s.t, s.Stop())
	for ctx := patientContext(s.t); ; {
		batch, err := s.Recv(ctx)
		if err != nil {
			return
		}
		must(s.t, s.Ack(batch.ID))
	}
}
