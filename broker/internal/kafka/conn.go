package kafka

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/semaphore"

	"github.com/penstockio/penstock/broker/internal/serving"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/admission"
)

// maxFetches is how many Fetches of one connection may be in flight: one response is sent while the next one is read.
const maxFetches = 2

// conn is a connection to one client. See doc.go for its three goroutines.
type conn struct {
	server   *Server
	listener *Listener
	socket   net.Conn          // other goroutines close this, which never waits
	netConn  net.Conn          // the socket, or TLS over it
	ticket   *admission.Ticket // nil inside the process
	limits   Limits
	log      *slog.Logger

	mechanisms []string // of SASL; with any, the client has to log in

	// These belong to the login, and then to the handler.
	session       *session // replaced when the client changes its id or logs in again
	sasl          saslState
	quotas        *clientQuotas // nil: not looked up yet
	stopExpiry    func() bool
	shareSessions shareSessions

	// These are for the goroutines that end sessions.
	identity     atomic.Pointer[access.Session]
	certificates atomic.Pointer[[]*x509.Certificate] // of the client; nil: it has sent none

	requests   chan []byte          // from the reader to the handler; unbuffered, so one request is read ahead
	responses  chan pendingResponse // from the handler to the writer; its capacity is Limits.InFlight
	unanswered atomic.Int32         // requests that were read and not answered
	fetches    chan struct{}        // holds an element for each Fetch in flight

	inFlightBytes *semaphore.Weighted // size of the requests in flight
	requestShare  *share              // memory of the requests in flight
	responseShare *share              // memory of their responses, where these can be large
	unreadBytes   *semaphore.Weighted // limits the large responses that wait until the client reads them

	incoming, outgoing transfer
	waitingFetch       atomic.Pointer[context.CancelFunc] // ends the waiting of a Fetch; nil if none waits

	// These are for Server.EndLocalFetch.
	lastFetcher   atomic.Pointer[session]
	skipsNextWait atomic.Bool
}

// pendingResponse is a response on its way to the writer.
type pendingResponse struct {
	response
	key           kmsg.Key
	correlationID int32
	startedAt     time.Time // when the handler took the request
	requestSize   int
	memory        *reservation
}

func newConn(s *Server, socket net.Conn, l *Listener, session *session) *conn {
	limits := l.Limits
	c := &conn{
		server:        s,
		listener:      l,
		socket:        socket,
		netConn:       socket,
		stopExpiry:    func() bool { return false },
		session:       session,
		limits:        limits,
		mechanisms:    l.Mechanisms,
		log:           s.log.With("listener", session.Listener, "peer", session.peer),
		requests:      make(chan []byte),
		responses:     make(chan pendingResponse, limits.InFlight),
		fetches:       make(chan struct{}, maxFetches),
		inFlightBytes: semaphore.NewWeighted(limits.InFlightBytes),
		unreadBytes:   semaphore.NewWeighted(maxUnreadBytes),
	}
	c.identity.Store(session.Session)
	c.requestShare = s.requestBudget.newShare(c.makeRoom)
	c.responseShare = s.responseBudget.newShare(c.makeRoom)
	return c
}

// run serves the connection until the client is gone or breaks the protocol, or until ctx ends. Then it still
// sends the responses to requests that were begun.
func (c *conn) run(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer c.requestShare.close()
	defer c.responseShare.close()
	defer func() { c.stopExpiry() }()

	if err := c.logIn(ctx); err != nil {
		c.logReadError(ctx, err)
		c.netConn.Close()
		return
	}
	if c.ticket != nil && c.session.Mechanism == "" && !c.server.access.IsOpen() {
		c.chargeMemoryTo(access.Anonymous)
	}

	var goroutines sync.WaitGroup
	goroutines.Go(func() {
		defer close(c.requests)
		defer cancel() // the client is gone, so a request that waits for something can stop
		c.readRequests(ctx)
	})
	goroutines.Go(func() {
		c.writeResponses(cancel)
		cancel()
		c.netConn.Close() // ends the reader
	})
	stop := context.AfterFunc(ctx, func() {
		_ = c.netConn.SetReadDeadline(time.Unix(1, 0)) // ends a read that is under way
	})
	defer stop()

	for data := range c.requests {
		if !c.handle(ctx, c.newReservation(ctx, data)) {
			cancel()
			break
		}
	}
	close(c.responses)
	if c.server.draining.Err() == nil { // the end of the broker should not count as a delivery
		c.shareSessions.close()
	}

	for data := range c.requests { // a request that was read ahead is dropped
		c.inFlightBytes.Release(c.inFlightWeight(len(data)))
	}
	goroutines.Wait()
}

