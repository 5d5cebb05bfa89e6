package service

import (
	"slices"
	"time"

	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/worker/topics"
)

// Measuring the backlogs of a flow takes several requests about all its topics. Once the targets have every change, the result
// stays the same until a topic gets a record or a task reports something new. The bundled broker can tell that without a
// request, so an idle flow is only measured for the sake of its sweeps and of the disk's free space.

// idleInterval is the time between two measurements of an idle flow.
const idleInterval = time.Minute

// idleFlow is a measurement that has found nothing waiting.
type idleFlow struct {
	at       time.Time
	observed control.Flow
	ends     map[string]int64 // by topic; 0 for one that does not exist
}

// noteIdleness remembers a measurement if it has found a flow idle.
func (s *flowSet) noteIdleness(f *flow, observed control.Flow, backlogs control.Backlogs, at time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()

	isBusy := observed.HasConnector || !f.lags.IsCaughtUp() || !f.pacing.IsSettled()
	if s.watcher == nil || isBusy {
		return
	}

	f.idle = &idleFlow{at: at, observed: observed, ends: map[string]int64{}}
	for topic := range observed.Source.Tables {
		f.idle.ends[topic] = backlogs.Topics[topic].End
	}
}

// staysIdle reports whether the last measurement of a flow still holds, and then lets it stand for the present.
func (s *flowSet) staysIdle(f *flow, observed control.Flow, now time.Time) bool {
	idle := f.idle // only this goroutine changes it
	isIdle := idle != nil && now.Sub(idle.at) < idleInterval && observed.HasSameStates(idle.observed) && s.endAt(idle.ends)

	s.mu.Lock()
	defer s.mu.Unlock()

	if !isIdle {
		f.idle = nil
		return false
	}
	idle.observed, f.lags = observed, f.lags.Renewed(observed, now)
	return true
}

// endAt reports whether some topics still end at the given offsets.
func (s *flowSet) endAt(ends map[string]int64) bool {
	for topic, known := range ends {
		if _, end, _ := s.watcher.Offsets(topic); end != known {
			return false
		}
	}
	return true
}

// isIdleSince reports whether all servers of a pipeline have been idle and without a lag from some time on.
func (s *flowSet) isIdleSince(p topics.Pipeline, since time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	return !slices.ContainsFunc(sourcesOf(p), func(source string) bool {
		f := s.flows[source]
		return f == nil || f.idle == nil || f.idle.at.After(since) || f.lags.OfSource(time.Now()) > 0
	})
}
