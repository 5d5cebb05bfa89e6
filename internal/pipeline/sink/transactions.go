package sink

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/pipeline/sink/wave"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// To keep the source's transactions whole, the task follows the source's commits (streamformat.Commit) one by one. Each lists some
// tables with a position, and those tables take their records up to there. All other records wait in queues (queues.go). When the
// listed tables have their records, and the commit is not within a transaction, the task is at a boundary. Only there does it
// commit to the target, all tables together.
//
// The tables that have taken records since the last boundary at which it did are the members of the next commit. Their rows wait in
// their buffers as usual. If those grow too large, they are written into a transaction of the target, which then stays open until
// the next boundary (transactor.go). So a transaction of any size takes bounded memory.
//
// A table that is being loaded is apart: no commit waits for it, and it is written on its own. It joins the
// others when it has its indexes and has caught up with them. Any other table holds them back while it fails (blocking.go).
// A table of the way back also holds them back during its resync (waybackresyncs.go).
//
// The task stores nothing about commits. It lets no offset pass a commit or its records until the target has them all, so the next
// task meets a commit together with its records. A table then skips what it has already, by its stored state.

const (
	// maxMembers is the number of tables from which the task commits at the next boundary, since each takes locks in the target.
	maxMembers = 500

	// joiningLag is the age of its changes below which a table joins the others, although they have to wait for it a little.
	joiningLag = 2 * time.Second
)

// transactions is the writer of a task that keeps transactions whole.
type transactions struct {
	*setup
	catalog  *catalog
	calls    *caller
	status   *reporter
	memory   *memory
	task     *table.Task
	openedAt time.Time

	dispatcher *dispatcher
	transactor replica.Transactor
	queues     queueSet
	resyncs    wayBackResyncs

	current      *streamformat.Commit  // the last commit that was begun; nil if there is none, or if it is void
	firstCommit  *connectapi.Origin    // the first commit that the target lacks, or nil
	storedCommit int64                 // the number of the last commit that the target has; 0 if that is not known
	latest       streamformat.Position // the latest position in the records that members have taken
	latestCommit int64                 // the highest number of a commit in a record that a table has taken
	touched      []*queue              // the queues whose firstTaken is set
	members      []*queue
	due          time.Time // when the members should be committed
	hold         *table.Hold

	open         replica.Transaction // nil unless members were written
	isCommitting bool
}

// Write queues a record or a commit.
func (x *transactions) Write(_ context.Context, c *table.Change) error {
	origin, value := c.Record.Original, c.Row.Encoded()
	if err := checkPartition(origin); err != nil {
		return err
	}

	enqueue := x.enqueue
	if streamformat.IsCommit(value) {
		enqueue = x.enqueueCommit
	}
	if err := enqueue(origin, value); err != nil {
		return table.Reject(err)
	}
	return nil
}

// EndBatch goes on with the records of the batch. After an error it is called again, and the records stay queued.
func (x *transactions) EndBatch(ctx context.Context, err error) error {
	if err != nil {
		return err
	}
	defer x.dispatcher.reportIfDue()
	return x.follow(ctx, false)
}

// Flush commits if the task is at a boundary, and flushes the tables that are no members.
func (x *transactions) Flush(ctx context.Context, all bool) error {
	defer x.renewHold()
	if err := x.dispatcher.resumeFinished(ctx); err != nil {
		return err
	}
	if err := x.follow(ctx, all); err != nil {
		return err
	}

	// While the target's transaction is open, no other table is flushed. Its step could wait for a lock of that transaction,
	// which only this goroutine can end.
	if x.open != nil {
		x.dispatcher.report()
		return nil
	}
	return x.dispatcher.Flush(ctx, all)
}

// follow goes through the commits as far as their records have come. With isUrgent, it does not wait for more before it commits.
func (x *transactions) follow(ctx context.Context, isUrgent bool) error {
	defer x.queues.bound()
	defer x.catalog.forgetPrefetched()

	for {
		if err := x.findResyncs(ctx); err != nil {
			return err
		}
		if x.resyncs.hasChanged = false; x.resyncs.holdsTables() {
			x.rewindMembers()
		}
		if err := x.passRecords(ctx); err != nil {
			return err
		}

		switch {
		case x.resyncs.hasChanged:
		case x.resyncs.holdsTables(), slices.ContainsFunc(x.queues.pending, (*queue).isAwaited):
			return nil
		case x.isAtBoundary() && x.shouldCommit(isUrgent):
			if err := x.commit(ctx); err != nil {
				return err
			}
		case len(x.queues.log.commits) > 0:
			x.begin(x.queues.dequeueCommit())
		default:
			if x.isAtBoundary() && len(x.members) > 0 {
				x.task.FlushAt(x.due)
			}
			return nil
		}
	}
}

