package rest

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
)

const (
	// forwardTimeout limits the time for all attempts to have a call answered together. During a rebalance several may
	// be necessary. Only an attempt that this worker answers itself may take longer, up to requestTimeout.
	// forwardRetryWait is the time between two attempts.
	forwardTimeout   = 60 * time.Second
	forwardRetryWait = 200 * time.Millisecond

	// forwardParameter is the query parameter by which workers count how often a call has been forwarded, as
	// those of Kafka Connect do. It is missing at first, then "true", then "false". A call with "false" is
	// not forwarded again.
	forwardParameter = "forward"
)

// route returns the URL of the worker that has to answer a call, or "" if it is this one. Errors are like
// those of [Worker.Leader].
type route func(ctx context.Context, c *gin.Context) (workerURL string, err error)

// toLeader is the route of calls that write configurations.
func (p *peerGroup) toLeader(ctx context.Context, _ *gin.Context) (workerURL string, err error) {
	return p.worker.Leader(ctx)
}

// toOwner is the route of restarts: they go to the worker that runs the connector or the task. A restart that
// concerns several of them goes to the leader, and so does each restart in a pipeline.
func (p *peerGroup) toOwner(ctx context.Context, c *gin.Context) (workerURL string, err error) {
	if isForPipeline(c) {
		return p.worker.Leader(ctx)
	}

	id := api.TaskID{Connector: pathParam(c, "name"), Task: -1} // -1: the connector itself
	if c.Param("task") != "" {
		task, err := strconv.Atoi(pathParam(c, "task"))
		if err != nil {
			return "", nil // this worker's handler says what is wrong
		}
		id.Task = task
	} else if isQueryTrue(c, "includeTasks") || isQueryTrue(c, "onlyFailed") {
		return p.worker.Leader(ctx)
	}

	tasks, err := p.worker.Tasks(id.Connector)
	if err != nil || id.Task < -1 || id.Task >= len(tasks) {
		return "", nil // there is no such connector or task, and the handler says so
	}
	return p.worker.Owner(ctx, id)
}

// repetition says whether a call may be sent again after its answer was lost. The first attempt may have had its effect.
type repetition bool

const (
	repeatable repetition = true
	onlyOnce   repetition = false
)

// forward returns a handler that lets the right worker answer each call. The route says which one that is. If it is this
// worker, handle answers.
func (p *peerGroup) forward(to route, repeats repetition, handle handler) handler {
	return func(c *gin.Context) (response, error) {
		body, err := readBody(c)
		if err != nil {
			return response{}, err
		}
		call := &forwardedCall{
			peers:      p,
			c:          c,
			body:       body,
			to:         to,
			repeats:    repeats,
			handle:     handle,
			isFromUser: c.Query(forwardParameter) == "",
		}

		ctx, cancel := context.WithTimeout(c.Request.Context(), forwardTimeout)
		defer cancel()
		if call.isFromUser {
			return call.answerUser(ctx)
		}
		return call.answerWorker(ctx)
	}
}

// atLeader returns a handler that lets the leader answer each call.
func (p *peerGroup) atLeader(repeats repetition, handle handler) gin.HandlerFunc {
	return respond(p.forward(p.toLeader, repeats, handle))
}

// forwardedCall is a call that only a certain worker can answer. It may be this one.
type forwardedCall struct {
	peers   *peerGroup
	c       *gin.Context
	body    []byte
	to      route
	repeats repetition
	handle  handler

	// isFromUser is false if another worker has forwarded the call to this one. Then that worker makes
	// further attempts.
	isFromUser bool

	// mayBeDone is set when the answer to an attempt was lost, so that the call may have had its effect; see
	// lostanswers.go.
	mayBeDone bool
}

// retryError is returned by an attempt if another one may succeed, for example when the rebalance is over. Unless the
// call is repeatable, the attempt has had no effect.
type retryError struct{ error }

// answerWorker makes a single attempt. If another one may succeed, the answer asks the calling worker to make it.
func (f *forwardedCall) answerWorker(ctx context.Context) (response, error) {
	r, err := f.attempt(ctx)
	if retry, ok := errors.AsType[retryError](err); ok {
		return response{}, rebalancingError(retry)
	}
	return r, err
}

// answerUser makes attempts until one of them succeeds, one fails for good, or ctx ends.
func (f *forwardedCall) answerUser(ctx context.Context) (response, error) {
	isCreation := f.putsNewConnector()
	for {
		r, err := f.attempt(ctx)
		if err == nil && isCreation && f.mayBeDone && r.status == http.StatusOK {
			r.status, r.location = http.StatusCreated, connectorURL(f.c, pathParam(f.c, "name"))
		}

		var retry retryError
		if !errors.As(err, &retry) {
			return r, err
		}

		if !wait.Sleep(ctx, forwardRetryWait) {
			if f.mayBeDone {
				return response{}, api.Errorf(http.StatusInternalServerError,
					"No worker responded; the operation may still take effect: %v", retry)
			}
			return response{}, rebalancingError(retry)
		}
	}
}

func (f *forwardedCall) attempt(ctx context.Context) (response, error) {
	workerURL, err := f.to(ctx, f.c)
	switch {
	case errs.KindOf(err) == errs.Failed:
		return response{}, err
	case err != nil:
		return response{}, retryError{err}
	case workerURL == "":
		return f.answerHere(ctx)
	}
	return f.askWorker(ctx, workerURL)
}

// answerHere has this worker answer.
func (f *forwardedCall) answerHere(ctx context.Context) (response, error) {
	f.c.Request.Body = io.NopCloser(bytes.NewReader(f.body))
	r, err := f.handle(f.c)
	switch {
	case err == nil:
		return r, nil
	case errs.KindOf(err) == errs.Rebalancing:
		return response{}, retryError{err}
	}

	apiError := toAPIError(err)
	if f.isDueToLostAnswer(apiError) {
		return f.recoverLostAnswer(ctx, apiError)
	}
	return response{}, apiError
}

