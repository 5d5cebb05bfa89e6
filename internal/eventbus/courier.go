package eventbus

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/penstockio/penstock/internal/eventbus/cloudevent"
	"github.com/penstockio/penstock/rest/api"
)

const (
	courierFetchBytes = 256 << 10

	// After so many failures in a row, a webhook gets one call at a time until one succeeds. The other events wait without
	// using up their attempts.
	failuresUntilProbing = 20
	maxProbeInterval     = 5 * time.Second
)

// courier decides which event goes to a webhook when. It has no effects, and is for one goroutine.
type courier struct {
	head     *delivery // the next event of the queue, or nil
	read     int64     // the offset after the last event that was taken from the queue
	retries  schedule
	inFlight map[int64]bool // by offset: whether the event is in the ledger

	target   *target // to which the rest applies
	failures int     // in a row
	resumeAt time.Time
	problem  string
}

// next returns a delivery to begin now, or else how long to wait unless something happens.
func (c *courier) next(w api.WebhookTarget, now time.Time) (d *delivery, pause time.Duration) {
	const longestPause = time.Second // the settings may change, and events expire

	retry := c.retries.first()
	isRetryDue := retry != nil && !retry.due.After(now)
	isHeadReady := c.head != nil && !c.retries.isFull()
	isProbing := c.failures >= failuresUntilProbing

	switch {
	case len(c.inFlight) >= int(w.Concurrency):
		return nil, longestPause
	case c.head != nil && c.head.isTooOld(w, now): // no call is made, so these go on while the webhook is left alone
		return c.takeHead(), 0
	case retry != nil && retry.isTooOld(w, now):
		return c.takeRetry(), 0
	case now.Before(c.resumeAt):
		return nil, min(c.resumeAt.Sub(now), longestPause)

	case isHeadReady && (isProbing || !isRetryDue): // a probe is a new event, in case the others are at fault
		d = c.takeHead()
	case isRetryDue:
		d = c.takeRetry()
	case retry != nil:
		return nil, min(retry.due.Sub(now), longestPause)
	default:
		return nil, time.Hour
	}

	if isProbing {
		c.resumeAt = now.Add(min(maxProbeInterval, millis(w.MaxDelayMs)))
	}
	return d, 0
}

// follow ends a pause when the rule was stored again, since it may call another receiver now.
func (c *courier) follow(t *target) {
	if c.target != t {
		c.target, c.failures, c.resumeAt = t, 0, time.Time{}
	}
}

func (c *courier) takeHead() *delivery {
	d := c.head
	c.head, c.inFlight[d.offset] = nil, false
	return d
}

func (c *courier) takeRetry() *delivery {
	d := c.retries.take()
	c.inFlight[d.offset] = true
	return d
}

// finish notes the outcome of an attempt, which is durable by now.
func (c *courier) finish(o outcome, now time.Time) {
	delete(c.inFlight, o.delivery.offset)
	if o.isRetried {
		c.retries.add(o.delivery)
	}
	if o.problem != nil {
		c.problem = messageOf(o.problem)
	}

	switch {
	case o.isUnavailable:
		c.failures++
		if until := now.Add(o.retryAfter); until.After(c.resumeAt) {
			c.resumeAt = until
		}
	case o.problem == nil:
		if c.failures >= failuresUntilProbing {
			c.resumeAt = time.Time{}
		}
		c.failures, c.problem = 0, ""
	}
}

// report sets the offset below which no event of the queue is needed any more (I1), and the state.
func (c *courier) report(p *position) {
	p.next, p.note.Retrying, p.note.Problem = c.read, c.retries.Len(), c.problem
	if c.head != nil {
		p.next = c.head.offset
	}

	for offset, isInLedger := range c.inFlight {
		if isInLedger {
			p.note.Retrying++
		} else {
			p.next = min(p.next, offset)
		}
	}
}

// deliver sends the events of a queue to its webhook, until ctx ends or a topic fails.
func (r *runner) deliver(ctx context.Context, queue string) error {
	positions, err := r.locate(ctx, queue, queue)
	if err != nil {
		return err
	}
	if len(positions) == 0 {
		return fmt.Errorf("topic %s is missing: store the rule again to create it", queue)
	}
	entries, err := r.readLedger(ctx, queue)
	if err != nil {
		return err
	}

	c := &courier{read: positions[0].next, inFlight: map[int64]bool{}}
	inLedger := map[int64]bool{}
	for offset, d := range entries {
		c.retries.add(d)
		inLedger[offset], c.problem = true, positions[0].note.Problem
	}
	progress := &cursor{positions: positions[:1:1]}
	defer r.keepCommitted(queue, progress)()

	work, ctx := errgroup.WithContext(ctx)
	arrivals, start := make(chan *delivery, 16), progress.get()
	work.Go(func() error { return r.readQueue(ctx, start, arrivals) })

	outcomes, bodies := make(chan outcome, maxConcurrency), semaphore.NewWeighted(maxBodyBytes)
	timer := time.NewTimer(0)
	defer timer.Stop()
	for ctx.Err() == nil {
		progress.update(c.report)
		timer.Reset(time.Second)
		for t := r.bus.targetOf(queue); t != nil && t.Webhook != nil; {
			c.follow(t)
			d, pause := c.next(withDefaults(*t.Webhook), time.Now())
			if d == nil {
				timer.Reset(pause)
				break
			}
			work.Go(func() error { return r.attempt(ctx, t, d, bodies, outcomes) })
		}

		incoming := arrivals
		if c.head != nil {
			incoming = nil
		}
		select {
		case d := <-incoming:
			if c.read = d.offset + 1; d.event.Attributes != nil && !inLedger[d.offset] {
				c.head = d
			}
		case o := <-outcomes:
			c.finish(o, time.Now())
		case <-timer.C:
		case <-ctx.Done():
		}
	}
	return work.Wait()
}

// readQueue passes on the records of a queue. One that no router has written is a delivery without an event.
func (r *runner) readQueue(ctx context.Context, start []position, arrivals chan<- *delivery) error {
	consumer, err := r.newConsumer(start[0].topic, start, courierFetchBytes)
	if err != nil {
		return err
	}
	defer consumer.Close()

	for {
		fetches := consumer.PollFetches(ctx)
		for record := range fetches.RecordsAll() {
			d := &delivery{offset: record.Offset, queuedAt: record.Timestamp}
			if e, _, err := cloudevent.ParseRecord(record); err == nil {
				d.event = e
			}

			select {
			case arrivals <- d:
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("reading the queue: %w", err)
		}
	}
}
