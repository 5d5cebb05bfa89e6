package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sys/unix"

	"github.com/penstockio/penstock/bench/process"
)

// fillMB is roughly how many megabytes one call of fillTopic writes, across all partitions.
const fillMB = 600

// benchConsume measures reading a topic of 1 KB records from the beginning in three ways: with an ordinary client
// from the page cache, with raw fetch requests from the page cache, and with an ordinary client from a cold disk.
func benchConsume(opts options, arms *armSet) error {
	const size = 1000
	arms = arms.brokers()
	client := newTable("consume 1 KB, one franz-go client, partitions 3, from the page cache")
	raw := newTable("consume 1 KB, answers not decoded, partitions 3, from the page cache")
	cold := newTable("consume 1 KB, one franz-go client, partitions 3, from a cold disk")

	for range opts.rounds {
		for _, a := range arms.list {
			if err := a.ensureServer(); err != nil {
				return err
			}

			name := nextTopicName()
			deleteTopic, err := a.createTopic(name, 3)
			if err != nil {
				return err
			}

			total, err := fillTopic(a, name, 3, size)
			for _, run := range []struct {
				t    *table
				load func() (sample, error)
			}{
				{client, func() (sample, error) { return clientConsume(a, name, total) }},
				{raw, func() (sample, error) { return rawConsume(a, name, 3, total) }},
				{cold, func() (sample, error) { dropCaches(); return clientConsume(a, name, total) }},
			} {
				var s sample
				if err == nil && strings.Contains(run.t.title, opts.titleFilter) {
					s, err = run.load()
					run.t.add(a.name, s)
				}
			}

			deleteTopic()
			a.releaseServer()
			if err != nil {
				return fmt.Errorf("%s: %w", a.name, err)
			}
		}
	}

	for _, t := range []*table{client, raw, cold} {
		t.print(rateColumn, cpuColumn, rssColumn)
	}
	return nil
}

// fillTopic writes about fillMB megabytes to the topic and returns the number of records written.
func fillTopic(a *arm, topic string, partitions int32, size int) (int64, error) {
	batch, n := encodeBatch(size)
	reqs := produceRequests(topic, partitions, batch)

	conn, err := net.Dial("tcp", a.srv.addr)
	if err != nil {
		return 0, err
	}
	defer conn.Close()

	r := bufio.NewReader(conn)

	// Round down so that every partition receives the same number of batches.
	count := fillMB << 20 / len(batch) / int(partitions) * int(partitions)
	for i, sent := 0, 0; i < count; i++ {
		for ; sent < count && sent < i+maxInFlight; sent++ {
			if _, err := conn.Write(reqs[sent%len(reqs)]); err != nil {
				return 0, err
			}
		}
		if err := readProduceResponse(r); err != nil {
			return 0, err
		}
	}

	return int64(count * n), nil
}

func clientConsume(a *arm, topic string, total int64) (sample, error) {
	cl, err := kgo.NewClient(
		kgo.SeedBrokers(a.srv.addr),
		kgo.ConsumeTopics(topic),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
	)
	if err != nil {
		return sample{}, err
	}
	defer cl.Close()

	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()

	return measureRun(a, total, func() error {
		for n := int64(0); n < total; { // n also counts the probe records, so it may exceed total.
			f := cl.PollFetches(ctx)
			if err := f.Err(); err != nil {
				return err
			}
			n += int64(f.NumRecords())
		}
		return nil
	})
}

// measureRun measures one call of run, which must process total records.
func measureRun(a *arm, total int64, run func() error) (sample, error) {
	cpu, start := process.CPU(a.srv.pid()), time.Now()
	err := run()
	elapsed, cpu := time.Since(start), process.CPU(a.srv.pid())-cpu

	return sample{
		rate: float64(total) / elapsed.Seconds(),
		cpu:  float64(cpu.Nanoseconds()) / 1000 / float64(total),
		rss:  residentMB(a.srv.pid()),
	}, err
}

// rawConsume sends fetch requests until it has received total records. It counts them from the batch headers and
// does not decode them.
func rawConsume(a *arm, topic string, partitions int32, total int64) (sample, error) {
	conn, err := net.Dial("tcp", a.srv.addr)
	if err != nil {
		return sample{}, err
	}
	defer conn.Close()

	r := bufio.NewReaderSize(conn, 256<<10)
	nextOffsets := make([]int64, partitions)
	f := kmsg.NewRequestFormatter(kmsg.FormatterClientID("bench"))
	var received atomic.Int64
	buf := make([]byte, 0, 4<<20)

	return measureRun(a, total, func() error {
		for received.Load() < total {
			req := kmsg.NewPtrFetchRequest()
			req.SetVersion(11)
			req.MaxWaitMillis, req.MinBytes, req.MaxBytes, req.SessionEpoch = 500, 1, 3<<20, -1

			t := kmsg.NewFetchRequestTopic()
			t.Topic = topic
			for i := range partitions {
				p := kmsg.NewFetchRequestTopicPartition()
				p.Partition, p.FetchOffset, p.PartitionMaxBytes, p.CurrentLeaderEpoch = i, nextOffsets[i], 1<<20, -1
				t.Partitions = append(t.Partitions, p)
			}
			req.Topics = append(req.Topics, t)

			if _, err := conn.Write(f.AppendRequest(nil, req, 1)); err != nil {
				return err
			}

			var sizePrefix [4]byte
			if _, err := io.ReadFull(r, sizePrefix[:]); err != nil {
				return err
			}
			n := int(binary.BigEndian.Uint32(sizePrefix[:]))
			if cap(buf) < n {
				buf = make([]byte, 0, n)
			}
			buf = buf[:n]
			if _, err := io.ReadFull(r, buf); err != nil {
				return err
			}

			var resp kmsg.FetchResponse
			resp.SetVersion(11)
			if err := resp.ReadFrom(buf[correlationIDSize:]); err != nil {
				return err
			}

			for _, p := range resp.Topics[0].Partitions {
				if p.ErrorCode != 0 {
					return fmt.Errorf("fetching partition %d: error %d", p.Partition, p.ErrorCode)
				}

				for b := p.RecordBatches; len(b) >= batchHeaderSize; {
					size := batchLengthEnd + int(binary.BigEndian.Uint32(b[batchLengthPos:]))
					if size > len(b) {
						break // A response may end with a partial batch.
					}

					baseOffset := int64(binary.BigEndian.Uint64(b))
					lastOffsetDelta := int64(binary.BigEndian.Uint32(b[batchLastOffsetDeltaPos:]))
					end := baseOffset + lastOffsetDelta + 1
					if end <= nextOffsets[p.Partition] {
						return errors.New("a batch below the offset asked for")
					}

					received.Add(end - nextOffsets[p.Partition])
					nextOffsets[p.Partition] = end
					b = b[size:]
				}
			}
		}
		return nil
	})
}

// dropCaches empties the page cache so that the next read comes from the disk. If it cannot, it prints a warning,
// and the cold runs read from the cache.
func dropCaches() {
	unix.Sync()
	if err := os.WriteFile("/proc/sys/vm/drop_caches", []byte("1"), 0o600); err != nil {
		fmt.Println("  the page cache cannot be dropped here, so nothing is cold:", err)
	}
}
