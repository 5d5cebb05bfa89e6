package documents

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

const (
	// pageRows is how many rows a change may lead to on one level before it becomes a task, and how many a task finds at once.
	pageRows = 10_000

	taskValues = 1000 // that one step of a task takes

	maxCountedRows = 1_000_000 // that a task counts at once, since other changes wait for that query

	// These bound the values, each with valueOverhead.
	maxQueuedBytes = 48 << 20
	maxStoredBytes = 16 << 10
	valueOverhead  = 48
)

// These errors mean that the queue has lost changes, so that all documents have to be read again.
var (
	ErrTooManyChanges = errors.New("too many of its rows have changed at once")
	ErrLacksValues    = errors.New("the binlog or WAL lacks the join columns of a changed row")
)

// Queue has the changes whose documents were not read yet. Each is a value of a node's join columns, or a key of the root.
//
// Changes are fresh at first, and all of those are followed at once. One that leads to many documents becomes a [Task]. Tasks
// advance in small steps, and take turns.
type Queue struct {
	plan *Plan

	fresh      []map[tablescan.Tuple]bool // for each node
	freshCount int
	freshBytes int
	freshMark  int64 // of the oldest
	freshSince int64 // see [Task.SinceMillis]

	tasks     []*Task
	taskBytes int
	groups    largeGroups

	mark  int64 // see Mark
	texts texts
}

// Task is work that is left of some changes. Its exported fields are stored.
type Task struct {
	Node   int               `json:"node"`
	Values []tablescan.Tuple `json:"values"`
	After  []string          `json:"after,omitempty"` // the key up to which the parents of the first taskValues are done

	SinceMillis int64 `json:"since_ms,omitempty"` // when the oldest change was committed; 0: unknown

	mark, lastMark int64
	awaitsGroups   bool // its documents need the summary of a large group
	bytes          int
	hasBegun       bool
	waitsFor       *Task // an equal one that had begun

	next *Task    // for the parents up to last; nil if they were not read yet
	last []string // nil: all that are left
	left int      // about how many parents follow last
}

// origin describes the changes that some work is for.
type origin struct {
	mark, lastMark int64 // of the oldest and of the newest
	sinceMillis    int64
}

func (o origin) with(other origin) origin {
	return origin{min(o.mark, other.mark), max(o.lastMark, other.lastMark), earlier(o.sinceMillis, other.sinceMillis)}
}

func (t *Task) origin() origin { return origin{t.mark, t.lastMark, t.SinceMillis} }

func (t *Task) setOrigin(o origin) {
	t.mark, t.lastMark, t.SinceMillis = o.mark, o.lastMark, o.sinceMillis
}

func (t *Task) isReady() bool {
	return !t.awaitsGroups && (t.waitsFor == nil || len(t.waitsFor.Values) == 0)
}

func (q *Queue) freshOrigin() origin { return origin{q.freshMark, q.mark, q.freshSince} }

// earlier returns the lower of two times, of which 0 is none.
func earlier(a, b int64) int64 {
	if a == 0 || b != 0 && b < a {
		return b
	}
	return a
}

// Use sets the plan, which may be nil. It clears the queue unless the new plan has the same ValuesID as the old one.
func (q *Queue) Use(p *Plan) {
	isSame := p != nil && q.plan != nil && p.ValuesID == q.plan.ValuesID
	if q.plan = p; !isSame {
		q.Clear()
	}
}

// Clear forgets all changes.
func (q *Queue) Clear() {
	*q = Queue{plan: q.plan, mark: q.mark}
	if q.plan != nil {
		q.fresh = make([]map[tablescan.Tuple]bool, len(q.plan.nodes))
	}
}

// Fresh returns the number of fresh changes.
func (q *Queue) Fresh() int { return q.freshCount }

// HasTasks reports whether Advance has work.
func (q *Queue) HasTasks() bool { return slices.ContainsFunc(q.tasks, (*Task).isReady) }

// IsWaiting reports whether there are tasks or requested reads of groups, which need not be due.
func (q *Queue) IsWaiting() bool { return len(q.tasks)+len(q.groups.busy) > 0 }

// Mark returns a number for the changes that were noted so far.
func (q *Queue) Mark() int64 {
	q.mark++
	return q.mark - 1
}

// HasPassed reports whether the documents for all changes up to a mark were emitted.
func (q *Queue) HasPassed(mark int64) bool {
	for _, r := range q.groups.requests {
		if r.mark <= mark {
			return false
		}
	}
	return (q.freshCount == 0 || q.freshMark > mark) && !slices.ContainsFunc(q.tasks, func(t *Task) bool { return t.mark <= mark })
}