// askWorker sends the call to another worker, and returns its answer.
func (f *forwardedCall) askWorker(ctx context.Context, workerURL string) (response, error) {
	// While a user's call waits for a worker, another one may take over its role. Then the attempt ends, and the next
	// one goes to the other worker.
	attemptCtx := ctx
	if f.isFromUser {
		var stop func()
		attemptCtx, stop = f.whileResponsible(ctx, workerURL)
		defer stop()
	}
	request, err := f.newRequest(attemptCtx, workerURL)
	if err != nil {
		return response{}, retryError{err}
	}

	answer, err := f.peers.callPeer(request, f.body)
	if err != nil {
		var operation *net.OpError
		if errors.As(err, &operation) && operation.Op == "dial" || errors.Is(err, errNoSessionKey) {
			return response{}, retryError{err} // the worker has not got the call
		}
		if _, isUntrusted := errors.AsType[*tls.CertificateVerificationError](err); isUntrusted {
			return response{}, api.Errorf(http.StatusInternalServerError,
				"This worker does not trust %s; see listeners.https.ssl.truststore.location: %v", workerURL, err)
		}
		return response{}, f.noAnswer(ctx, err, "Forwarding the request to "+workerURL+" failed")
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(http.MaxBytesReader(nil, answer.Body, maxBodySize))
	if err != nil {
		return response{}, f.noAnswer(ctx, err, "Reading the response of "+workerURL+" failed")
	}

	if asksForRetry(answer.StatusCode, body) {
		return response{}, retryError{fmt.Errorf("%s responded: %s", workerURL, body)}
	}
	if answer.StatusCode >= 300 {
		apiError := api.Errorf(answer.StatusCode, "%s", body)
		if json.Unmarshal(body, apiError) != nil {
			apiError.ErrorCode = answer.StatusCode
		}
		if f.isDueToLostAnswer(apiError) {
			return f.recoverLostAnswer(ctx, apiError)
		}
	} else if err := f.peers.worker.CatchUp(ctx); err != nil {
		f.peers.log.Warn("reading what another worker wrote failed",
			"error", err) // what is read here may be out of date for a while
	}

	r := response{status: answer.StatusCode, encoded: body}
	if location, err := url.Parse(answer.Header.Get("Location")); err == nil && location.Path != "" {
		r.location = schemeOf(f.c.Request) + f.c.Request.Host + location.EscapedPath()
	}
	return r, nil
}

// newRequest returns the call as it is sent to another worker, without its body.
func (f *forwardedCall) newRequest(ctx context.Context, workerURL string) (*http.Request, error) {
	query := f.c.Request.URL.Query()
	switch query.Get(forwardParameter) {
	case "":
		query.Set(forwardParameter, "true")
	case "true":
		query.Set(forwardParameter, "false")
	default:
		return nil, errors.New("the request was forwarded twice already")
	}

	address := strings.TrimSuffix(workerURL, "/") + f.c.Request.URL.EscapedPath() + "?" + query.Encode()
	request, err := http.NewRequestWithContext(ctx, f.c.Request.Method, address, nil)
	if err != nil {
		return nil, err
	}
	if contentType := f.c.GetHeader("Content-Type"); contentType != "" {
		request.Header.Set("Content-Type", contentType)
	}
	return request, nil
}

// noAnswer returns the error for an attempt that got no answer, although the other worker may have got the call.
//
// The worker that the user called retries a repeatable call, and corrects the answer if the first attempt had taken effect
// (see lostanswers.go). A worker that only passes the call on retries it only if it is idempotent.
func (f *forwardedCall) noAnswer(ctx context.Context, err error, failure string) error {
	mayRepeat := f.repeats == repeatable && (f.isFromUser || f.isIdempotent())
	if mayRepeat && ctx.Err() == nil {
		f.mayBeDone = true
		return retryError{fmt.Errorf("the response was lost: %s: %w", failure, err)}
	}
	return api.Errorf(http.StatusInternalServerError, "%s; the operation may still take effect: %v", failure, err)
}

// isIdempotent reports whether making the call twice has the same effect as making it once. Only a new
// connector is answered differently the second time: with 200 instead of 201.
func (f *forwardedCall) isIdempotent() bool {
	method := f.c.Request.Method
	return method == http.MethodPut || method == http.MethodPatch || strings.HasSuffix(f.c.FullPath(), "/restart")
}

// asksForRetry reports whether a worker answered that the call should be made again. It does so while the group is
// rebalancing, while the worker starts, and when it has no memory for the call.
func asksForRetry(status int, body []byte) bool {
	isConflict := status == http.StatusConflict && bytes.Contains(body, []byte(rebalanceMessage))
	return isConflict || status == http.StatusServiceUnavailable
}

// errTakenOver is the reason for cancelling a request to a worker that is no longer the right one for the call.
var errTakenOver = errors.New("another worker took over meanwhile")

// whileResponsible returns a context that ends when workerURL is no longer the worker that has to answer the call. The
// caller has to call stop when the request is over.
func (f *forwardedCall) whileResponsible(ctx context.Context, workerURL string) (watched context.Context, stop func()) {
	watched, cancel := context.WithCancelCause(ctx)
	var watch sync.WaitGroup
	watch.Go(func() {
		for wait.Sleep(watched, forwardRetryWait) {
			if now, err := f.to(watched, f.c); err == nil && now != workerURL {
				cancel(errTakenOver)
				return
			}
		}
	})
	return watched, func() {
		cancel(nil)
		watch.Wait()
	}
}
