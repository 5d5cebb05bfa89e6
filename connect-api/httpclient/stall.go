package httpclient

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"
)

// StallWatch is a transport that notices a server which has stopped reading requests or sending responses. A request
// may take long, but it must move.
type StallWatch struct {
	Next        http.RoundTripper
	ReportAfter time.Duration // how long a request stands still until it is reported; 0: 5 s
	Timeout     time.Duration // how long until it fails, rounded up to a multiple of ReportAfter; 0: a minute

	// Report is called with the method, host and path of a request that stands still, and with "" when that wait ends.
	// It is called from other goroutines, and may be nil.
	Report func(request string)
}

func (w *StallWatch) reportTime() time.Duration { return cmp.Or(w.ReportAfter, 5*time.Second) }

func (w *StallWatch) report(request string) {
	if w.Report != nil {
		w.Report(request)
	}
}

// RoundTrip sends a request, and watches it until the body of its response is closed.
func (w *StallWatch) RoundTrip(request *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(request.Context())
	watched := &watchedRequest{watch: w, cancel: cancel}
	watched.name = fmt.Sprintf("%s %s%s", request.Method, request.URL.Host, request.URL.Path)

	request = request.Clone(ctx)
	if request.Body != nil && request.Body != http.NoBody {
		request.Body = &sentBody{request.Body, watched}
	}

	watched.beginWait()
	response, err := w.Next.RoundTrip(request)
	watched.endWait()
	if err != nil {
		cancel(nil)
		return nil, err
	}
	response.Body = &receivedBody{response.Body, watched}
	return response, nil
}

// watchedRequest times the waits of one request for the server.
type watchedRequest struct {
	watch  *StallWatch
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
	r.movedAt, r.timer = time.Now(), time.AfterFunc(r.watch.reportTime(), r.check)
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
	if timeout := cmp.Or(r.watch.Timeout, time.Minute); still >= timeout {
		r.cancel(fmt.Errorf("the server has not reacted for %v", timeout))
		return
	}
	if still >= r.watch.reportTime() && !r.isReported {
		r.isReported = true
		r.watch.report(r.name)
	}
	r.timer.Reset(r.watch.reportTime())
}

// sentBody is the body of a request. It is read as far as the server takes it.
type sentBody struct {
	io.ReadCloser
	request *watchedRequest
}

func (b *sentBody) Read(p []byte) (int, error) {
	b.request.noteMove()
	return b.ReadCloser.Read(p)
}

// receivedBody is the body of a response. The time between two reads is not the server's.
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
