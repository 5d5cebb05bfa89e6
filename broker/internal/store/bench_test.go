package store

import (
	"context"
	"fmt"
	"os"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/queue"
)

// cpuNanoseconds returns the processor time that this process has used.
func cpuNanoseconds() float64 {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		panic(err)
	}
	return float64(usage.Utime.Nano() + usage.Stime.Nano())
}

// valueBatch returns a batch of one record with a value of so many bytes.
func valueBatch(b *testing.B, size int) batch.Batch {
	b.Helper()
	var builder batch.Builder
	return build(b, builder.Add(batch.Record{Value: make([]byte, size)}))
}

// BenchmarkAppend appends durably with many appends in flight, as pipelining clients do.
func BenchmarkAppend(b *testing.B) {
	for _, size := range []int{100, 1 << 10, 16 << 10, 256 << 10} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			s := start(b, b.TempDir(), Options{})
			open(b, s, forever, 1, 2, 3)
			content := valueBatch(b, size)
			b.SetBytes(int64(len(content)))
			b.ReportAllocs()
			b.ResetTimer()
			before := cpuNanoseconds()

			inFlight := make(chan struct{}, 1000)
			for i := range b.N {
				inFlight <- struct{}{}
				s.Append(Durable, batchEntry(queue.ID(1+i%3), content)).OnDone(func() { <-inFlight })
			}
			for range cap(inFlight) { // until all are done
				inFlight <- struct{}{}
			}

			b.StopTimer()
			b.ReportMetric((cpuNanoseconds()-before)/float64(b.N), "cpu-ns/op")
		})
	}
}

// BenchmarkAppendAlone measures the latency of one writer that waits for each answer.
func BenchmarkAppendAlone(b *testing.B) {
	s := start(b, b.TempDir(), Options{})
	open(b, s, forever, 1)
	content := newBatch(b, 1, string(make([]byte, 1000)))
	for range 2000 { // until the segment is filled with zeros ahead
		put(b, s, 1, content)
	}

	b.ResetTimer()
	before := cpuNanoseconds()
	for range b.N {
		put(b, s, 1, content)
	}
	b.ReportMetric((cpuNanoseconds()-before)/float64(b.N), "cpu-ns/op")
}

// BenchmarkRead reads 1 MiB at a time, from memory and from files.
func BenchmarkRead(b *testing.B) {
	for _, source := range []string{"tail", "disk"} {
		for _, size := range []int{1 << 10, 16 << 10} {
			b.Run(fmt.Sprintf("%s/%d", source, size), func(b *testing.B) {
				s := start(b, b.TempDir(), Options{})
				open(b, s, forever, 1)
				content := valueBatch(b, size)
				const total = 64 << 20
				for range total / len(content) {
					s.Append(Written, batchEntry(1, content))
				}
				end := put(b, s, 1, content) + 1

				first, last := int64(0), end/2
				if source == "tail" {
					first, last = end-int64(8<<20/len(content)), end-int64(2<<20/len(content))
				}
				b.SetBytes(1 << 20)
				b.ReportAllocs()
				b.ResetTimer()
				before := cpuNanoseconds()
				next := first
				for range b.N {
					result, err := s.Read(context.Background(), 1<<20, Cursor{Queue: 1, Offset: next, MaxBytes: 1 << 20})
					if err != nil || result.Parts[0].Err != nil {
						b.Fatal(err, result.Parts[0].Err)
					}
					next += int64(len(result.Parts[0].Batches) / len(content))
					if next >= last {
						next = first
					}
					result.Release()
				}
				b.ReportMetric((cpuNanoseconds()-before)/float64(b.N), "cpu-ns/op")
			})
		}
	}
}

// BenchmarkReadLast reads the newest batch of a queue, as a consumer that keeps up does.
func BenchmarkReadLast(b *testing.B) {
	s := start(b, b.TempDir(), Options{})
	open(b, s, forever, 1)
	for range 20_000 {
		s.Append(Written, batchEntry(1, newBatch(b, 1, "value")))
	}
	last := put(b, s, 1, newBatch(b, 1, "value"))

	b.ReportAllocs()
	b.ResetTimer()
	for range b.N {
		result, err := s.Read(context.Background(), 1<<20, Cursor{Queue: 1, Offset: last, MaxBytes: 1 << 20})
		if err != nil || len(result.Parts[0].Batches) == 0 {
			b.Fatal(err)
		}
		result.Release()
	}
}

