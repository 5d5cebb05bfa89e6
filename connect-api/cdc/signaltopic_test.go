package cdc

import (
	"context"
	"iter"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// threeSignalsHost has a signal topic with three records.
type threeSignalsHost struct {
	connectapi.SourceContext
	isReading atomic.Bool
}

func (h *threeSignalsHost) ReadTopic(ctx context.Context, _ string, _ bool) iter.Seq2[connectapi.Record, error] {
	return func(yield func(connectapi.Record, error) bool) {
		h.isReading.Store(true)
		defer h.isReading.Store(false)

		for offset := range int64(3) {
			if !yield(connectapi.Record{Offset: offset, Time: time.UnixMilli(1)}, nil) {
				return
			}
		}
		<-ctx.Done()
	}
}

func TestSignalsThatWaitForTheTaskHoldNoCredit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		host, signals := &threeSignalsHost{}, make(chan topicSignal)
		go new(Settings).followSignals(t.Context(), host, signals)

		for want := range int64(3) {
			time.Sleep(time.Minute) // on the clock of synctest

			if host.isReading.Load() {
				t.Error("the topic is still being read")
			}
			if got := (<-signals).mark.Offset; got != want {
				t.Errorf("got the signal at offset %d, want %d", got, want)
			}
		}
	})
}
