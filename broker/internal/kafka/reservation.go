package kafka

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/internal/serving"
)

// See "What is limited" in doc.go for how these belong together.
const (
	// defaultRequestMemory is the size of the budget for requests.
	defaultRequestMemory = 128 << 20

	// minResponseMemory is the least size of the budget for large responses to other requests than Fetch.
	minResponseMemory = 16 << 20

	// connAllowance is what each connection can always use of each of these two budgets.
	connAllowance = 32 << 10

	// maxUnreadBytes limits the responses that wait for one client to read them. A single response may be larger.
	maxUnreadBytes = 1 << 20
)

// responseMemory returns the size of the budget for large responses to other requests than Fetch.
func (c *Config) responseMemory() int64 {
	return max(cmp.Or(c.RequestMemory, defaultRequestMemory)/2, minResponseMemory)
}

// maxResponseMemory returns the limit for the memory of a single response. The budget has room for only one response
// that is larger than half of it. Only the handler may call it.
func (c *conn) maxResponseMemory() int64 {
	if c.session.IsUnrestricted() { // an administrator describes all topics at once
		return 8 * c.server.responseBudget.size
	}
	return 2 * c.server.responseBudget.size
}

// reservation is the memory that one request and its response hold of their connection's shares. It is not safe for
// concurrent use: first the handler uses it, then the writer.
type reservation struct {
	conn *conn
	ctx  context.Context
	data []byte // the encoded request; nil when it is released

	requestBytes  int64 // of conn.requestShare
	responseBytes int64 // of conn.responseShare
}

// newReservation returns the reservation of a request that the reader has reserved memory for.
func (c *conn) newReservation(ctx context.Context, data []byte) *reservation {
	key := kmsg.Key(binary.BigEndian.Uint16(data))
	return &reservation{
		conn:         c,
		ctx:          ctx,
		data:         data,
		requestBytes: estimateRequestMemory(key, len(data)),
	}
}

// growRequest reserves more memory for the request, and waits until there is some.
func (m *reservation) growRequest(n int64) error {
	if err := m.conn.requestShare.reserve(m.ctx, n); err != nil {
		return fmt.Errorf("reading a request: %w", err)
	}
	m.requestBytes += n
	return nil
}

// growResponse reserves more memory for the response. It waits until there is some, and until the client has
// read enough of earlier responses.
func (m *reservation) growResponse(n int64) error {
	total := m.responseBytes + n
	if limit := m.conn.maxResponseMemory(); total > limit {
		return fmt.Errorf("the response would take more than %d MiB: ask for less at once, "+
			"or raise broker.queued.max.request.bytes", limit>>20)
	}

	unread := unreadWeight(total) - unreadWeight(m.responseBytes)
	if err := m.conn.unreadBytes.Acquire(m.ctx, unread); err != nil {
		return err
	}
	if err := m.conn.responseShare.reserve(m.ctx, n); err != nil {
		m.conn.unreadBytes.Release(unread)
		return err
	}

	m.responseBytes = total
	return nil
}

// tryGrowResponse is growResponse without waiting. It reports whether there was memory.
func (m *reservation) tryGrowResponse(n int64) bool {
	total := m.responseBytes + n
	unread := unreadWeight(total) - unreadWeight(m.responseBytes)
	if total > m.conn.maxResponseMemory() || !m.conn.unreadBytes.TryAcquire(unread) {
		return false
	}
	if !m.conn.responseShare.tryReserve(n) {
		m.conn.unreadBytes.Release(unread)
		return false
	}

	m.responseBytes = total
	return true
}

// shrinkResponse releases what the response holds beyond size bytes.
func (m *reservation) shrinkResponse(size int64) {
	if m.responseBytes > size {
		m.conn.responseShare.release(m.responseBytes - size)
		m.conn.unreadBytes.Release(unreadWeight(m.responseBytes) - unreadWeight(size))
		m.responseBytes = size
	}
}

// unreadWeight returns how much of conn.unreadBytes a response takes. One that is larger than the limit takes
// all of it.
func unreadWeight(responseBytes int64) int64 { return min(responseBytes, maxUnreadBytes) }

// releaseData puts the buffer of the encoded request back into its pool. Nothing may refer to its bytes any more.
func (m *reservation) releaseData() {
	if m.data != nil {
		requestBuffers.Give(m.data)
		m.data = nil
	}
}

// releaseRequest releases the memory of the request before it is answered.
func (m *reservation) releaseRequest() {
	m.releaseData()
	m.conn.requestShare.release(m.requestBytes)
	m.requestBytes = 0
}

// release releases everything. The response has been sent, or there will be none.
func (m *reservation) release() {
	m.releaseRequest()
	m.shrinkResponse(0)
}

// makeRoom is called again and again while other connections wait for memory and this one holds some. If the client
// sends or reads too slowly, its connection ends. If a Fetch waits for records, it stops waiting and returns what there
// is.
func (c *conn) makeRoom(now time.Time) {
	if c.incoming.isSlow(now) || c.outgoing.isSlow(now) {
		c.server.limiters.brokenConns.Log(c.log, slog.LevelWarn,
			"ending a connection: it is slow and holds memory that others wait for")
		c.server.metrics.Refuse(serving.RefusedSlowClient)
		c.socket.Close()
		return
	}
	if stopWaiting := c.waitingFetch.Load(); stopWaiting != nil {
		(*stopWaiting)()
	}
}
