package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/bench/process"
)

// batchBytes is the approximate size of a record batch. Each produce request carries one batch.
const batchBytes = 64 << 10

// maxInFlight is the number of unanswered requests allowed per connection, as in ordinary clients.
const maxInFlight = 5

// produceWarmUp is how long producers run before the measurement starts.
const produceWarmUp = 700 * time.Millisecond

// Byte positions in the header of a Kafka record batch (format version 2).
const (
	batchLengthPos          = 8
	batchLengthEnd          = 12 // The length counts the bytes from here on.
	batchCRCPos             = 17
	batchCRCEnd             = 21 // The checksum covers the bytes from here on.
	batchLastOffsetDeltaPos = 23
	batchProducerIDPos      = 43
	batchProducerEpochPos   = 51
	batchSequencePos        = 53
	batchHeaderSize         = 61
)

// Sizes of the fields of a response header, in bytes.
const (
	correlationIDSize = 4
	emptyTagsSize     = 1 // only in flexible versions
)

// benchProduce measures producing with requests that are encoded once and sent repeatedly, so that the client uses
// little CPU.
func benchProduce(opts options, arms *armSet) error {
	for _, size := range []int{100, 1000} {
		for _, partitions := range []int32{1, 3} {
			for _, producers := range []int{1, 4} {
				t := newTable(fmt.Sprintf("produce acks=all, encoded once: %d B, partitions %d, producers %d",
					size, partitions, producers))
				if err := opts.runRounds(arms, t, func(a *arm) (sample, error) {
					if a.name == floorArm {
						return floorLoad(a, producers, size, opts.window)
					}
					return rawProduce(a, size, partitions, producers, opts.window)
				}); err != nil {
					return err
				}
				t.print(rateColumn, cpuColumn, rssColumn)
			}
		}
	}
	return nil
}

// runRounds runs every arm once per round and adds the samples to t. It does nothing if the -lines flag excludes t.
func (opts options) runRounds(arms *armSet, t *table, run func(a *arm) (sample, error)) error {
	if !strings.Contains(t.title, opts.titleFilter) {
		return nil
	}

	for range opts.rounds {
		for _, a := range arms.list {
			if err := a.ensureServer(); err != nil {
				return err
			}

			s, err := run(a)
			if err != nil {
				return fmt.Errorf("%s: %w", a.name, err)
			}

			t.add(a.name, s)
			a.releaseServer()
		}
	}
	return nil
}

var topicCount atomic.Int64

func nextTopicName() string { return fmt.Sprintf("bench-%d", topicCount.Add(1)) }

// encodeBatch returns a record batch of about batchBytes, and the number of its records.
func encodeBatch(size int) ([]byte, int) {
	const headroom = 200 // bytes left for the batch and request headers
	const recordOverhead = 9

	n := (batchBytes - headroom) / (size + recordOverhead)
	return batchOf(randomBytes(size), n), n
}

// batchOf returns a record batch of n records with the same value.
func batchOf(value []byte, n int) []byte {
	var records []byte
	for i := range n {
		r := kmsg.Record{OffsetDelta: int32(i), Value: value}

		// The length excludes the length field, which takes one byte here because it is still 0.
		r.Length = int32(len(r.AppendTo(nil)) - 1)
		records = r.AppendTo(records)
	}

	now := time.Now().UnixMilli()
	b := kmsg.RecordBatch{
		PartitionLeaderEpoch: -1,
		Magic:                2,
		LastOffsetDelta:      int32(n - 1),
		FirstTimestamp:       now,
		MaxTimestamp:         now,
		ProducerID:           -1,
		ProducerEpoch:        -1,
		FirstSequence:        -1,
		NumRecords:           int32(n),
		Records:              records,
	}

	raw := b.AppendTo(nil)
	binary.BigEndian.PutUint32(raw[batchLengthPos:], uint32(len(raw)-batchLengthEnd))
	setChecksum(raw)
	return raw
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func setChecksum(batch []byte) {
	binary.BigEndian.PutUint32(batch[batchCRCPos:], crc32.Checksum(batch[batchCRCEnd:], castagnoli))
}

// randomBytes returns incompressible bytes from a fixed seed.
func randomBytes(size int) []byte {
	b := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{1}).Read(b) // never fails
	return b
}

// produceRequests returns one encoded produce request with acks=all for each partition.
func produceRequests(topic string, partitions int32, batch []byte) [][]byte {
	f := kmsg.NewRequestFormatter(kmsg.FormatterClientID("bench"))
	requests := make([][]byte, partitions)
	for i := range requests {
		req := kmsg.NewPtrProduceRequest()
		req.SetVersion(9)
		req.Acks, req.TimeoutMillis = -1, 30000

		p := kmsg.NewProduceRequestTopicPartition()
		p.Partition, p.Records = int32(i), batch
		t := kmsg.NewProduceRequestTopic()
		t.Topic, t.Partitions = topic, []kmsg.ProduceRequestTopicPartition{p}
		req.Topics = append(req.Topics, t)

		requests[i] = f.AppendRequest(nil, req, int32(i))
	}
	return requests
}

