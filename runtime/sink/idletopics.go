package sink

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/wait"
)

// A fetch costs time for each topic in it, and most of a pipeline's thousands of tables rarely change. Kafka's fetch sessions
// would not help, since the client still goes through all its partitions for each request. So a task with many topics on
// the bundled broker stops fetching those that it has read to their ends. They are idle until the broker reports a change.

// idleTime is how long a topic has to be quiet before it is idle.
const idleTime = 2 * time.Second

// idleTopics are the topics that a task does not fetch.
type idleTopics struct {
	count atomic.Int64

	mu       sync.Mutex
	woken    []string
	hasWoken wait.Signal // nil while no topic can be idle

	// These belong to pauseIdleTopics.
	cancels   map[string]func() // of the broker's callbacks, by topic
	positions map[string]int64  // of the other topics, at the last interval
}

// wake has a topic fetched again if it is idle. It does not block.
func (r *idleTopics) wake(topic string) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if r.hasWoken != nil {
		r.woken = append(r.woken, topic)
		r.hasWoken.Set()
	}
}

func (r *idleTopics) takeWoken() (topics []string) {
	r.mu.Lock()
	defer r.mu.Unlock()

	topics, r.woken = r.woken, nil
	return topics
}

// startReading notes where reading begins in partitions that were assigned, or where it goes on after a seek.
func (t *Task) startReading(offsets connectapi.Offsets) {
	t.partitions.start(offsets)
	for tp := range offsets {
		t.idle.wake(tp.Topic)
	}
}

// fetchedPartitions returns about how many partitions a fetch names.
func (t *Task) fetchedPartitions() int { return t.partitions.count() - int(t.idle.count.Load()) }

// pauseIdleTopics pauses and resumes the fetching of topics until ctx ends.
func (t *Task) pauseIdleTopics(ctx context.Context) {
	const pauseFactor, maxWakePause = 20, 100 * time.Millisecond
	if t.watcher == nil {
		return
	}

	r := &t.idle
	r.mu.Lock()
	r.hasWoken, r.cancels = wait.NewSignal(), map[string]func(){}
	r.mu.Unlock()

	tick := time.NewTicker(idleTime)
	defer tick.Stop()
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-tick.C:
			if t.pauseQuietTopics() > 0 {
				t.cfg.Log.Debug("quiet topics are no longer fetched", "idle", r.count.Load())
			}
		case <-r.hasWoken:
			began := time.Now()
			t.resumeWokenTopics()
			wait.Sleep(ctx, min(pauseFactor*time.Since(began), maxWakePause)) // the client copies its list of paused topics
		}
	}

	for _, cancel := range r.cancels {
		cancel()
	}
}

// pauseQuietTopics pauses the topics that are read to their ends, and have had no record since the last call.
// It returns their number.
func (t *Task) pauseQuietTopics() int {
	if t.partitions.count() < minPacedPartitions {
		return 0
	}

	r := &t.idle
	before := r.positions
	r.positions = t.partitions.positions(func(topic string) bool { return r.cancels[topic] == nil })

	var quiet []string
	for topic, position := range r.positions {
		if earlier, isKnown := before[topic]; !isKnown || earlier != position {
			continue
		}
		if cancel := t.watcher.AfterChange(topic, position, func() { r.wake(topic) }); cancel != nil {
			r.cancels[topic], quiet = cancel, append(quiet, topic)
		}
	}

	if len(quiet) > 0 {
		t.client.PauseFetchTopics(quiet...)
		r.count.Add(int64(len(quiet)))
	}
	return len(quiet)
}

func (t *Task) resumeWokenTopics() {
	r := &t.idle
	var resumed []string
	for _, topic := range r.takeWoken() {
		if cancel := r.cancels[topic]; cancel != nil {
			cancel()
			delete(r.cancels, topic)
			resumed = append(resumed, topic)
		}
	}
	if len(resumed) == 0 {
		return
	}

	t.client.ResumeFetchTopics(resumed...)
	r.count.Add(-int64(len(resumed)))

	clientID, _ := t.client.OptValue(kgo.ClientID).(string)
	t.watcher.EndFetch(clientID) // the fetch that waits there lacks these topics
}
