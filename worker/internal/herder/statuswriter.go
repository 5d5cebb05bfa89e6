package herder

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/conditionid"
	"github.com/penstockio/penstock/internal/limits/shorten"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/worker/topics"
)

// statusWriter writes states to the status topic, on a goroutine of its own. For each connector and task the
// newest state replaces one that still waits to be written.
//
// It writes only while this worker is a member of its group. What waits when the membership is lost is
// dropped, since other workers report those states then.
//
// It is safe for concurrent use.
type statusWriter struct {
	store    *topics.Statuses
	workerID string
	lease    func() error // see group.Member.Lease
	log      *slog.Logger

	mu          sync.Mutex
	isMember    bool
	keepsTables bool // see keepTables
	generation  int32
	queue       []statusWrite                       // in the order in which they were put first
	states      map[statusWrite]*topics.Status      // for each write in queue; nil deletes the state, or there is none to write
	tables      map[statusWrite]runtime.TableReport // the newest report, for each writeTables in queue
	writing     string                              // the connector of the write in progress
	wake        wait.Signal

	writeTimeout time.Duration
	closing      context.Context // ends when close is called
	close        context.CancelFunc
}

// statusWrite is something to be written. It says what the record is about, but not the state, so a newer
// state can take its place in the queue.
type statusWrite struct {
	kind       statusWriteKind
	connector  string
	task       int                   // or runtime.ConnectorUnit
	topic      topics.ActiveTopic    // of writeActiveTopic
	condition  conditionid.ID        // of writeCondition
	resolution connectapi.Resolution // of resolveConditions
}

type statusWriteKind int

const (
	writeState      statusWriteKind = iota // writes or deletes the state of a connector or a task
	deleteConnector                        // deletes everything about a connector
	writeActiveTopic
	writeCondition
	resolveConditions
	writeTables
)

// Times of writes.
const (
	statusWriteTimeout = 10 * time.Second
	statusRetryWait    = time.Second
	lastWriteTimeout   = 2 * time.Second // after close: a worker that stops does not wait for a broker that is away
)

func newStatusWriter(store *topics.Statuses, workerID string, lease func() error, log *slog.Logger) *statusWriter {
	closing, closeWriter := context.WithCancel(context.Background())
	return &statusWriter{
		store:        store,
		workerID:     workerID,
		lease:        lease,
		log:          log,
		states:       map[statusWrite]*topics.Status{},
		tables:       map[statusWrite]runtime.TableReport{},
		wake:         wait.NewSignal(),
		writeTimeout: statusWriteTimeout,
		closing:      closing,
		close:        closeWriter,
	}
}

// joined is called when this worker has become a member, or has entered a new generation.
func (w *statusWriter) joined(generation int32) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.isMember, w.generation = true, generation
}

// lost is called when this worker is no member any more.
func (w *statusWriter) lost() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.isMember = false
	w.clearLocked()
}

func (w *statusWriter) clearLocked() {
	w.queue = nil
	clear(w.states)
	clear(w.tables)
}

// put has a state written. Like all methods that put something into the queue, it never blocks.
func (w *statusWriter) put(s runtime.Status) {
	w.mu.Lock()
	defer w.mu.Unlock()

	status := &topics.Status{
		State:           string(s.State),
		WorkerID:        w.workerID,
		Generation:      w.generation,
		RestartAttempts: s.Attempts,
		NextRestart:     s.NextRestart,
		Failures:        s.Failures,
		LastFailure:     s.LastFailure,
		RemedyAction:    string(s.Remedy),
		FailedRecord:    s.FailedRecord,
		WaitingFor:      shortenForStatus(s.WaitingFor),
		WaitingSince:    s.WaitingSince,
		WaitsForServer:  s.WaitsForServer,
		Activity:        s.Activity,
		Signals:         s.Signals,
		Warning:         s.Warning,
		IsOutdated:      s.IsOutdated,
		Version:         s.Version,
	}
	if s.Conditions != nil {
		status.SetConditions(*s.Conditions)
	}
	if s.Trace != "" {
		status.Trace = new(shortenForStatus(s.Trace))
	}
	w.enqueueLocked(statusWrite{kind: writeState, connector: s.Connector, task: s.Task}, status)
}