// isAtBoundary reports whether the members have a state that the source has had, provided that no table is awaited. After a
// restart of the source, a record may reach beyond the commit that has asked for it.
func (x *transactions) isAtBoundary() bool {
	c := x.current
	if c == nil || c.IsOpen || c.Number < x.latestCommit {
		return false
	}
	return len(x.members) == 0 || c.Position.Compare(x.latest) >= 0
}

// shouldCommit reports whether to commit at this boundary, instead of adding further transactions.
func (x *transactions) shouldCommit(isUrgent bool) bool {
	if len(x.members) == 0 {
		return x.firstCommit != nil || len(x.touched) > 0
	}

	isLarge := x.open != nil || len(x.members) >= maxMembers || x.memory.bufferedBytes >= x.traits.BatchBytes/2
	if isLarge || !time.Now().Before(x.due) {
		return true
	}
	if len(x.queues.log.commits) == 0 {
		return isUrgent
	}

	next := x.queues.log.commits[0]
	isAfterRestart := next.Number != x.current.Number+1
	return next.IsOpen || next.HasStatements || isAfterRestart
}

// begin lets the tables of a commit take their records.
func (x *transactions) begin(c queuedCommit) {
	if x.current = c.Commit; x.firstCommit == nil {
		x.firstCommit = &c.origin
	}
	x.queues.noteNumber(c)

	for _, listed := range c.Tables {
		q := x.queues.ofListed(listed.Name)
		if q == nil {
			continue
		}

		q.needed, q.neededBefore = later(q.needed, listed.Position), q.needed
		q.listedIn, q.isUnlisted = c.Number, false
		if listed.LosesChanges {
			q.invalidIn = c.Number
		}
		x.queues.notePending(q)
	}
}

// voidCurrent stops waiting for the records of the present commit. The source sends them again, or has lost them.
func (x *transactions) voidCurrent() {
	if !slices.ContainsFunc(x.queues.pending, (*queue).isAwaited) {
		return
	}

	for _, listed := range x.current.Tables {
		if q := x.queues.ofListed(listed.Name); q != nil && q.isBehind() {
			q.needed, q.invalidIn = q.neededBefore, 0
		}
	}
	x.current = nil
}

// passRecords passes the records that are due to their tables. It only returns errors of the connection.
func (x *transactions) passRecords(ctx context.Context) error {
	x.queues.prefetch(ctx, x.dispatcher.topics)
	if err := x.passDescriptions(ctx); err != nil {
		return err
	}

	// The loop has an index, since a table that fails adds queues to pending.
	for i := 0; i < len(x.queues.pending); i++ {
		q := x.queues.pending[i]
		for len(q.records) > 0 && x.queues.isDue(q) {
			if hasPassed, err := x.pass(ctx, q); err != nil {
				return err
			} else if !hasPassed {
				break
			}
		}

		// The table's next record is beyond the commits so far, so it has all changes that those need. No commit must wait for
		// it.
		if x.queues.isPremature(q) {
			q.reached = later(q.reached, q.needed)
		}

		canTake := !x.resyncs.holds(q) && (x.open == nil || q.isAwaited())
		if len(q.records) == 0 && x.queues.isDue(q) && canTake {
			x.task.Resume(q.partition)
			q.cutOff = nil
		}
	}

	x.queues.pending = slices.DeleteFunc(x.queues.pending, func(q *queue) bool {
		q.isPending = q.isBehind() || x.queues.isDue(q) || x.queues.isPremature(q)
		return !q.isPending
	})
	return nil
}

// passDescriptions lets the tables take their due barriers and marks in a wave, as far as those need no transaction.
func (x *transactions) passDescriptions(ctx context.Context) error {
	hasDescription := func(q *queue) bool {
		if len(q.records) == 0 || q.isMember || !x.queues.isDue(q) {
			return false
		}
		r := q.records[0]
		return r.Kind == streamformat.Describe && !followsRename(r.origin, r.Record)
	}
	if x.open != nil || !x.calls.isConcurrent() || !slices.ContainsFunc(x.queues.pending, hasDescription) {
		return nil
	}

	return wave.Run(x.calls.waves, x.calls.width(), slices.Clone(x.queues.pending), func(q *queue) (err error) {
		for hasPassed := true; hasPassed && err == nil && hasDescription(q); {
			hasPassed, err = x.pass(ctx, q)
		}
		return err
	})
}

