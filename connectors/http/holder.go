package http

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/backoff"
)

// codeRefused is the code of the condition about a partition whose records the endpoint refuses.
const codeRefused = "batch-refused"

// holder is the task of a sink with http.refusals=hold. Each request has the records of one partition. If the endpoint refuses it,
// that partition is read again after a pause, and the others go on.
type holder struct {
	*sender
	status *connectapi.Status

	next    connectapi.Offsets // the records before these are delivered
	refused map[connectapi.TopicPartition]*refusal
	outage  backoff.Backoff

	maxBytes int // of a body. It shrinks when the endpoint responds with 413
}

type refusal struct {
	backoff   backoff.Backoff
	retryAt   time.Time // zero when the worker was asked for the records
	isWaiting bool      // records are ignored until the partition is assigned again
}

func newHolder(s *sender) *holder {
	return &holder{
		sender:   s,
		status:   connectapi.NewStatus(s.host),
		next:     connectapi.Offsets{},
		refused:  map[connectapi.TopicPartition]*refusal{},
		outage:   s.cfg.newBackoff(),
		maxBytes: s.cfg.BatchBytes,
	}
}

// Write implements [connectapi.SinkTask].
func (h *holder) Write(ctx context.Context, records *connectapi.Records) error {
	if pause := time.Until(h.resumeAt); pause > 0 {
		return connectapi.Retry(errPaused, pause)
	}

	var partitions []connectapi.TopicPartition
	messages, ends := map[connectapi.TopicPartition][]message{}, connectapi.Offsets{}
	h.encoder.values = h.encoder.values[:0]
	for record := range records.All() {
		tp := record.Original.TopicPartition()
		if r := h.refused[tp]; r != nil && r.isWaiting || record.Original.Offset < h.next[tp] {
			continue
		}

		if ends[tp] == 0 {
			partitions = append(partitions, tp)
		}
		if ends[tp] = record.Original.Offset + 1; record.Value.IsNull() && h.cfg.OnNull != "delete" {
			continue
		}
		m, err := h.encoder.encode(0, record)
		if err != nil {
			return err
		}
		messages[tp] = append(messages[tp], m)
	}

	for _, tp := range partitions {
		if err := h.deliver(ctx, tp, messages[tp], ends[tp]); err != nil {
			return err
		}
	}
	return nil
}

// deliver sends the messages of a partition, which end before an offset. It returns an error if all partitions have to wait.
func (h *holder) deliver(ctx context.Context, tp connectapi.TopicPartition, messages []message, end int64) error {
	for _, batch := range h.divide(messages, h.maxBytes) {
		h.next[tp] = batch[0].origin.Offset
		response, err := h.client.do(ctx, h.encoder.request(batch))
		if err == nil && isOutage(response.StatusCode) {
			err = connectapi.Retry(response.Err(), response.RetryAfter())
		}

		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err != nil && connectapi.KindOf(err) == connectapi.Transient:
			e := connectapi.AsError(err)
			pause := max(e.RetryAfter, h.outage.Next())
			h.resumeAt = time.Now().Add(pause)
			return connectapi.Retry(e.Err, pause)
		case err != nil:
			h.hold(tp, err, 0)
			return nil
		case response.StatusCode == http.StatusRequestEntityTooLarge && len(batch) > 1:
			h.shrinkBelow(batch)
			return h.deliver(ctx, tp, messages, end)
		case response.StatusCode == http.StatusRequestEntityTooLarge:
			h.hold(tp, fmt.Errorf("%w: it has a single record of %d bytes, so a lower batch.max.bytes can't help. "+
				"Raise the endpoint's limit for a body", response.Err(), len(batch[0].value)), response.RetryAfter())
			return nil
		case response.Err() != nil:
			h.hold(tp, fmt.Errorf("%w: %.300q", response.Err(), response.Body), response.RetryAfter())
			return nil
		}
		h.outage.Reset()
		h.release(tp)
		messages = messages[len(batch):]
	}

	h.next[tp] = end
	return nil
}

// shrinkBelow limits all later bodies to half the size of a batch that was too large.
func (h *holder) shrinkBelow(batch []message) {
	size := 0
	for _, m := range batch {
		size += len(m.value)
	}
	h.maxBytes = min(size/2, h.maxBytes-1)
	h.host.Log().Info("the endpoint has refused a body as too large, so batches are halved; batch.max.bytes sets their first size",
		"bytes", h.maxBytes)
}

func (h *holder) hold(tp connectapi.TopicPartition, cause error, retryAfter time.Duration) {
	r := h.refused[tp]
	if r == nil {
		r = &refusal{backoff: h.cfg.newBackoff()}
		h.refused[tp] = r
	}
	pause := max(retryAfter, r.backoff.Next())
	r.isWaiting, r.retryAt = true, time.Now().Add(pause)
	time.AfterFunc(pause, h.host.RequestCommit)

	h.status.Set(connectapi.Condition{
		Code:     codeRefused,
		Subject:  connectapi.Subject{Topic: tp.Topic},
		Severity: connectapi.SeverityError,
		Message:  fmt.Sprintf("the endpoint has refused a batch, which is sent again with backoff: %v", cause),
	})
}

func (h *holder) release(tp connectapi.TopicPartition) {
	if h.refused[tp] == nil {
		return
	}

	delete(h.refused, tp)
	isOfTopic := func(other connectapi.TopicPartition) bool { return other.Topic == tp.Topic }
	if !slices.ContainsFunc(slices.Collect(maps.Keys(h.refused)), isOfTopic) {
		h.status.Clear(codeRefused, connectapi.Subject{Topic: tp.Topic})
	}
}

// Commit implements [connectapi.Committer]. It also asks for the records whose pauses are over.
func (h *holder) Commit(context.Context, bool) (connectapi.Offsets, error) {
	for tp, r := range h.refused {
		if !r.retryAt.IsZero() && !time.Now().Before(r.retryAt) {
			r.retryAt = time.Time{}
			h.host.Seek(connectapi.Offsets{tp: h.next[tp]})
		}
	}
	return h.next, nil
}

// Assigned implements [connectapi.Assigner].
func (h *holder) Assigned(_ context.Context, offsets connectapi.Offsets) (connectapi.Offsets, error) {
	for tp := range offsets {
		if delete(h.next, tp); h.refused[tp] != nil {
			h.refused[tp].isWaiting, h.refused[tp].retryAt = false, time.Time{}
		}
	}
	return nil, nil
}

// Revoked implements [connectapi.Assigner].
func (h *holder) Revoked(_ context.Context, partitions []connectapi.TopicPartition, _ bool) error {
	for _, tp := range partitions {
		delete(h.next, tp)
		h.release(tp)
	}
	return nil
}

// webhookEndpoint returns the settings for a pipeline's webhook with the scheme http or https.
func webhookEndpoint(scheme string) connectapi.Endpoint {
	return connectapi.Endpoint{
		Schemes: []string{"webhook+" + scheme},
		Example: "webhook+" + scheme + "://example.com/changes",
		Needs:   []string{"host"},
		Settings: map[string]string{
			"http.url":            scheme + "://{host}:{port}{path}?{query}",
			"http.refusals":       "hold",
			"request.body.format": "json",
			"batching.enabled":    "true",
		},
	}
}
