package source

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/kafkatest"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// newLoopWithTimeout returns the loop of a task whose producer has a transaction.timeout.ms.
func newLoopWithTimeout(t *testing.T, timeoutMillis string) *exactlyOnceLoop {
	t.Helper()
	_, clients := kafkatest.NewCluster(t)
	producer, err := clients.TransactionalProducer("test", map[string]string{"transaction.timeout.ms": timeoutMillis}, "test")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(producer.Close)

	task := &Task{cfg: Config{TransactionalProducer: producer}}
	task.failed, task.fail = context.WithCancelCause(t.Context())
	return &exactlyOnceLoop{Task: task}
}

func TestRefusalIsBlamedOnAnotherWorkerOnlyBeforeTheTimeout(t *testing.T) {
	for timeoutMillis, wantsFenced := range map[string]bool{"1": false, "600000": true} {
		l := newLoopWithTimeout(t, timeoutMillis)
		if err := l.begin(); err != nil {
			t.Fatal(err)
		}
		testenv.Eventually(t, time.Minute, "a millisecond is over", func() bool { return time.Since(l.begunAt) > time.Millisecond })

		l.handleProduced(t.Context(), &kgo.Record{Topic: "t"}, kerr.InvalidProducerEpoch)

		err := context.Cause(l.failed)
		namesTimeout := strings.Contains(err.Error(), "producer.override.transaction.timeout.ms")
		if errors.As(err, new(*FencedError)) != wantsFenced || namesTimeout == wantsFenced {
			t.Errorf("with a timeout of %s ms: %v", timeoutMillis, err)
		}
	}
}

func TestRecordsWaitForASourceOffsetBeyondTheInterval(t *testing.T) {
	for _, c := range []struct {
		boundary      Boundary
		timeoutMillis string
		want          time.Duration
	}{
		{BoundaryPoll, "60000", 30 * time.Second},
		{BoundaryConnector, "600000", 5 * time.Minute},
		{BoundaryInterval, "130000", 100 * time.Second},
	} {
		l := newLoopWithTimeout(t, c.timeoutMillis)
		l.boundary, l.interval = c.boundary, 70*time.Second

		if got := l.maxUncoveredTime(); got != c.want {
			t.Errorf("%s with a timeout of %s ms: they wait for %v, want %v", c.boundary, c.timeoutMillis, got, c.want)
		}
	}
}
