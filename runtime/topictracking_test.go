package runtime

import (
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// recordingTracker notes the topics that are reported to it.
type recordingTracker struct {
	resets   atomic.Uint64
	reported []string
}

func (*recordingTracker) ActiveTopics(string) []string { return nil }

func (r *recordingTracker) TopicResets() uint64 { return r.resets.Load() }

func (r *recordingTracker) TopicUsed(connector string, task int, topic UsedTopic) {
	r.reported = append(r.reported, fmt.Sprint(connector, task, topic.Name))
}

func TestTopicsAreReportedOnceUntilTheyAreReset(t *testing.T) {
	tracker := &recordingTracker{}
	track := (&supervisor{environment: &environment{cfg: Config{TopicTracker: tracker}}}).trackTopics("c", 1)
	add := func(topic string) { track(topic, [16]byte{}, 0) }

	for range 3 {
		add("a")
		add("b")
		add("b")
	}
	tracker.resets.Add(1)
	add("b")

	if d := cmp.Diff([]string{"c1a", "c1b", "c1b"}, tracker.reported); d != "" {
		t.Error(d)
	}
	if n := testing.AllocsPerRun(100, func() { add("a"); add("b") }); n != 0 {
		t.Errorf("%v allocations for two records", n)
	}
}

func TestTopicsCostNothingWithoutATracker(t *testing.T) {
	track := (&supervisor{environment: &environment{}}).trackTopics("c", 1)

	if n := testing.AllocsPerRun(100, func() { track("a", [16]byte{}, 0) }); n != 0 {
		t.Errorf("%v allocations for a record", n)
	}
}
