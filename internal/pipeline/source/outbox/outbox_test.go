package outbox

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

func TestAStopTakesTheRecordsOfAHeldOutbox(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := New(Options{
			Checkpoint: func() Checkpoint { return Checkpoint{Offset: `{"n":3}`} },
			Err:        func() error { return nil },
			HeadersOf:  func(*connectapi.Route) []Header { return nil },
		})
		reading, stop := context.WithCancel(t.Context())
		batch, read := connectapi.NewBatch(connectapi.NewCatalog()), make(chan error)
		go func() { read <- o.Read(reading, batch) }()

		err := o.Hold(t.Context())
		stop()
		synctest.Wait()
		for range 3 {
			o.Add(&connectapi.Route{Topic: "rows"}, nil, make([]byte, bufferBytes))
			err = errors.Join(err, o.FlushIfFull(t.Context()))
		}

		if err = errors.Join(err, o.Flush(t.Context()), <-read); err != nil || batch.Len() != 3 || len(batch.Marks()) != 1 {
			t.Errorf("the last batch has %d rows and %d positions: %v", batch.Len(), len(batch.Marks()), err)
		}
	})
}

func TestSteadyChangesShareFlushesAndASingleOneDoesNotWait(t *testing.T) {
	const changes = 1000
	for rowBytes, interval := range map[int]time.Duration{3: trickleInterval, 100: steadyInterval} {
		testSteadyChanges(t, changes, make([]byte, rowBytes), interval)
	}
}

// testSteadyChanges adds a row each millisecond, and expects a flush in each interval after the first burst.
func testSteadyChanges(t *testing.T, changes int, row []byte, interval time.Duration) {
	synctest.Test(t, func(t *testing.T) {
		o := New(Options{Checkpoint: func() Checkpoint { return Checkpoint{} }, Err: func() error { return nil }})
		o.flushed = make(chan *Buffer, changes+1)
		changeAfter := func(pause time.Duration) {
			time.Sleep(pause)
			o.Add(nil, nil, row)
			o.CommittedAt = time.Now()
			if wait, err := o.FlushIfDue(t.Context(), time.Second); err != nil || o.Size() > 0 && wait > trickleInterval {
				t.Fatalf("a change may wait for %v: %v", wait, err)
			}
		}

		for range changes {
			changeAfter(time.Millisecond)
		}
		flushes := len(o.flushed)
		changeAfter(time.Second)

		least, most := int(time.Second/interval), int((time.Second+steadyBurst)/interval)+1
		if flushes < least || flushes > most || o.Size() > 0 {
			t.Errorf("a second of rows of %d bytes takes %d flushes, and %d bytes of a later one wait", len(row), flushes, o.Size())
		}
	})
}
