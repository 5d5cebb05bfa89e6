package herder

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kmsg"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/test/kafkatest"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/worker/topics"
)

var discardLog = slog.New(slog.DiscardHandler)

func openStatuses(ctx context.Context, t *testing.T, clients *kafka.Clients) *topics.Statuses {
	t.Helper()
	topic := kafka.TopicSpec{Name: "statuses", Partitions: 1, Replication: 1}
	statuses, err := topics.OpenStatuses(ctx, clients, topic, discardLog)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(statuses.Close)
	return statuses
}

// startStatusWriter starts a writer that is a member of its group. The function that it returns closes the
// writer and waits until it has ended.
func startStatusWriter(
	store *topics.Statuses, log *slog.Logger, writeTimeout time.Duration,
) (w *statusWriter, stop func()) {
	w = newStatusWriter(store, "here", func() error { return nil }, log)
	w.writeTimeout = writeTimeout
	w.joined(1)
	done := make(chan struct{})
	go func() {
		defer close(done)
		w.run()
	}()
	return w, func() {
		w.close()
		<-done
	}
}

// TestAStoppingWorkerDoesNotWaitForABrokerThatIsAway: it gives up the states that it can't write, and says so once.
func TestAStoppingWorkerDoesNotWaitForABrokerThatIsAway(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cluster, clients := kafkatest.NewCluster(t)
	store := openStatuses(ctx, t, clients)
	var logged bytes.Buffer // may be read when the writer has ended
	w, stop := startStatusWriter(store, slog.New(slog.NewTextHandler(&logged, nil)), statusWriteTimeout)
	putRunning := func(tasks int) {
		for task := range tasks {
			w.put(runtime.Status{Connector: "c", Task: task, State: runtime.Running})
		}
	}

	putRunning(3)
	for len(store.Tasks("c")) < 3 || w.hasWritesOf(map[string]bool{"c": true}) {
		if ctx.Err() != nil {
			t.Fatalf("%d of 3 states were written", len(store.Tasks("c")))
		}
		time.Sleep(time.Millisecond)
	}

	cluster.Close()
	const tasks = 20 // the writer must not wait for each of them
	putRunning(tasks)
	began := time.Now()
	stop()

	if took := time.Since(began); took > tasks*lastWriteTimeout/2 {
		t.Errorf("the writer ended %v after it was closed", took)
	}
	lines := strings.Split(strings.TrimSpace(logged.String()), "\n")
	if len(lines) != 1 || !strings.Contains(lines[0], "states=20") || !strings.Contains(lines[0], "topic statuses") {
		t.Errorf("it logged:\n%s", &logged)
	}
}

// TestStatesAreWrittenWhenTheBrokerIsBack: a state that could not be written is tried again, unless a newer
// one has replaced it.
func TestStatesAreWrittenWhenTheBrokerIsBack(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cluster, clients := kafkatest.NewCluster(t)
	store := openStatuses(ctx, t, clients)
	var isAway atomic.Bool
	isAway.Store(true)
	cluster.ControlKey(int16(kmsg.Produce), func(kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		return nil, errors.New("away"), isAway.Load()
	})

	failures := make(chan struct{}, 100)
	log := slog.New(slog.NewTextHandler(writerFunc(func(line []byte) {
		if bytes.Contains(line, []byte("trying again")) {
			failures <- struct{}{}
		}
	}), nil))
	w, stop := startStatusWriter(store, log, 100*time.Millisecond)
	defer stop()

	w.put(runtime.Status{Connector: "c", Task: 0, State: runtime.Running})
	w.put(runtime.Status{Connector: "c", Task: 1, State: runtime.Failed, Trace: "kept"})
	for range 2 {
		select {
		case <-failures:
		case <-ctx.Done():
			t.Fatal("no write failed")
		}
	}
	w.put(runtime.Status{Connector: "c", Task: 0, State: runtime.Failed, Trace: "newer"})
	isAway.Store(false)

	hasTrace := func(status topics.TaskStatus, trace string) bool {
		return status.State == "FAILED" && *status.Trace == trace
	}
	for {
		got := store.Tasks("c")
		if len(got) == 2 && hasTrace(got[0], "newer") && hasTrace(got[1], "kept") {
			return
		}
		if ctx.Err() != nil {
			t.Fatalf("the states are %+v", got)
		}
		time.Sleep(time.Millisecond)
	}
}

type writerFunc func([]byte)

func (f writerFunc) Write(b []byte) (int, error) {
	f(b)
	return len(b), nil
}

func TestLongTextsKeepTheirBeginAndTheirEnd(t *testing.T) {
	if short := "why"; shortenForStatus(short) != short {
		t.Errorf("a short text became %q", shortenForStatus(short))
	}

	got := shortenForStatus("begin " + strings.Repeat("é", 1<<20) + " end")

	if len(got) > maxTextLength+100 || !utf8.ValidString(got) {
		t.Errorf("%d bytes are left, valid: %v", len(got), utf8.ValidString(got))
	}
	hasBothEnds := strings.HasPrefix(got, "begin é") && strings.HasSuffix(got, "é end")
	if !hasBothEnds || !strings.Contains(got, "bytes are left out") {
		t.Errorf("it begins with %q and ends with %q", got[:20], got[len(got)-20:])
	}
}

func TestThousandsOfActiveTopicsTakeFewWritesAndCrowdOutNoCondition(t *testing.T) {
	const maxRequests = maxQueuedWrites / 10
	cluster, clients := kafkatest.NewCluster(t)
	store := openStatuses(t.Context(), t, clients)
	var requests atomic.Int64
	cluster.ControlKey(int16(kmsg.Produce), func(kmsg.Request) (kmsg.Response, error, bool) {
		requests.Add(1)
		return nil, nil, false
	})

	w := newStatusWriter(store, "here", func() error { return nil }, discardLog)
	w.joined(1)
	for i := range maxQueuedWrites {
		w.putActiveTopic("c", 0, topics.ActiveTopic{Name: fmt.Sprint("t", i)})
	}
	w.resolve("c", connectapi.Resolution{})
	if last := w.queue[len(w.queue)-1]; last.kind != resolveConditions {
		t.Error("the resolution of a condition was dropped")
	}

	for write, status, ok := w.next(); ok; write, status, ok = w.next() {
		if err := w.write(write, status); err != nil {
			t.Fatal(err)
		}
	}
	if stored := len(store.ActiveTopics("c")); stored != maxQueuedWrites || requests.Load() > maxRequests {
		t.Errorf("%d of %d topics were stored in %d requests", stored, maxQueuedWrites, requests.Load())
	}
}