// errDeferred says that a table can take a record only when the target's transaction has ended.
var errDeferred = errors.New("the record waits for the end of a transaction")

// pass passes the first record of a queue to its table, and reports whether the table is ready for the next one.
func (x *transactions) pass(ctx context.Context, q *queue) (hasPassed bool, err error) {
	if x.queues.isObsolete(q) {
		q.records[0] = q.records[0].emptied()
	}
	r := q.records[0]
	if t := x.dispatcher.topics[r.origin.Topic]; t != nil && t.isBusy() {
		return false, nil
	}
	if x.resyncs.holds(q) {
		return false, nil
	}
	if q.firstTaken == nil && r.Commit != 0 {
		q.firstTaken, x.touched = &r.origin, append(x.touched, q)
	}

	q.isUnlisted, x.latestCommit = r.Commit == 0, max(x.latestCommit, r.Commit)
	if r.Commit != 0 {
		q.passed = later(q.passed, r.last)
	}

	err = x.dispatcher.accept(ctx, r.origin, r.Record)

	// An empty queue means that the table was rewound. It has then not taken the record, which comes again.
	if err == nil && len(q.records) > 0 {
		x.queues.dequeue(q, 0, 1)
		q.noteTaken(r)
		x.reviewMembership(q, r)
		hasPassed = true
	}

	x.noteLatest(q, r.origin)
	if errors.Is(err, errDeferred) {
		return false, nil
	}
	return hasPassed, err
}

// noteLatest is called when a table was passed a record. A member may have later changes, from an earlier task or from before it
// has joined, and the next boundary must be after those.
//
// A position from before a restore of the data directory does not count, since the restored source may never reach it, and no
// boundary would come. Such a position may have been counted already: the task can first read records that the backup has, and
// learn of the restore only after those. So latest is computed again then.
func (x *transactions) noteLatest(q *queue, origin connectapi.Origin) {
	q.taken = streamformat.Position{}
	if q.isMember {
		s := &x.dispatcher.topics[origin.Topic].replica.table.state
		if !connectapi.IsEarlierHistory(s.HistoryID, origin.History) && !s.IsRejoining() {
			q.taken = s.Position
		}
		x.latest = later(x.latest, q.passed, q.taken)
	}

	isRestored := connectapi.IsEarlierHistory(q.history, origin.History)
	q.history = origin.History
	if isRestored {
		x.latest = streamformat.Position{}
		for _, member := range x.members {
			x.latest = later(x.latest, member.passed, member.taken)
		}
	}
}

// admit decides whether a table takes a record as a member or on its own. It is called when the table is open. x may be nil.
func (x *transactions) admit(t *topic, r *streamformat.Record) error {
	s := &t.replica.table.state
	if x == nil {
		s.IsJoining = false
		return nil
	}

	q, mark := x.queues.of(t.partition.Topic), r.Ranges
	if x.reviewStage(q, t.replica.table); q.stage == resyncLoading {
		return x.admitToLoad(q, t.replica)
	} else if q.stage == resyncStaged {
		return nil
	}

	// An Invalid says that changes are lost. A table that has later changes from an earlier task of the source skips it as a
	// repeat, and seems current. But the source may send it no further changes, so it must leave the others.
	missesInvalid := r.LosesChanges() && r.Commit != 0 && t.last >= s.Offset && r.Position.Compare(s.Position) <= 0

	// A table of the way back never leaves the others. There, checkInStep stops all tables instead.
	if missesInvalid && s.IsCurrent() && !q.isApart && !q.staysInStep {
		x.enlist(q) // so that the next commit stores that the table has left the others
		q.isApart, q.isNewMember = true, false
	}

	// From the end of a round of ranges on, the old table gets no more changes, so it can't stay consistent with the others.
	endsRanges := mark != nil && s.TakesRanges() && r.Generation == s.Generation &&
		(mark.Step == streamformat.StepEnd || mark.Step == streamformat.StepReplay)
	if s.IsJoining && !q.isNewMember || !s.IsCurrent() || endsRanges {
		q.isApart = true
	}

	// The record belongs to a commit that this task has not seen. The table may be far behind the others, which only a further
	// commit that lists it can show.
	if r.Commit != 0 && r.Commit <= x.queues.log.missed && t.last >= s.Offset && !q.isApart {
		q.needsListing = true
	}
	if isJoining := (q.isApart || q.isNewMember) && r.Commit != 0; isJoining != s.IsJoining {
		s.IsJoining, t.replica.writer.isDirty = isJoining, true
	}

	switch {
	case q.isMember:
	case q.isApart || r.Commit == 0:
		if x.open != nil {
			return errDeferred
		}
	case x.open != nil || !isBetweenTransactions(r):
		x.enlist(q)
	}
	return nil
}

