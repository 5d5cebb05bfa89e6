package embedding

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/wait"
)

const (
	// BytesPerToken is about what the usual tokenizers make of English. It serves estimates, and the limit on tokens.
	BytesPerToken = 4

	maxBatchBytes = 256 << 10

	// A text that nobody has asked for within wantedTime leaves the queue.
	wantedTime = 15 * time.Second

	// A model counts as failing if its requests have had errors for failurePatience.
	failurePatience = 5 * time.Second

	// A text that is refused is halved while it has at least minHalvedBytes. After that, it is not tried for refusalTime.
	minHalvedBytes, refusalTime, maxRefusals = 128, 10 * time.Minute, 100_000

	// A text counts as refused when it has caused maxServerErrors responses with the status 500 from a server that works.
	maxServerErrors = 3

	// clientLifetime is how long a client is used before the secrets of its endpoint are resolved again.
	clientLifetime = 5 * time.Minute
)

// Model is a model of a pipeline, with its limits.
type Model struct {
	streamspec.Model

	BatchSize, Concurrency             int // above 0
	RequestsPerMinute, TokensPerMinute int // 0: there is no limit

	Version string // changes with the endpoint and the limits
	Resolve func() (Endpoint, error)
}

// pendingText is a text that waits for its vector.
type pendingText struct {
	hash        tablestream.TextHash
	text        string
	isUrgent    bool
	wantedUntil time.Time
	maxBatch    int // 0 until a batch with it was refused
	isHalved    bool

	serverErrors int // in a row, of requests with only this text, while the server took the probe

	// done is closed when the text has left the queue. Without a result, it has to be asked for again.
	done   chan struct{}
	result Result
}

// queue sends the texts for one model in batches. It has a goroutine for each request that is under way.
type queue struct {
	model    Model
	store    *Store
	counters *counters
	ctx      context.Context
	cancel   context.CancelFunc
	running  *sync.WaitGroup

	requests, tokens *rate.Limiter

	connecting  sync.Mutex
	client      *Client
	connectedAt time.Time

	mu           sync.Mutex
	pending      map[tablestream.TextHash]*pendingText // also those that are being sent or stored
	urgent, bulk []*pendingText                        // changes go before the rows of loads
	senders      int
	refused      map[tablestream.TextHash]time.Time

	failure               error // of the last request
	failingSince, retryAt time.Time
	backoff               wait.Backoff
}

func (e *Embedder) newQueue(name string, m Model) *queue {
	q := &queue{
		model:    m,
		store:    e.store,
		counters: e.cfg.Metrics.of(e.cfg.Pipeline, name),
		running:  &e.running,
		requests: perMinute(m.RequestsPerMinute),
		tokens:   perMinute(m.TokensPerMinute),
		pending:  map[tablestream.TextHash]*pendingText{},
		refused:  map[tablestream.TextHash]time.Time{},
		backoff:  wait.Backoff{First: 200 * time.Millisecond, Max: 10 * time.Second},
	}
	q.ctx, q.cancel = context.WithCancel(e.ctx)
	return q
}

// perMinute returns a limiter that saves up for at most a second, since providers enforce their limits within a minute too.
func perMinute(count int) *rate.Limiter {
	if count == 0 {
		return rate.NewLimiter(rate.Inf, 1)
	}
	return rate.NewLimiter(rate.Limit(float64(count)/60), max(count/60, 1))
}

// find returns a result or a pending text for each text of a request, and queues those that are new.
func (q *queue) find(r Request) (results []Result, waiting []*pendingText) {
	results, waiting = make([]Result, len(r.Texts)), make([]*pendingText, len(r.Texts))
	now, reused := time.Now(), 0

	// The lock also covers the reads of the store. Otherwise a text could be stored, and leave pending, between the two looks.
	q.mu.Lock()
	defer q.mu.Unlock()
	for i, t := range r.Texts {
		p := q.pending[t.Hash]
		if p != nil {
			reused++
		} else if results[i] = q.store.get(t.Hash, q.model.Dimensions); results[i].State != Pending {
			reused++
			continue
		} else if now.Before(q.refused[t.Hash]) {
			results[i].State = Refused
			continue
		} else {
			p = &pendingText{hash: t.Hash, text: t.Text, isUrgent: r.IsUrgent, done: make(chan struct{})}
			q.pending[t.Hash] = p
			*q.listOf(p) = append(*q.listOf(p), p)
		}
		p.wantedUntil, waiting[i] = now.Add(wantedTime), p
	}

	if !r.IsRepeated {
		q.counters.reused.Add(float64(reused))
	}
	q.startSenders()
	return results, waiting
}

func (q *queue) listOf(p *pendingText) *[]*pendingText {
	if p.isUrgent {
		return &q.urgent
	}
	return &q.bulk
}

// startSenders starts a goroutine for each batch that waits, as far as the model allows. The caller holds the lock.
func (q *queue) startSenders() {
	batches := (len(q.urgent) + len(q.bulk) + q.model.BatchSize - 1) / q.model.BatchSize
	for ; batches > 0 && q.senders < q.model.Concurrency && q.ctx.Err() == nil; batches-- {
		q.senders++
		q.running.Go(q.sendBatches)
	}
}

