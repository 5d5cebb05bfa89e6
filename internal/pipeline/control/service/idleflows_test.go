package service

import (
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/brokerinfo/topicwatch"
	"github.com/penstockio/penstock/internal/pipeline/control"
)

// fixedEnd is a broker whose topics all have the same end.
type fixedEnd struct {
	topicwatch.Watcher
	end int64
}

func (w fixedEnd) Offsets(string) (start, end int64, exists bool) { return 0, w.end, true }

func TestAFlowIsOnlyMeasuredAgainIfSomethingMayHaveChanged(t *testing.T) {
	observe := func(state connectapi.TableState) control.Flow {
		side := control.Side{Name: "a", IsRunning: true, Tables: map[string]connectapi.TableStatus{"t": {Topic: "t", State: state}}}
		return control.Flow{Source: side, Targets: []control.Side{side}}
	}
	const streaming, soon = connectapi.TableStreaming, idleInterval - time.Second

	for name, c := range map[string]struct {
		committed, end int64
		state          connectapi.TableState
		after          time.Duration
		isIdle         bool
	}{
		"nothing happens":    {5, 5, streaming, soon, true},
		"a change waits":     {4, 5, streaming, soon, false},
		"a record comes":     {5, 6, streaming, soon, false},
		"a table fails":      {5, 5, connectapi.TableFailed, soon, false},
		"a sweep may be due": {5, 5, streaming, idleInterval, false},
	} {
		s, began := &flowSet{environment: &environment{watcher: fixedEnd{end: c.end}}}, time.Now()
		backlogs := control.Backlogs{
			Topics:    map[string]control.Topic{"t": {End: 5}},
			Committed: map[control.Key]int64{{Target: "a", Topic: "t"}: c.committed},
		}
		f := &flow{lags: control.MeasureLags(control.Lags{}, observe(streaming), backlogs, began, nil)}
		s.noteIdleness(f, observe(streaming), backlogs, began)

		now := began.Add(c.after)
		isIdle := s.staysIdle(f, observe(c.state), now)

		if lag := f.lags.OfSource(now); isIdle != c.isIdle || isIdle && lag != 0 {
			t.Errorf("%s: the flow is idle: %t, and has a lag of %v", name, isIdle, lag)
		}
	}
}
