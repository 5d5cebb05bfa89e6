package sink

import (
	"fmt"
	"slices"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/brokerinfo/topicwatch"
	"github.com/penstockio/penstock/internal/wait"
)

// fakeWatcher has topics that all end at the offset 5.
type fakeWatcher struct {
	topicwatch.Watcher
	callbacks map[string]func()
	ended     []string
}

func (w *fakeWatcher) EndFetch(clientID string) { w.ended = append(w.ended, clientID) }

func (w *fakeWatcher) AfterChange(topic string, end int64, f func()) func() {
	if end != 5 {
		return nil
	}
	w.callbacks[topic] = f
	return func() { delete(w.callbacks, topic) }
}

func TestQuietTopicsAreIdleUntilTheyChangeOrAreReadAgain(t *testing.T) {
	client, err := newTestClients(t, nil).Raw("reader")
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	watcher := &fakeWatcher{callbacks: map[string]func(){}}
	task := &Task{client: client, watcher: watcher}
	task.partitions.states = map[connectapi.TopicPartition]*partitionState{}
	task.idle.hasWoken, task.idle.cancels = wait.NewSignal(), map[string]func(){}

	offsets := connectapi.Offsets{{Topic: "behind"}: 4, {Topic: "busy"}: 4}
	for i := range minPacedPartitions {
		offsets[connectapi.TopicPartition{Topic: fmt.Sprint("t", i)}] = 5
	}
	task.partitions.start(offsets)
	expectFetched := func(want ...string) {
		t.Helper()
		paused := client.PauseFetchTopics()
		isPaused := func(topic string) bool { return slices.Contains(paused, topic) }
		if len(paused) != len(offsets)-len(want) || slices.ContainsFunc(want, isPaused) || task.fetchedPartitions() != len(want) {
			t.Errorf("%d of %d topics are paused, want all but %v", len(paused), len(offsets), want)
		}
	}

	task.pauseQuietTopics()
	task.partitions.noteSent(connectapi.Offsets{{Topic: "busy"}: 5}, nil)
	task.pauseQuietTopics()
	expectFetched("behind", "busy")

	watcher.callbacks["t1"]()
	task.startReading(connectapi.Offsets{{Topic: "t2"}: 0})
	task.resumeWokenTopics()
	expectFetched("behind", "busy", "t1", "t2")
	if !slices.Equal(watcher.ended, []string{"reader"}) || watcher.callbacks["t2"] != nil {
		t.Errorf("the fetches of %q were ended, and %d topics are watched", watcher.ended, len(watcher.callbacks))
	}
}
