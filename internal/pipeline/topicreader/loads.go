package topicreader

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/spec/topicspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// A load replays the topics of a table from their start, up to the messages that the other targets have. Newer messages
// wait meanwhile. The first load is therefore empty. Only the request for a load is stored, so an interrupted load
// begins again.

// loadRequest is the last load that was asked for. It is due until a checkpoint has its number.
type loadRequest struct {
	Number  int64    `json:"number"`
	Targets []string `json:"targets,omitempty"` // none: all
	Reason  string   `json:"reason,omitempty"`
}

// replay is a second read of a stream's topics.
type replay struct {
	generation int64 // of its load; 0: it only reminds the tables of earlier events, and sends nothing
	last       int64 // it reads only so many messages of each partition; 0: all
	isComplete bool  // targets replace their tables by its rows
}

func (s *stream) needsLoad() bool { return s.Load.Number > s.loaded }

// whyPartial returns why a load may lack rows, or "".
func (s *stream) whyPartial() string {
	for _, in := range s.inputs {
		if why := in.whyPartial(); why != "" {
			return why
		}
	}
	return ""
}

func (s *stream) canRebuild() bool { return s.whyPartial() == "" }

// resync handles a signal for a load. A target that asks for one gets it even if it is partial, and decides itself.
func (s *stream) resync(targets []string, reason string) {
	switch why := s.whyPartial(); {
	case s.obstacle != nil || s.Definition == nil:
	case why != "" && reason == topicspec.UserReason:
		s.task.status.Set(connectapi.Condition{
			Code:     codeResyncRefused,
			Subject:  connectapi.Subject{Topic: s.topic, Table: s.Name.String()},
			Severity: connectapi.SeverityWarning,
			Message: fmt.Sprintf("table %s is not resynced, since its targets may have the only copy of some rows: %s",
				s.Name, why),
		})
	default:
		s.requestLoad(targets, reason)
	}
}

// requestLoad makes a load due, which includes any that is due already.
func (s *stream) requestLoad(targets []string, reason string) {
	s.cut()
	s.abandonReplay()

	if isUnconfirmed := s.Load.Number > s.Checkpoints[0].Loaded; isUnconfirmed && len(s.Load.Targets) == 0 {
		targets = nil
	} else if isUnconfirmed && len(targets) > 0 {
		targets = slices.Compact(slices.Sorted(slices.Values(slices.Concat(targets, s.Load.Targets))))
	}
	s.Load, s.isDirty = loadRequest{s.Load.Number + 1, targets, reason}, true
}

func (s *stream) beginLoad() {
	s.Generation = max(s.Generation+1, time.Now().UnixMicro())
	header := streamformat.Header{
		Kind:       streamformat.LoadBegin,
		Generation: s.Generation,
		Targets:    s.Load.Targets,
		Reason:     s.Load.Reason,
		Partial:    s.whyPartial(),
	}
	s.beginReplay(replay{generation: s.Generation, isComplete: header.Partial == ""})
	s.send(header)
}

func (s *stream) beginReplay(r replay) {
	s.cut()
	s.replay = &r
	for _, in := range s.inputs {
		in.unreadable = 0
		in.table.Rewind()
		for _, p := range in.partitions {
			p.live = p.cursor
			in.seek(p, cursor{Next: max(p.start, p.live.Next-cmp.Or(r.last, p.live.Next))})
		}
	}
}

func (s *stream) endReplay() {
	generation := s.replay.generation
	if s.leaveReplay(); generation != 0 {
		s.loaded = s.Load.Number
		s.send(streamformat.Header{Kind: streamformat.LoadEnd, Generation: generation})
	}
}

// abandonReplay gives up a replay, if there is one. Its load stays due.
func (s *stream) abandonReplay() {
	if s.replay == nil {
		return
	}
	s.leaveReplay()
	for _, t := range s.Tables {
		t.ForgetRows()
	}
}

func (s *stream) leaveReplay() {
	s.cut()
	s.replay = nil
	for _, in := range s.inputs {
		for _, p := range in.partitions {
			in.seek(p, p.live)
			p.live = cursor{}
		}
	}
}