// isBetweenTransactions reports whether a record belongs to no transaction of the source, so that its table can store it alone.
func isBetweenTransactions(r *streamformat.Record) bool {
	switch r.Kind {
	case streamformat.Describe, streamformat.LoadBegin, streamformat.Block, streamformat.LoadEnd:
		return true
	}
	return false
}

// mustWait reports whether the work on a table has to wait until the target's transaction has ended. x may be nil.
func (x *transactions) mustWait(t *topic) bool {
	return x != nil && x.open != nil && !x.isMember(t)
}

// isMember reports whether a table takes part in the next commit. x may be nil.
func (x *transactions) isMember(t *topic) bool {
	return x != nil && x.queues.of(t.partition.Topic).isMember
}

func (x *transactions) enlist(q *queue) {
	if len(x.members) == 0 {
		x.due, x.latest = time.Now().Add(x.traits.Linger), streamformat.Position{}
	}
	if !q.isMember {
		q.isMember, x.members = true, append(x.members, q)
	}
}

// reviewMembership is called when a table has taken a record. If it joins the others or leaves them, the next commit stores
// that. So a reader can tell from the stored states which tables are consistent.
func (x *transactions) reviewMembership(q *queue, r queuedRecord) {
	t := x.dispatcher.topics[q.partition.Topic]

	// The table skips its changes while it looks for a later load (lookahead.go), so the others can't wait for it.
	if t.refusal != nil {
		q.isApart = true
	}
	if t.refusal != nil || t.replica == nil || r.Commit == 0 {
		return
	}

	if x.reviewStage(q, t.replica.table); q.stage == resyncStaged {
		// The record is held until the commit. After a rollback it comes again, and makes the table a member again, or its swap
		// would be forgotten.
		x.dispatcher.holdRecord(t, r.origin)
	}
	if q.stage != noResync {
		return
	}

	s := &t.replica.table.state
	if !q.isApart {
		if !s.IsCurrent() && t.replica.writer.isDirty {
			x.enlist(q)
		}
		return
	}

	isLoaded := s.IsCurrent() && !s.HasLoad() && r.origin.Offset+1 >= s.Offset && r.origin.Offset >= q.apartUntil
	hasCaughtUp := !q.isBehind() || len(q.records) == 0 && time.Since(r.Time()) < joiningLag
	q.needsListing = isLoaded && (x.othersMayBeAhead() || t.replica.fullSchema.awaitsStructure(r.Record))
	if isLoaded && hasCaughtUp && !q.needsListing && r.Commit > x.queues.log.missed {
		q.isApart = false

		// The table may have stored the record on its own, and released its hold. A member needs a hold, from which it is
		// rewound after a rollback.
		x.dispatcher.holdRecord(t, r.origin)
		x.enlist(q)
		q.isNewMember = true
	}
}

// othersMayBeAhead reports whether the target may have later transactions than those of the present commit, because an earlier
// task of the sink or of the source has got further. No table can join then.
func (x *transactions) othersMayBeAhead() bool {
	return x.current == nil || x.current.MayRepeat || x.current.Millis < x.openedAt.UnixMilli()
}

// commit makes all that the tables have taken durable. It only returns errors of the connection.
func (x *transactions) commit(ctx context.Context) error {
	x.isCommitting = true
	defer func() { x.isCommitting = false }()

	var failed *topic
	err := wave.Run(x.calls.waves, x.calls.width(), x.members, func(q *queue) error {
		t := x.dispatcher.topics[q.partition.Topic]

		// IsJoining is only cleared now. If it were cleared when the table became a member, a schema change could store that
		// state while the table is still behind the others.
		if q.isNewMember && !q.isApart {
			t.replica.table.state.IsJoining, t.replica.writer.isDirty = false, true
		}
		if !t.replica.writer.isDirty {
			return nil
		}

		err := t.replica.writer.flush(ctx)

		// errTransactionBroken is not this table's fault. The table that has broken the transaction returns its own error.
		if err == nil || errors.Is(err, errTransactionBroken) {
			return nil
		}
		failed = cmp.Or(failed, t)
		return err
	})
	if err == nil {
		failed, err = x.swapStaged(ctx)
	}
	if err != nil {
		return x.dispatcher.fail(failed, err)
	}

	wasOpen := x.open != nil
	if err := x.commitWrites(ctx); err != nil {
		written := slices.IndexFunc(x.members, func(q *queue) bool { return q.isWritten })
		return x.dispatcher.fail(x.dispatcher.topics[x.members[written].partition.Topic], err)
	}

	for _, q := range x.touched {
		q.firstTaken = nil

		// The table has stored its Invalid, and no rewind goes back before this commit. So it must not wait for that Invalid
		// again.
		if !q.awaitsInvalid() {
			q.invalidIn = 0
		}
		if q.needsListing && !q.isApart && q.listedIn > x.queues.log.missed && !x.othersMayBeAhead() {
			q.needsListing = false
			x.status.noteChange()
		}
	}
	for _, q := range x.members {
		x.noteCommitted(ctx, q)
	}
	x.members, x.touched, x.firstCommit = x.members[:0], x.touched[:0], nil
	x.storedCommit = x.queues.log.number

	// The offsets can move now, and other tables may have waited for the transaction to end. So a flush follows at once.
	if wasOpen {
		x.task.FlushAt(time.Now())
	}
	return nil
}

