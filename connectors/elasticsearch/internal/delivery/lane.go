package delivery

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/penstockio/penstock/connect-api/backoff"
	"github.com/penstockio/penstock/connect-api/httpclient"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/action"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
)

const (
	maxTimeoutFactor = 16 // times read.timeout.ms
	leastBulkBytes   = 1024
)

// lane sends the chunks of one lane of the queue.
type lane struct {
	*Sender
	admin *cluster.Admin // it also shows what the lane waits for
}

// send sends a chunk until each of its items is written, dropped or failed. An error ends the task.
func (l *lane) send(ctx context.Context, c *action.Chunk) error {
	defer l.admin.OnWait("")

	if lacksValues(c) {
		return l.deliverFilled(ctx, c)
	}
	return l.deliverAll(ctx, c)
}

// deliverAll delivers all items of a chunk as they are.
func (l *lane) deliverAll(ctx context.Context, c *action.Chunk) error {
	pending := make([]int, len(c.Items))
	for i := range pending {
		pending[i] = i
	}
	return l.deliver(ctx, c, pending)
}

// deliver is send for some items of a chunk. pending has their positions, in order.
func (l *lane) deliver(ctx context.Context, c *action.Chunk, pending []int) error {
	set := l.env.Set
	delays, failures, timeout := backoff.Backoff{}, int32(0), set.ReadTimeout
	isRevoked := func(i int) bool { return l.Queue.IsRevoked(&c.Items[i]) }
	for {
		if pending = slices.DeleteFunc(pending, isRevoked); len(pending) == 0 {
			return nil
		}

		out, err := l.request(ctx, c, pending, timeout)
		if err != nil {
			return err
		}
		if out.isAllIndexed {
			l.countWritten(c.Items...)
			l.conflicts.NoteWritten(c.Items...)
			return nil
		}
		if out.hasTimedOut {
			timeout = min(2*timeout, maxTimeoutFactor*set.ReadTimeout)
		}

		switch out.verdict {
		case cluster.Done:
			retry, err := l.settle(ctx, c, pending, out.items)
			if err != nil || len(retry.items) == 0 {
				return err
			}
			if hasProgressed := len(retry.items) < len(pending); hasProgressed {
				delays.Reset()
			}
			failures, pending = 0, retry.items
			out.reason, out.needsLongPause = retry.reason, retry.needsLongPause
		case cluster.Split:
			return l.deliverInHalves(ctx, c, pending, out)
		case cluster.Again:
			if failures++; failures > set.MaxRetries {
				return fmt.Errorf("sending %d documents to Elasticsearch at %s: %s, %d times in a row (max.retries)",
					len(pending), l.env.Client.Hosts(), out.reason, failures)
			}
		case cluster.Fatal:
			return out.err
		}

		for _, i := range pending {
			c.Items[i].Value.IsNew, c.Items[i].Value.IsRetried = false, true
		}
		l.env.Meter.Add("", "retries", 1)
		l.admin.OnWait(out.reason)
		l.Report()
		if err := l.env.Client.Pause(ctx, &delays, out.needsLongPause); err != nil {
			return err
		}
	}
}

// deliverInHalves deals with a request that the server has refused as a whole. A single item is itself at fault.
func (l *lane) deliverInHalves(ctx context.Context, c *action.Chunk, pending []int, out outcome) error {
	if len(pending) == 1 {
		it := &c.Items[pending[0]]
		if out.isTooLarge {
			l.failItem(it, fmt.Errorf("the document has %d bytes, more than Elasticsearch takes "+
				"(its http.max_content_length): %s", it.Size(), out.reason))
		} else {
			l.malformed(it, fmt.Errorf("Elasticsearch refuses the document: %s", out.reason)) //nolint:staticcheck // a name
		}
		return nil
	}

	l.env.Meter.Add("", "splits", 1)
	if out.isTooLarge {
		size := 0
		for _, i := range pending {
			size += c.Items[i].Size()
		}
		if size = max(size/2, leastBulkBytes); l.Queue.Shrink(size) {
			l.env.Log.Warn("Elasticsearch takes smaller requests only (its http.max_content_length): lower bulk.size.bytes",
				"bytes", size)
		}
	}

	middle := len(pending) / 2
	if err := l.deliver(ctx, c, pending[:middle]); err != nil {
		return err
	}
	return l.deliver(ctx, c, pending[middle:])
}