// inFlightWeight returns how much of inFlightBytes a request takes. One that is larger than the limit takes
// all of it.
func (c *conn) inFlightWeight(requestSize int) int64 {
	return min(int64(requestSize), c.limits.InFlightBytes)
}

// readRequests hands requests to the handler until the connection or ctx ends.
func (c *conn) readRequests(ctx context.Context) {
	reader := newRequestReader(ctx, c)
	for {
		data, err := reader.next()
		if err != nil {
			if errors.Is(err, os.ErrDeadlineExceeded) && ctx.Err() == nil {
				c.server.metrics.Refuse(serving.RefusedReadTimeout)
			}
			c.logReadError(ctx, err)
			return
		}

		c.unanswered.Add(1)
		c.server.metrics.requestBytes.Add(float64(len(data) + 4)) // with its size in front
		select {
		case c.requests <- data:
		case <-ctx.Done():
			return
		}
	}
}

// logReadError logs why reading ended, unless the client or the server just closed the connection.
func (c *conn) logReadError(ctx context.Context, err error) {
	isClosed := errors.Is(err, io.EOF) || errors.Is(err, net.ErrClosed) || errors.Is(err, io.ErrClosedPipe)
	if isClosed || ctx.Err() != nil {
		return
	}
	c.server.limiters.brokenConns.Log(c.log, slog.LevelInfo, "connection ended", "error", err)
}

// handle serves one request and hands its response to the writer. It returns false if there can be no
// response, so that the connection must end (invariant 2).
//
// The encoded request is only reached through memory, so that it is freed when a handler releases it before a long wait.
// A parameter of its own would keep it alive for as long as its length is used.
func (c *conn) handle(ctx context.Context, memory *reservation) bool {
	startedAt := time.Now()
	size := len(memory.data)

	header, response, ok := c.respond(ctx, startedAt, memory)
	if !ok {
		memory.release()
		c.inFlightBytes.Release(c.inFlightWeight(size))
		return false
	}

	memory.releaseData()
	c.responses <- pendingResponse{
		response:      response,
		key:           header.key,
		correlationID: header.correlationID,
		startedAt:     startedAt,
		requestSize:   size,
		memory:        memory,
	}
	if response.endsConnection != nil {
		c.logReadError(ctx, response.endsConnection)
	}
	return response.endsConnection == nil
}

// respond decodes a request and calls its handler. If there can be no response, it logs why and returns false.
func (c *conn) respond(ctx context.Context, startedAt time.Time, memory *reservation) (requestHeader, response, bool) {
	size := len(memory.data)
	decoded, err := decodeRequest(memory.data, memory.growRequest)
	header := decoded.requestHeader
	if err != nil {
		if ctx.Err() == nil {
			c.server.metrics.Refuse(serving.RefusedUndecodable)
			c.server.limiters.undecodable.Log(c.log, slog.LevelWarn, "ending a connection",
				"client", header.clientID, "error", err)
		}
		return header, response{}, false
	}
	if decoded.isTooNew {
		return header, response{body: unsupportedApiVersions()}, true
	}

	c.setClientID(header.clientID)
	limits, ok := c.awaitQuotas(ctx, header.key)
	if !ok {
		return header, response{}, false
	}
	if len(limits) > 0 {
		startedAt = time.Now()
	}
	if isFetch(header.key) {
		select {
		case c.fetches <- struct{}{}:
		case <-ctx.Done():
			return header, response{}, false
		}
	}

	r := &request{
		ctx:           ctx,
		conn:          c,
		api:           decoded.api,
		session:       c.session,
		body:          decoded.body,
		correlationID: header.correlationID,
		startedAt:     startedAt,
		canSendFiles:  c.canSendFiles(),
		memory:        memory,
	}
	answer := func() (response, error) {
		resp, err := c.callHandler(r)
		if err == nil && len(limits) > 0 {
			c.chargeQuotas(limits, r, size, &resp)
		}
		return resp, err
	}

	var resp response
	if needsTurn(header.key) {
		resp, err = r.answerInTurn(answer)
	} else {
		resp, err = answer()
	}
	if err != nil {
		if ctx.Err() == nil {
			c.server.limiters.failed.Log(c.log, slog.LevelError, "ending a connection",
				"client", header.clientID, "request", header.key.Name(), "version", header.version, "error", err)
		}
		return header, response{}, false
	}
	return header, resp, true
}

