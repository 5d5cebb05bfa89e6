package topics

import (
	"slices"
	"testing"
	"time"
)

func TestEventsAreInTheOrderOfTheirTimes(t *testing.T) {
	s := &Statuses{events: map[string][]Event{}}

	for task, second := range []int64{2, 3, 1} {
		s.noteEvent("c", task, Status{}, Status{WorkerID: "w"}, time.Unix(second, 0))
	}

	if events := s.Events("c"); !slices.IsSortedFunc(events, func(a, b Event) int { return a.At.Compare(b.At) }) {
		t.Errorf("the events are %v", events)
	}
}