// Change is a change of a row.
type Change struct {
	Table         tablestream.Name
	Before, After *sourcedb.Row // either may be nil

	// LacksBefore is set if the log has only the replica identity of the old row. Before is then nil if the identity is unchanged.
	LacksBefore bool

	CommittedMillis int64 // 0: unknown
}

// Note queues a change, unless it concerns no column of the documents.
func (q *Queue) Note(c Change) error {
	for _, n := range q.plan.nodes {
		if n.table.Name != c.Table || n.ignores(c) {
			continue
		}
		if c.LacksBefore && !n.isLogged {
			return ErrLacksValues
		}

		for _, source := range [...]*sourcedb.Row{c.Before, c.After} {
			if source == nil {
				continue
			}
			if slices.ContainsFunc(source.Unavailable, func(column int) bool { return slices.Contains(n.columns, column) }) {
				return ErrLacksValues
			}
			if q.freshCount == 0 {
				q.freshMark, q.freshSince = q.mark, c.CommittedMillis
			}
			q.add(n, q.texts.tupleOf(n, n.columns, source))
		}
	}

	if q.freshBytes+q.taskBytes > maxQueuedBytes {
		return ErrTooManyChanges
	}
	return nil
}

func (n *node) ignores(c Change) bool {
	if c.Before == nil || c.After == nil || c.LacksBefore || n.watched == nil || !bytes.Equal(c.Before.Originals, c.After.Originals) {
		return false
	}
	return !slices.ContainsFunc(n.watched, func(column int) bool {
		isUnchanged := slices.Contains(c.After.Unavailable, column)
		return !isUnchanged && (slices.Contains(c.Before.Unavailable, column) || !bytes.Equal(c.Before.Value(column), c.After.Value(column)))
	})
}

func (q *Queue) add(n *node, value tablescan.Tuple) {
	if value == "" || q.fresh[n.index][value] {
		return
	}
	if q.fresh[n.index] == nil {
		q.fresh[n.index] = map[tablescan.Tuple]bool{}
	}
	q.fresh[n.index][value] = true
	q.freshCount, q.freshBytes = q.freshCount+1, q.freshBytes+len(value)+valueOverhead
}

func sizeOf(values []tablescan.Tuple) (size int) {
	for _, value := range values {
		size += len(value) + valueOverhead
	}
	return size
}

func (q *Queue) freshOf(n *node) []tablescan.Tuple {
	return slices.Sorted(maps.Keys(q.fresh[n.index]))
}

func (q *Queue) dropFresh(n *node, values []tablescan.Tuple) {
	q.fresh[n.index], q.freshCount, q.freshBytes = nil, q.freshCount-len(values), q.freshBytes-sizeOf(values)
}

// Follow emits the documents for all fresh changes, or makes tasks of them. After an error, those that are left are still fresh.
func (q *Queue) Follow(ctx context.Context, b *Builder, emit Emit) error {
	for _, n := range slices.Backward(q.plan.nodes) {
		values := q.freshOf(n)
		if err := q.followNode(ctx, b, n, q.withoutLarge(n, values), emit); err != nil {
			return err
		}
		q.dropFresh(n, values)
	}
	return nil
}

// withoutLarge returns the fresh values of a node that are not those of large groups, and requests reads of the others.
func (q *Queue) withoutLarge(n *node, values []tablescan.Tuple) []tablescan.Tuple {
	if !n.isGrouped {
		return values
	}
	return slices.DeleteFunc(slices.Clone(values), func(value tablescan.Tuple) bool {
		return q.groups.noteChange(n, value, q.freshOrigin())
	})
}

// refresh emits the documents with some keys for a piece of work, and returns the keys of those that wait for a summary.
func (q *Queue) refresh(ctx context.Context, b *Builder, keys []tablescan.Tuple, o origin, emit Emit) ([]tablescan.Tuple, error) {
	b.large, b.origin, b.deferred = &q.groups, o, nil
	err := b.Refresh(ctx, keys, emit)
	b.large = nil
	return b.deferred, err
}

