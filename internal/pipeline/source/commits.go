package source

import (
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// A sink that keeps transactions whole needs to know which records belong together. So each buffer of records ends with a
// [streamformat.Commit] that lists their tables. The commit is in the same buffer as the offset. A restart therefore never leaves
// records behind that no commit lists.
//
// Some targets can't alter a table within a transaction. So a commit also ends before each record that does more than change rows,
// at the last boundary between two transactions.

// commitWriter makes the commits of a source. Its methods do nothing if it is nil.
type commitWriter struct {
	out   *streamWriter
	route *connectapi.Route

	next    streamformat.Commit
	indexes map[*tableStream]int // in next.Tables
	hasRows bool                 // changes were added since the last commit, and may still be pending
	isOpen  bool                 // the last commit may have been within a transaction
}

func newCommitWriter(out *streamWriter) *commitWriter {
	topic := out.settings.Prefix + streamformat.CommitsTopicSuffix
	return &commitWriter{
		out:     out,
		route:   &connectapi.Route{Topic: topic, Key: connectapi.OptionalBytesSchema, Value: connectapi.BytesSchema},
		indexes: map[*tableStream]int{},
		isOpen:  true, // it was sent by an earlier task
	}
}

// noteChange is called for a change that is about to be added to the pending rows of its stream.
func (c *commitWriter) noteChange(p *pendingRows, at streamformat.Position) {
	if c == nil {
		return
	}

	if !isSameTransaction(at, p.last) {
		p.earlierBytes, p.earlierLast = len(p.data), p.last
	}
	p.last, c.hasRows = at, true
}

func isSameTransaction(a, b streamformat.Position) bool { return a[0] == b[0] && a[1] == b[1] }

// list adds a record to the next commit, and returns that commit's number. It returns 0 for joined documents: they are read
// at other times than their tables change, so they belong to no transaction.
func (c *commitWriter) list(s *tableStream, last streamformat.Position, losesChanges bool) int64 {
	if c == nil || s.document != nil {
		return 0
	}

	index, isListed := c.indexes[s]
	if !isListed {
		index, c.indexes[s] = len(c.next.Tables), len(c.next.Tables)
		c.next.Tables = append(c.next.Tables, streamformat.CommittedTable{Name: s.name})
	}
	listed := &c.next.Tables[index]
	listed.Position, listed.LosesChanges = last, listed.LosesChanges || losesChanges
	if last.Compare(c.next.Position) > 0 {
		c.next.Position = last
	}
	return c.number()
}

// number returns the number of the next commit. A task begins with the time, which is above the numbers of all earlier tasks.
func (c *commitWriter) number() int64 {
	if c.next.Number == 0 {
		c.next.Number = max(time.Now().UnixMicro(), c.out.state.Commit+1)
	}
	return c.next.Number
}

// beginStatement is called before a record that does more than change rows, and before a table gets another definition. It ends the
// commit of the earlier transactions, unless that has a record of the present one already.
func (c *commitWriter) beginStatement() {
	if c == nil {
		return
	}

	switch w := c.out; {
	case !c.hasRows:
	case !w.isInTransaction:
		w.sendAllPending()
		c.end()
	case !isSameTransaction(c.next.Position, w.at):
		for _, s := range w.withPending {
			w.sendEarlierChanges(s)
		}
		if len(c.next.Tables) > 0 {
			c.send(false)
		}
		c.hasRows = true // those of the present transaction may be pending
	}
	c.next.HasStatements = true
}

// sendEarlierChanges sends those of a stream's pending changes that are not part of the present transaction.
func (w *streamWriter) sendEarlierChanges(s *tableStream) {
	p := &s.pending
	switch {
	case !isSameTransaction(p.last, w.at):
		w.sendPending(s)
	case p.earlierBytes > 0:
		w.addRecord(s, p.header, p.data[:p.earlierBytes], p.earlierLast)
		w.pendingBytes -= p.earlierBytes
		p.data, p.earlierBytes = p.data[:copy(p.data, p.data[p.earlierBytes:])], 0
	}
}

// end sends the next commit if it lists a table. No rows may be pending.
func (c *commitWriter) end() {
	if c != nil && len(c.next.Tables) > 0 {
		c.send(c.isWithinTransaction())
	}
}

// endTransaction is called when the source has returned from a transaction. If all of its records were flushed already, only
// another commit can say that no more follow.
func (c *commitWriter) endTransaction() {
	if c != nil && c.isOpen && !c.isWithinTransaction() {
		c.out.sendAllPending()
		c.send(false)
	}
}

// isWithinTransaction also holds after an error or a restart has interrupted a transaction.
func (c *commitWriter) isWithinTransaction() bool {
	return c.out.isInTransaction || c.out.db.IsWithinTransaction()
}

func (c *commitWriter) send(isOpen bool) {
	number := c.number()
	c.next.Previous, c.next.IsOpen, c.out.state.Commit = c.out.state.Commit, isOpen, number
	c.next.Millis, c.next.MayRepeat = time.Now().UnixMilli(), !c.out.state.isCaughtUp
	c.out.outbox.Add(c.route, nil, c.next.Append(nil))

	c.next = streamformat.Commit{Number: number + 1, Position: c.next.Position, Tables: c.next.Tables[:0]}
	c.hasRows, c.isOpen = false, isOpen
	clear(c.indexes)
}
