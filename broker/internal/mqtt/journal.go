package mqtt

import (
	"cmp"
	"errors"
	"log/slog"
	"sync"
	"time"
	"unsafe"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/mqtt/packet"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/internal/brokerinfo/producers"
	"github.com/penstockio/penstock/internal/wait"
)

const (
	// maxBatchBytes is the size at which a batch ends. A feed that follows a link reads the whole batch.
	maxBatchBytes = 64 << 10

	// fullCommitBytes is the size at which those who can wait add no more to a commit.
	fullCommitBytes = 1 << 20

	maxAppendBytes = 4 << 20
	retryInterval  = 500 * time.Millisecond
)

// journal collects records and changes while the log syncs the earlier ones. It is safe for concurrent use.
type journal struct {
	server *Server
	work   wait.Signal

	mu      sync.Mutex
	open    *commit
	last    *commit // that has something
	failure error   // why changes can't be appended now; records are refused meanwhile
}

// commit is what one append has.
type commit struct {
	parts   map[queue.ID]*part
	records [][]byte // with changes
	answers []answer
	size    int
	hasWill bool
	taken   latch // nothing is added any more
	done    latch // its changes are in the index, and its answers are queued
}

// part is the messages of a commit for one partition.
type part struct {
	topic     string
	batches   []*batch.Builder
	lastBytes int
	changes   changes  // that are applied only if the messages are stored
	reserved  []uint64 // see retainedSizes.reserve
	end       int64    // the offset after its messages, once they are stored
	err       error
	writes    map[producers.Client]producers.Write
}

// countWrite adds a message to what its sender has in the part.
func (p *part) countWrite(m *publication) {
	if m.isWill {
		return
	}
	w, exists := p.writes[m.sender]
	if !exists {
		w = producers.Write{Topic: m.topic, Began: time.Now()}
	}
	w.Records++
	w.Bytes += m.size
	put(&p.writes, m.sender, w)
}

// answer is an acknowledgement that is sent when its commit is durable.
type answer struct {
	conn     *conn
	kind     packet.Type
	packetID uint16
	reason   packet.Reason
	part     *part // nil: it is for no new message
}

func newCommit() *commit { return &commit{taken: make(latch), done: make(latch)} }

func newJournal(s *Server) *journal {
	j := &journal{server: s, work: wait.NewSignal(), open: newCommit(), last: newCommit()}
	j.last.done.set()
	return j
}

// addLocked counts something that was added to the open commit, and returns that.
func (j *journal) addLocked(size int) *commit {
	if j.last != j.open {
		j.last = j.open
		j.work.Set()
	}
	j.open.size += size
	return j.open
}

// change adds changes, which are applied together. When the commit that it returns is done, so are all earlier changes.
func (j *journal) change(c changes) *commit {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.changeLocked(c)
}

func (j *journal) changeLocked(c changes) *commit {
	if len(c) == 0 {
		return j.last
	}

	open := j.addLocked(len(c))
	if n := len(open.records); n == 0 || len(open.records[n-1])+len(c) > fullCommitBytes {
		open.records = append(open.records, []byte{stateVersion})
	}
	last := &open.records[len(open.records)-1]
	*last = append(*last, c...)
	return open
}

// answer adds changes, and an answer that has to wait for them and for all earlier answers.
func (j *journal) answer(a answer, c changes) *commit {
	j.mu.Lock()
	defer j.mu.Unlock()

	j.changeLocked(c)
	j.open.answers = append(j.open.answers, a)
	return j.addLocked(int(unsafe.Sizeof(a)))
}

// publication is a message on its way into the journal.
type publication struct {
	topic    string
	queue    queue.ID
	record   batch.Record
	size     int
	changes  changes
	reserved []uint64 // see retainedSizes.reserve
	isWill   bool
	sender   producers.Client // zero for a will
	answer   answer           // without a connection: there is none
}

// publish adds a message, which it copies. It also reports whether the caller should wait until the commit is taken.
func (j *journal) publish(p *publication) (_ *commit, isFull bool, err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.failure != nil {
		return nil, false, j.failure
	}

	c := j.addLocked(p.size)
	c.hasWill = c.hasWill || p.isWill
	own := c.parts[p.queue]
	if own == nil {
		own = &part{topic: p.topic}
		put(&c.parts, p.queue, own)
	}
	own.countWrite(p)
	if len(own.batches) == 0 || own.lastBytes+p.size > maxBatchBytes {
		own.batches, own.lastBytes = append(own.batches, new(batch.Builder)), 0
	}
	own.batches[len(own.batches)-1].Add(p.record)
	own.lastBytes += p.size
	own.changes = append(own.changes, p.changes...)
	own.reserved = append(own.reserved, p.reserved...)

	if p.answer.conn != nil {
		p.answer.part = own
		c.answers = append(c.answers, p.answer)
	}
	return c, c.size >= fullCommitBytes, nil
}

