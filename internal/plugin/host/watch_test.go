package host

import (
	"io"
	"testing"
	"testing/synctest"

	"github.com/penstockio/penstock/internal/plugin/connectpb"
)

// watchStream receives one message for each element of a channel, and ends when that is closed.
type watchStream struct {
	connectpb.Connector_WatchClient
	changes chan struct{}
}

func (s watchStream) Recv() (*connectpb.Changed, error) {
	if _, ok := <-s.changes; !ok {
		return nil, io.EOF
	}
	return &connectpb.Changed{}, nil
}

func TestLastChangeBeforeTheEndOfAWatchIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stream := watchStream{changes: make(chan struct{})}
		go func() {
			stream.changes <- struct{}{}
			synctest.Wait() // until it was reported
			stream.changes <- struct{}{}
			close(stream.changes)
		}()

		calls := 0
		err := receiveChanges(stream, func() { calls++ })

		if calls != 2 || err != io.EOF {
			t.Errorf("got %d calls and %v, want 2 and EOF", calls, err)
		}
	})
}