// noteCommitted is called for each member after a commit.
func (x *transactions) noteCommitted(ctx context.Context, q *queue) {
	t := x.dispatcher.topics[q.partition.Topic]
	if q.stage == resyncStaged {
		x.endResync(ctx, q, t.replica.table.name)
	}

	// The table has postponed renames of columns (wayback.go), which wait for its next record. needsListing makes the leader
	// send a barrier, so that one comes even if the table is idle.
	if s := &t.replica.table.state; s.HasOldNames && s.IsCurrent() {
		q.needsListing = true
	}
	if q.isNewMember {
		x.status.noteChange()
	}

	q.isMember, q.isNewMember = false, false
	x.dispatcher.noteDurable(t)
}

// renewHold keeps the offsets before all that is queued, and before the commits that the target lacks, with their records.
func (x *transactions) renewHold() {
	hold := x.task.NewHold("")
	if x.firstCommit != nil {
		hold.Add(*x.firstCommit)
	} else if len(x.queues.log.commits) > 0 {
		hold.Add(x.queues.log.commits[0].origin)
	}

	for _, q := range x.queues.byTopic {
		q.ignored = slices.DeleteFunc(q.ignored, func(run ignoredRun) bool { return run.lastCommit <= x.storedCommit })
		switch {
		case len(q.ignored) > 0:
			hold.Add(q.ignored[0].first)
		case len(q.records) > 0 && (q.firstTaken == nil || q.records[0].origin.Offset < q.firstTaken.Offset):
			hold.Add(q.records[0].origin)
		case q.firstTaken != nil:
			hold.Add(*q.firstTaken)
		}
	}

	if x.hold != nil {
		x.hold.Release()
	}
	x.hold = hold
}

// Assigned forgets the records of topics that come again. A commit may have asked for those of a new topic already.
func (x *transactions) Assigned(ctx context.Context, committed connectapi.Offsets) (connectapi.Offsets, error) {
	for tp := range committed {
		x.leaveTopic(tp)
	}
	return x.dispatcher.Assigned(ctx, committed)
}

// Revoked forgets tables. If the topic of the commits is among the partitions, it forgets the commits too.
func (x *transactions) Revoked(ctx context.Context, partitions []connectapi.TopicPartition, areLost bool) error {
	for _, tp := range partitions {
		x.leaveTopic(tp)
		if q := x.queues.byTopic[tp.Topic]; q != nil {
			q.needed, q.firstTaken = streamformat.Position{}, nil
			x.setStage(q, noResync)
			delete(x.resyncs.announced, q)
			delete(x.queues.byTopic, tp.Topic)
		}
	}
	return x.dispatcher.Revoked(ctx, partitions, areLost)
}

func (x *transactions) leaveTopic(tp connectapi.TopicPartition) {
	if tp == x.queues.log.partition {
		x.queues.log, x.current, x.firstCommit, x.latestCommit, x.storedCommit = commitQueue{}, nil, nil, 0, 0
	}

	q := x.queues.byTopic[tp.Topic]
	if q == nil {
		return
	}
	if q.isMember {
		x.rollBack(q)
		x.queues.resumeHeld()
		x.dismiss(q)
	}
	x.queues.dequeue(q, 0, len(q.records))
	q.cutOff, q.firstTaken, q.ignored = nil, nil, nil
}

// Close rolls back what the target has not committed.
func (x *transactions) Close(ctx context.Context) error {
	if x.open != nil {
		x.open.Rollback()
	}
	return x.dispatcher.Close(ctx)
}