// outcome is the result of one request.
type outcome struct {
	verdict cluster.Verdict
	items   []cluster.ItemReply // if the verdict is done
	reason  string              // for any other verdict
	err     error               // if the verdict is fatal

	needsLongPause bool
	isTooLarge     bool
	hasTimedOut    bool
	isAllIndexed   bool // the whole chunk is written, and items is empty
}

// request sends items once. It returns an error only if the task has ended.
func (l *lane) request(ctx context.Context, c *action.Chunk, pending []int, timeout time.Duration) (outcome, error) {
	body := c.Data
	if len(pending) < len(c.Items) {
		body = nil // new memory: an answer may come while the last body is still being sent
		for _, i := range pending {
			body = append(body, c.DataOf(&c.Items[i])...)
		}
	}

	if err := l.requestLimit.Acquire(ctx); err != nil {
		return outcome{}, err
	}
	if err := l.checkNotFrozen(); err != nil {
		return outcome{}, err
	}
	stopWatching := l.admin.OnAttempt("sending documents")
	status, reply, err := l.env.Client.Bulk(ctx, timeout, body, len(pending))
	stopWatching()
	l.env.Meter.Add("", "requests", 1)

	var out outcome
	switch {
	case errors.Is(err, httpclient.ErrTooLarge) && len(pending) > 1:
		out = outcome{verdict: cluster.Split, reason: err.Error()}
	case errors.Is(err, httpclient.ErrTooLarge):
		out = outcome{verdict: cluster.Again, reason: err.Error()}
	case err != nil:
		out = l.judgeLostRequest(err)
	case status >= 200 && status < 300:
		out = l.judgeReply(c, pending, reply)
	default:
		out = l.judgeRefusal(status, reply)
	}

	isRejected := func(r cluster.ItemReply) bool { return r.Status == http.StatusTooManyRequests }
	isOverloaded := out.hasTimedOut || status == http.StatusTooManyRequests || slices.ContainsFunc(out.items, isRejected)
	l.requestLimit.Release(isOverloaded)
	return out, ctx.Err()
}

// judgeLostRequest returns the outcome of a request without an answer.
func (l *lane) judgeLostRequest(err error) outcome {
	if cluster.IsPermanent(err) {
		return outcome{verdict: cluster.Fatal, err: l.env.Client.ConnectionProblem(err)}
	}

	reason := fmt.Sprintf("Elasticsearch at %s, which cannot be reached: %v", l.env.Client.Hosts(), err)
	return outcome{verdict: cluster.Wait, reason: reason, hasTimedOut: errors.Is(err, httpclient.ErrTimeout)}
}

// judgeReply returns the outcome of a request that the server has taken.
func (l *lane) judgeReply(c *action.Chunk, pending []int, reply []byte) outcome {
	idOf := func(i int) string { return c.Items[i].Key }
	if len(pending) == len(c.Items) && !lacksValues(c) && cluster.IsAllIndexed(reply, len(pending), idOf) {
		return outcome{verdict: cluster.Done, isAllIndexed: true}
	}

	items, err := cluster.ParseReply(reply, len(pending))
	if err == nil {
		err = checkIDs(c, pending, items)
	}
	if err != nil { // some items may be applied: those with an id are safe to send again (I1), and others are doubled
		reason := fmt.Sprintf("the response of Elasticsearch at %s makes no sense: %v", l.env.Client.Hosts(), err)
		return outcome{verdict: cluster.Again, reason: reason}
	}
	return outcome{verdict: cluster.Done, items: items}
}

// judgeRefusal returns the outcome of a request that the server has refused as a whole.
func (l *lane) judgeRefusal(status int, reply []byte) outcome {
	out := outcome{
		verdict:    cluster.JudgeStatus(status, cluster.ErrorOf(reply).Type),
		reason:     l.env.Client.StatusText(status, reply),
		isTooLarge: status == http.StatusRequestEntityTooLarge,
	}

	switch out.verdict {
	case cluster.Fatal:
		out.err = l.env.Client.Refusal(status, out.reason)
	case cluster.Wait, cluster.WaitLong:
		out.reason = fmt.Sprintf("Elasticsearch at %s takes no documents for now: %s", l.env.Client.Hosts(), out.reason)
		out.needsLongPause = out.verdict == cluster.WaitLong
	}
	return out
}

