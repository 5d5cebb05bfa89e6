package elasticsearch

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/backoff"
	"github.com/penstockio/penstock/connect-api/httpclient"
)

const (
	maxTimeoutFactor = 16 // times read.timeout.ms
	leastBulkBytes   = 1024
)

// pause computes the pauses between the attempts of a request.
type pause struct {
	first  time.Duration
	long   time.Duration // the first one if the server needs an operator
	delays backoff.Backoff
}

// wait sleeps until the next attempt.
func (p *pause) wait(ctx context.Context, isLong bool) error {
	p.delays.First = p.first
	if isLong {
		p.delays.First = max(p.first, p.long)
	}
	return p.delays.Wait(ctx)
}

// send sends a chunk until each of its items is written, dropped or failed. An error ends the task.
func (l *lane) send(ctx context.Context, c *chunk) error {
	deliver := l.deliverAll
	if c.lacksValues {
		deliver = l.deliverFilled
	}
	err := deliver(ctx, c)

	l.mu.Lock()
	l.sending = nil
	l.mu.Unlock()
	l.t.waits(l.number, "")
	return err
}

// deliverAll delivers all items of a chunk as they are.
func (l *lane) deliverAll(ctx context.Context, c *chunk) error {
	pending := make([]int, len(c.items))
	for i := range pending {
		pending[i] = i
	}
	return l.deliver(ctx, c, pending)
}

// deliver is send for some items of a chunk. pending has their positions, in order.
func (l *lane) deliver(ctx context.Context, c *chunk, pending []int) error {
	set := l.t.set
	pause, failures, timeout := l.t.pause(), int32(0), set.ReadTimeout
	for {
		if pending = l.withoutRevoked(c, pending); len(pending) == 0 {
			return nil
		}

		out, err := l.request(ctx, c, pending, timeout)
		if err != nil {
			return err
		}
		if out.isAllIndexed {
			l.endIndexed(c.items)
			return nil
		}
		if out.hasTimedOut {
			timeout = min(2*timeout, maxTimeoutFactor*set.ReadTimeout)
		}

		switch out.verdict {
		case done:
			retry, err := l.settle(ctx, c, pending, out.items)
			if err != nil || len(retry.items) == 0 {
				return err
			}
			if hasProgressed := len(retry.items) < len(pending); hasProgressed {
				pause.delays.Reset()
			}
			failures, pending = 0, retry.items
			out.reason, out.needsLongPause = retry.reason, retry.needsLongPause
		case split:
			return l.deliverInHalves(ctx, c, pending, out)
		case again:
			if failures++; failures > set.MaxRetries {
				return fmt.Errorf("sending %d documents to Elasticsearch at %s: %s, %d times in a row (max.retries)",
					len(pending), set.hosts(), out.reason, failures)
			}
		case fatal:
			return out.err
		}

		for _, i := range pending {
			c.items[i].isNew, c.items[i].isRetried = false, true
		}
		l.t.counters.retries.Add(1)
		l.t.waits(l.number, out.reason)
		if err := pause.wait(ctx, out.needsLongPause); err != nil {
			return err
		}
	}
}

// deliverInHalves deals with a request that the server has refused as a whole. A single item is itself at fault.
func (l *lane) deliverInHalves(ctx context.Context, c *chunk, pending []int, out outcome) error {
	if len(pending) == 1 {
		it := &c.items[pending[0]]
		if out.isTooLarge {
			l.t.failItem(it, fmt.Errorf("the document has %d bytes, more than Elasticsearch takes "+
				"(its http.max_content_length): %s", it.to-it.from, out.reason))
		} else {
			l.t.malformed(it, fmt.Errorf("Elasticsearch refuses the document: %s", out.reason)) //nolint:staticcheck // a name
		}
		it.batch.done(1)
		return nil
	}

	l.t.counters.splits.Add(1)
	if out.isTooLarge {
		size := 0
		for _, i := range pending {
			size += c.items[i].to - c.items[i].from
		}
		l.t.shrink(int64(size / 2))
	}

	middle := len(pending) / 2
	if err := l.deliver(ctx, c, pending[:middle]); err != nil {
		return err
	}
	return l.deliver(ctx, c, pending[middle:])
}