// putActiveTopic notes that a task uses a topic.
func (w *statusWriter) putActiveTopic(connector string, task int, topic topics.ActiveTopic) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.enqueueLocked(statusWrite{kind: writeActiveTopic, connector: connector, task: task, topic: topic}, nil)
}

// writeActiveTopics carries out a write of the kind writeActiveTopic, together with those that follow it in the queue.
// A pipeline has thousands of them, for which all states would wait.
func (w *statusWriter) writeActiveTopics(ctx context.Context, first statusWrite) error {
	writes := w.takeActiveTopics(first)
	uses := make([]topics.TopicUse, len(writes))
	for i, write := range writes {
		uses[i] = topics.TopicUse{Connector: write.connector, Task: write.task, Topic: write.topic}
	}

	err := w.store.PutActiveTopics(ctx, uses...)
	if err != nil {
		for _, write := range slices.Backward(writes[1:]) { // the caller deals with the first
			w.putBack(write, nil)
		}
	}
	return err
}

// takeActiveTopics returns first, and the writes for other active topics that it takes from the front of the queue.
func (w *statusWriter) takeActiveTopics(first statusWrite) []statusWrite {
	const maxWrites = 500
	w.mu.Lock()
	defer w.mu.Unlock()

	writes := []statusWrite{first}
	for _, write := range w.queue {
		isSame := func(taken statusWrite) bool {
			return taken.topic.Name == write.topic.Name && taken.connector == write.connector
		}
		if write.kind != writeActiveTopic || len(writes) == maxWrites || slices.ContainsFunc(writes, isSame) {
			break
		}
		writes = append(writes, write)
		delete(w.states, write)
	}

	w.queue = w.queue[len(writes)-1:]
	return writes
}

// putTables has the tables of a task written.
func (w *statusWriter) putTables(report runtime.TableReport) {
	w.mu.Lock()
	defer w.mu.Unlock()

	if w.isMember && !w.keepsTables {
		write := statusWrite{kind: writeTables, connector: report.Connector, task: report.Task}
		w.tables[write] = report
		w.enqueueLocked(write, nil)
		w.moveBehindItsTask(write)
	}
}

// keepTables ignores all further reports of tables. A task that ends would otherwise replace its last report by an empty one.
func (w *statusWriter) keepTables() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.keepsTables = true
}

// moveBehindItsTask keeps a queued write, whose content was replaced, from overtaking the conditions that its task has reported since.
func (w *statusWriter) moveBehindItsTask(write statusWrite) {
	at := slices.Index(w.queue, write)
	isOfTask := func(other statusWrite) bool { return other.connector == write.connector && other.task == write.task }
	if at >= 0 && slices.ContainsFunc(w.queue[at+1:], isOfTask) {
		w.queue = append(slices.Delete(w.queue, at, at+1), write)
	}
}

