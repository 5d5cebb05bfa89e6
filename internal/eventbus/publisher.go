package eventbus

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/runtime/kafka"
)

const (
	// publishTimeout is how long a request waits for the broker.
	publishTimeout = 20 * time.Second

	// maxGatherTime is how long a group waits for the one before it. So a partition that is away delays no other for long.
	maxGatherTime = 5 * time.Millisecond

	// A publisher refuses events while it has so much that the broker has not acknowledged.
	maxPendingBytes   = 64 << 20
	maxPendingRecords = 100_000
)

var (
	errBacklog = fmt.Errorf("%w: too many events wait for the broker", ErrUnavailable)
	errTimeout = fmt.Errorf("%w: the broker has not responded within %v", ErrUnavailable, publishTimeout)
)

// producer is the part of a kgo.Client that a publisher uses.
type producer interface {
	ProduceSync(context.Context, ...*kgo.Record) kgo.ProduceResults
	Close()
}

// opener returns a producer whose batches have at most so many bytes.
type opener func(batchLimit int32) (producer, error)

// publisher writes the events that this worker accepts to the topic of a bus. It is safe for concurrent use.
//
// It uses group commit: while one group of records is on its way, those of further requests gather in the next. A
// produce request and its fsync cost as much as many small events, and a request that comes alone does not wait.
type publisher struct {
	mu        sync.Mutex
	client    producer     // the first event opens it
	gathering *commitGroup // nil if no group takes records
	lastDone  <-chan struct{}

	batchLimit int32 // of the topic; 0 until a broker has refused a batch

	pendingBytes, pendingRecords int
}

// commitGroup is the records of several requests, which are written together.
type commitGroup struct {
	records []*kgo.Record
	bytes   int

	done     chan struct{}
	err      error                 // of the whole group; valid after done
	failures map[*kgo.Record]error // likewise, of single records
}

// write waits until records are durable. The map has the error of each that is not, besides those of other requests.
// Records may still be stored after an error.
func (p *publisher) write(open opener, records []*kgo.Record) (map[*kgo.Record]error, error) {
	group, err := p.add(open, records)
	if err != nil {
		return nil, err
	}

	<-group.done
	return group.failures, group.err
}

// add puts records into the group that gathers, and begins one if there is none.
func (p *publisher) add(open opener, records []*kgo.Record) (*commitGroup, error) {
	size := 0
	for _, r := range records {
		size += kafka.BatchSize(r)
	}

	p.mu.Lock()
	defer p.mu.Unlock()

	if p.pendingBytes+size > maxPendingBytes || p.pendingRecords+len(records) > maxPendingRecords {
		return nil, errBacklog
	}
	if p.client == nil {
		client, err := open(cmp.Or(p.batchLimit, maxBatchBytes))
		if err != nil {
			return nil, err
		}
		p.client = client
	}
	if p.gathering == nil {
		p.gathering = &commitGroup{done: make(chan struct{})}
		go p.commit(p.client, p.gathering, p.lastDone)
		p.lastDone = p.gathering.done
	}

	group := p.gathering
	group.records, group.bytes = append(group.records, records...), group.bytes+size
	p.pendingRecords, p.pendingBytes = p.pendingRecords+len(records), p.pendingBytes+size
	return group, nil
}

// commit lets a group gather until the previous one is done, and then writes it.
func (p *publisher) commit(client producer, group *commitGroup, previous <-chan struct{}) {
	if previous != nil {
		select {
		case <-previous:
		case <-time.After(maxGatherTime):
		}
	}
	runtime.Gosched() // so that the requests which have been read already get in

	p.mu.Lock()
	if p.gathering == group {
		p.gathering = nil
	}
	p.mu.Unlock()

	// The client does not give up a record that a broker may have stored. Its requests stop waiting all the same.
	timeout := time.AfterFunc(publishTimeout, func() {
		group.err = errTimeout
		close(group.done)
	})
	results := client.ProduceSync(context.Background(), group.records...)

	p.mu.Lock()
	p.pendingRecords, p.pendingBytes = p.pendingRecords-len(group.records), p.pendingBytes-group.bytes
	p.mu.Unlock()

	if timeout.Stop() {
		group.failures = failuresIn(results)
		close(group.done)
	}
}

// close fails the records that wait. The next event opens another client.
func (p *publisher) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closeLocked()
}

// setBatchLimit makes later records keep to a limit. If it is a new one, the records that wait fail.
func (p *publisher) setBatchLimit(limit int32) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if limit != cmp.Or(p.batchLimit, maxBatchBytes) {
		p.batchLimit = limit
		p.closeLocked()
	}
}

func (p *publisher) closeLocked() {
	if p.client != nil {
		go p.client.Close()
		p.client, p.gathering = nil, nil
	}
}

func failuresIn(results kgo.ProduceResults) (failures map[*kgo.Record]error) {
	for _, result := range results {
		if result.Err == nil {
			continue
		}
		if failures == nil {
			failures = map[*kgo.Record]error{}
		}
		failures[result.Record] = result.Err
	}
	return failures
}
