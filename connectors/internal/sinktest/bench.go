package sinktest

import (
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/plugin/host"
)

// BatchRecords is how many records a worker that is behind sends at once.
const BatchRecords = 2000

// cost is the time and the CPU time of some runs.
type cost struct{ wall, cpu time.Duration }

// Loop is a bare loop, with what it takes to compare a task with it.
type Loop struct {
	Run           func()
	CheckAndEmpty func()                      // is called after each run of either
	CPU           func(pid int) time.Duration // that a process has used
}

func (l Loop) measure(total *cost, pid int, run func()) {
	began, cpu := time.Now(), l.CPU(pid)
	run()
	total.wall, total.cpu = total.wall+time.Since(began), total.cpu+l.CPU(pid)-cpu
	l.CheckAndEmpty()
}

// BenchmarkBesideLoop lets the task and a loop write the same rows in turns. The CPU time of the server is not counted.
func (k *Task) BenchmarkBesideLoop(b *testing.B, records []Record, bare Loop) {
	var sink, loop cost
	residentBytes := 0
	for b.Loop() {
		bare.measure(&sink, k.Process.PID(), func() {
			var sender sync.WaitGroup
			sender.Go(func() {
				for batch := range slices.Chunk(records, BatchRecords) {
					k.Send(batch...)
					residentBytes = max(residentBytes, k.Process.ResidentBytes())
				}
				k.must(k.sink.Flush(true))
			})
			await[*host.Flushed](k) // a task whose events are not received takes no more records
			sender.Wait()
		})
		bare.measure(&loop, os.Getpid(), bare.Run)
	}

	rows := float64(b.N * len(records))
	b.ReportMetric(rows/sink.wall.Seconds(), "rows/s")
	b.ReportMetric(rows/loop.wall.Seconds(), "loop-rows/s")
	b.ReportMetric(loop.wall.Seconds()/sink.wall.Seconds(), "x-loop")
	b.ReportMetric(sink.cpu.Seconds()*1e6/rows, "µs-cpu/row")
	b.ReportMetric(loop.cpu.Seconds()*1e6/rows, "loop-µs-cpu/row")
	b.ReportMetric(float64(residentBytes>>20), "MB")
}