// withoutRevoked leaves out the items of partitions that another task has now.
func (l *lane) withoutRevoked(c *chunk, pending []int) []int {
	if !l.t.tracker.anyGone() {
		return pending
	}

	var kept []int
	for _, i := range pending {
		it := &c.items[i]
		if l.t.tracker.isGone(connectapi.TopicPartition{Topic: it.origin.Topic, Partition: it.origin.Partition}, it.batch) {
			it.batch.done(1)
		} else {
			kept = append(kept, i)
		}
	}
	return kept
}

// outcome is the result of one request.
type outcome struct {
	verdict verdict
	items   []itemReply // if the verdict is done
	reason  string      // for any other verdict
	err     error       // if the verdict is fatal

	needsLongPause bool
	isTooLarge     bool
	hasTimedOut    bool
	isAllIndexed   bool // the whole chunk is written, and items is empty
}

// request sends items once. It returns an error only if the task has ended.
func (l *lane) request(ctx context.Context, c *chunk, pending []int, timeout time.Duration) (outcome, error) {
	body := c.lines
	if len(pending) < len(c.items) {
		body = nil // new memory: an answer may come while the last body is still being sent
		for _, i := range pending {
			body = append(body, c.lines[c.items[i].from:c.items[i].to]...)
		}
	}

	if err := l.t.requestLimit.acquire(ctx); err != nil {
		return outcome{}, err
	}
	if err := l.t.checkNotFrozen(); err != nil {
		return outcome{}, err
	}
	stopWatching := l.t.watchAnswer(l.number, "sending documents")
	status, reply, err := l.t.client.bulk(ctx, timeout, body, len(pending))
	stopWatching()
	l.t.counters.requests.Add(1)

	var out outcome
	switch {
	case errors.Is(err, httpclient.ErrTooLarge) && len(pending) > 1:
		out = outcome{verdict: split, reason: err.Error()}
	case errors.Is(err, httpclient.ErrTooLarge):
		out = outcome{verdict: again, reason: err.Error()}
	case err != nil:
		out = l.judgeLostRequest(err)
	case status >= 200 && status < 300:
		out = l.judgeReply(c, pending, reply)
	default:
		out = l.judgeRefusal(status, reply)
	}

	isRejected := func(r itemReply) bool { return r.Status == http.StatusTooManyRequests }
	isOverloaded := out.hasTimedOut || status == http.StatusTooManyRequests || slices.ContainsFunc(out.items, isRejected)
	l.t.requestLimit.release(isOverloaded)
	return out, ctx.Err()
}

// judgeLostRequest returns the outcome of a request without an answer.
func (l *lane) judgeLostRequest(err error) outcome {
	if permanent(err) {
		return outcome{verdict: fatal, err: connectionProblem(l.t.set, err)}
	}

	reason := fmt.Sprintf("Elasticsearch at %s, which cannot be reached: %v", l.t.set.hosts(), err)
	return outcome{verdict: wait, reason: reason, hasTimedOut: errors.Is(err, httpclient.ErrTimeout)}
}

// judgeReply returns the outcome of a request that the server has taken.
func (l *lane) judgeReply(c *chunk, pending []int, reply []byte) outcome {
	if len(pending) == len(c.items) && !c.lacksValues && isAllIndexed(reply, c.items) {
		return outcome{verdict: done, isAllIndexed: true}
	}

	items, err := parseReply(reply, len(pending))
	if err == nil {
		err = checkIDs(c, pending, items)
	}
	if err != nil { // some items may be applied: those with an id are safe to send again (I2), and others are doubled
		reason := fmt.Sprintf("the answer of Elasticsearch at %s makes no sense: %v", l.t.set.hosts(), err)
		return outcome{verdict: again, reason: reason}
	}
	return outcome{verdict: done, items: items}
}

