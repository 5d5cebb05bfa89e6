package postgres

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/postgres/internal/captures"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

// A pipeline loads a table in key ranges, which any worker can read while the task follows the slot. This file has the task's
// side of that, and rangesession.go the reader's.
//
// A range must have each change that the stream does not send after the load has begun. Two kinds of transactions are in doubt.
// One was streamed, but is not visible yet, as while it waits for a synchronous standby. The other wrote to the table before
// that was published, and is still open. The task names both kinds, and a reader waits for them.

// rangeDetails is what a reader needs to know about a table, so that it need not survey the whole database.
type rangeDetails struct {
	Server string `json:"server"` // see [server.Conn.StartedAt]

	IsPartitioned bool     `json:"partitioned,omitempty"`
	IsHypertable  bool     `json:"hypertable,omitempty"`
	Partitions    []uint32 `json:"partitions,omitempty"` // at all levels
	Rows          int64    `json:"rows,omitempty"`
	Bytes         int64    `json:"bytes,omitempty"`
	Filter        uint32   `json:"filter,omitempty"` // see [server.Publication.FilterOf]

	Streamed       []uint32 `json:"streamed,omitempty"`        // transactions that no query is known to have seen
	EarlierWriters []uint32 `json:"earlier_writers,omitempty"` // see [task.earlierWritersOf]
}

// loadsRanges reports whether the task's snapshots only define tables, and leave their rows to the readers of ranges.
func (t *task) loadsRanges() bool {
	return t.replicas != nil && t.replicas.LoadsRanges()
}

// earlierWritersOf returns the transactions whose changes of a table may not come in the stream, although no query sees them.
// They were open when the task connected, or when a look found the table newly published.
func (t *task) earlierWritersOf(oid uint32) []uint32 {
	return slices.Concat(t.earlierWriters, t.openWhenPublished[oid])
}

// DescribeRanges implements [sourcedb.RangeStream].
func (s *stream) DescribeRanges(_ sourcedb.TableID, oid uint32) (json.RawMessage, error) {
	table := s.coverage.Table(oid)
	if table == nil {
		return nil, nil
	}

	n, earlier := &s.incremental, s.earlierWritersOf(oid)
	if len(n.streamed) > 0 || len(earlier) > 0 {
		seen, err := s.conn.Visibility()
		if err != nil {
			return nil, err
		}

		n.streamed, s.earlierWriters = slices.DeleteFunc(n.streamed, seen.Has), slices.DeleteFunc(s.earlierWriters, seen.Has)
		if earlier = slices.DeleteFunc(earlier, seen.Has); len(earlier) == 0 {
			delete(s.openWhenPublished, oid)
		}
	}

	d := rangeDetails{
		Server:         s.conn.StartedAt(),
		IsPartitioned:  table.IsPartitioned,
		IsHypertable:   table.IsHypertable,
		Rows:           table.Rows,
		Bytes:          table.Bytes,
		Filter:         s.coverage.PublicationOf(table, s.offset.Publications).FilterOf(table),
		Streamed:       n.streamed,
		EarlierWriters: earlier,
	}
	for _, partition := range table.WithPartitions()[1:] {
		d.Partitions = append(d.Partitions, partition.OID)
	}
	return json.Marshal(d)
}

// walTail lets the stream pass a position that is not on disk. The WAL may end with records that nobody flushes soon, such as
// those for the hint bits that a load sets. But the server flushes each commit within a known time. When that time is over, the
// stream has all commits before the position as soon as it has read what is on disk.
type walTail struct {
	wanted pgoutput.LSN // the highest position that a range waits for

	measured  pgoutput.LSN // where the WAL ended
	flushedAt time.Time    // when the commits before measured are on disk; zero if nothing is measured

	end, flushed pgoutput.LSN // the commits before end are all before flushed
}

// HasPassed implements [sourcedb.RangeStream].
func (s *stream) HasPassed(p sourcedb.Place) bool {
	tail, position := &s.tail, pgoutput.LSN(p.Offset)
	if position <= tail.end {
		position = min(position, tail.flushed)
	}
	if s.offset.Position < position {
		tail.wanted = max(tail.wanted, position)
		return false
	}

	s.offset.Sent = max(s.offset.Sent, position) // a failover must not lose what the range has
	return true
}

