package source

import (
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/pipeline/source/outbox"
)

func TestQuietStreamLooksForSignalsOftenOnlyAtFirst(t *testing.T) {
	if got := signalPatience(50 * time.Millisecond); got <= 0 || got > outbox.FlushInterval {
		t.Errorf("just after a signal, the stream waits for %v", got)
	}
	if got := signalPatience(5 * time.Second); got != IdleWait {
		t.Errorf("an idle stream waits for %v, want %v", got, IdleWait)
	}
}