func (q *Queue) followNode(ctx context.Context, b *Builder, n *node, values []tablescan.Tuple, emit Emit) error {
	if len(values) > pageRows {
		q.addTask(n, values, q.freshOrigin())
		return nil
	}
	if n.parent == nil {
		for keys := range slices.Chunk(values, batchRoots) {
			deferred, err := q.refresh(ctx, b, keys, q.freshOrigin(), emit)
			if err != nil {
				return err
			}
			if t := q.addTask(n, deferred, q.freshOrigin()); t != nil {
				t.awaitsGroups = true
			}
		}
		return nil
	}

	query, err := b.nextParents(ctx, n, values, nil)
	if err != nil {
		return err
	}
	if query.Last != nil {
		const maxApart = 16 // tasks of their own keep small changes from waiting for a large one
		for some := range slices.Chunk(values, (len(values)+maxApart-1)/maxApart) {
			q.addTask(n, some, q.freshOrigin())
		}
		return nil
	}

	parents, err := b.readParents(ctx, n, query)
	for _, value := range parents {
		q.add(n.parent, value)
	}
	return err
}

// passesOn reports whether the values of a node are also those of its parent.
func (n *node) passesOn() bool {
	return slices.Equal(n.parentColumns, n.parent.columns) && n.isExact()
}

// nextParents returns the query for a page of the rows that embed those with some values of a node.
func (b *Builder) nextParents(ctx context.Context, n *node, values []tablescan.Tuple, after []string) (q Query, err error) {
	if n.passesOn() {
		return Query{Values: values}, nil
	}

	q = newQuery(Columns{n.parent.table, n.parentColumns}, n.spellings(values))
	if q.After = after; len(q.Values) > 0 {
		q.Last, err = b.reader.NextBound(ctx, q, pageRows)
	}
	return q, err
}

