package sink

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// The worker passes the records of each topic as fast as it can read them, so some tables are always ahead of the commits. Their
// records wait in queues. If those grow too large, the later records stay in their topics, and are read again when they are needed.

// queueSet has the records and the commits that wait.
type queueSet struct {
	*setup
	catalog *catalog
	calls   *caller
	status  *reporter
	task    *table.Task

	byTopic     map[string]*queue
	queuedBytes int
	pending     []*queue // the queues that are behind, or have a record that is due or premature
	log         commitQueue
}

const (
	maxQueuedCommitBytes = 8 << 20
	queuedBatches        = 2   // the limit of all queues together, as a multiple of Traits.BatchBytes
	queuedOverhead       = 400 // about what a queued record takes in memory beside its bytes
)

// queue is where a table stands among the commits.
type queue struct {
	partition  connectapi.TopicPartition
	definition *tablestream.Definition // of the last record; nil before the first
	records    []queuedRecord
	bytes      int
	cutOff     *int64 // the commit of the record at which its topic is postponed, since the queues were too large; or nil
	ignored    []ignoredRun

	// needed is the position that the commits so far demand of the table. The table has all their records when reached is at or
	// after needed.
	needed, reached streamformat.Position
	neededBefore    streamformat.Position // what needed was before the commit listedIn
	passed          streamformat.Position // the highest position that the table was passed; it has to get there again after a rewind
	taken           streamformat.Position // the table's own position, as far as that counts for transactions.latest
	history         string                // the topic history of the last record that the table was passed
	listedIn        int64                 // the number of the last commit that has listed the table
	invalidIn       int64                 // the number of the last commit that has listed an Invalid of the table; see isObsolete
	invalidsUntil   int64                 // the number of a commit up to which the table has taken all Invalids since its last rewind
	isPending       bool                  // the queue is in queueSet.pending
	firstTaken      *connectapi.Origin    // the first record that the table has taken since the last commit, or nil

	isMember    bool // it takes part in the next commit of the target
	isNewMember bool // it joins the others with that commit
	isWritten   bool // the target's open transaction has written it
	isHeld      bool // its topic is postponed until a failed table is tried again

	// No commit waits for a table that is apart. Nor does a commit wait while the table is unlisted: it takes records that
	// belong to no commit, such as those of a load.
	isApart, isUnlisted bool
	apartUntil          int64 // the offset of a load that lets the table get past its failure

	// needsListing says that only a further commit can show whether the table is consistent with the others. It is not reported
	// meanwhile, so the leader sends a barrier, whose commits list all tables.
	needsListing bool

	// These are for waybackresyncs.go.
	staysInStep bool // see storedTable.staysInStep
	stage       resyncStage
	lastLoad    *announcedLoad // nil if the task has seen none in the topic
}

type queuedRecord struct {
	*streamformat.Record
	origin connectapi.Origin
	last   streamformat.Position
	size   int
}

// ignoredRun is a series of records of a table that replica.tables leaves out. It holds the topic's offset back until
// their commits are stored. Otherwise a later task that includes the table would wait for records that it can no longer
// read.
type ignoredRun struct {
	first      connectapi.Origin
	lastCommit int64
}

// ignore adds a record to the queue's ignored runs. There are at most two: the first stays as it is until its commits are
// stored, and the second grows meanwhile.
func (q *queue) ignore(origin connectapi.Origin, commit int64) {
	if len(q.ignored) < 2 {
		q.ignored = append(q.ignored, ignoredRun{first: origin})
	}
	last := &q.ignored[len(q.ignored)-1]
	last.lastCommit = max(last.lastCommit, commit)
}

// later returns the latest of some positions.
func later(positions ...streamformat.Position) streamformat.Position {
	return slices.MaxFunc(positions, streamformat.Position.Compare)
}

func compareQueues(a, b *queue) int { return cmp.Compare(a.partition.Topic, b.partition.Topic) }

func (q *queue) isBehind() bool { return q.reached.Compare(q.needed) < 0 || q.awaitsInvalid() }

