package outbox

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestSteadyChangesShareFlushesAndASingleOneDoesNotWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const changes = 1000
		o := New(Options{Checkpoint: func() Checkpoint { return Checkpoint{} }, Err: func() error { return nil }})
		o.flushed = make(chan *Buffer, changes+1)
		changeAfter := func(pause time.Duration) {
			time.Sleep(pause)
			o.Add(nil, nil, []byte("row"))
			o.CommittedAt = time.Now()
			if wait, err := o.FlushIfDue(t.Context(), time.Second); err != nil || o.Size() > 0 && wait > steadyInterval {
				t.Fatalf("a change may wait for %v: %v", wait, err)
			}
		}

		for range changes {
			changeAfter(time.Millisecond)
		}
		flushes := len(o.flushed)
		changeAfter(time.Second)

		if flushes < 20 || flushes > 35 || o.Size() > 0 {
			t.Errorf("a second of changes takes %d flushes, and %d bytes of a later one wait", flushes, o.Size())
		}
	})
}