// rawProduce sends pre-encoded requests to a new topic and measures the records acknowledged during the window.
func rawProduce(a *arm, size int, partitions int32, producers int, window time.Duration) (sample, error) {
	name := nextTopicName()
	deleteTopic, err := a.createTopic(name, partitions)
	if err != nil {
		return sample{}, err
	}
	defer deleteTopic()

	batch, n := encodeBatch(size)
	reqs := produceRequests(name, partitions, batch)

	request := func(conn, i int) []byte { return reqs[(conn+i)%len(reqs)] }
	return runLoad(a, producers, window, n, request, readProduceResponse)
}

// readProduceResponse reads one produce response and returns the first error in it.
func readProduceResponse(r *bufio.Reader) error {
	body, err := readFrame(r)
	if err != nil {
		return err
	}

	var resp kmsg.ProduceResponse
	resp.SetVersion(9)
	if err := resp.ReadFrom(body[correlationIDSize+emptyTagsSize:]); err != nil {
		return err
	}

	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return err
			}
		}
	}
	return nil
}

// readFrame reads one size-prefixed message and returns it without the prefix.
func readFrame(r *bufio.Reader) ([]byte, error) {
	var sizePrefix [4]byte
	if _, err := io.ReadFull(r, sizePrefix[:]); err != nil {
		return nil, err
	}

	body := make([]byte, binary.BigEndian.Uint32(sizePrefix[:]))
	_, err := io.ReadFull(r, body)
	return body, err
}

// runLoad keeps maxInFlight requests outstanding on each connection and measures the window that follows the
// warm-up.
func runLoad(
	a *arm, conns int, window time.Duration, recordsPerResponse int,
	request func(conn, i int) []byte, readResponse func(*bufio.Reader) error,
) (sample, error) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()

	var responses atomic.Int64
	var wg sync.WaitGroup
	errs := make(chan error, 2*conns)
	for i := range conns {
		conn, err := net.Dial("tcp", a.srv.addr)
		if err != nil {
			return sample{}, err
		}
		defer conn.Close()

		// The writer takes a token for each request, and the reader returns one for each response.
		tokens := make(chan struct{}, maxInFlight)
		for range maxInFlight {
			tokens <- struct{}{}
		}

		wg.Go(func() {
			for j := 0; ; j++ {
				select {
				case <-tokens:
				case <-ctx.Done():
					return
				}
				if _, err := conn.Write(request(i, j)); err != nil {
					errs <- err
					return
				}
			}
		})

		wg.Go(func() {
			r := bufio.NewReaderSize(conn, 64<<10)
			for ctx.Err() == nil {
				if err := readResponse(r); err != nil {
					if ctx.Err() == nil {
						errs <- err
					}
					return
				}
				responses.Add(1)
				tokens <- struct{}{}
			}
		})
	}

	var s sample
	select {
	case err := <-errs:
		return s, err
	case <-time.After(produceWarmUp):
	}

	s = measureWindow(a, window, func() int64 { return responses.Load() * int64(recordsPerResponse) })
	cancel()
	select {
	case err := <-errs:
		return s, err
	default:
	}

	// Give the server a moment to finish the outstanding requests before the connections close.
	time.Sleep(50 * time.Millisecond)
	return s, nil
}

// measureWindow sleeps for the window and measures how much the record count and the broker's CPU time grew.
func measureWindow(a *arm, window time.Duration, count func() int64) sample {
	n, cpu, start := count(), process.CPU(a.srv.pid()), time.Now()
	time.Sleep(window)
	n, cpu = count()-n, process.CPU(a.srv.pid())-cpu
	elapsed := time.Since(start)
	if n == 0 {
		n = 1 // Avoid dividing by zero.
	}

	return sample{
		rate: float64(n) / elapsed.Seconds(),
		cpu:  float64(cpu.Nanoseconds()) / 1000 / float64(n),
		rss:  residentMB(a.srv.pid()),
	}
}

// floorLoad sends blocks of batchBytes to the floor server. Each block counts as the number of records that a batch
// would hold.
func floorLoad(a *arm, conns, size int, window time.Duration) (sample, error) {
	block := make([]byte, batchBytes)
	for i := range block {
		block[i] = byte(i*7 + 1)
	}

	_, n := encodeBatch(size)

	return runLoad(a, conns, window, n, func(_, _ int) []byte { return block }, func(r *bufio.Reader) error {
		b, err := r.ReadByte()
		if err == nil && b != floorAck {
			err = errors.New("the floor answered something else")
		}
		return err
	})
}