// settleTail asks the server about the end of its WAL while a range waits for a position.
func (s *stream) settleTail(now time.Time) error {
	tail := &s.tail
	switch isMeasured := !tail.flushedAt.IsZero(); {
	case isMeasured && now.After(tail.flushedAt):
		flushed, err := s.awaitedEnd()
		if err != nil {
			return err
		}
		tail.end, tail.flushed, tail.flushedAt = tail.measured, flushed, time.Time{}

	case !isMeasured && tail.wanted > max(tail.end, s.offset.Position):
		end, flushTime, err := s.conn.UnflushedEnd()
		if err != nil {
			return err
		}
		tail.measured, tail.flushedAt = end, time.Now().Add(flushTime)
	}
	return nil
}

// awaitedEnd returns the end of the WAL on disk, for the stream to wait for. Only pipelines commit to shorten that wait.
func (s *stream) awaitedEnd() (pgoutput.LSN, error) {
	if s.replicas == nil {
		return s.conn.LogEnd()
	}
	return s.conn.ReachableEnd(s.offset.Position)
}

// NoteRangeError implements [sourcedb.RangeStream]. A reader has found an array that has to be sent as JSON.
func (s *stream) NoteRangeError(detail []byte) bool {
	var bad captures.ValueError
	if json.Unmarshal(detail, &bad) != nil {
		return false
	}

	if s.sendAsJSON(&bad) { // or else another reader has reported the same column
		s.replicas.MarkUnknown(sourcedb.TableID{}, bad.Table)
	}
	return true
}

// definesByLook reports whether the queued loads can begin after a look at the catalog. A view would make the stream wait for
// all open transactions. It is only needed for a new publication (I5), and on a standby, which can't tell who writes to a table.
func (t *task) definesByLook() bool {
	return t.loadsRanges() && !t.conn.IsStandby && !t.hasNewPublication()
}

// areQueuedTablesDefined is IsSnapshotDue for a task that defines by a look. The stream goes on meanwhile.
//
// It first waits for the transactions that wrote to those tables before they were published. When an older minor version of
// PostgreSQL has decoded such a transaction, it sends no more changes of the table until the stream begins again.
func (s *stream) areQueuedTablesDefined(w *viewWait) (_ bool, err error) {
	if w.isDefined != nil {
		if isDefined, err := w.isDefined(); !isDefined || err != nil {
			return false, err
		}
	} else if time.Since(w.checkedAt) < idleWait {
		return false, nil
	}

	writer, err := s.findEarlierWriter()
	if w.checkedAt, w.blockers = time.Now(), writer; writer != "" || err != nil {
		w.isDefined = nil
		return false, err
	}
	if w.isDefined != nil {
		return true, nil
	}

	for _, job := range s.replicas.Jobs() {
		s.lookAgain(job.TableNumber)
	}
	w.isDefined, err = s.FindEnd()
	return false, err
}

// findEarlierWriter describes an earlier writer of a table with a job. It returns "" if there is none.
func (s *stream) findEarlierWriter() (string, error) {
	var tables []*server.Table
	isEarlier := map[uint32]bool{}
	for _, job := range s.replicas.Jobs() {
		if table := s.coverage.Table(job.TableNumber); table != nil {
			tables = append(append(tables, table), table.AllDetaching()...)
			for _, xid := range s.earlierWritersOf(table.OID) {
				isEarlier[xid] = true
			}
		}
	}
	if len(isEarlier) == 0 {
		return "", nil
	}

	writers, err := s.conn.WritersOf(tables...)
	for _, xid := range writers {
		if isEarlier[xid] {
			return s.conn.DescribeTransaction(xid), nil
		}
	}
	return "", err
}

// lookedSnapshot is the [cdc.Snapshot] after a look, which has defined the tables already.
type lookedSnapshot struct {
	cdc.Snapshot // Plan is never called
}

func (lookedSnapshot) DefineTables() error { return nil }
func (lookedSnapshot) Close()              {}
