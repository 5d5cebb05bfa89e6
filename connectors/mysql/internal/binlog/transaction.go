package binlog

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"sort"
	"time"

	"github.com/go-mysql-org/go-mysql/replication"
)

// maxKeptBytes limits the events of a transaction that are kept in memory. A larger one is read a second time.
const maxKeptBytes = 8 << 20

// Outcome is how a transaction in the log has ended.
type Outcome int

// These are the outcomes. An XA transaction is logged in two parts: its rows when it is prepared, and the decision later.
const (
	Committed  Outcome = iota // but see IsRolledBack
	NoEffect                  // an ALTER TABLE has only started, or has failed
	XAPrepared                // its rows wait for a decision
	XACommitted
	XARolledBack
)

// Transaction is a group of events that the server has logged at once. It may be a single statement.
type Transaction struct {
	Start, End   Position
	BeginPos     uint64 // of the event that stands for BEGIN; in MySQL, that of the GTID comes before it
	GTID         GTID
	Outcome      Outcome
	XID          string // of an XA transaction
	Thread       uint32 // 0: not known
	Charset      string // of the client; MariaDB does not log it
	ServerID     uint32
	Seconds      uint32 // of its first event
	CommitMicros int64  // 0: not known
	IsCompressed bool

	// Definitions are its statements that change tables or databases.
	Definitions []Query

	hasBegin   bool
	count      int // of its events; the one that stands for BEGIN has the index 0
	savepoints map[string]int
	rolledBack []indexRange // in ascending order

	size   int     // about how much memory its events take
	events []Event // not all if size is above maxKeptBytes
	bodies []byte
}

// indexRange is a range of events. The end is exclusive.
type indexRange struct{ start, end int }

func (t *Transaction) add(e *Event) {
	const eventOverhead = 64
	if t.count == 0 {
		t.BeginPos = e.Start
	}

	t.count++
	if t.size += len(e.Body) + eventOverhead; t.size > maxKeptBytes {
		return
	}

	kept, start := *e, len(t.bodies)
	t.bodies = append(t.bodies, e.Body...)
	kept.Body = t.bodies[start:]
	t.events = append(t.events, kept)
}

// rollBackTo notes that the events from an index on were rolled back.
func (t *Transaction) rollBackTo(index int) {
	earlier := sort.Search(len(t.rolledBack), func(i int) bool { return t.rolledBack[i].start >= index })
	t.rolledBack = append(t.rolledBack[:earlier], indexRange{index, t.count})
}

// IsRolledBack reports whether an event was rolled back. Servers log such events if the transaction has also done
// something that can't be undone, such as changing a MyISAM table.
func (t *Transaction) IsRolledBack(index int) bool {
	i := sort.Search(len(t.rolledBack), func(i int) bool { return t.rolledBack[i].end > index })
	return i < len(t.rolledBack) && t.rolledBack[i].start <= index
}

// IsOlderThan reports whether the transaction was committed before a time. If the log has only seconds, one in the same
// second is not older.
func (t *Transaction) IsOlderThan(at time.Time) bool {
	if t.CommitMicros != 0 {
		return t.CommitMicros < at.UnixMicro()
	}
	return int64(t.Seconds) < at.Unix()
}

// IsInMemory reports whether all events of the transaction were kept.
func (t *Transaction) IsInMemory() bool {
	return len(t.events) == t.count
}

// MemorySize returns about how many bytes the kept events of a copy take.
func (t *Transaction) MemorySize() int {
	if !t.IsInMemory() {
		return 0
	}
	return t.size
}

// Copy returns a copy that stays valid when the scanner goes on. It has the events only if they fit into maxBytes.
func (t *Transaction) Copy(maxBytes int) *Transaction {
	c := *t
	c.events, c.bodies, c.savepoints = nil, nil, nil

	if t.IsInMemory() && t.size <= maxBytes {
		c.events = slices.Clone(t.events)
		for i := range c.events {
			c.events[i].Body = bytes.Clone(c.events[i].Body)
		}
	}
	return &c
}

// Visit calls each with the events of a transaction that is in memory.
func (t *Transaction) Visit(each func(index int, e *Event) error) error {
	for i := range t.events {
		if err := each(i, &t.events[i]); err != nil {
			return err
		}
	}
	return nil
}

// Reread is Visit for a transaction that is not in memory. The reader must begin at the transaction's Start.
func (t *Transaction) Reread(r *Reader, each func(index int, e *Event) error) error {
	for index := 0; index < t.count; {
		e, err := r.Next()
		if err == io.EOF {
			return brokenConnection(fmt.Errorf("it ended inside the transaction at %s", t.Start))
		}
		if err != nil {
			return err
		}
		if e.isArtificial || e.isMySQLGTID() {
			continue
		}

		if err := each(index, e); err != nil {
			return err
		}
		index++
	}
	return nil
}

func (e *Event) isMySQLGTID() bool {
	return e.Type == replication.GTID_EVENT ||
		e.Type == replication.ANONYMOUS_GTID_EVENT ||
		e.Type == replication.GTID_TAGGED_LOG_EVENT
}
