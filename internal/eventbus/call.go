package eventbus

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/penstockio/penstock/connect-api/httpclient"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/eventbus/cloudevent"
	"github.com/penstockio/penstock/internal/eventbus/webhook"
	"github.com/penstockio/penstock/rest/api"
)

// The bodies of the calls of one webhook may have maxBodyBytes together. Each counts with largestBody at most, which is the
// limit of a transform.
const (
	maxBodyBytes = 16 << 20
	largestBody  = 4 << 20
)

// maxRetryAfter is the longest pause that a receiver can ask for at a time.
const maxRetryAfter = 10 * time.Minute

// outcome is the result of an attempt.
type outcome struct {
	delivery      *delivery
	problem       error // nil: it was delivered
	isUnavailable bool  // a later attempt may succeed
	retryAfter    time.Duration
	isRetried     bool // it is in the ledger
}

func (d *delivery) isTooOld(w api.WebhookTarget, now time.Time) bool {
	return !now.Before(d.queuedAt.Add(millis(w.MaxAgeMs)))
}

// plan sets the time of the next attempt. The delay doubles, and is up to a fifth shorter, so that retries spread out.
func (d *delivery) plan(w api.WebhookTarget, now time.Time, retryAfter time.Duration) {
	const maxDoublings = 30 // the shortest delay then exceeds the longest

	delay := millis(min(w.DelayMs<<min(d.attempts-1, maxDoublings), w.MaxDelayMs))
	d.due = now.Add(max(delay-rand.N(delay/5), retryAfter))
	if last := d.queuedAt.Add(millis(w.MaxAgeMs)); d.due.After(last) {
		d.due = last
	}
}

// attempt makes one attempt, and reports its outcome when that is durable (I1, I2).
func (r *runner) attempt(ctx context.Context, t *target, d *delivery, bodies *semaphore.Weighted, outcomes chan<- outcome) (err error) {
	w, isInLedger := withDefaults(*t.Webhook), d.attempts > 0
	o := outcome{delivery: d}
	switch now := time.Now(); {
	case d.isTooOld(w, now):
		o.problem = fmt.Errorf("the event was not delivered within max_age_ms=%d", w.MaxAgeMs)
	case d.event.IsExpired(now):
		o.problem = errExpired
	default:
		d.attempts++
		o = r.call(ctx, t, d, bodies)
	}
	if o.problem != nil && ctx.Err() != nil { // the attempt does not count
		return ctx.Err()
	}

	switch o.isRetried = o.isUnavailable && d.attempts < w.Attempts; {
	case o.isRetried:
		r.trace(d.event, t, api.BusStep{Step: stepFailed, Attempt: d.attempts, Message: messageOf(o.problem)})
		d.event.Data = bytes.Clone(d.event.Data) // or it would keep its whole batch in memory
		d.plan(w, time.Now(), o.retryAfter)
		err = r.writeAll(ctx, d.entry(t.queue))
	case o.problem != nil:
		err = r.bury(ctx, failure{event: d.event, target: t, attempts: d.attempts, cause: o.problem})
	default:
		r.trace(d.event, t, api.BusStep{Step: stepDelivered, Attempt: d.attempts})
	}

	if err == nil && isInLedger && !o.isRetried {
		err = r.writeAll(ctx, d.removal(t.queue))
	}
	if err == nil {
		outcomes <- o
	}
	return err
}

// call sends one request. Nothing of the response but its status is kept, since it may repeat a secret.
func (r *runner) call(ctx context.Context, t *target, d *delivery, bodies *semaphore.Weighted) outcome {
	if err := r.checkWebhookOwner(r.bus.name, t.rule.owner, access.Read); err != nil {
		return outcome{delivery: d, problem: fmt.Errorf("the rule's webhook is not called, since %w", err), isUnavailable: true}
	}
	if err := bodies.Acquire(ctx, largestBody); err != nil { // the size is only known afterwards
		return outcome{delivery: d, problem: err, isUnavailable: true}
	}
	e, err := t.render(r.bus.name, d.event)
	size := min(int64(len(e.Data)), largestBody)
	bodies.Release(largestBody - size)
	defer bodies.Release(size)
	if err != nil {
		return outcome{delivery: d, problem: err}
	}
	w, err := t.secrets.get(r.Service, t.holder(r.bus.name))
	if err != nil {
		return outcome{delivery: d, problem: err, isUnavailable: true}
	}
	request, err := w.newRequest(ctx, e, messageID(t.queue, e))
	if err != nil {
		return outcome{delivery: d, problem: err, isUnavailable: true}
	}

	client := httpclient.Client{Transport: r.transport, Timeout: millis(w.TimeoutMs), MaxBodyBytes: 64 << 10, TruncatesBody: true}
	response, err := client.Do(request)
	if err != nil {
		return outcome{delivery: d, problem: w.resolved.HideInError(err), isUnavailable: true}
	}

	o := outcome{delivery: d, problem: response.Err()}
	if status, hasFailed := errors.AsType[*httpclient.StatusError](o.problem); hasFailed {
		o.isUnavailable, o.retryAfter = status.IsTransient() || status.Code == http.StatusConflict, min(status.RetryAfter, maxRetryAfter)
	}
	return o
}

// messageID returns the id by which a receiver can tell a repeated delivery. A replay has ids of its own.
func messageID(queue string, e cloudevent.Event) string {
	identity := queue + "\n" + e.Get("source") + "\n" + e.Get("id") + "\n" + e.Get(replayAttribute)
	if e.Get("type") == cloudevent.RecordType { // a topic that is created again has the same offsets
		identity += "\n" + e.Get("time")
	}
	sum := sha256.Sum256([]byte(identity))
	return "msg_" + hex.EncodeToString(sum[:16])
}

func (w *openWebhook) newRequest(ctx context.Context, e cloudevent.Event, id string) (*http.Request, error) {
	header, body := http.Header{"User-Agent": {"penstock"}}, e.Data
	if w.Mode == "structured" {
		header.Set("Content-Type", cloudevent.StructuredType)
		body = e.AppendJSON(nil)
	} else {
		e.SetHeaders(header)
	}
	for name, value := range w.Headers {
		header.Set(name, value)
	}
	webhook.Sign(header, id, time.Now(), body, w.keys)

	request, err := http.NewRequestWithContext(ctx, w.Method, w.URL, bytes.NewReader(body))
	if err != nil {
		return nil, errors.New("the URL is not valid") // err would quote it
	}
	request.Header = header
	return request, nil
}
