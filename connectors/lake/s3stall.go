package lake

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"
)

// A request may take long, but it must move. One that does not is shown after stallReportTime, and given up after stallTimeout.
const (
	stallReportTime = 5 * time.Second
	stallTimeout    = time.Minute
)

// stallWatch is a transport that notices a store which has stopped reading requests or sending answers.
type stallWatch struct {
	next       http.RoundTripper
	reportTime time.Duration
	timeout    time.Duration
	report     func(waitingFor string) // "" ends the wait; it is called from other goroutines
}

// RoundTrip sends a request, and watches it until the body of its answer is closed.
func (w *stallWatch) RoundTrip(request *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(request.Context())
	watched := &watchedRequest{watch: w, cancel: cancel}
	watched.name = fmt.Sprintf("%s %s%s", request.Method, request.URL.Host, request.URL.Path)

	request = request.Clone(ctx)
	if request.Body != nil && request.Body != http.NoBody {
		request.Body = &sentBody{request.Body, watched}
	}

	watched.beginWait()
	response, err := w.next.RoundTrip(request)
	watched.endWait()
	if err != nil {
		cancel(nil)
		return nil, err
	}
	response.Body = &receivedBody{response.Body, watched}
	return response, nil
}

// watchedRequest times the waits of one request for the store.
type watchedRequest struct {
	watch  *stallWatch
	name   string
	cancel context.CancelCauseFunc

	mu         sync.Mutex
	timer      *time.Timer // nil while nothing waits
	movedAt    time.Time
	isReported bool
}

func (r *watchedRequest) beginWait() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.movedAt, r.timer = time.Now(), time.AfterFunc(r.watch.reportTime, r.check)
}

func (r *watchedRequest) noteMove() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.movedAt = time.Now()
}

func (r *watchedRequest) endWait() {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.timer.Stop()
	r.timer = nil
	if r.isReported {
		r.isReported = false
		r.watch.report("")
	}
}

func (r *watchedRequest) check() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.timer == nil {
		return
	}

	still := time.Since(r.movedAt)
	if still >= r.watch.timeout {
		r.cancel(fmt.Errorf("the store has not reacted for %v", r.watch.timeout))
		return
	}
	if still >= r.watch.reportTime && !r.isReported {
		r.isReported = true
		r.watch.report("the store to answer " + r.name)
	}
	r.timer.Reset(r.watch.reportTime)
}

// sentBody is the body of a request. It is read as far as the store takes it.
type sentBody struct {
	io.ReadCloser
	request *watchedRequest
}

func (b *sentBody) Read(p []byte) (int, error) {
	b.request.noteMove()
	return b.ReadCloser.Read(p)
}

// receivedBody is the body of an answer. The time between two reads is not the store's.
type receivedBody struct {
	io.ReadCloser
	request *watchedRequest
}

func (b *receivedBody) Read(p []byte) (int, error) {
	b.request.beginWait()
	defer b.request.endWait()
	return b.ReadCloser.Read(p)
}

func (b *receivedBody) Close() error {
	defer b.request.cancel(nil)
	return b.ReadCloser.Close()
}