// setClientID changes the session's client id. Requests in flight keep the session that they came with.
func (c *conn) setClientID(id string) {
	if c.session.clientID != id {
		session := *c.session
		session.clientID = id
		c.session, c.quotas = &session, nil
	}
}

// canSendFiles reports whether ranges of files can be sent over the connection without copying them into memory.
func (c *conn) canSendFiles() bool {
	_, isSocket := c.netConn.(*net.TCPConn)
	return isSocket
}

// callHandler calls the handler of a request. If the handler panics, which is a bug, only this connection ends, and the
// broker goes on.
func (c *conn) callHandler(r *request) (resp response, err error) {
	defer func() {
		if p := recover(); p != nil {
			c.server.panics.Add(1)
			err = fmt.Errorf("the handler panicked: %v\n%s", p, debug.Stack())
		}
	}()
	resp = r.api.handle(c.server, r)
	return resp, r.failure
}

// writeResponses sends responses in the order of their requests (invariant 1). When sending has failed, it
// calls onBroken, and still completes and releases the remaining ones.
func (c *conn) writeResponses(onBroken func()) {
	isBroken := false
	for r := range c.responses {
		if r.complete != nil {
			r.complete()
		}

		if r.mustDisconnect != nil && r.mustDisconnect() {
			c.server.limiters.brokenConns.Log(c.log, slog.LevelInfo,
				"ending a connection: a produce with acks=0 was refused")
			isBroken = true
			c.netConn.Close()
		}
		if hasResponse := r.body != nil || r.encoded != nil; hasResponse && !isBroken {
			if err := c.send(&r); err != nil {
				if errors.Is(err, os.ErrDeadlineExceeded) {
					c.server.metrics.Refuse(serving.RefusedWriteTimeout)
				}
				isBroken = true
				c.socket.Close()
			}
		}
		if isBroken {
			onBroken() // or the requests that the reader has in its buffer would still be served
		}

		if r.release != nil {
			r.release()
		}
		if isFetch(r.key) {
			<-c.fetches
		}
		c.server.metrics.observeRequest(r.key, time.Since(r.startedAt))
		c.unanswered.Add(-1)
		c.inFlightBytes.Release(c.inFlightWeight(r.requestSize))
		r.memory.release()
	}
}

// maxPooledBuffer is the largest buffer that is kept for the encoding of later responses.
const maxPooledBuffer = 2 << 20

// responseBuffers holds buffers for encoded responses.
var responseBuffers = sync.Pool{New: func() any { b := make([]byte, 0, 4<<10); return &b }}

// send encodes and sends a response.
func (c *conn) send(r *pendingResponse) error {
	if r.encoded != nil {
		return c.sendEncoded(&encodedResponse{buf: r.encoded})
	}

	buf := responseBuffers.Get().(*[]byte)
	encoded, err := encodeResponse((*buf)[:0], r.correlationID, r.body, r.recordBatches)
	if err != nil {
		c.server.limiters.brokenConns.Log(c.log, slog.LevelWarn, "ending a connection", "error", err)
		return err
	}
	defer func() {
		if cap(encoded.buf) <= maxPooledBuffer {
			*buf = encoded.buf[:0]
			responseBuffers.Put(buf)
		}
	}()
	return c.sendEncoded(&encoded)
}

func (c *conn) sendEncoded(encoded *encodedResponse) error {
	c.server.metrics.responseBytes.Add(float64(encoded.size()))

	c.outgoing.begin(time.Now())
	defer c.outgoing.end()
	return encoded.send(c.netConn, c.limits.WriteTimeout, &c.outgoing)
}
