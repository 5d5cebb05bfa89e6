package load

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// The source's task stores two things for the scheduler. One is the queue: which tables are to be loaded into which targets. It
// can be long, so only its changes are stored. The other is the progress of the few loads that have several ranges, which is part
// of each offset. Any other load begins again after a restart.

// Request says for whom a table is loaded, and why.
type Request struct {
	Targets []string `json:"targets,omitempty"` // none: all that keep the table
	Reason  string   `json:"reason,omitempty"`

	Scope *tablestream.Scope `json:"scope,omitempty"` // nil: all rows

	IsOptional bool `json:"optional,omitempty"` // see streamformat.Header

	// Compares says which targets may get a comparison instead, apart from those in Loaded.
	Compares Comparability `json:"compares,omitempty"`
	Loaded   []string      `json:"loaded,omitempty"`
}

// join returns the request of all rows for the targets of two.
func (r Request) join(other Request) Request {
	joined := Request{Reason: cmp.Or(r.Reason, other.Reason), IsOptional: r.IsOptional && other.IsOptional}
	if len(r.Targets) > 0 && len(other.Targets) > 0 {
		joined.Targets = union(r.Targets, other.Targets)
	}
	joined.Compares, joined.Loaded = joinComparability(r, other)
	return joined
}

func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

// request returns the request for all loads of a table, which must have one.
func (t *table) request() Request {
	r := t.loads[0].Request
	for _, l := range t.loads[1:] {
		r = r.join(l.Request)
	}
	return r
}

// progress is the stored part of a load.
type progress struct {
	Topic string `json:"topic"`
	Request

	Comparison *comparison `json:"comparison,omitempty"` // nil for a load

	Generation int64  `json:"generation"` // 0 while it is queued, and in a comparison, which has its own
	Digest     string `json:"digest"`
	Members    int    `json:"members"`

	// The next range belongs to the source table Member, and begins after the key After.
	Member  int      `json:"member,omitempty"`
	After   []string `json:"after,omitempty"`
	Order   string   `json:"order,omitempty"`
	IsSplit bool     `json:"is_planned,omitempty"` // there is no next range

	SplitRanges int64        `json:"planned"` // the number of ranges that have bounds
	SplitRows   int64        `json:"planned_rows,omitempty"`
	Open        []*openRange `json:"open,omitempty"` // those that are not published
	Rows        int64        `json:"rows,omitempty"` // of the others

	Round         int   `json:"round,omitempty"`
	RoundMillis   int64 `json:"round_millis"`           // when it has begun
	ChangeBytes   int64 `json:"change_bytes,omitempty"` // that were sent since then
	hasProgressed bool  // in this round

	shared     *sharedSnapshot // nil unless the table has no key and several readers
	advancedAt time.Time       // when that snapshot was asked for, or a range was last published
}

// openRange is a range that is not published yet.
type openRange struct {
	Range
	lease      *lease // nil if no copier has it
	isRepeated bool   // a target may have its rows
	isRestored bool   // an earlier task may have published it (I3)

	interruptions int   // of a large range
	mostRows      int64 // that an interrupted read of it has had
}

// hasSeveralRanges reports whether the progress is stored, so that the next task can go on with the load.
func (p *progress) hasSeveralRanges() bool {
	return p.shared == nil && (p.SplitRanges > 1 || p.SplitRanges == 1 && !p.IsSplit)
}

// clone returns a copy of a progress whose ranges have no leases.
func (p *progress) clone() progress {
	c := *p
	c.Open = nil
	for _, r := range p.Open {
		c.Open = append(c.Open, &openRange{Range: r.Range, isRepeated: r.isRepeated, isRestored: r.isRestored})
	}
	return c
}

// journal tracks what has to be stored, and what is stored.
type journal struct {
	queue map[string]bool // the topics whose requests have changed

	version    int64 // grows with each change of the bounds of ranges
	flushed    int64 // the version in the last checkpoint
	stored     int64 // the version in the last offset that the worker has stored
	progress   string
	isOutdated bool // a load has changed since progress was encoded
	hasMarks   bool // some were sent since the last checkpoint
}

func (j *journal) noteQueue(topic string) { j.queue[topic] = true }

