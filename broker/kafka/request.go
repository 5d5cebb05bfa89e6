package kafka

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// request is a decoded request, as a handler gets it.
type request struct {
	ctx          context.Context // ends when the client is gone or the server drains
	conn         *conn
	api          *servedAPI
	session      *session
	body         kmsg.Request
	startedAt    time.Time // when the broker began to handle it; it may have arrived earlier
	canSendFiles bool      // the response may contain ranges of files
	memory       *reservation
	failure      error // set if there can be no response: the connection ends

	changedPartitions int // how many the handler has created or deleted, for the quota
}

// response is what a handler returns.
type response struct {
	body kmsg.Response // nil: nothing is answered, as for a Produce with acks=0

	// recordBatches are record batches of a Fetch that are not in the body, in the order of its partitions.
	recordBatches []partitionBatches

	// complete, if it is set, waits for what the handler has begun, and completes the body. The writer calls
	// it once, after it has sent all earlier responses.
	complete func()

	// mustDisconnect, if it is set, is called after complete. If it returns true, the connection ends.
	mustDisconnect func() bool

	// endsConnection, if it is set, is why the connection ends after this response was sent.
	endsConnection error

	// release, if it is set, frees the memory of recordBatches after the response was sent.
	release func()
}

// reserveResponse reserves memory for a response that can be much larger than its request, and waits until there is
// some. Handlers call it before they make the response. If it returns false, there is no memory. Then the response is
// not sent and the connection ends, so the handler should return. Further calls return false, too.
func (r *request) reserveResponse(bytes int64) bool {
	if bytes > 0 && r.failure == nil {
		r.failure = r.memory.growResponse(bytes)
	}
	return r.failure == nil
}

// releaseMemory releases the memory of the request. Handlers call it when they have copied what they need,
// and are going to wait for other clients. They must keep no pointer into the body, which is nil afterwards.
func (r *request) releaseMemory() {
	r.body = nil
	r.memory.releaseRequest()
}

// onMemoryShortage registers a function that is called when other connections wait for memory and this one holds some.
// A Fetch uses it to stop waiting for records. end removes the function again.
func (r *request) onMemoryShortage(stop context.CancelFunc) (end func()) {
	waiting := &r.conn.waitingFetch
	waiting.Store(&stop)
	return func() { waiting.Store(nil) }
}