// openMany makes so many queues.
func openMany(b *testing.B, s *Store, count int) {
	b.Helper()
	ids := make([]queue.ID, count)
	for i := range ids {
		ids[i] = queue.ID(i)
	}
	for some := range slices.Chunk(ids, 100_000) {
		open(b, s, forever, some...)
	}
}

// startTimed measures only the start of a store.
func startTimed(b *testing.B, dir string) {
	b.Helper()
	s, err := Open(dir, Options{}, quiet(), nil)
	if err != nil {
		b.Fatal(err)
	}
	b.StartTimer()
	if err := s.Start(context.Background()); err != nil {
		b.Fatal(err)
	}
	b.StopTimer()
	stop(b, s)
}

func removeIndex(b *testing.B, dir string) {
	b.Helper()
	if err := os.RemoveAll(dir + "/index"); err != nil {
		b.Fatal(err)
	}
}

// BenchmarkStart opens a store of many queues, after a clean stop and from the log alone.
func BenchmarkStart(b *testing.B) {
	for _, queues := range []int{1000, 1_000_000} {
		dir := b.TempDir()
		s := start(b, dir, Options{})
		openMany(b, s, queues)
		stop(b, s)

		b.Run(fmt.Sprintf("clean/%d", queues), func(b *testing.B) {
			b.StopTimer()
			for range b.N {
				startTimed(b, dir)
			}
		})
		b.Run(fmt.Sprintf("rebuild/%d", queues), func(b *testing.B) {
			b.StopTimer()
			for range b.N {
				removeIndex(b, dir)
				startTimed(b, dir)
			}
		})
	}
}

// BenchmarkRecovery starts on the files of a killed store with 200 MB of log that are not in the index.
func BenchmarkRecovery(b *testing.B) {
	for _, size := range []int{100, 1 << 10, 16 << 10} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			running := b.TempDir()
			s := start(b, running, Options{FlushInterval: time.Hour})
			open(b, s, forever, 1, 2, 3)
			content := valueBatch(b, size)
			for i := range 200_000_000 / (len(content) + 45) {
				s.Append(Written, batchEntry(queue.ID(1+i%3), content))
			}
			put(b, s, 1, content)
			killed := b.TempDir()
			if err := os.CopyFS(killed, os.DirFS(running)); err != nil {
				b.Fatal(err)
			}

			b.ResetTimer()
			b.StopTimer()
			for range b.N {
				removeIndex(b, killed)
				startTimed(b, killed)
			}
		})
	}
}

// BenchmarkSnapshot writes the state of a million queues into the log, without a limit on its rate.
func BenchmarkSnapshot(b *testing.B) {
	const queues = 1_000_000
	s := start(b, b.TempDir(), Options{Maintenance: noMaintenance()})
	openMany(b, s, queues)

	b.ResetTimer()
	before := cpuNanoseconds()
	for range b.N {
		if err := s.maintenance.Snapshot(context.Background()); err != nil {
			b.Fatal(err)
		}
	}
	b.StopTimer()
	b.ReportMetric((cpuNanoseconds()-before)/float64(b.N)/1e9, "cpu-s/op")
	b.ReportMetric(float64(s.applier.lastSnapshot.Load().Size)/queues, "bytes/queue")
}

// BenchmarkCompact compacts a queue of many small records, of which a tenth is left, without a limit on its rate.
func BenchmarkCompact(b *testing.B) {
	const batches, recordsInBatch = 2000, 100
	const keys = batches * recordsInBatch / 10
	for range b.N {
		b.StopTimer()
		s := start(b, b.TempDir(), Options{Maintenance: noMaintenance()})
		open(b, s, compacted, 1)
		for i := range batches {
			var builder batch.Builder
			for j := range recordsInBatch {
				key := fmt.Append(nil, "key", (i*recordsInBatch+j)%keys)
				builder.Add(batch.Record{Time: 1, Key: key, Value: make([]byte, 100)})
			}
			put(b, s, 1, build(b, &builder))
		}

		before := cpuNanoseconds()
		b.StartTimer()
		if err := s.maintenance.Compact(context.Background()); err != nil {
			b.Fatal(err)
		}
		b.StopTimer()
		b.ReportMetric((cpuNanoseconds()-before)/batches/recordsInBatch, "cpu-ns/record")
		stop(b, s)
	}
}
