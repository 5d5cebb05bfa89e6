package mqtt

import (
	"testing"
	"time"

	"github.com/penstockio/penstock/broker/internal/mqtt/packet"
)

// A crash between two appends would leave a will that is published in its session, and the next start would publish it again.
func TestWillIsAppendedTogetherWithItsRemoval(t *testing.T) {
	h := newHarness(t)

	h.mu.Lock()
	h.publishWill(&packet.Publish{Topic: "w", QoS: 2})
	withWill := h.journal.change(nil)
	select {
	case <-withWill.taken:
		t.Error("the will was appended before its session could be changed")
	case <-time.After(50 * time.Millisecond):
	}
	h.mu.Unlock()

	if <-withWill.done; len(h.records("devices")) != 1 {
		t.Error("the will was not stored")
	}
}