// readParents returns the values that the rows of a query from nextParents have for the parent of a node.
func (b *Builder) readParents(ctx context.Context, n *node, q Query) ([]tablescan.Tuple, error) {
	if n.passesOn() || len(q.Values) == 0 {
		return q.Values, nil
	}

	found, size, isWanted := map[tablescan.Tuple]bool{}, 0, n.matcher(q.Values)
	err := b.reader.Read(ctx, q, func(source *sourcedb.Row) error {
		value := b.texts.tupleOf(n.parent, n.parent.columns, source)
		if value != "" && !found[value] && isWanted(b.texts.tupleOf(n.parent, n.parentColumns, source)) {
			found[value], size = true, size+len(value)+valueOverhead
		}
		if size > maxQueuedBytes { // a table without a key has no pages
			return ErrTooManyChanges
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return slices.Sorted(maps.Keys(found)), nil
}

// Postpone makes tasks of all fresh changes.
func (q *Queue) Postpone() {
	for i := 0; q.freshCount > 0; i++ {
		n := q.plan.nodes[i]
		values := q.freshOf(n)
		q.addTask(n, values, q.freshOrigin())
		q.dropFresh(n, values)
	}
}

// addTask adds a task, unless an equal one has not begun. So a row that changes all the time has at most two. It returns the
// task that has the values, or nil if there are none.
func (q *Queue) addTask(n *node, values []tablescan.Tuple, o origin) *Task {
	if len(values) == 0 {
		return nil
	}

	added := &Task{Node: n.index, Values: values, bytes: sizeOf(values)}
	added.setOrigin(o)
	for _, t := range q.tasks {
		if t.Node != n.index || !slices.Equal(t.Values, values) {
			continue
		}
		if !t.hasBegun {
			t.setOrigin(o.with(t.origin()))
			return t
		}
		added.waitsFor = t
	}
	q.tasks, q.taskBytes = append(q.tasks, added), q.taskBytes+added.bytes
	return added
}

// Advance runs one step of the first task that is ready, and moves that task to the back. A failed step is repeated later.
func (q *Queue) Advance(ctx context.Context, b *Builder, emit Emit) error {
	i := slices.IndexFunc(q.tasks, (*Task).isReady)
	t := q.tasks[i]
	t.hasBegun, t.waitsFor = true, nil
	err := q.step(ctx, b, t, emit)
	if errors.Is(err, errAwaitsGroups) {
		t.awaitsGroups, err = true, nil
	}

	if q.tasks = slices.Delete(q.tasks, i, i+1); len(t.Values) > 0 {
		q.tasks = append(q.tasks, t)
	} else {
		q.taskBytes -= t.bytes
	}
	return err
}

var errAwaitsGroups = errors.New("the step has to be repeated after a read of large groups")

func (q *Queue) step(ctx context.Context, b *Builder, t *Task, emit Emit) error {
	n, values := q.plan.nodes[t.Node], t.Values[:min(len(t.Values), taskValues)]
	if n.parent == nil {
		deferred, err := q.refresh(ctx, b, values, t.origin(), emit)
		if err != nil {
			return err
		} else if len(deferred) > 0 {
			return errAwaitsGroups
		}
		t.Values = t.Values[len(values):]
		return nil
	}

	if t.next == nil {
		for _, value := range values { // the backlog has to last until a large group among them is read again
			q.groups.noteChange(n, value, t.origin())
		}

		query, err := b.nextParents(ctx, n, values, t.After)
		if err != nil {
			return err
		}
		parents, err := b.readParents(ctx, n, query)
		if err != nil {
			return err
		}
		if err := t.countLeft(ctx, b.reader, query); err != nil {
			return err
		}
		t.next, t.last = &Task{Node: n.parent.index, Values: parents}, query.Last
		t.next.setOrigin(t.origin())
	}

	if err := q.step(ctx, b, t.next, emit); err != nil || len(t.next.Values) > 0 {
		return err
	}
	if t.next, t.After = nil, t.last; t.last == nil {
		t.Values = t.Values[len(values):]
	}
	return nil
}

// countLeft estimates how many parents follow a page. A task that has no more than maxCountedRows asks the source only once.
func (t *Task) countLeft(ctx context.Context, reader Reader, page Query) (err error) {
	switch {
	case page.Last == nil:
		t.left = 0
	case t.left > pageRows:
		t.left -= pageRows
	default:
		page.After, page.Last = page.Last, nil
		t.left, err = reader.Count(ctx, page, maxCountedRows)
	}
	return err
}

// documents estimates how many documents a task has yet to emit. Each row or value that it has not followed counts as one.
func (t *Task) documents() int {
	if t.next == nil && t.left == 0 {
		return len(t.Values)
	}

	count := t.left + max(len(t.Values)-taskValues, 0)
	if t.next != nil {
		count += t.next.documents()
	}
	return count
}

// Backlog describes the documents that wait to be rewritten.
type Backlog struct {
	Documents   int   // an estimate
	SinceMillis int64 // when the oldest change that they lack was committed; 0: unknown
}

// Add adds another backlog, unless that has no documents.
func (b *Backlog) Add(other Backlog) {
	if other.Documents > 0 {
		b.Documents, b.SinceMillis = b.Documents+other.Documents, earlier(b.SinceMillis, other.SinceMillis)
	}
}

// Backlog returns the documents that wait. It leaves out those of fresh changes, which are followed within moments.
func (q *Queue) Backlog() (b Backlog) {
	for _, t := range q.tasks {
		b.Add(Backlog{t.documents(), t.SinceMillis})
	}
	for _, g := range q.groups.busy {
		for _, r := range [...]*request{g.running, g.requested} {
			if r != nil && r.isChanged { // the running one is the older
				b.Add(Backlog{1, r.sinceMillis})
				break
			}
		}
	}
	return b
}

// Tasks returns the tasks for an offset. It reports false if they are too many for that, or have hidden values.
// A requested read of a group becomes a task for its documents, since a restart loses all summaries.
func (q *Queue) Tasks() (_ []*Task, canBeStored bool) {
	tasks, size := slices.Clip(q.tasks), q.taskBytes
	for g, r := range q.groups.requests {
		if g.summary != nil || r.isChanged { // otherwise all documents that need the read are in tasks
			t := &Task{Node: g.node, Values: []tablescan.Tuple{g.value}, SinceMillis: r.sinceMillis}
			tasks, size = append(tasks, t), size+sizeOf(t.Values)
		}
	}

	isSecret := func(t *Task) bool { return q.plan.nodes[t.Node].isSecret }
	return tasks, size <= maxStoredBytes && !slices.ContainsFunc(tasks, isSecret)
}

// Restore adds the tasks that were stored with the plan's epoch. It reports false if one does not fit the plan.
func (q *Queue) Restore(tasks []*Task) bool {
	for _, t := range tasks {
		if t == nil || t.Node < 0 || t.Node >= len(q.plan.nodes) {
			return false
		}
		t.hasBegun, t.bytes = t.After != nil, sizeOf(t.Values)
		t.SinceMillis = earlier(t.SinceMillis, time.Now().UnixMilli()) // earlier releases have not stored it
		q.tasks, q.taskBytes = append(q.tasks, t), q.taskBytes+t.bytes
	}
	return true
}