func (q *queue) sendBatches() {
	for batch := q.awaitBatch(); batch != nil; batch = q.awaitBatch() {
		q.send(batch)
	}
}

// awaitBatch returns the next texts as soon as they may be sent. If it returns nil, the sender has ended.
func (q *queue) awaitBatch() []*pendingText {
	q.mu.Lock()
	defer q.mu.Unlock()

	for q.ctx.Err() == nil && len(q.urgent)+len(q.bulk) > 0 {
		now := time.Now()
		if pause := max(q.retryAt.Sub(now), debtOf(q.requests, now), debtOf(q.tokens, now)); pause > 0 {
			q.mu.Unlock()
			wait.Sleep(q.ctx, pause)
			q.mu.Lock()
		} else if batch, size := q.takeBatch(now); batch != nil {
			charge(q.requests, 1, now)
			charge(q.tokens, size/BytesPerToken, now)
			return batch
		}
	}
	q.senders--
	return nil
}

// debtOf returns how long it takes until a limiter has something to give.
func debtOf(l *rate.Limiter, now time.Time) time.Duration {
	if l.Limit() == rate.Inf {
		return 0
	}
	return time.Duration((1 - l.TokensAt(now)) / float64(l.Limit()) * float64(time.Second))
}

// charge takes from a limiter, which may get into debt.
func charge(l *rate.Limiter, count int, now time.Time) {
	for ; count > 0 && l.Limit() != rate.Inf; count -= l.Burst() {
		l.ReserveN(now, min(count, l.Burst()))
	}
}

// takeBatch returns the first texts that are still wanted, and their size.
func (q *queue) takeBatch(now time.Time) (batch []*pendingText, size int) {
	limit, maxBytes := q.model.BatchSize, maxBatchBytes
	if tokens := q.model.TokensPerMinute; tokens > 0 {
		// A provider never takes a request above the limit of a minute. The other half is for errors of the estimate.
		maxBytes = min(maxBytes, tokens*BytesPerToken/2)
	}

	for _, list := range []*[]*pendingText{&q.urgent, &q.bulk} {
		for ; len(*list) > 0; (*list)[0], *list = nil, (*list)[1:] {
			p := (*list)[0]
			if now.After(p.wantedUntil) {
				q.finish(p)
				continue
			}

			if p.maxBatch > 0 {
				limit = min(limit, p.maxBatch)
			}
			if len(batch) >= limit || len(batch) > 0 && size+len(p.text) > maxBytes {
				return batch, size
			}
			batch, size = append(batch, p), size+len(p.text)
		}
	}
	return batch, size
}

func (q *queue) finish(p *pendingText) {
	delete(q.pending, p.hash)
	close(p.done)
}

// send makes one request. Afterwards each text is being stored, is refused, or is back in the queue.
func (q *queue) send(batch []*pendingText) {
	client, err := q.connect()
	if err != nil {
		q.noteFailure(batch, err)
		return
	}

	texts := make([]string, len(batch))
	for i, p := range batch {
		texts[i] = p.text
	}
	lackedBase64 := client.lacksBase64.Load()
	result, err := client.embed(q.ctx, texts)
	if err == nil {
		err = q.checkDimensions(result)
	}
	q.counters.countRequest(err, result.tokens)

	switch {
	case err == nil:
		q.noteSuccess(batch, result)
	case isRefusal(err):
		q.handleRefusal(client, batch, lackedBase64)
	case isServerError(err):
		q.handleServerError(client, batch, err)
	default:
		q.noteFailure(batch, err)
	}
}

func (q *queue) checkDimensions(result batchResult) error {
	for _, vector := range result.vectors {
		if len(vector) != 4*q.model.Dimensions {
			return fmt.Errorf("it has returned %d dimensions, but had %d when the pipeline was applied. If its server has "+
				"another model now, give that another name in the key model", len(vector)/4, q.model.Dimensions)
		}
	}
	return nil
}

func (q *queue) connect() (*Client, error) {
	q.connecting.Lock()
	defer q.connecting.Unlock()
	if q.client != nil && time.Since(q.connectedAt) < clientLifetime {
		return q.client, nil
	}

	endpoint, err := q.model.Resolve()
	if err != nil {
		return nil, err
	}
	if q.client != nil && q.client.endpoint.URL == endpoint.URL && q.client.endpoint.APIKey == endpoint.APIKey {
		q.connectedAt = time.Now()
		return q.client, nil
	}

	client, err := NewClient(endpoint)
	if err != nil {
		return nil, err
	}
	if q.client != nil {
		q.client.Close()
	}
	q.client, q.connectedAt = client, time.Now()
	return client, nil
}