// writeNewestTables carries out a write of the kind writeTables.
func (w *statusWriter) writeNewestTables(ctx context.Context, write statusWrite) error {
	w.mu.Lock()
	report, exists := w.tables[write]
	author := topics.Author{WorkerID: w.workerID, Generation: w.generation}
	w.mu.Unlock()
	if !exists {
		return nil
	}
	if err := w.store.PutTables(ctx, report, author); err != nil {
		return err
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	if _, isReplaced := w.states[write]; !isReplaced {
		delete(w.tables, write)
	}
	return nil
}

// putCondition has a condition stored.
func (w *statusWriter) putCondition(connector string, task int, c connectapi.Condition) {
	content := &topics.Status{}
	content.SetConditions([]connectapi.Condition{c})
	w.enqueueLast(statusWrite{kind: writeCondition, connector: connector, task: task, condition: conditionid.Of(c)}, content)
}

// resolve has stored conditions deleted.
func (w *statusWriter) resolve(connector string, r connectapi.Resolution) {
	w.enqueueLast(statusWrite{kind: resolveConditions, connector: connector, resolution: r}, nil)
}

// enqueueLast puts a write at the end of the queue, even if it waits further ahead. Otherwise a condition that comes back
// could be stored before its earlier resolution.
func (w *statusWriter) enqueueLast(write statusWrite, status *topics.Status) {
	w.mu.Lock()
	defer w.mu.Unlock()

	if _, isQueued := w.states[write]; isQueued {
		delete(w.states, write)
		w.queue = slices.DeleteFunc(w.queue, func(other statusWrite) bool { return other == write })
	}
	if len(w.queue) < maxQueuedWrites || len(w.queue)-w.countActiveTopicsLocked() < maxQueuedWrites {
		w.enqueueLocked(write, status)
	}
}

func (w *statusWriter) countActiveTopicsLocked() (count int) {
	for i := range w.queue {
		if w.queue[i].kind == writeActiveTopic {
			count++
		}
	}
	return count
}

// maxQueuedWrites keeps a plugin that makes up conditions from filling the queue while the broker is away.
const maxQueuedWrites = 10_000

// deleteTask deletes the state of a task.
func (w *statusWriter) deleteTask(connector string, task int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.enqueueLocked(statusWrite{kind: writeState, connector: connector, task: task}, nil)
}

// deleteConnector deletes everything about a connector, and drops what still waits to be written about it.
func (w *statusWriter) deleteConnector(connector string) {
	w.mu.Lock()
	defer w.mu.Unlock()

	isObsolete := func(write statusWrite) bool { return write.connector == connector && write.kind != deleteConnector }
	for write := range w.states {
		if isObsolete(write) {
			delete(w.states, write)
			delete(w.tables, write)
		}
	}
	w.queue = slices.DeleteFunc(w.queue, isObsolete)
	w.enqueueLocked(statusWrite{kind: deleteConnector, connector: connector}, nil)
}

func (w *statusWriter) enqueueLocked(write statusWrite, status *topics.Status) {
	if !w.isMember {
		return
	}
	if _, isQueued := w.states[write]; !isQueued {
		w.queue = append(w.queue, write)
	}
	w.states[write] = status
	w.wake.Set()
}

// maxTextLength bounds the texts in a state. A broker accepts records of up to 1 MB, and if it refused one,
// the previous state would stay.
const maxTextLength = 64 << 10

// shortenForStatus leaves out the middle of a text that is too long.
func shortenForStatus(text string) string {
	mark := fmt.Sprintf("\n[… %d bytes are left out; see the worker's log …]\n", len(text)-maxTextLength)
	return shorten.Middle(text, maxTextLength, mark)
}

// run writes until close is called. Then it writes what is left, unless that fails.
func (w *statusWriter) run() {
	for {
		// After close nothing is put into the queue any more, so it is empty for good if it is found empty then.
		isClosing := w.closing.Err() != nil
		write, status, ok := w.next()
		if !ok {
			if isClosing {
				return
			}
			select {
			case <-w.wake:
			case <-w.closing.Done():
			}
			continue
		}

		if !w.awaitLease(write) {
			continue
		}
		if err := w.write(write, status); err != nil {
			w.writeFailed(write, status, err)
		}
	}
}

// next takes the first write out of the queue.
func (w *statusWriter) next() (write statusWrite, status *topics.Status, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.writing = ""
	if len(w.queue) == 0 {
		return statusWrite{}, nil, false
	}
	write, w.queue = w.queue[0], w.queue[1:]
	status = w.states[write]
	delete(w.states, write)
	w.writing = write.connector
	return write, status, true
}

// awaitLease waits until this worker may write. It returns false if the write is obsolete, because the worker has
// lost its membership or a newer state is in the queue. It also returns false if the writer is closed while this
// worker may not write.
func (w *statusWriter) awaitLease(write statusWrite) bool {
	for {
		err := w.lease()
		w.mu.Lock()
		_, isReplaced := w.states[write]
		isObsolete := isReplaced || !w.isMember
		w.mu.Unlock()

		switch {
		case isObsolete:
			return false
		case err == nil:
			return true
		case w.closing.Err() != nil:
			w.giveUp(err)
			return false
		}
		time.Sleep(pollInterval)
	}
}

func (w *statusWriter) write(write statusWrite, status *topics.Status) error {
	ctx, cancel := w.writeContext()
	defer cancel()

	switch {
	case write.kind == writeActiveTopic:
		return w.writeActiveTopics(ctx, write)
	case write.kind == writeTables:
		return w.writeNewestTables(ctx, write)
	case write.kind == writeCondition:
		return w.store.PutCondition(ctx, write.connector, write.task, status.TaskConditions()[0])
	case write.kind == resolveConditions:
		isResolved := func(c topics.StoredCondition) bool { return write.resolution.Matches(c.Condition) }
		return w.store.DeleteConditions(ctx, write.connector, isResolved)
	case write.kind == deleteConnector:
		return w.store.DeleteConnector(ctx, write.connector)
	case status == nil:
		return w.store.DeleteTask(ctx, write.connector, write.task)
	case write.task == runtime.ConnectorUnit:
		return w.store.PutConnector(ctx, write.connector, *status)
	}
	return w.store.PutTask(ctx, write.connector, write.task, *status)
}

// writeContext returns the context of a write that begins now. It ends after writeTimeout, or already after
// lastWriteTimeout if the writer is closed.
func (w *statusWriter) writeContext() (context.Context, context.CancelFunc) {
	began := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), w.writeTimeout)
	stopWatching := context.AfterFunc(w.closing, func() {
		if wait.Sleep(ctx, time.Until(began.Add(lastWriteTimeout))) {
			cancel()
		}
	})
	return ctx, func() {
		stopWatching()
		cancel()
	}
}