func (q *queue) awaitsInvalid() bool { return q.invalidsUntil < q.invalidIn }

// noteTaken is called when the table has taken a record, which may be ahead of the commits.
func (q *queue) noteTaken(r queuedRecord) {
	if r.Commit == 0 {
		return
	}

	q.reached, q.invalidsUntil = later(q.reached, r.last), max(q.invalidsUntil, r.Commit-1)
	if r.LosesChanges() {
		q.invalidsUntil = max(q.invalidsUntil, r.Commit)
	}
}

// isAwaited reports whether the commits so far are incomplete without further records of the table.
func (q *queue) isAwaited() bool {
	return q.isBehind() && (q.isMember || !q.isApart && !q.isUnlisted)
}

// isDue reports whether a table should take its next record, which may be one that was cut off. A table that is behind also
// takes a record of a later commit. Its topic is in order, so the record that it lacks is lost, and it would otherwise wait for
// good.
func (qs *queueSet) isDue(q *queue) bool {
	commit := q.cutOff
	if len(q.records) > 0 {
		commit = &q.records[0].Commit
	}
	if commit == nil || qs.isPremature(q) {
		return false
	}

	isVoid := *commit > qs.log.voidAfter && *commit < qs.log.voidBefore
	return *commit <= qs.log.number && !isVoid || q.isBehind() || q.stage == resyncLoading
}

// isPremature reports whether a table's next record is from an earlier task of the source, and begins after all that the
// present task has repeated.
//
// Such a record has to wait, even if the table is behind. Otherwise the sink would reach no boundary until the source had
// caught up with the record, and a target without atomic DDL would commit a part of a transaction at each statement on the
// way.
func (qs *queueSet) isPremature(q *queue) bool { return qs.isAhead(q) && !qs.isObsolete(q) }

// isObsolete reports whether a table's next record would be premature, but the present task has invalidated the table and may
// never repeat it. If the record waited, so would the Invalid behind it, and the other tables would commit their parts of a
// transaction while this one still counted as consistent with them. The table skips such a record, since it gets a load anyway.
func (qs *queueSet) isObsolete(q *queue) bool {
	return qs.isAhead(q) && q.awaitsInvalid() && q.records[0].Commit < q.invalidIn
}

// emptied returns a record that only moves the offset of its table.
func (r queuedRecord) emptied() queuedRecord {
	header := streamformat.Header{Kind: streamformat.Describe, Millis: r.Millis, Commit: r.Commit, HidingID: r.HidingID}
	header.SendsOriginals, header.Run = r.SendsOriginals, r.Run
	r.Record, r.last = &streamformat.Record{Header: header, Definition: r.Definition}, streamformat.Position{}
	return r
}

// isAhead reports whether a table's next record is from an earlier task, and begins after all that the present one has repeated.
func (qs *queueSet) isAhead(q *queue) bool {
	if len(q.records) == 0 || !qs.log.mayRepeat || q.isApart || q.stage != noResync {
		return false
	}
	r := q.records[0]
	if r.Commit == 0 || r.Commit >= qs.log.number {
		return false
	}

	first, limit := r.Position, later(qs.log.position, q.needed)
	if r.Kind == streamformat.Changes {
		for c, err := range r.All() {
			if err != nil { // this can't happen, since enqueue refuses a damaged record
				return false
			}
			first = c.Position
			break
		}
	}
	return slices.Compare(first[:2], limit[:2]) > 0 // only transactions are compared; the third number is the place within one
}

func (qs *queueSet) of(topic string) *queue {
	if qs.byTopic[topic] == nil {
		qs.byTopic[topic] = &queue{partition: connectapi.TopicPartition{Topic: topic}}
	}
	return qs.byTopic[topic]
}

