package replicatest

import (
	"encoding/json"
	"errors"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// firstMillis is the time of the model's first position. Each later position is a millisecond later, so the time in a row of a
// history tells from which record the row is.
const firstMillis = 1_700_000_000_000

// outages plays what keeps changes from their table, in a run with [System.ReadAll]. The target refuses rows for a
// while, and schema changes wait for approval. In some runs changes are also lost: the source leaves them out, the
// broker deletes them, or a user gives them up.
type outages struct {
	*worker
	needsApproval, losesChanges bool

	isRefusing atomic.Bool
	approved   []string
	skips      map[string]streamspec.Skip
	starts     map[string]int64 // the first offset that the broker has, by topic

	required []*loggedRecord
	begun    map[*sourceTable]string // the topic under which a table has had its first load
	warned   map[string]bool         // the topics that a condition about a gap has named; it is protected by worker.mu
}

// loggedRecord is a record with changes that a history must have, unless it may be lost.
type loggedRecord struct {
	topic     string
	offset    int64
	millis    int64
	ops       map[string]int
	mayBeLost bool
}

func newOutages(w *worker, seed uint64) *outages {
	return &outages{
		worker:        w,
		needsApproval: seed%3 == 1,
		losesChanges:  seed%2 == 1,
		skips:         map[string]streamspec.Skip{},
		starts:        map[string]int64{},
		begun:         map[*sourceTable]string{},
		warned:        map[string]bool{},
	}
}

// configure adds the user's decisions to the configuration of a task. o may be nil, as in all methods that the worker calls.
func (o *outages) configure(cfg replica.Config) replica.Config {
	if o == nil {
		return cfg
	}

	if o.needsApproval {
		cfg.SchemaChanges, cfg.Approved = replica.Pause, o.approved
	}
	skipped, err := json.Marshal(o.skips)
	must(o.t, err)
	cfg.Skipped = string(skipped)
	return cfg
}

// refuse returns the error of a step that stores rows, if the target refuses those now.
func (o *outages) refuse() error {
	if o == nil || !o.isRefusing.Load() {
		return nil
	}
	return table.Reject(errors.New("the test refuses the rows"))
}

// startOf returns the first offset that the broker has of a topic.
func (o *outages) startOf(topic string) int64 {
	if o == nil {
		return 0
	}
	return o.starts[topic]
}

// noteConditions is called with the worker's lock.
func (o *outages) noteConditions(conditions []connectapi.Condition) {
	for _, c := range conditions {
		if o != nil && c.Code == streamspec.CodeChangesMissing {
			o.warned[c.Subject.Topic] = true
		}
	}
}

// noteChanges is called before the source sends a record with changes, or leaves it out.
func (o *outages) noteChanges(t *sourceTable, ops map[string]int) {
	if o != nil && o.begun[t] == t.topic() {
		s := o.source
		r := &loggedRecord{topic: t.topic(), offset: int64(len(s.topics[t.topic()])), millis: s.millis(), ops: ops}
		r.mayBeLost, o.required = s.isDropping, append(o.required, r)
	}
}

func (o *outages) step() {
	if o == nil {
		return
	}

	t := o.source.tables[o.random.IntN(len(o.source.tables))]
	end := int64(len(o.source.topics[t.topic()]))
	switch n := o.random.IntN(100); {
	case n < 10:
		o.isRefusing.Store(n < 4)
		o.source.story.add("the target refuses rows: %t", n < 4)
	case n < 20:
		time.Sleep(time.Minute) // the tables that have failed are tried again
	case n < 30:
		o.approve()
	case n >= 97 && o.source.hasRanges:
		o.crashDuringResync(t)
	case !o.losesChanges || o.begun[t] != t.topic():
	case n == 30:
		o.source.story.add("%s: the broker deletes the records before %d", t.name.Table, end-1)
		o.starts[t.topic()] = end - 1
		o.lose(t, end-1)
		if t.load != nil { // as the scheduler does after a while, if the sink has missed the first mark
			o.source.beginRanges(t, []string{targetName})
		}
	case n == 31:
		o.source.story.add("%s: a user gives up the records before %d", t.name.Table, end)
		o.skips[t.topic()] = streamspec.Skip{Before: end}
		o.lose(t, end)
		o.reopen()
		o.source.load(t, []string{targetName})
	case n == 32:
		o.source.dropChanges(t)
	}
}

// crashDuringResync kills the source and the sink while the target refuses rows, and a resync waits behind those. The source
// begins its load again at its last offset, which is before changes that it has sent.
func (o *outages) crashDuringResync(t *sourceTable) {
	s := o.source
	s.story.add("%s: the target refuses rows, a resync begins, and all is killed", t.name.Table)
	o.isRefusing.Store(true)
	s.changeRows(t)
	s.beginRanges(t, []string{targetName})

	s.storeOffset()
	stored := s.position
	s.changeRows(t)
	o.catchUp()
	o.reopen()

	reached := s.position
	s.position = stored
	s.beginRanges(t, []string{targetName})
	s.position = reached
	s.repeat()
}

// lose notes that the records of a table before an offset may not reach it.
func (o *outages) lose(t *sourceTable, before int64) {
	for _, r := range o.required {
		r.mayBeLost = r.mayBeLost || r.topic == t.topic() && r.offset < before
	}
}

// approve approves the schema changes at which tables are paused.
func (o *outages) approve() {
	count := len(o.approved)
	for _, status := range o.report().Tables {
		if status.Approval != "" && !slices.Contains(o.approved, status.Approval) {
			o.approved = append(o.approved, status.Approval)
		}
	}
	if len(o.approved) > count {
		o.reopen()
	}
}

// end removes all obstacles, and lets the tables get past them.
func (o *outages) end() {
	if o == nil {
		return
	}

	o.isRefusing.Store(false)
	for count := -1; count < len(o.approved); {
		count = len(o.approved)
		time.Sleep(time.Minute)
		o.catchUp()
		o.approve()
	}
}

// compare fails the test unless the histories have each change of the source once, or a marked gap where that may be lost.
// It is called when all tables are streaming.
func (o *outages) compare() {
	if o == nil {
		return
	}
	o.t.Helper()
	for _, t := range o.source.tables {
		o.begun[t] = t.topic()
	}
	if o.system.Mode != replica.History {
		return
	}

	found, lastGap := o.readEvents()
	if lastGap != 0 && !o.losesChanges {
		o.t.Fatalf("a history has a gap, although no change was lost, after\n%s", o.source.story)
	}

	o.mu.Lock()
	defer o.mu.Unlock()
	for _, r := range o.required {
		for op, count := range r.ops {
			isMarked := r.mayBeLost && lastGap >= r.millis && o.warned[r.topic]
			if got := found[r.millis][op]; got < count && !isMarked {
				o.t.Fatalf("table %s has %d of the %d changes %s at position %d, and no gap for them, after\n%s",
					r.topic, got, count, op, r.millis-firstMillis, o.source.story)
			} else if got > count && o.hasAtomicWrites {
				o.t.Fatalf("table %s has %d rows for the %d changes %s at position %d, after\n%s",
					r.topic, got, count, op, r.millis-firstMillis, o.source.story)
			}
		}
	}
}

// readEvents counts the rows of all histories by their times and operations. It also returns the time of the last marked gap.
func (o *outages) readEvents() (found map[int64]map[string]int, lastGap int64) {
	found = map[int64]map[string]int{}
	for _, row := range o.system.ReadAll(o.t) {
		at, err := time.Parse(time.RFC3339Nano, row["_ts"])
		if err != nil {
			o.t.Fatalf("a row has the time %s: %v", strconv.Quote(row["_ts"]), err)
		}

		if found[at.UnixMilli()] == nil {
			found[at.UnixMilli()] = map[string]int{}
		}
		if found[at.UnixMilli()][row["_op"]]++; row["_op"] == "t" && row["_unavailable"] == "*" {
			lastGap = max(lastGap, at.UnixMilli())
		}
	}
	return found, lastGap
}

// dropChanges changes some rows without sending them, as a source does that has lost its log, and then loads the table.
func (s *source) dropChanges(t *sourceTable) {
	t.cancelLoad()
	s.isDropping = true
	s.changeRows(t)
	s.isDropping = false

	s.story.add("%s: the source has left those changes out", t.name.Table)
	s.storeOffset()
	s.send(t, streamformat.Header{Kind: streamformat.Describe, FollowsGap: true, Reason: "the log is lost"}, nil)
	s.storeOffset()
	s.load(t, []string{targetName})
}
