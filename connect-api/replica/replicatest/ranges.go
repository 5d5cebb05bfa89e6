package replicatest

import (
	"context"
	"errors"
	"slices"

	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/load/columnmessage"
	"github.com/penstockio/penstock/internal/pipeline/sink"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// rangeLoad is what the scheduler of a source knows about the load of a table in ranges.
type rangeLoad struct {
	table      *sourceTable
	generation int64
	round      int
	task       int64 // of its last StepResume
	ranges     []*keyRange
	snapshot   streamformat.Position // of a table without a key
	scope      *tablestream.Scope    // nil: all rows
}

// keyRange has the keys from first on, and before end.
type keyRange struct {
	number, first, end int64

	holder      *attempt // nil if no copier has it
	isPublished bool
	isRepeated  bool // the target may have it already
	isRestored  bool // it may have been published before a restart, so it is written alone
}

func (r *keyRange) isFree() bool { return !r.isPublished && r.holder == nil }

// attempt is the work of a copier on one commit. Anything may happen in the source and in the sink between two of its steps.
type attempt struct {
	load   *rangeLoad
	ranges []*keyRange
	steps  []func(load.WriterClient) error

	client    load.WriterClient // without a session before the first step
	receipt   streamformat.Receipt
	isGivenUp bool // its ranges are never published, although it may go on
}

// beginRanges sends the first mark of a load, which takes the place of any other.
func (s *source) beginRanges(t *sourceTable, targets []string) { s.beginScope(t, targets, nil) }

// beginScope is like beginRanges for the rows in a scope, which may be nil.
func (s *source) beginScope(t *sourceTable, targets []string, scope *tablestream.Scope) {
	s.counter++
	l := &rangeLoad{table: t, generation: int64(s.counter), scope: scope}
	if !slices.Contains(targets, targetName) {
		h := streamformat.Header{Kind: streamformat.Describe, Generation: l.generation, Targets: targets}
		for _, step := range []streamformat.Step{streamformat.StepBegin, streamformat.StepEnd} {
			h.Ranges = &streamformat.RangeMark{Step: step}
			s.send(t, h, nil)
		}
		return
	}

	width := int64(keys)
	if t.hasKey {
		width /= 1 + s.random.Int64N(4)
	}
	for first := int64(0); first < keys; first += width {
		l.ranges = append(l.ranges, &keyRange{number: first / width, first: first, end: first + width})
	}

	t.cancelLoad()
	t.load = l
	if scope != nil { // as in rewritePartition, also if a restarted source repeats a load that had ended
		t.seen = unseen
	}
	s.mark(l, streamformat.RangeMark{Step: streamformat.StepBegin})
}

func (s *source) mark(l *rangeLoad, m streamformat.RangeMark) {
	s.story.add("%s: load %d: %s %v, round %d", l.table.name.Table, l.generation, m.Step, m.Ranges, l.round)
	h := streamformat.Header{Kind: streamformat.Describe, Generation: l.generation, Targets: []string{targetName}, Ranges: &m}
	if m.Step == streamformat.StepBegin && s.random.IntN(2) == 0 { // a target may prepare a large table in another way
		h.ExpectedRows = 10_000_000
	}
	if m.Step == streamformat.StepBegin && l.scope != nil {
		s.story.add("%s: load %d has the scope %v", l.table.name.Table, l.generation, l.scope.Values)
		m.Step, h.Scope = streamformat.StepBeginScope, l.scope
	}
	if m.Step == streamformat.StepEnd && l.scope != nil { // the deletes of a history get a time of their own
		s.position++
	}
	s.send(l.table, h, nil)
}

// cancelLoad makes the source forget the table's load in ranges, if it has one.
func (t *sourceTable) cancelLoad() {
	if t.load != nil {
		t.load.revoke()
	}
	t.load, t.endedLoad = nil, nil
}

// revoke ends all attempts at the ranges of a load, so that none of them is published.
func (l *rangeLoad) revoke() {
	for _, r := range l.ranges {
		if r.holder != nil {
			r.holder.giveUp()
		}
	}
}

func (a *attempt) giveUp() {
	if a.isGivenUp {
		return
	}

	a.isGivenUp = true
	for _, r := range a.ranges {
		r.holder, r.isRepeated = nil, r.isRepeated || a.client.Session != nil
	}
}

// read returns the rows that a range has now, in pieces.
func (s *source) read(t *sourceTable, r *keyRange) (pieces [][]byte) {
	isOutside := func(row sourceRow) bool {
		key := row[t.columns[0].id]
		return t.hasKey && (key < r.first || key >= r.end) || !row.isIn(t.load.scope)
	}

	for rows := range slices.Chunk(slices.DeleteFunc(slices.Clone(t.rows), isOutside), 2) {
		var data []byte
		for _, row := range rows {
			data = append(data, s.encode(t.columns, row)...)
		}
		pieces = append(pieces, data)
	}
	return pieces
}

// inColumns returns some rows of the table as vectors, or nil if a source would not send them so.
func (t *sourceTable) inColumns(rows []byte) *columns.Batch {
	b := &columns.Batch{}
	for _, c := range t.columns {
		b.Vectors = append(b.Vectors, columns.NewVector(table.TypeOf(c.schema()), false))
	}

	isUsual := t.hasKey
	for isUsual && len(rows) > 0 {
		rows, isUsual = b.AddRow(rows)
	}
	if !isUsual {
		return nil
	}
	return b
}

// copiers plays the scheduler of loads in ranges, and the copiers that write them.
type copiers struct {
	*worker
	attempts []*attempt
	idle     []load.WriterClient

	// holdsLocks is true if a writer with uncommitted rows can block others. The model has one goroutine, and would then hang.
	holdsLocks bool

	// overwritesByNumber is true if the target has no transactions, so that a repeated range overwrites the rows of a history by
	// their numbers. The attempts at a range then must not overlap.
	overwritesByNumber bool
}

// step does something of what happens during loads, including their failures.
func (c *copiers) step() {
	t := c.source.tables[c.random.IntN(len(c.source.tables))]
	switch n := c.random.IntN(100); {
	case n < 35:
		c.acquire(t)
	case n < 41:
		c.endRound(t)
	case n < 44:
		c.restartSource(t)
	case n < 46 && t.load != nil:
		c.source.send(t, streamformat.Header{Kind: streamformat.Describe, IsSettled: true, LoadsFor: targetName}, nil)
	case len(c.attempts) == 0:
	case n < 49:
		c.kill(c.anyAttempt())
	case n < 54:
		a := c.anyAttempt()
		c.source.story.add("%s: a writer is given up", a.load.table.name.Table)
		a.giveUp()
	default:
		if a := c.anyAttempt(); !a.isGivenUp || c.random.IntN(4) == 0 { // so that it is late
			c.advance(a)
		}
	}
}

func (c *copiers) anyAttempt() *attempt { return c.attempts[c.random.IntN(len(c.attempts))] }

// writeAll writes each waiting range once, and injects no faults.
func (c *copiers) writeAll() {
	for _, t := range c.source.tables {
		for c.acquire(t) {
		}
	}
	for len(c.attempts) > 0 {
		c.advance(c.attempts[len(c.attempts)-1])
	}
}

// acquire reads some ranges of a table for a new attempt. It reports whether there were any.
func (c *copiers) acquire(t *sourceTable) bool {
	if t.load == nil {
		return false
	}
	if r := t.load.ranges[0]; !t.hasKey && r.isFree() && r.isRepeated { // another attempt would read it at another position
		c.source.beginScope(t, []string{targetName}, t.load.scope)
	}

	a, ctx := &attempt{load: t.load}, c.t.Context()
	for _, i := range c.random.Perm(len(t.load.ranges)) {
		r := t.load.ranges[i]
		if r.isFree() && (a.ranges == nil || !r.isRestored && !a.ranges[0].isRestored && c.random.IntN(3) == 0) {
			a.ranges, r.holder = append(a.ranges, r), a
		}
	}
	if a.ranges == nil {
		return false
	}

	to := load.Destination{Topic: t.topic(), Name: t.name, Generation: t.load.generation, Round: t.load.round, Task: t.load.task}
	a.steps = append(a.steps, func(client load.WriterClient) error { return client.Open(ctx, to) })
	for _, r := range a.ranges {
		c.source.story.add("%s: range %d is read", t.name.Table, r.number)
		for i, piece := range c.source.read(t, r) {
			add := func(client load.WriterClient) error { return client.Add(ctx, r.number, piece) }
			if b := t.inColumns(piece); b != nil && (int(r.number)+i)%2 == 0 { // a source mixes both formats
				appendBatch := func(dst []byte) []byte { return columnmessage.Append(dst, b) }
				add = func(client load.WriterClient) error { return client.AddColumns(ctx, r.number, appendBatch) }
			}
			a.steps = append(a.steps, add)
		}
		a.steps = append(a.steps, func(client load.WriterClient) error {
			_, err := client.EndRange(ctx, load.RangeEnd{Number: r.number, IsRepeated: r.isRepeated})
			return err
		})
	}
	a.steps = append(a.steps, func(client load.WriterClient) (err error) {
		a.receipt, err = client.Commit(ctx)
		return err
	})

	if !t.hasKey {
		t.load.snapshot = streamformat.Position{0, c.source.position}
	}
	c.attempts = append(c.attempts, a)
	return true
}

// advance opens the writer of an attempt, sends it some rows, or commits them and publishes the ranges.
func (c *copiers) advance(a *attempt) {
	isOpen := a.client.Session != nil
	switch {
	case a.isGivenUp && (!isOpen || c.overwritesByNumber): // a copier checks its lease before each message
		c.kill(a)
		return
	case len(a.steps) == 0:
		c.publish(a)
		return
	}

	count := 1
	if !isOpen {
		a.client = c.session()
	} else if count = len(a.steps); c.faults.isOn() && c.random.IntN(3) == 0 {
		count = 1 + c.random.IntN(count)
	}

	name := a.load.table.name.Table
	c.source.story.add("%s: a writer of range %d takes %d of %d steps", name, a.ranges[0].number, count, len(a.steps))
	for ; count > 0; count, a.steps = count-1, a.steps[1:] {
		if err := a.steps[0](a.client); err != nil {
			c.fail(a, isOpen, err)
			return
		}
	}
	if isOpen && len(a.steps) > 0 && c.holdsLocks {
		c.kill(a)
	}
}

func (c *copiers) session() load.WriterClient {
	if len(c.idle) == 0 {
		return load.WriterClient{Session: sink.NewSession(c.config(), c.system.Open(c.t))}
	}
	client := c.idle[0]
	c.idle = c.idle[1:]
	return client
}

// fail does what the scheduler does about the error of a writer.
func (c *copiers) fail(a *attempt, hasWritten bool, err error) {
	failure, isFailure := errors.AsType[*load.Failure](err)
	t, wasGivenUp := a.load.table, a.isGivenUp
	if !isFailure || failure.Kind == load.TargetFailed && !wasGivenUp {
		c.t.Fatalf("a writer of table %s fails: %v, after\n%s", t.name, err, c.source.story)
	}
	c.source.story.add("%s: the writer fails with %s: %v", t.name.Table, failure.Kind, err)

	must(c.t, a.client.Discard(c.t.Context()))
	if c.idle = append(c.idle, a.client); !hasWritten {
		a.client.Session = nil
	}
	a.giveUp()
	c.remove(a)

	switch {
	case wasGivenUp:
	case failure.Kind == load.TargetDone:
		t.cancelLoad()
	case failure.Kind == load.TargetLost:
		c.source.beginRanges(t, []string{targetName})
	}
}

// kill ends an attempt with its session.
func (c *copiers) kill(a *attempt) {
	a.giveUp()
	c.remove(a)
	if a.client.Session != nil {
		c.source.story.add("%s: a writer of range %d is killed", a.load.table.name.Table, a.ranges[0].number)
		must(c.t, a.client.Session.Close(context.Background()))
	}
}

func (c *copiers) remove(a *attempt) {
	c.attempts = slices.DeleteFunc(c.attempts, func(other *attempt) bool { return other == a })
}

// publish sends the mark for the ranges of an attempt, and ends the load after the last range.
func (c *copiers) publish(a *attempt) {
	c.remove(a)
	if c.idle = append(c.idle, a.client); a.isGivenUp {
		return
	}

	mark := streamformat.RangeMark{Step: streamformat.StepRanges, Receipts: map[string]streamformat.Receipt{targetName: a.receipt}}
	for _, r := range a.ranges {
		mark.Ranges, r.holder, r.isPublished = append(mark.Ranges, r.number), nil, true
	}
	slices.Sort(mark.Ranges)
	c.source.mark(a.load, mark)

	if ranges := a.load.ranges; !slices.ContainsFunc(ranges, func(r *keyRange) bool { return !r.isPublished }) {
		c.source.mark(a.load, streamformat.RangeMark{Step: streamformat.StepEnd, Count: int64(len(ranges)), Snapshot: a.load.snapshot})
		a.load.table.load, a.load.table.endedLoad = nil, a.load
	}
}

// endRound has the changes applied that wait for the load of a table.
func (c *copiers) endRound(t *sourceTable) {
	if t.load != nil && t.hasKey {
		t.load.revoke()
		c.source.mark(t.load, streamformat.RangeMark{Step: streamformat.StepReplay, Round: t.load.round})
		t.load.round++
	}
}

// restartSource makes the source forget the last steps of a table's load, or all of it.
func (c *copiers) restartSource(t *sourceTable) {
	if t.load != nil && (!t.hasKey || c.random.IntN(4) == 0) {
		c.source.story.add("%s: the source forgets its load", t.name.Table)
		t.cancelLoad()
		c.source.send(t, streamformat.Header{Kind: streamformat.Describe, IsSettled: true}, nil)
		return
	}
	if !t.hasKey || t.load == nil && t.endedLoad == nil {
		return
	}

	c.source.story.add("%s: the source forgets the last steps of its load", t.name.Table)
	if t.load == nil {
		t.load, t.endedLoad = t.endedLoad, nil
	}
	t.load.revoke()
	t.load.round = max(t.load.round-c.random.IntN(2), 0)
	t.load.ranges[c.random.IntN(len(t.load.ranges))].isPublished = false
	for _, r := range t.load.ranges {
		r.isRepeated, r.isRestored = true, true
	}
	t.load.task++
	c.source.mark(t.load, streamformat.RangeMark{Step: streamformat.StepResume, Task: t.load.task})
}

func (c *copiers) close() {
	for len(c.attempts) > 0 {
		c.kill(c.attempts[0])
	}
	for _, client := range c.idle {
		must(c.t, client.Session.Close(context.Background()))
	}
}
