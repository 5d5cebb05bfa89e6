package kafka

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A handler may copy any of the broker's state, and nobody knows how much that is before it has done so. Therefore only
// a few handlers run at a time, each in a turn, and what remains of their work is charged before the turn ends. See
// "What is limited" in doc.go.
const (
	turnsOfUser = 4
	sharedTurns = 16 // of all users together, except super users
	maxTurnWait = 30 * time.Second
)

// errNoRoomYet ends an attempt to answer a request that only reads. The request is handled again when there is memory.
var errNoRoomYet = errors.New("there is no memory for the response yet")

// needsTurn reports whether a kind of request is handled in a turn. Produce and the fetches have limits of their own,
// and a heartbeat or an acknowledgement must never wait.
func needsTurn(key kmsg.Key) bool {
	return key != kmsg.Produce && !isFetch(key) && key != kmsg.Heartbeat && key != kmsg.ShareAcknowledge
}

// isFetch reports whether the response to a kind of request has record batches.
func isFetch(key kmsg.Key) bool { return key == kmsg.Fetch || key == kmsg.ShareFetch }

// isRepeatable reports whether a handler's response can be dropped and made again. Metadata may create topics, but
// finds them the next time.
func (a *servedAPI) isRepeatable() bool {
	switch a.key {
	case kmsg.Metadata, kmsg.OffsetFetch, kmsg.OffsetForLeaderEpoch, kmsg.FindCoordinator, kmsg.ApiVersions,
		kmsg.ShareGroupDescribe:
		return true
	}
	return strings.HasPrefix(a.name, "Describe") || strings.HasPrefix(a.name, "List")
}

// handlerTurns limits how many handlers run at a time. It is safe for concurrent use.
type handlerTurns struct {
	byUser userTurns
	shared chan struct{}
}

func newHandlerTurns() *handlerTurns {
	return &handlerTurns{byUser: userTurns{size: turnsOfUser}, shared: make(chan struct{}, sharedTurns)}
}

// turn is the right to run a handler. The zero value is none.
type turn struct {
	ofUser chan struct{}
	shared chan struct{} // nil for a super user
}

// take waits for a turn. The user's own turn comes first, so that only a few requests of each user wait for a
// shared one.
func (h *handlerTurns) take(ctx context.Context, s *session) (turn, error) {
	t := turn{ofUser: h.byUser.of(s.User)}
	if err := awaitPlace(ctx, t.ofUser); err != nil {
		return turn{}, err
	}
	if s.IsSuper() {
		return t, nil
	}

	if err := awaitPlace(ctx, h.shared); err != nil {
		t.end()
		return turn{}, err
	}
	t.shared = h.shared
	return t, nil
}

// awaitPlace waits until it can add an element to places.
func awaitPlace(ctx context.Context, places chan<- struct{}) error {
	select {
	case places <- struct{}{}:
		return nil
	default:
	}

	timeout := time.NewTimer(maxTurnWait)
	defer timeout.Stop()
	select {
	case places <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-timeout.C:
		return fmt.Errorf("waited %s for other requests to be served: send fewer at once", maxTurnWait)
	}
}

// end releases the turn. Further calls do nothing. A handler calls it before it waits for the disk or for other
// clients. Afterwards, its response may only grow with its request, or by what it has reserved.
func (t *turn) end() {
	if t.shared != nil {
		<-t.shared
	}
	if t.ofUser != nil {
		<-t.ofUser
	}
	*t = turn{}
}

// takeTurn waits for a turn. If it returns false, there is none, and the handler should return.
func (r *request) takeTurn() bool {
	r.turn, r.failure = r.conn.server.turns.take(r.ctx, r.session)
	return r.failure == nil
}

// answerInTurn calls answer in a turn, and returns its response encoded and charged. If the request only reads and its
// response finds no memory, the response is dropped. The request then waits for the memory without a turn and without
// a copy of anything, and is answered again.
func (r *request) answerInTurn(answer func() (response, error)) (response, error) {
	var prepaid int64
	for {
		resp, err := r.tryInTurn(answer)
		if !errors.Is(err, errNoRoomYet) {
			return resp, err
		}

		// A handler that reserves bit by bit has not told all that it needs. Doubling keeps the attempts few.
		prepaid = max(r.neededBytes, min(2*prepaid, r.conn.maxResponseMemory()))
		r.memory.shrinkResponse(0)
		if err := r.memory.growResponse(prepaid); err != nil {
			return response{}, err
		}
	}
}

func (r *request) tryInTurn(answer func() (response, error)) (response, error) {
	if !r.takeTurn() {
		return response{}, r.failure
	}
	defer r.turn.end()

	r.startedAt, r.neededBytes = time.Now(), 0
	resp, err := answer()
	if err != nil {
		return response{}, err
	}
	if resp.body == nil || resp.complete != nil {
		return resp, nil // all that is missing are error codes, for which the request has reserved memory
	}

	if resp.encoded, err = appendResponse(nil, r.correlationID, resp.body); err != nil {
		return response{}, err
	}
	resp.body = nil

	size := int64(cap(resp.encoded))
	if size <= r.memory.requestBytes { // the memory of a request includes that of an ordinary response
		size = 0
	}

	r.neededBytes = 0 // the real size replaces the estimates
	if !r.reserveResponse(size) {
		return response{}, r.failure
	}
	r.memory.shrinkResponse(size)
	return resp, nil
}