// enqueue adds a record to the queue of its table.
func (x *transactions) enqueue(origin connectapi.Origin, value []byte) error {
	q := x.queues.of(origin.Topic)
	r, err := streamformat.Decode(bytes.Clone(value), q.definition)
	if err != nil {
		return err
	}
	last, err := r.LastPosition()
	if err != nil {
		return err
	}

	if q.definition == nil {
		x.status.noteChange()
	}
	if q.definition = r.Definition; x.catalog.ignores(r.Definition.Name) {
		q.ignore(origin, r.Commit)
		x.dispatcher.skip(origin, r)
		return nil
	}

	// The failed table is being tried again. The tables that were rolled back with it must come along, since they commit
	// together.
	if t := x.dispatcher.topics[origin.Topic]; t != nil && t.failure != nil {
		x.queues.resumeHeld()
	}
	x.noteLoad(q, origin, r)

	size := len(value) + queuedOverhead
	q.records = append(q.records, queuedRecord{Record: r, origin: origin, last: last, size: size})
	q.bytes, x.queues.queuedBytes = q.bytes+size, x.queues.queuedBytes+size
	if x.queues.isDue(q) || x.queues.isPremature(q) {
		x.queues.notePending(q)
	}
	return nil
}

func (qs *queueSet) notePending(q *queue) {
	if !q.isPending {
		q.isPending, qs.pending = true, append(qs.pending, q)
	}
}

// dequeue removes the records from one index up to another.
func (qs *queueSet) dequeue(q *queue, from, to int) {
	for _, r := range q.records[from:to] {
		q.bytes, qs.queuedBytes = q.bytes-r.size, qs.queuedBytes-r.size
	}

	clear(q.records[from:to])
	if from == 0 {
		q.records = q.records[to:]
	} else {
		q.records = slices.Delete(q.records, from, to)
	}
}

// noteRewind is called when the records of a topic will come again, from one that its table has taken. x may be nil.
func (x *transactions) noteRewind(t *topic) {
	if x == nil {
		return
	}

	q := x.queues.of(t.partition.Topic)
	x.queues.dequeue(q, 0, len(q.records))
	q.needed, q.neededBefore = later(q.needed, q.passed), later(q.neededBefore, q.passed)
	q.reached, q.invalidsUntil, q.cutOff = streamformat.Position{}, 0, nil
	x.queues.notePending(q)
}

// bound cuts the largest queues in half until all are within their limit.
func (qs *queueSet) bound() {
	for qs.queuedBytes > queuedBatches*qs.traits.BatchBytes {
		var largest *queue
		for _, q := range qs.byTopic {
			if largest == nil || cmp.Or(cmp.Compare(largest.bytes, q.bytes), compareQueues(q, largest)) < 0 {
				largest = q
			}
		}

		half := len(largest.records) / 2
		qs.task.Postpone(largest.partition, largest.records[half].origin.Offset)
		largest.cutOff = new(largest.records[half].Commit)
		qs.dequeue(largest, half, len(largest.records))
	}
}

// commitQueue has the source's commits that the task has not begun yet.
type commitQueue struct {
	partition connectapi.TopicPartition // zero before the first commit
	commits   []queuedCommit
	bytes     int
	next      int64 // the offset after the last one; 0 if that is not known
	isCutOff  bool

	// These are of the last commit that was begun.
	number    int64
	position  streamformat.Position
	mayRepeat bool

	// missed is the number of the last commit that the task has not seen, because an earlier task has or because the broker has
	// deleted it. A table that lacks a record of such a commit may be behind the others.
	missed int64

	// The commits between these two numbers are void, since a restarted source has gone back before them. A table takes their
	// records only when a later commit asks for the same changes.
	voidAfter, voidBefore int64

	topics map[tablestream.Name]string // by the names of tables; "" for one that the sink ignores
}

type queuedCommit struct {
	*streamformat.Commit
	origin     connectapi.Origin
	size       int
	followsGap bool
}