// noteSuccess stores the vectors, while the sender goes on.
func (q *queue) noteSuccess(batch []*pendingText, result batchResult) {
	q.counters.embedded.Add(float64(len(batch)))
	q.mu.Lock()
	q.failure = nil
	q.backoff.Reset()
	q.mu.Unlock()

	vectors := make([]storedVector, len(batch))
	for i, p := range batch {
		if p.result = (Result{Embedded, result.vectors[i]}); p.isHalved {
			p.result.State = Shortened
		}
		vectors[i] = storedVector{p.hash, p.result}
	}

	q.running.Go(func() {
		q.store.put(vectors)

		q.mu.Lock()
		defer q.mu.Unlock()
		for _, p := range batch {
			q.finish(p)
		}
	})
}

// handleRefusal finds out which text the server refuses, by halving the batch and then the text. Servers do not say in one way
// that a text is too long, and only they know its tokens. A server that also refuses the probe is not taking any text.
func (q *queue) handleRefusal(client *Client, batch []*pendingText, lackedBase64 bool) {
	first := batch[0]
	isHopeless := len(batch) == 1 && len(first.text) < minHalvedBytes
	if first.maxBatch == 0 || isHopeless {
		_, err := client.Probe(q.ctx)
		if q.counters.countRequest(err, 0); err != nil {
			q.noteFailure(batch, err)
			return
		}
	}

	q.mu.Lock()
	defer q.mu.Unlock()
	if client.lacksBase64.Load() != lackedBase64 { // the format was at fault
		q.putBack(batch)
		return
	}
	q.narrowDown(batch)
}

// handleServerError tells an outage from a text that the model can't embed, since some servers respond to both with the
// status 500. If the server takes the probe, the batch is at fault. Splitting a batch does no harm, but shortening a text
// does. A single text must therefore fail several times, so that a short outage or a flaky server does not cost its vector.
func (q *queue) handleServerError(client *Client, batch []*pendingText, failure error) {
	first := batch[0]
	_, err := client.Probe(q.ctx)
	if q.counters.countRequest(err, 0); err != nil {
		first.serverErrors = 0
		q.noteFailure(batch, failure)
		return
	}
	if len(batch) == 1 {
		if first.serverErrors++; first.serverErrors < maxServerErrors {
			q.noteFailure(batch, failure)
			return
		}
	}

	q.mu.Lock()
	defer q.mu.Unlock()
	first.serverErrors, q.failure = 0, nil
	q.backoff.Reset()
	q.narrowDown(batch)
}

// narrowDown halves a batch that was refused, or its only text, or gives that text up. The caller holds the lock.
func (q *queue) narrowDown(batch []*pendingText) {
	switch first := batch[0]; {
	case len(batch) > 1:
		for _, p := range batch {
			p.maxBatch = (len(batch) + 1) / 2
		}
	case len(first.text) >= minHalvedBytes:
		first.text, first.maxBatch, first.isHalved = firstHalf(first.text), 1, true
	default:
		if len(q.refused) >= maxRefusals {
			clear(q.refused)
		}
		q.refused[first.hash], first.result.State = time.Now().Add(refusalTime), Refused
		q.finish(first)
		return
	}
	q.putBack(batch)
}

func firstHalf(text string) string {
	characters := []rune(text)
	return string(characters[:len(characters)/2])
}

// noteFailure makes all senders pause.
func (q *queue) noteFailure(batch []*pendingText, err error) {
	status, isStatus := errors.AsType[*statusError](err)
	if isStatus && (status.Code == http.StatusUnauthorized || status.Code == http.StatusForbidden) {
		err = fmt.Errorf("%w. Check its api_key", err)
		q.connecting.Lock()
		q.connectedAt = time.Time{} // the key may have been rotated
		q.connecting.Unlock()
	}

	q.mu.Lock()
	defer q.mu.Unlock()
	now := time.Now()
	if q.failure == nil {
		q.failingSince = now
	}
	if q.failure = err; !now.Before(q.retryAt) { // else another sender has met the same failure
		q.retryAt = now.Add(q.backoff.Next())
	}
	if isStatus && now.Add(status.RetryAfter).After(q.retryAt) {
		q.retryAt = now.Add(status.RetryAfter)
	}
	q.putBack(batch)
}

func (q *queue) putBack(batch []*pendingText) {
	for _, p := range slices.Backward(batch) {
		*q.listOf(p) = slices.Insert(*q.listOf(p), 0, p)
	}
	q.startSenders()
}

// describeWait returns why texts wait.
func (q *queue) describeWait() Wait {
	q.mu.Lock()
	defer q.mu.Unlock()

	switch now := time.Now(); {
	case q.failure != nil:
		return Wait{Reason: q.failure.Error(), IsFailing: now.Sub(q.failingSince) > failurePatience}
	case debtOf(q.requests, now) > 0:
		return Wait{Reason: "it has reached its requests_per_minute"}
	case debtOf(q.tokens, now) > 0:
		return Wait{Reason: "it has reached its tokens_per_minute"}
	}
	return Wait{}
}

func (q *queue) close() {
	q.cancel()

	q.connecting.Lock()
	defer q.connecting.Unlock()
	if q.client != nil {
		q.client.Close()
	}
}