// put sets a key in a map that may be nil.
func put[K comparable, V any](m *map[K]V, key K, value V) {
	if *m == nil {
		*m = map[K]V{}
	}
	(*m)[key] = value
}

// problem returns why nothing can be stored now, or nil.
func (j *journal) problem() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.failure
}

// awaitRoom waits while the open commit is full. It reports false if stop was closed first.
func (j *journal) awaitRoom(stop <-chan struct{}) bool {
	j.mu.Lock()
	open := j.open
	isFull := open.size >= fullCommitBytes
	j.mu.Unlock()
	return !isFull || await(open.taken, stop)
}

// run appends commits until the server has stopped.
func (j *journal) run() {
	for {
		select {
		case <-j.work:
		case <-j.server.stopped.Done():
			return
		}

		c := j.take()
		if !j.append(c) {
			return
		}
		j.server.settleReservations(c.parts)
		j.server.answer(c.answers)
		c.parts, c.records, c.answers = nil, nil, nil // connections keep the commit
		c.done.set()
	}
}

// take returns the open commit, and opens another. If it has a will, take waits for the server's lock, whose holder is about to
// remove that will from its session. Otherwise a crash could come between the two, and the will would be published again.
func (j *journal) take() *commit {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.open.hasWill {
		j.mu.Unlock()
		j.server.mu.Lock()
		defer j.server.mu.Unlock()
		j.mu.Lock()
	}

	c := j.open
	j.open = newCommit()
	c.taken.set()
	return c
}

// append appends the messages of a commit once, and its changes until that succeeds. It reports false if the server has stopped
// before.
func (j *journal) append(c *commit) bool {
	s := j.server
	entries, owners := c.entriesOfParts()
	for records, most := c.records, maxAppendBytes; len(entries)+len(records) > 0; entries, owners = nil, nil {
		count := 0
		for size := 0; count < len(records) && (count == 0 || size+len(records[count]) <= most); count++ {
			size += len(records[count])
			entries = append(entries, store.Entry{Kind: commitlog.KindMQTT, Payload: records[count]})
		}

		pending := s.Store.Append(store.Durable, entries...)
		err := pending.Wait()
		j.noteResults(entries, owners, pending)
		if err == nil || count == 0 {
			records = records[count:]
			continue
		}

		s.failureLog.Log(s.log, slog.LevelError, "sessions can't be stored, so clients are refused", "error", err)
		j.setFailure(err)
		c.answers, most = s.answerRefused(c.answers), 0
		if !wait.Sleep(s.stopped, retryInterval) {
			return false
		}
	}
	j.setFailure(nil)
	return true
}

func (j *journal) setFailure(err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.failure = err
}

// entriesOfParts returns the entries for the messages, and the part of each batch.
func (c *commit) entriesOfParts() (entries []store.Entry, owners []*part) {
	for q, p := range c.parts {
		for _, builder := range p.batches {
			b, _ := builder.Build() // it has records, and they are not compressed
			entries, owners = append(entries, store.Entry{Kind: commitlog.KindData, Queue: q, Batch: b}), append(owners, p)
		}
		if p.batches = nil; len(p.changes) > 0 {
			payload := append([]byte{stateVersion}, p.changes...)
			entries = append(entries, store.Entry{Kind: commitlog.KindMQTT, Payload: payload, DependsOnPrevious: true})
		}
	}
	return entries, owners
}

// noteResults gives the parts their errors, and counts their messages.
func (j *journal) noteResults(entries []store.Entry, owners []*part, pending *store.PendingAppend) {
	s, i := j.server, 0
	for _, e := range entries {
		if e.Kind != commitlog.KindData {
			continue
		}
		p, err, count := owners[i], pending.Err(), int(e.Batch.Count())
		if err == nil {
			result := pending.Results()[i]
			err, p.end = result.Err, result.BaseOffset+int64(count)
		}
		i++

		if p.err = cmp.Or(p.err, err); err != nil {
			s.metrics.count(outcomeRefused, count)
			s.failureLog.Log(s.log, slog.LevelError, "messages were not stored", "topic", p.topic, "error", err)
		} else {
			s.metrics.count(outcomeStored, count)
			s.Meter.CountProduced(p.topic, count, len(e.Batch))
		}
		for sender, w := range p.writes {
			w.Err = err
			s.Producers.Note(sender, w)
		}
		p.writes = nil
	}
}

// refusalOf returns what a client is told about an error of the store.
func refusalOf(err error) *packet.Error {
	if e, ok := errors.AsType[*store.StorageError](err); ok && e.Reason == store.NoSpace {
		return packet.Errorf(packet.QuotaExceeded, "the broker's disk is full")
	}
	return packet.Errorf(packet.ImplementationError, "the broker can't store the message; its log says why")
}
