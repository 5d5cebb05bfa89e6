package broker

import (
	"encoding/binary"
	"io"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// cpuTime returns how much processor time the process has used.
func cpuTime(t *testing.T) time.Duration {
	t.Helper()
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		t.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func heapSize() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// dialInProcess connects inside the process, which takes no file descriptor and has no buffers of the kernel.
func dialInProcess(t *testing.T, b *Broker) *wireClient {
	t.Helper()
	conn, err := b.Dial(t.Context(), "User:test")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return &wireClient{t: t, conn: conn}
}

func TestThousandsOfWaitingFetchesUseNoCPU(t *testing.T) {
	tier.In(t, tier.Quick, tier.Chaos)
	if testing.Short() {
		t.Skip("go test -short leaves out what takes long")
	}
	fetches := testenv.Rounds(2000, 10_000)
	b := startBroker(t, t.TempDir(), map[string]string{"max.connections": "11000"})
	produceNumbered(t, b, "quiet", 0, 1)
	var answered atomic.Int64
	var running sync.WaitGroup
	defer running.Wait()
	for range fetches {
		c := dialInProcess(t, b)
		c.timeout = 11 * time.Minute
		defer c.conn.Close()
		running.Go(func() {
			resp, err := c.request(newFetchRequest("quiet", 1, 10*time.Minute))
			if err == nil && len(fetchResult(resp).RecordBatches) > 0 {
				answered.Add(1)
			}
		})
	}
	waitFor(t, "all fetches wait", func() bool { return b.store.WaitingReaders() == fetches })

	runtime.GC() // so that the garbage of connecting is not collected during the measurement
	cpuBefore, began := cpuTime(t), time.Now()
	time.Sleep(3 * time.Second)
	cpu, took := cpuTime(t)-cpuBefore, time.Since(began)
	t.Logf("%d waiting fetches used %v of CPU in %v", fetches, cpu, took)
	if cpu > took*time.Duration(fetches)/50_000 { // it includes what the test itself uses; polling would need everything there is
		t.Errorf("%d waiting fetches used %v of CPU in %v", fetches, cpu, took)
	}

	produceNumbered(t, b, "quiet", 1, 2)
	testenv.Eventually(t, 5*time.Minute, "all fetches are answered", func() bool { return int(answered.Load()) == fetches })
}

// readSlowly asks for 50 MB and reads 10 KB a second of the response, until stop is closed.
func readSlowly(c *wireClient, topic string, stop <-chan struct{}) {
	defer c.conn.Close()
	req := newFetchRequest(topic, 0, 100*time.Millisecond)
	req.MaxBytes = 50 << 20
	req.Topics[0].Partitions[0].PartitionMaxBytes = 50 << 20
	c.timeout = time.Minute
	if c.write(c.encode(req)) != nil {
		return
	}

	var size [4]byte
	if _, err := io.ReadFull(c.conn, size[:]); err != nil {
		return
	}
	for remaining := int64(binary.BigEndian.Uint32(size[:])); remaining > 0; {
		n, err := io.CopyN(io.Discard, c.conn, min(remaining, 1000))
		remaining -= n
		if err != nil {
			return
		}
		select {
		case <-time.After(100 * time.Millisecond):
		case <-stop:
			return
		}
	}
}

// Clients that read large responses slowly must not take all memory, nor slow down others.
func TestSlowReadersHoldLittleMemory(t *testing.T) {
	tier.In(t, tier.Full, tier.Chaos)
	if testing.Short() {
		t.Skip("go test -short leaves out what takes long")
	}
	const slowReaders = 200
	b := startBroker(t, t.TempDir(), nil)
	client := newClient(t, b, kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MaxBufferedRecords(1000))
	produce := func(records int) {
		t.Helper()
		for range records {
			record := &kgo.Record{Topic: "hot", Value: make([]byte, 10_000)}
			client.Produce(t.Context(), record, func(_ *kgo.Record, err error) {
				if err != nil {
					t.Error(err)
				}
			})
		}
		if err := client.Flush(withTimeout(t, 30*time.Second)); err != nil {
			t.Fatal(err)
		}
	}
	produce(5000) // 50 MB
	heapBefore := heapSize()

	var running sync.WaitGroup
	defer running.Wait()
	stop := make(chan struct{})
	defer close(stop)
	for range slowReaders {
		c := dialInProcess(t, b)
		running.Go(func() { readSlowly(c, "hot", stop) })
	}
	time.Sleep(2 * time.Second)

	began := time.Now()
	produce(2000)
	if records := consume(t, b, "hot", 7000); len(records) < 7000 {
		t.Errorf("another reader got %d records", len(records))
	}
	isMachineQuiet := tier.IsLong() // beside the other tests it has taken eight times as long as alone
	if took := time.Since(began); isMachineQuiet && took > 20*time.Second {
		t.Errorf("producing and reading beside slow readers took %v", took)
	}

	growth := heapSize() - heapBefore
	t.Logf("%d slow readers: the heap grew by %d MiB", slowReaders, growth>>20)
	if growth > 640<<20 { // their responses have 10 GB together
		t.Errorf("%d slow readers: the heap grew by %d MiB", slowReaders, growth>>20)
	}
}