// judgeRefusal returns the outcome of a request that the server has refused as a whole.
func (l *lane) judgeRefusal(status int, reply []byte) outcome {
	set := l.t.set
	out := outcome{
		verdict:    judgeStatus(status, errorOf(reply).Type),
		reason:     set.redact(statusText(status, reply)),
		isTooLarge: status == http.StatusRequestEntityTooLarge,
	}

	switch out.verdict {
	case fatal:
		out.err = refusal(set, status, out.reason)
	case wait, waitLong:
		out.reason = fmt.Sprintf("Elasticsearch at %s takes no documents for now: %s", set.hosts(), out.reason)
		out.needsLongPause = out.verdict == waitLong
	}
	return out
}

// checkIDs returns an error unless the replies belong to the items that were sent (I3).
func checkIDs(c *chunk, pending []int, replies []itemReply) error {
	for k, i := range pending {
		if sent := c.items[i].id; sent != "" && replies[k].ID != sent {
			return fmt.Errorf("item %d is of id %.100q and not %.100q", k, replies[k].ID, sent)
		}
	}
	return nil
}

// itemRetry is the part of a request that has to be sent again.
type itemRetry struct {
	items          []int
	reason         string
	needsLongPause bool
}

// settle ends the items that need no other attempt, and returns the rest. If an item is sent again, so are all later ones
// of its document, so that the last record is also applied last (I2).
func (l *lane) settle(ctx context.Context, c *chunk, pending []int, replies []itemReply) (retry itemRetry, err error) {
	isHeldBack := map[document]bool{}

	for k, i := range pending {
		it, reply := &c.items[i], &replies[k]
		v := judgeItem(it.op, it.versioned, reply)
		if v == again {
			if it.tries++; it.tries > l.t.set.MaxRetries {
				v = failRecord
			}
		}

		doc := document{it.index, it.id}
		if v == again || v == wait || v == waitLong || isHeldBack[doc] {
			isHeldBack[doc] = it.id != "" // documents without an id have no order, and must not be written twice
			retry.items = append(retry.items, i)
			retry.needsLongPause = retry.needsLongPause || v == waitLong
			if retry.reason == "" {
				retry.reason = fmt.Sprintf("Elasticsearch at %s takes no documents for index %s: %s",
					l.t.set.hosts(), it.index, itemText(reply))
			}
			continue
		}

		if v == conflict && it.versioned {
			if err := l.t.checkConflict(ctx, it, reply); err != nil {
				return retry, err
			}
		}
		if err := l.end(it, reply, v); err != nil {
			return retry, err
		}
	}
	return retry, nil
}

// endIndexed counts items as written. Those of one batch stand side by side, and are counted together.
func (l *lane) endIndexed(items []item) {
	l.t.indexCounts.addWritten(items...)
	l.t.conflicts.noteWritten(items...)

	first := 0
	for i := range items {
		if next := i + 1; next == len(items) || items[next].batch != items[i].batch {
			items[i].batch.done(next - first)
			first = next
		}
	}
}

// end counts, drops or fails an item, according to its verdict. An error ends the task.
func (l *lane) end(it *item, r *itemReply, v verdict) error {
	switch v {
	case done:
		l.t.indexCounts.addWritten(*it)
		l.t.conflicts.noteWritten(*it)
		if it.isIncomplete || it.isPartial && r.Status == http.StatusCreated { // there was no value to keep
			l.t.warnOfPlaceholder(it.index)
		}
	case conflict:
		l.t.noteConflict(it)
		if it.versioned && l.t.set.versionsByOffset() {
			l.t.conflicts.noteConflict(it, r)
			l.t.explainConflict(it, r)
		}
	case refused:
		l.t.malformed(it, fmt.Errorf("Elasticsearch refuses document %.100q of index %s: %s", it.id, it.index, itemText(r))) //nolint:staticcheck // a name
	case failRecord:
		l.t.failItem(it, fmt.Errorf("writing document %.100q of index %s failed %d times (max.retries): %s", it.id, it.index, it.tries, itemText(r)))
	default:
		return itemRefusal(l.t.set, it, r)
	}
	it.batch.done(1)
	return nil
}

func itemText(r *itemReply) string {
	return fmt.Sprintf("status %d, %s", r.Status, r.Error.String())
}