// enqueueCommit adds a commit, and forgets those that it makes void.
func (x *transactions) enqueueCommit(origin connectapi.Origin, value []byte) error {
	c, err := streamformat.DecodeCommit(value)
	if err != nil {
		return err
	}

	log := &x.queues.log
	followsGap := log.next != 0 && origin.Offset > log.next
	log.partition, log.next = origin.TopicPartition(), origin.Offset+1

	for len(log.commits) > 0 && log.commits[len(log.commits)-1].Number > c.Previous {
		followsGap = followsGap || log.commits[len(log.commits)-1].followsGap
		log.bytes -= log.commits[len(log.commits)-1].size
		log.commits = log.commits[:len(log.commits)-1]
	}
	if x.current != nil && x.current.Number > c.Previous {
		x.voidCurrent()
	}

	size := len(value) + queuedOverhead
	log.commits, log.bytes = append(log.commits, queuedCommit{c, origin, size, followsGap}), log.bytes+size
	if log.bytes > maxQueuedCommitBytes {
		x.task.Postpone(log.partition, log.next)
		log.isCutOff = true
	}
	return nil
}

// noteNumber lets the tables take the records of a commit, and those of all commits that it has skipped.
func (qs *queueSet) noteNumber(c queuedCommit) {
	hasCaughtUp := qs.log.mayRepeat && !c.MayRepeat
	qs.log.position, qs.log.mayRepeat = c.Position, c.MayRepeat

	// The restarted source has repeated all that it will. No later commit will ask for the void records that are left, so they
	// become due, or they would block their queues.
	if hasCaughtUp {
		qs.log.voidAfter, qs.log.voidBefore = 0, 0
	}

	last := qs.log.number
	if qs.log.number = c.Number; last == 0 || c.followsGap {
		qs.log.missed = c.Previous
	}
	if c.Number != c.Previous+1 {
		qs.log.voidAfter, qs.log.voidBefore = c.Previous, c.Number
	}
	if c.Number == last+1 && !hasCaughtUp {
		return
	}

	for _, q := range slices.SortedFunc(maps.Values(qs.byTopic), compareQueues) {
		if q.needsListing = q.needsListing || c.followsGap; qs.isDue(q) || qs.isPremature(q) {
			qs.notePending(q)
		}
	}
	qs.status.noteChange()
}

// dequeueCommit returns the first commit, and removes it.
func (qs *queueSet) dequeueCommit() queuedCommit {
	log := &qs.log
	c := log.commits[0]
	log.commits[0], log.commits, log.bytes = queuedCommit{}, log.commits[1:], log.bytes-c.size

	if log.isCutOff && log.bytes < maxQueuedCommitBytes/2 {
		qs.task.Resume(log.partition)
		log.isCutOff = false
	}
	return c
}

// ofListed returns the queue of a table that a commit lists, or nil if the sink ignores the table.
func (qs *queueSet) ofListed(name tablestream.Name) *queue {
	log := &qs.log
	topic, isKnown := log.topics[name]
	if !isKnown {
		if log.topics == nil || len(log.topics) > connectapi.MaxTables {
			log.topics = map[tablestream.Name]string{}
		}
		if !qs.catalog.ignores(name) {
			topic = streamformat.TopicOf(strings.TrimSuffix(log.partition.Topic, streamformat.CommitsTopicSuffix), name)
		}
		log.topics[name] = topic
	}

	if topic == "" {
		return nil
	}
	return qs.of(topic)
}

// prefetch inspects all tables that have records and are not open, as soon as one of them is due. The commits would otherwise open
// them one after another.
func (qs *queueSet) prefetch(ctx context.Context, topics map[string]*topic) {
	isClosed := func(q *queue) bool {
		t := topics[q.partition.Topic]
		return len(q.records) > 0 && (t == nil || t.replica == nil)
	}
	if !qs.calls.canGroup() || qs.catalog.prefetched != nil || !slices.ContainsFunc(qs.pending, isClosed) {
		return
	}

	var sources []replica.Name
	for _, q := range qs.byTopic {
		if isClosed(q) {
			sources = append(sources, q.definition.Name)
		}
	}
	qs.catalog.prefetch(ctx, sources)
}
