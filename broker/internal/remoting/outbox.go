package remoting

import (
	"errors"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/penstockio/penstock/broker/internal/buffer"
	"github.com/penstockio/penstock/broker/internal/remoting/wire"
	"github.com/penstockio/penstock/broker/internal/serving"
)

// protocolVersion is the number of RocketMQ 4.9.8. Clients use it to decide which requests they may send.
const protocolVersion = 409

// bodyBuffers hold the messages of a response until they are written.
var bodyBuffers = buffer.NewPool(8 << 20)

// outbox has the frames that wait to be written to a connection. A goroutine writes them while there are any, so nobody
// else ever waits for a client to read. It is safe for concurrent use.
type outbox struct {
	conn    *connection
	memory  budget // of these frames, and of the responses that are being made
	writing stopwatch
	lastID  atomic.Int32 // of the server's own requests

	mu         sync.Mutex
	waiting    frames
	isWriting  bool
	isFinished bool
	writer     sync.WaitGroup
}

// frames are encoded frames in their order.
type frames struct {
	pieces net.Buffers
	pooled [][]byte // the pieces that belong to bodyBuffers
	bytes  int
	charge *budget // counts the bytes, besides the outbox's own budget
}

// put adds a frame. If isPooled is set, its body goes back to bodyBuffers when it is written.
func (o *outbox) put(f *wire.Frame, isPooled bool) {
	f.Version = protocolVersion
	header := f.AppendHeader(make([]byte, 0, 256))
	size := cap(header) + cap(f.Body)

	o.mu.Lock()
	defer o.mu.Unlock()
	if o.isFinished {
		return
	}

	if o.waiting.charge == nil {
		o.waiting.charge = o.conn.pools.Load().responses
	}
	o.count(o.waiting.charge, size)
	o.waiting.bytes += size
	o.waiting.pieces = append(o.waiting.pieces, header)
	if len(f.Body) > 0 {
		o.waiting.pieces = append(o.waiting.pieces, f.Body)
	}
	if isPooled {
		o.waiting.pooled = append(o.waiting.pooled, f.Body)
	}
	if !o.isWriting {
		o.isWriting = true
		o.writer.Go(o.write)
	}
}

// count changes the memory that the connection's responses take, also in a budget that it shares with others.
func (o *outbox) count(shared *budget, bytes int) {
	o.memory.add(o.conn, bytes)
	shared.add(o.conn, bytes)
}

// awaitRoom waits until the connection may cause further responses. Small responses reserve no memory before they are
// made. So a client that is behind with its reading also waits while the responses of all clients take too much.
func (o *outbox) awaitRoom() error {
	c := o.conn
	if err := o.memory.take(c.ctx, c, 0); err != nil || !o.isBehind() {
		return err
	}
	return c.pools.Load().responses.take(c.ctx, c, 0)
}

// isBehind reports whether a write waits for the client.
func (o *outbox) isBehind() bool { return o.writing.hasLasted(evictionInterval) }

// notify sends the client a request without a response. It returns false, and sends nothing, if the client is too far
// behind with its reading.
func (o *outbox) notify(code int, fields wire.Fields, body []byte) bool {
	lacksSharedMemory := o.isBehind() && o.conn.pools.Load().responses.isOverdrawn()
	if lacksSharedMemory || o.memory.inUse() > 2*o.memory.limit {
		return false
	}

	o.put(&wire.Frame{
		Code:     code,
		Opaque:   o.lastID.Add(1),
		Flag:     wire.FlagOneWay,
		Fields:   fields,
		Body:     body,
		IsBinary: o.conn.usesBinary.Load(),
	}, false)
	return true
}

// write writes frames until none is waiting. After an error the socket is closed, so the rest fail at once.
func (o *outbox) write() {
	c := o.conn
	for {
		o.mu.Lock()
		next := o.waiting
		o.waiting, o.isWriting = frames{}, next.bytes > 0
		o.mu.Unlock()
		if next.bytes == 0 {
			return
		}

		o.writing.start()
		err := c.socket.SetWriteDeadline(time.Now().Add(c.server.config.StallTimeout))
		if err == nil {
			_, err = next.pieces.WriteTo(c.stream)
		}
		o.writing.stop()

		if errors.Is(err, os.ErrDeadlineExceeded) {
			c.abort(serving.RefusedWriteTimeout, errors.New("the client does not read its responses"))
		} else if err != nil {
			c.close()
		}
		for _, body := range next.pooled {
			bodyBuffers.Give(body)
		}
		o.count(next.charge, -next.bytes)
	}
}

// finish waits until the waiting frames are written. Later frames are dropped.
func (o *outbox) finish() {
	o.mu.Lock()
	o.isFinished = true
	o.mu.Unlock()
	o.writer.Wait()
}
