package kafka

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// request is a decoded request, as a handler gets it.
type request struct {
	ctx           context.Context // ends when the client is gone or the server drains
	conn          *conn
	api           *servedAPI
	session       *session
	body          kmsg.Request
	correlationID int32
	startedAt     time.Time // when the broker began to handle it; it may have arrived earlier
	canSendFiles  bool      // the response may contain ranges of files
	memory        *reservation
	neededBytes   int64 // the sum of what reserveResponse was asked for
	turn          turn
	failure       error // set if there can be no response: the connection ends

	changedPartitions int // how many the handler has created or deleted, for the quota
	explainedErrors   int // see explain
}

// graceTime is how long a handler goes on although its client is gone. A producer with acks=0 may leave as soon as it has
// sent its records.
const graceTime = 2 * time.Second

// checkIsWanted returns an error if the rest of a long request should be left undone.
func (r *request) checkIsWanted() error {
	if r.ctx.Err() == nil || time.Since(r.startedAt) < graceTime {
		return nil
	}
	return errAbandoned
}

var errAbandoned = fmt.Errorf("the connection ends, and the request has taken more than %s: %w", graceTime, kerr.RequestTimedOut)

// response is what a handler returns.
type response struct {
	body kmsg.Response // nil: nothing is answered, as for a Produce with acks=0

	// encoded, if it is set, is the whole response with its size and header. It replaces body; handlers don't set it.
	encoded []byte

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

// reserveResponse reserves memory for a response that can be much larger than its request. Handlers call it before they
// make the response, so that they don't make it in vain. If it returns false, there is no memory. Then the response is
// not sent, so the handler should return. Further calls return false, too.
//
// It never waits in a turn. A request that only reads is handled again later, and any other one ends its turn and
// waits.
func (r *request) reserveResponse(bytes int64) bool {
	if r.failure != nil {
		return false
	}

	r.neededBytes += bytes
	missing := r.neededBytes - r.memory.responseBytes
	switch {
	case missing <= 0 || r.memory.tryGrowResponse(missing):
	case r.api.isRepeatable():
		r.failure = errNoRoomYet
	default:
		r.turn.end()
		r.failure = r.memory.growResponse(missing)
	}
	return r.failure == nil
}

// releaseMemory releases the memory of the request, and ends its turn. Handlers call it when they have copied what they
// need, and are going to wait for other clients. They must keep no pointer into the body, which is nil afterwards.
func (r *request) releaseMemory() {
	r.turn.end()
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
