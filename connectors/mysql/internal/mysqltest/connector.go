package mysqltest

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

const defaultTimeout = 30 * time.Second

// ErrTimeout means that a task runs, but has not done in time what the test waits for.
var ErrTimeout = errors.New("timed out waiting for the task")

// Position is a position that a task has sent. It is committed at once.
type Position struct {
	Partition     connectapi.Partition
	Offset        connectapi.Offset
	RecordsBefore int // how many of [Connector.Records] were sent before it
}

// Report is a call of [connectapi.TaskContext.Report].
type Report struct {
	WaitingFor string
	Metrics    map[string]float64
}

// Connector runs the task of a source connector. Records, positions and raw topics outlive the task.
//
// After an error of the kind Transient or NotConnected, the task is restarted as by a worker with exactly-once delivery:
// the records after the last position are dropped. Any other error ends it.
//
// The methods that start, stop or wait must be called by the test's goroutine.
type Connector struct {
	Config  map[string]string // changes take effect at the next Start
	Server  *Server           // gets the markers of CatchUp; change it after a failover
	Timeout time.Duration     // of CatchUp and Await

	t          testing.TB
	definition *connectapi.Definition
	task       *runningTask // nil while the connector is stopped

	mu        sync.Mutex
	changed   chan struct{} // closed and replaced when a field below changes
	records   []Record
	positions []Position
	topics    map[string][]connectapi.Record // the raw topics
	logLines  []string
	reports   []Report
	activity  string
	markers   markerProgress
}

// NewConnector returns a stopped connector. config overrides a configuration that connects to the server as root, has the
// topic.prefix "test", and sends no schema changes. If the test fails, the connector's log is printed.
func NewConnector(t testing.TB, definition *connectapi.Definition, server *Server, config map[string]string) *Connector {
	c := &Connector{
		Config: map[string]string{
			"database.hostname":      "127.0.0.1",
			"database.port":          strconv.Itoa(server.Port),
			"database.user":          "root",
			"topic.prefix":           "test",
			"include.schema.changes": "false",
		},
		Server:     server,
		Timeout:    defaultTimeout,
		t:          t,
		definition: definition,
		changed:    make(chan struct{}),
		topics:     map[string][]connectapi.Record{},
	}
	maps.Copy(c.Config, config)

	t.Cleanup(func() {
		c.Stop()
		if t.Failed() {
			lines := c.LogLines()
			for _, line := range lines[max(0, len(lines)-20):] {
				t.Log(line)
			}
		}
	})
	return c
}

// Validate returns what the connector finds wrong with its configuration.
func (c *Connector) Validate() ([]connectapi.Finding, error) {
	return c.definition.Validate(c.t.Context(), withMarkerTable(c.Config))
}

// Start starts a task at the last position, and returns at once. CatchUp and Await return the task's error.
func (c *Connector) Start() {
	c.t.Helper()
	if c.task != nil {
		c.t.Fatal("the connector is already started")
	}

	ctx, cancel := context.WithCancel(context.Background())
	task := &runningTask{cancel: cancel, done: make(chan struct{})}
	config := withMarkerTable(c.Config)
	c.task = task
	go func() {
		defer close(task.done)
		task.err = c.runWithRestarts(ctx, config)
	}()
}

// Stop closes the task, if there is one. All its records are kept, even those after the last position.
func (c *Connector) Stop() {
	c.t.Helper()
	task := c.task
	if task == nil {
		return
	}
	c.task = nil

	task.cancel()
	select {
	case <-task.done:
	case <-time.After(defaultTimeout):
		c.t.Fatal("the task does not stop")
	}
}

// Restart stops the task and starts a new one.
func (c *Connector) Restart() {
	c.t.Helper()
	c.Stop()
	c.Start()
}

// Crash stops the task as if only its first n positions had been committed. Later positions and records are dropped.
// Raw topics keep their records.
func (c *Connector) Crash(n int) {
	c.t.Helper()
	c.Stop()
	c.update(func() { c.rollBack(n) })
}

// rollBack drops what was sent after the first n positions. The caller holds mu.
func (c *Connector) rollBack(n int) {
	records := 0
	if n > 0 {
		records = c.positions[n-1].RecordsBefore
	}
	c.positions, c.records, c.markers = c.positions[:n], c.records[:records], markerProgress{}
}

// Commit sets the offset at which the next task starts.
func (c *Connector) Commit(partition connectapi.Partition, offset connectapi.Offset) {
	c.update(func() { c.commit(partition, offset) })
}

// AlterOffset commits an offset for a user, unless the connector refuses it. The task is stopped first.
func (c *Connector) AlterOffset(partition connectapi.Partition, offset connectapi.Offset) error {
	c.Stop()
	to := []connectapi.Position{{Partition: partition, Offset: offset}}
	if _, err := c.definition.AlterOffsets(c.t.Context(), c.Config, to, false); err != nil {
		return err
	}

	c.Commit(partition, offset)
	return nil
}

// OffsetAt returns the offset that belongs to a time. The zero time stands for the end of the log.
func (c *Connector) OffsetAt(at time.Time) (connectapi.Offset, error) {
	positions, err := c.definition.OffsetsAt(c.t.Context(), c.Config, at)
	if err != nil {
		return "", err
	}
	return positions[0].Offset, nil
}

// commit adds a position. The caller holds mu.
func (c *Connector) commit(partition connectapi.Partition, offset connectapi.Offset) {
	c.positions = append(c.positions, Position{Partition: partition, Offset: offset, RecordsBefore: len(c.records)})

	// A task also streams before it resumes a snapshot.
	if _, err := offset.Text("snapshot"); err != nil { // not in a snapshot
		c.markers.committed = c.markers.streamed
	}
}

// Await waits until isDone returns true. It calls isDone whenever the task has sent, logged or reported something. If the
// task ends first, Await returns its error.
func (c *Connector) Await(isDone func() bool) error {
	return c.await(c.Timeout, isDone)
}

func (c *Connector) await(timeout time.Duration, isDone func() bool) error {
	if c.task == nil {
		return errors.New("the connector is not started")
	}

	expired := time.After(timeout)
	for {
		changed := c.nextChange()
		if isDone() {
			return nil
		}

		select {
		case <-changed:
		case <-expired:
			return ErrTimeout
		case <-c.task.done:
			if isDone() {
				return nil
			}
			return c.task.err
		}
	}
}

// Records returns the records of all tasks so far, except for markers and those of raw topics.
func (c *Connector) Records() []Record {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.records)
}

// Positions returns the positions of all tasks so far.
func (c *Connector) Positions() []Position {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.positions)
}

// LogLines returns what all tasks have logged, in the format of slog's TextHandler.
func (c *Connector) LogLines() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.logLines)
}

// Reports returns what all tasks have reported.
func (c *Connector) Reports() []Report {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.reports)
}

// Activity returns the last activity that a task has reported.
func (c *Connector) Activity() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.activity
}

// update calls change while it holds mu, and wakes all who wait.
func (c *Connector) update(change func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change()
	close(c.changed)
	c.changed = make(chan struct{})
}

// nextChange returns a channel that the next update closes.
func (c *Connector) nextChange() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.changed
}
