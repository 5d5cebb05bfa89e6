package cdctest

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/test/shapetest"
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

// Markers are rows that a harness writes to find out how far a task has read. Tests don't see their events. The methods
// must not call the [Connector].
type Markers interface {
	// Configure returns a copy of a configuration with which the task also captures the markers.
	Configure(config map[string]string) map[string]string

	// Observe is called with each record, and reports whether it is a marker.
	Observe(record Record) bool

	// Commit is called with each offset that is committed.
	Commit(offset connectapi.Offset)

	// Reset is called when records have been dropped.
	Reset()
}

// Connector runs the task of a source connector. Records, positions and raw topics outlive the task.
//
// After an error of the kind Transient or NotConnected, the task is restarted as by a worker with exactly-once delivery:
// the records after the last position are dropped. Any other error ends it.
//
// The methods that start, stop or wait must be called by the test's goroutine.
type Connector struct {
	Config  map[string]string // changes take effect at the next Start
	Markers Markers           // optional; set it before the first Start
	Timeout time.Duration     // of Await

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
	status    connectapi.StatusReport
	tables    map[string]connectapi.TableStatus // those of status, see Statuses; replaced, and never changed

	hasListedNone bool

	isWithholdingAcks bool
	stall             *stall // nil unless the task is about to be held up

	ranges      map[rangeID][]byte    // the rows that the target has committed
	loadedBytes [][]byte              // all that it has got
	awaitTarget func(context.Context) // nil unless it is stalled
}

// NewConnector returns a stopped connector with a copy of config. If the test fails, the connector's log is printed.
func NewConnector(t testing.TB, definition *connectapi.Definition, config map[string]string) *Connector {
	c := &Connector{
		Config:     maps.Clone(config),
		Timeout:    defaultTimeout,
		t:          t,
		definition: definition,
		changed:    make(chan struct{}),
		ranges:     map[rangeID][]byte{},
		topics:     map[string][]connectapi.Record{},
	}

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

// taskConfig returns a copy of the configuration for a task.
func (c *Connector) taskConfig() map[string]string {
	if c.Markers != nil {
		return c.Markers.Configure(c.Config)
	}
	return maps.Clone(c.Config)
}

// Validate returns what the connector finds wrong with its configuration.
func (c *Connector) Validate() ([]connectapi.Finding, error) {
	return c.definition.Validate(shapetest.Context(c.t.Context(), c.Config), c.taskConfig())
}

// Start starts a task at the last position, and returns at once. Await returns the task's error.
func (c *Connector) Start() {
	c.t.Helper()
	if c.task != nil {
		c.t.Fatal("the connector is already started")
	}

	ctx, cancel := context.WithCancel(context.Background())
	task := &runningTask{cancel: cancel, done: make(chan struct{})}
	config := c.taskConfig()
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

// WithholdAcks makes tasks get no acknowledgements from now on, or get them again. Positions are still committed, as by a
// worker that is killed before it can tell the task.
func (c *Connector) WithholdAcks(isWithholding bool) {
	c.update(func() { c.isWithholdingAcks = isWithholding })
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
	c.positions, c.records = c.positions[:n], c.records[:records]

	if c.Markers != nil {
		c.Markers.Reset()
	}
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

	if c.Markers != nil {
		c.Markers.Commit(offset)
	}
}

// Await waits until isDone returns true. It calls isDone whenever the task has sent, logged or reported something. If the
// task ends first, Await returns its error.
func (c *Connector) Await(isDone func() bool) error {
	return c.AwaitFor(c.Timeout, isDone)
}

// AwaitFor is like Await, with another timeout.
func (c *Connector) AwaitFor(timeout time.Duration, isDone func() bool) error {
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
func (c *Connector) Records() []Record { return c.recordsFrom(0) }

// recordsFrom is like Records without so many first ones.
func (c *Connector) recordsFrom(first int) []Record {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.records[min(first, len(c.records)):])
}

// Positions returns the positions of all tasks so far.
func (c *Connector) Positions() []Position {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.positions)
}

// Offset returns the offset of the last position, or an empty one if there is none.
func (c *Connector) Offset() connectapi.Offset {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.positions) == 0 {
		return ""
	}
	return c.positions[len(c.positions)-1].Offset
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

// LastStatus returns the last status that a task has reported.
func (c *Connector) LastStatus() connectapi.StatusReport {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.status
}

// Activity returns the last status that a task has reported, as one text: its conditions, and then its activity.
func (c *Connector) Activity() string {
	return c.LastStatus().Text()
}

// AwaitCondition waits until the task's status shows a condition, and returns it. If that fails, so does the test.
func (c *Connector) AwaitCondition(code string, subject connectapi.Subject) (found connectapi.Condition) {
	c.t.Helper()
	err := c.Await(func() bool {
		return slices.ContainsFunc(c.Conditions(), func(condition connectapi.Condition) bool {
			found = condition
			return condition.Code == code && condition.Subject == subject
		})
	})
	if err != nil {
		c.t.Fatalf("waiting for the condition %s of %+v: %v; there are %+v", code, subject, err, c.Conditions())
	}
	return found
}

// Conditions returns the conditions that the task's status shows now.
func (c *Connector) Conditions() []connectapi.Condition {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.status.Conditions
}

// Metric returns the last value that a task has reported for a metric.
func (c *Connector) Metric(name string) (value float64, ok bool) {
	for _, report := range slices.Backward(c.Reports()) {
		if value, ok := report.Metrics[name]; ok {
			return value, true
		}
	}
	return 0, false
}

// Warnings returns the warnings in the log, followed by those that the task's status shows now.
func (c *Connector) Warnings() []string {
	warnings := slices.DeleteFunc(c.LogLines(), func(line string) bool { return !strings.Contains(line, "level=WARN") })
	for _, condition := range c.Conditions() {
		if condition.Severity != connectapi.SeverityInfo {
			warnings = append(warnings, condition.Message)
		}
	}
	return warnings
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
