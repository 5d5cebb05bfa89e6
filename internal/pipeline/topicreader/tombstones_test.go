package topicreader

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// newCompactedWorld returns a world whose topic keeps tombstones for an hour, and whose messages are two hours old.
func newCompactedWorld(t *testing.T) *world {
	w := newWorld(t, 1, `[{"match":"*","key":["_key"]}]`)
	settings := []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("compact")}, {Name: "delete.retention.ms", Value: new("3600000")}}
	_, err := w.adm.AlterTopicConfigs(t.Context(), settings, orders)
	must(t, err)
	w.sent = time.Now().Add(-2 * time.Hour)
	w.put(0, "first", `{"n":0}`) // it stays, and so does the start of the topic
	return w
}

// readLongAgo takes the first rows, as a pipeline does that was created two hours ago.
func (w *world) readLongAgo() {
	w.put(0, "a", `{"n":1}`)
	w.expect("n:0", "n:1")
	w.streams[0].Generation -= (2 * time.Hour).Microseconds()
}

// compactUnread writes messages that leave two holes, one of them that of the tombstone of the key a.
func (w *world) compactUnread() {
	w.put(0, "a", "")
	w.put(0, "b", `{"n":2}`)
	w.put(0, "c", `{"n":9}`, `{"n":3}`)
	w.put(0, "d", `{"n":4}`)
	w.cluster.Compact()
}

func (w *world) expectInvalidations(want int) {
	w.t.Helper()
	w.catchUp()

	count := 0
	for _, stored := range w.read(w.streams[0].topic) {
		r, err := streamformat.Decode(stored.Value, nil)
		if must(w.t, err); r.Kind == streamformat.Invalid {
			count++
		}
	}
	if count != want {
		w.t.Fatalf("the targets were told %d times that they lack changes, want %d", count, want)
	}
}

// stopWhile closes the task, so that it fetches nothing while the topic changes, and then opens the next one.
func (w *world) stopWhile(change func()) {
	w.streams[0].isDirty = true
	w.catchUp()
	w.Close()
	w.Task = nil
	change()
	w.restart()
}

func TestATableIsResyncedIfCompactionMayHaveRemovedAnUnreadTombstone(t *testing.T) {
	w := newCompactedWorld(t)
	w.readLongAgo()

	w.stopWhile(w.compactUnread)

	w.expectInvalidations(1)
	w.catchUp(streamformat.Signal{Action: streamformat.ActionLoad, Targets: []string{"a"}}) // as the target asks for
	w.expect("n:0", "n:2", "n:3", "n:4")
}

func TestRecentHolesOfACompactedTopicAreNoGap(t *testing.T) {
	w := newCompactedWorld(t)
	w.readLongAgo()
	w.sent = time.Time{}

	w.stopWhile(w.compactUnread)

	w.expectInvalidations(0)
	w.expect("n:0", "n:2", "n:3", "n:4")
}

func TestTheHolesOfAFirstReadAreNoGap(t *testing.T) {
	w := newCompactedWorld(t)
	w.put(0, "a", `{"n":1}`)

	w.compactUnread()

	w.expectInvalidations(0)
	w.expect("n:0", "n:2", "n:3", "n:4")
}

func TestOneResyncAnswersForAllHolesOfATopicThatKeepsNoTombstones(t *testing.T) {
	w := newCompactedWorld(t)
	_, err := w.adm.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "delete.retention.ms", Value: new("0")}}, orders)
	must(t, err)
	w.readLongAgo()

	w.stopWhile(w.compactUnread)

	w.expectInvalidations(1)
}
