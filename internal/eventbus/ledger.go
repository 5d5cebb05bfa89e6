package eventbus

import (
	"bytes"
	"container/heap"
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/eventbus/cloudevent"
	"github.com/penstockio/penstock/runtime/kafka"
)

// A ledger is in memory too. While it is full, new events wait in the queue.
const (
	maxLedgerEntries = 10_000
	maxLedgerBytes   = 16 << 20
)

// The headers that an entry has besides those of its event and its attempts, in milliseconds since 1970.
const (
	queuedHeader = "penstock.queued"
	dueHeader    = "penstock.due"
)

// delivery is an event for a webhook. After a failed attempt it is an entry of the ledger.
type delivery struct {
	event    cloudevent.Event
	offset   int64 // in the queue
	queuedAt time.Time
	attempts int64
	due      time.Time
}

func (d *delivery) size() int {
	size := len(d.event.Data)
	for _, a := range d.event.Attributes {
		size += len(a.Name) + len(a.Value)
	}
	return size
}

// removal returns the tombstone of the entry.
func (d *delivery) removal(queue string) *kgo.Record {
	return &kgo.Record{Topic: ledgerOf(queue), Key: strconv.AppendInt(nil, d.offset, 10)}
}

// entry returns the record of the entry. It has a copy of the event, so a retry needs no other topic.
func (d *delivery) entry(queue string) *kgo.Record {
	r := d.removal(queue)
	r.Headers, r.Value = d.event.Record("").Headers, d.event.Data
	if r.Value == nil {
		r.Value = []byte{} // no tombstone
	}

	addHeader(r, attemptsHeader, strconv.FormatInt(d.attempts, 10))
	addHeader(r, queuedHeader, strconv.FormatInt(d.queuedAt.UnixMilli(), 10))
	addHeader(r, dueHeader, strconv.FormatInt(d.due.UnixMilli(), 10))
	return r
}

// parseEntry returns nil for a tombstone, or for a record that no courier has written.
func parseEntry(r *kgo.Record) (offset int64, _ *delivery) {
	number := func(text string) int64 {
		n, _ := strconv.ParseInt(text, 10, 64) // or it is 0
		return n
	}

	offset = number(string(r.Key))
	e, isEvent, err := cloudevent.ParseRecord(r)
	if !isEvent || err != nil {
		return offset, nil
	}

	e.Data = bytes.Clone(e.Data) // or it would keep its whole batch in memory
	return offset, &delivery{
		event:    e,
		offset:   offset,
		queuedAt: time.UnixMilli(number(headerOf(r, queuedHeader))),
		attempts: number(headerOf(r, attemptsHeader)),
		due:      time.UnixMilli(number(headerOf(r, dueHeader))),
	}
}

// readLedger returns the entries of a queue's ledger by their offsets.
func (s *Service) readLedger(ctx context.Context, queue string) (map[int64]*delivery, error) {
	entries := map[int64]*delivery{}
	err := s.cfg.Clients.ReadTopic(ctx, s.admin, ledgerOf(queue), kafka.ReadOptions{}, func(r *kgo.Record) error {
		if r == nil {
			return nil
		}
		if offset, d := parseEntry(r); d != nil {
			entries[offset] = d
		} else {
			delete(entries, offset)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("reading the retries: %w", err)
	}
	return entries, nil
}

// schedule has the entries that wait, with the earliest first. Its exported methods are for package heap.
type schedule struct {
	entries []*delivery
	bytes   int
}

func (s *schedule) add(d *delivery) { heap.Push(s, d) }
func (s *schedule) take() *delivery { return heap.Pop(s).(*delivery) }

// first returns the entry that is due next, or nil.
func (s *schedule) first() *delivery {
	if len(s.entries) == 0 {
		return nil
	}
	return s.entries[0]
}

func (s *schedule) isFull() bool {
	return len(s.entries) >= maxLedgerEntries || s.bytes >= maxLedgerBytes
}

func (s *schedule) Len() int           { return len(s.entries) }
func (s *schedule) Less(i, j int) bool { return s.entries[i].due.Before(s.entries[j].due) }
func (s *schedule) Swap(i, j int)      { s.entries[i], s.entries[j] = s.entries[j], s.entries[i] }

func (s *schedule) Push(entry any) {
	d := entry.(*delivery)
	s.entries, s.bytes = append(s.entries, d), s.bytes+d.size()
}

func (s *schedule) Pop() any {
	last := len(s.entries) - 1
	d := s.entries[last]
	s.entries[last] = nil
	s.entries, s.bytes = s.entries[:last], s.bytes-d.size()
	return d
}
