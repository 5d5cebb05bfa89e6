package topics

import (
	"slices"
	"strings"
	"time"

	"github.com/penstockio/penstock/internal/limits/shorten"
)

// These limit the events of a connector.
const (
	maxEvents      = 30
	maxReasonBytes = 4 << 10
)

// Event is a change in the status of a connector or a task.
type Event struct {
	At       time.Time
	Task     int // negative for the connector itself
	State    string
	WorkerID string
	Reason   string // the first line of the trace, or what a running task waits for
}

// Events returns the recent events of a connector, the oldest first. Compaction removes earlier states from the topic,
// so a worker may know none from before its start.
func (s *Statuses) Events(connector string) []Event {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.events[connector])
}

// LastEventTime returns the time of a connector's last event, or the zero time.
func (s *Statuses) LastEventTime(connector string) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	if events := s.events[connector]; len(events) > 0 {
		return events[len(events)-1].At
	}
	return time.Time{}
}

// noteEvent adds an event if a unit has another state or worker than before, or has begun or ceased to wait.
func (s *Statuses) noteEvent(connector string, task int, before, now Status, at time.Time) {
	if now.State == before.State && now.WorkerID == before.WorkerID && (now.WaitingFor == "") == (before.WaitingFor == "") {
		return
	}

	reason := now.WaitingFor
	if now.Trace != nil {
		reason, _, _ = strings.Cut(*now.Trace, "\n")
	}

	// The units of a connector are in different partitions of the topic, so after a start their events come in any order.
	events := s.events[connector]
	place := len(events)
	for place > 0 && events[place-1].At.After(at) {
		place--
	}
	events = slices.Insert(events, place, Event{
		At:       at,
		Task:     task,
		State:    now.State,
		WorkerID: now.WorkerID,
		Reason:   strings.Clone(shorten.Cut(reason, maxReasonBytes)),
	})
	s.events[connector] = slices.Delete(events, 0, max(len(events)-maxEvents, 0))
}
