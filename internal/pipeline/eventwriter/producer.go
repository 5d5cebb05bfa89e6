package eventwriter

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/waiting"
)

// producer writes records in transactions (I1). After its first error it writes nothing more, and the task ends.
type producer struct {
	client *kgo.Client
	what   string // describes its records in messages
	waits  waiting.Reasons

	topics  map[string]bool // of the open transaction
	failure atomic.Pointer[error]
}

func (p *producer) note(err error) {
	if err != nil {
		p.failure.CompareAndSwap(nil, new(fmt.Errorf("writing %s: %w", p.what, err)))
	}
}

func (p *producer) noteResult(_ *kgo.Record, err error) { p.note(err) }

func (p *producer) err() error {
	if err := p.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// produce adds a record to the transaction. done must call note.
func (p *producer) produce(ctx context.Context, r *kgo.Record, done func(*kgo.Record, error)) {
	if p.topics == nil && p.err() == nil {
		p.topics = map[string]bool{}
		p.note(p.client.BeginTransaction())
	}
	if p.err() == nil {
		p.topics[r.Topic] = true
		p.client.Produce(ctx, r, done)
	}
}

func (p *producer) beginWait() (end func()) { return p.waits.Begin("the broker to store " + p.what) }

func (p *producer) flush(ctx context.Context) error {
	defer p.beginWait()()

	p.note(p.client.Flush(ctx))
	return p.err()
}

func (p *producer) commit(ctx context.Context) error {
	if p.topics == nil || p.flush(ctx) != nil {
		return p.err()
	}
	defer p.beginWait()()

	p.note(kafka.CommitTransaction(ctx, p.client, slices.Collect(maps.Keys(p.topics))...))
	p.topics = nil
	return p.err()
}