// checkIDs returns an error unless the replies belong to the items that were sent (I2).
func checkIDs(c *action.Chunk, pending []int, replies []cluster.ItemReply) error {
	for k, i := range pending {
		if sent := c.Items[i].Key; sent != "" && replies[k].ID != sent && !replies[k].IsInFailureStore() {
			return fmt.Errorf("item %d is of id %.100q and not %.100q", k, replies[k].ID, sent)
		}
	}
	return nil
}

// documentID names a document.
type documentID struct{ index, id string }

// itemRetry is the part of a request that has to be sent again.
type itemRetry struct {
	items          []int
	reason         string
	needsLongPause bool
}

// settle ends the items that need no other attempt, and returns the rest. If an item is sent again, so are all later ones
// of its document, so that the last record is also applied last (I1).
func (l *lane) settle(
	ctx context.Context, c *action.Chunk, pending []int, replies []cluster.ItemReply,
) (retry itemRetry, err error) {
	isHeldBack := map[documentID]bool{}

	for k, i := range pending {
		it, reply := &c.Items[i], &replies[k]
		v := cluster.JudgeItem(it.Value.Op, it.Value.IsVersioned, reply)
		if v == cluster.Again {
			if it.Value.Tries++; it.Value.Tries > l.env.Set.MaxRetries {
				v = cluster.FailRecord
			}
		}

		doc := documentID{it.Table, it.Key}
		if v == cluster.Again || v == cluster.Wait || v == cluster.WaitLong || isHeldBack[doc] {
			isHeldBack[doc] = it.Key != "" // documents without an id have no order, and must not be written twice
			retry.items = append(retry.items, i)
			retry.needsLongPause = retry.needsLongPause || v == cluster.WaitLong
			if retry.reason == "" {
				retry.reason = fmt.Sprintf("Elasticsearch at %s takes no documents for index %s: %s",
					l.env.Client.Hosts(), it.Table, reply.Text())
			}
			continue
		}

		if v == cluster.Conflict && it.Value.IsVersioned {
			if err := l.histories.CheckConflict(ctx, it, reply); err != nil {
				return retry, err
			}
		}
		if err := l.end(it, reply, v); err != nil {
			return retry, err
		}
	}
	return retry, nil
}

// end counts, drops or fails an item, according to its verdict. An error ends the task.
func (l *lane) end(it *action.Item, r *cluster.ItemReply, v cluster.Verdict) error {
	switch v {
	case cluster.Done:
		l.countWritten(*it)
		l.conflicts.NoteWritten(*it)
		if it.Value.IsIncomplete || it.Value.IsPartial && r.Status == http.StatusCreated { // there was no value to keep
			l.warnOfPlaceholder(it.Table)
		}
	case cluster.Conflict:
		l.conflicts.Note(it, r)
	case cluster.Refused:
		//nolint:staticcheck // a name
		l.malformed(it, fmt.Errorf("Elasticsearch refuses document %.100q of index %s: %s%s",
			it.Key, it.Table, r.Text(), cluster.FieldLimitAdvice(r.Text())))
	case cluster.FailRecord:
		l.failItem(it, fmt.Errorf("writing document %.100q of index %s failed %d times (max.retries): %s",
			it.Key, it.Table, it.Value.Tries, r.Text()))
	default:
		return l.itemRefusal(it, r)
	}
	return nil
}

// itemRefusal is the error of a task one of whose documents cannot be written, for a reason that is not the document's.
func (l *lane) itemRefusal(it *action.Item, r *cluster.ItemReply) error {
	why := l.env.Client.Redact(r.Text())
	if r.Status == http.StatusUnauthorized || r.Status == http.StatusForbidden {
		return l.env.Client.Refusal(r.Status, why)
	}
	if r.Error != nil && r.Error.Type == cluster.TypeNoIndex {
		why += ": create the index, or allow it with the server's setting action.auto_create_index"
	}
	o := it.Origin
	return fmt.Errorf("writing record %s-%d@%d (%s of document %.100q of index %s): %s",
		o.Topic, o.Partition, o.Offset, it.Value.Op, it.Key, it.Table, why)
}