// writeFailed has a write tried again after a while, if that may help.
func (w *statusWriter) writeFailed(write statusWrite, status *topics.Status, err error) {
	var answer *kerr.Error
	isFinal := errors.As(err, &answer) && !answer.Retriable
	switch {
	case w.closing.Err() != nil:
		w.giveUp(err)

	case isFinal:
		w.log.Warn("writing a state failed", "connector", write.connector, "task", write.task, "error", err)

	default:
		w.log.Warn("writing a state failed, trying again",
			"connector", write.connector, "task", write.task, "error", err)
		w.putBack(write, status)
		wait.Sleep(w.closing, statusRetryWait)
	}
}

// putBack puts a write back to the front of the queue, unless a newer state has replaced it.
func (w *statusWriter) putBack(write statusWrite, status *topics.Status) {
	w.mu.Lock()
	defer w.mu.Unlock()

	if _, isReplaced := w.states[write]; isReplaced || !w.isMember {
		return
	}
	w.queue = slices.Insert(w.queue, 0, write)
	w.states[write] = status
}

// giveUp drops everything that still waits when the worker stops. It logs how many states are lost, including the one
// whose write has just failed.
func (w *statusWriter) giveUp(cause error) {
	w.mu.Lock()
	lost := len(w.queue) + 1
	w.clearLocked()
	w.mu.Unlock()

	w.log.Warn("the last states of this worker could not be written, so other workers will believe that it has crashed",
		"states", lost, "error", cause)
}

// flushTimeout bounds how long a rebalance waits for states to be written.
const flushTimeout = 2 * time.Second

// flush waits until the states of some connectors have been written, or flushTimeout has passed. It is called before
// their work goes to other workers, whose states must come after these.
func (w *statusWriter) flush(connectors map[string]bool) {
	for deadline := time.Now().Add(flushTimeout); time.Now().Before(deadline); time.Sleep(pollInterval / 10) {
		if !w.hasWritesOf(connectors) {
			return
		}
	}
}

func (w *statusWriter) hasWritesOf(connectors map[string]bool) bool {
	w.mu.Lock()
	defer w.mu.Unlock()

	if connectors[w.writing] {
		return true
	}
	return slices.ContainsFunc(w.queue, func(write statusWrite) bool { return connectors[write.connector] })
}
