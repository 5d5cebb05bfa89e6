package serve

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/penstockio/penstock/internal/plugin/connectpb"
)

// startReader returns a reader, and the channel from which its stream receives.
func startReader(t *testing.T) (*messageReader, chan *connectpb.Frame) {
	t.Helper()
	received := make(chan *connectpb.Frame)
	task := &taskStream{stream: &fakeStream{received: received}}
	task.ctx, task.cancel = context.WithCancel(t.Context())
	r := &messageReader{}
	r.init(task, func() *connectpb.Frame { return &connectpb.Frame{} })
	return r, received
}

// isAccepted reports whether the worker can send a message soon.
func isAccepted(received chan<- *connectpb.Frame, id uint64) bool {
	select {
	case received <- &connectpb.Frame{IsBatch: true, ID: id}:
		return true
	case <-time.After(10 * busyCheckInterval):
		return false
	}
}

func TestMessagesAreReadWhileTheTaskIsBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, received := startReader(t)
		defer r.close()
		go func() { received <- &connectpb.Frame{IsBatch: true, ID: 1} }()
		if f := r.next(); f.ID != 1 {
			t.Fatalf("the first message is %d", f.ID)
		}

		// The task handles the first message, and does not call next.
		const count = 10
		for id := uint64(2); id <= count; id++ {
			if !isAccepted(received, id) {
				t.Fatalf("message %d was not read", id)
			}
		}

		for id := uint64(2); id <= count; id++ {
			if f := r.next(); f.ID != id {
				t.Errorf("got message %d, want %d", f.ID, id)
			}
		}
		close(received)
		if f := r.next(); f != nil {
			t.Errorf("after the end of the stream: %+v", f)
		}
	})
}
