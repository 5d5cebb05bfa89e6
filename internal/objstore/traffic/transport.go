package traffic

import (
	"io"
	"net/http"
	"strings"
)

// Transport counts and bounds the requests to S3, Google Cloud Storage or Azure Blob Storage.
type Transport struct {
	next    http.RoundTripper
	counter *Counter
	limiter limiter
}

// NewTransport returns a transport that sends its requests through another. It lets that keep a connection for each request in
// flight, since a new one costs several round trips.
func NewTransport(next *http.Transport, counter *Counter) *Transport {
	next.MaxIdleConnsPerHost = MaxInFlight
	return &Transport{next: next, counter: counter, limiter: limiter{limit: MaxInFlight}}
}

// RoundTrip implements [http.RoundTripper]. A request counts as in flight until its response begins, so a caller that has not read
// a body yet holds up no other request.
func (t *Transport) RoundTrip(request *http.Request) (*http.Response, error) {
	ctx := request.Context()
	ticket, err := t.limiter.acquire(ctx)
	if err != nil {
		if request.Body != nil {
			_ = request.Body.Close() // a RoundTripper must do that
		}
		return nil, err
	}

	if request.Body != nil && request.Body != http.NoBody {
		request = request.WithContext(ctx) // a copy
		request.Body = countedBody{request.Body, func(n int64) { t.counter.Add(ctx, Usage{BytesWritten: n}) }}
	}
	response, err := t.next.RoundTrip(request)
	t.limiter.release(ticket, err == nil && isThrottled(response))
	if err != nil {
		return nil, err
	}

	t.counter.Add(ctx, usageOf(request))
	response.Body = countedBody{response.Body, func(n int64) { t.counter.Add(ctx, Usage{BytesRead: n}) }}
	return response, nil
}

// isThrottled reports whether a store asks for fewer requests. S3 and Azure do that with 503, and Google Cloud Storage with 429.
func isThrottled(response *http.Response) bool {
	return response.StatusCode == http.StatusServiceUnavailable || response.StatusCode == http.StatusTooManyRequests
}

func usageOf(request *http.Request) Usage {
	switch {
	case request.Method == http.MethodDelete:
		return Usage{Deletes: 1}
	case request.Method == http.MethodHead, request.Method == http.MethodGet && !isListing(request):
		return Usage{Reads: 1}
	}
	return Usage{Writes: 1}
}

func isListing(request *http.Request) bool {
	query := request.URL.Query()
	isOfS3, isOfAzure := query.Has("list-type") || query.Has("delimiter"), query.Get("comp") == "list"
	isOfGCS := query.Get("alt") == "json" && strings.HasSuffix(request.URL.EscapedPath(), "/o")
	return isOfS3 || isOfAzure || isOfGCS
}

// countedBody reports the bytes that are read from it. The length of a body is not always known beforehand.
type countedBody struct {
	io.ReadCloser
	count func(bytes int64)
}

func (b countedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.count(int64(n))
	return n, err
}