func (j *journal) noteProgress(l *load) { j.isOutdated = j.isOutdated || l.hasSeveralRanges() }

// noteSplit makes the ranges of a load wait for the next offset (I2).
func (j *journal) noteSplit(l *load) {
	if l.hasSeveralRanges() {
		j.version++
		l.version, j.isOutdated = j.version, true
	}
}

func (j *journal) needsFlush() bool { return j.hasMarks || j.flushed < j.version }

// Checkpoint is what a task stores with its next offset.
type Checkpoint struct {
	Requests map[string]*Request // that have changed since the last checkpoint, by topic; nil for a table that has no load left
	Progress string              // JSON, or empty
	Version  int64               // for Acknowledge; 0 without progress
}

// Checkpoint returns the state after the marks so far.
func (s *Scheduler) Checkpoint() Checkpoint {
	s.mu.Lock()
	defer s.mu.Unlock()

	j := s.journal
	if j.isOutdated {
		var all []progress
		for _, l := range s.Loads.begun {
			if l.hasSeveralRanges() {
				all = append(all, l.progress)
			}
		}
		all = append(all, s.Comparisons.resumable()...)
		j.progress = ""
		if all != nil {
			text, _ := json.Marshal(all) // texts and numbers always can be
			j.progress = string(text)
		}
	}
	j.isOutdated, j.hasMarks, j.flushed = false, false, j.version

	c := Checkpoint{Progress: j.progress}
	if c.Progress != "" {
		c.Version = j.version
	}
	if len(j.queue) > 0 {
		c.Requests = map[string]*Request{}
	}
	for topic := range j.queue {
		c.Requests[topic] = s.Loads.tables[topic].wholeRequest()
	}
	clear(j.queue)
	return c
}

// AwaitsAcknowledgement reports whether a range waits for an offset to be stored.
func (s *Scheduler) AwaitsAcknowledgement() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.journal.stored < s.journal.flushed
}

// Acknowledge is called when an offset with a version of [Checkpoint] is stored.
func (s *Scheduler) Acknowledge(version int64) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if j := s.journal; j.stored < version && version <= j.flushed {
		j.stored = version
		s.mu.wake()
	}
}

// Restore goes on with the loads of an earlier task. nameOf reports false for a table that can't be loaded any more.
func (s *Scheduler) Restore(requests map[string]Request, text string, nameOf func(topic string) (tablestream.Name, bool)) error {
	var all []progress
	if err := json.Unmarshal([]byte(cmp.Or(text, "[]")), &all); err != nil {
		return fmt.Errorf("reading the progress of loads: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()

	resumed := map[string][]string{}
	for _, p := range all {
		hasBegun := p.Generation != 0 || p.Comparison != nil
		if name, exists := nameOf(p.Topic); exists && hasBegun && len(p.Targets) > 0 && !slices.Contains(p.Open, nil) {
			s.resume(s.Loads.tableFor(p.Topic, name), p)
			resumed[p.Topic] = append(resumed[p.Topic], p.Targets...)
		}
	}

	for _, topic := range slices.Sorted(maps.Keys(requests)) {
		r, hasResumed := requests[topic], resumed[topic] != nil
		r.Targets = slices.DeleteFunc(slices.Clone(r.Targets), func(name string) bool { return slices.Contains(resumed[topic], name) })
		if name, exists := nameOf(topic); exists && (len(r.Targets) > 0 || !hasResumed) {
			s.Loads.queue(s.Loads.tableFor(topic, name), r)
		}
		s.journal.noteQueue(topic)
	}
	s.journal.isOutdated = true
	return nil
}

func (s *Scheduler) resume(t *table, p progress) {
	l := &load{progress: p, table: t, id: newID(), isRestored: true}
	if l.Comparison != nil {
		s.Comparisons.add(l)
		return
	}

	for _, r := range l.Open {
		r.isRepeated, r.isRestored = true, true
	}

	s.Loads.queued.add(l)
	s.Loads.begun, s.Loads.undescribed = append(s.Loads.begun, l), append(s.Loads.undescribed, l)
	s.Loads.clock = max(s.Loads.clock, p.Generation)
}
