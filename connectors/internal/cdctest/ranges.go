package cdctest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// With replica.loads=ranges, a connector also runs the copiers of a worker beside its task. They write to a target in memory, from
// which [Tables] takes the rows when the topic says that their load has ended.

// Target is the name of the target that ranges are loaded into.
const Target = "memory"

// rangeID names a range of a load.
type rangeID struct {
	generation, number int64
}

// runCopiers loads the ranges that a task hands out, until ctx ends.
func (c *Connector) runCopiers(ctx context.Context, task connectapi.SourceTask, config map[string]string) {
	w := &load.Worker{
		ID:       "test",
		Settings: load.Settings{Targets: []load.Target{{Name: Target}}, Readers: 2, BacklogBytes: 1 << 40},
		Log:      c.logger(),
		Scheduler: func(ctx context.Context, request []byte) ([]byte, error) {
			session, err := task.(connectapi.ScanOpener).OpenScanner(ctx)
			if err != nil {
				return nil, err
			}
			response, err := session.Scan(ctx, request, nil)
			return response, errors.Join(err, session.Close(ctx))
		},
		OpenSource: func(ctx context.Context) (connectapi.Scanner, error) { return c.definition.OpenScanner(ctx, config) },
		OpenTarget: func(context.Context, string) (connectapi.Scanner, error) { return &rangeWriter{connector: c}, nil },
	}
	w.Run(ctx)
}

// StallRanges makes the target take no rows of ranges. It returns a channel that is closed when rows are waiting, and the
// function that ends the stall.
func (c *Connector) StallRanges() (begun <-chan struct{}, end func()) {
	hasBegun, ended := make(chan struct{}), make(chan struct{})
	begin := sync.OnceFunc(func() { close(hasBegun) })
	c.update(func() {
		c.awaitTarget = func(ctx context.Context) {
			begin()
			select {
			case <-ended:
			case <-ctx.Done():
			}
		}
	})
	return hasBegun, sync.OnceFunc(func() { close(ended) })
}

// RangeCount returns how many ranges the target has got, in all loads.
func (c *Connector) RangeCount() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.ranges)
}

// AwaitLoadWaiting waits until the status of a table says that its load waits for something. If that fails, so does the test.
func (r *Tables) AwaitLoadWaiting(name, reason string) {
	c := r.connector
	c.t.Helper()
	if err := c.Await(func() bool { return strings.Contains(fmt.Sprint(c.Statuses()[name]), reason) }); err != nil {
		c.t.Fatalf("waiting for %q: %v; the tables are %+v", reason, err, c.Statuses())
	}
}

// AwaitRows waits until a replica has these rows, without a barrier. If that fails, so does the test.
func (r *Tables) AwaitRows(name string, rows ...string) {
	c := r.connector
	c.t.Helper()
	err := c.Await(func() bool {
		r.Fold()
		return r.Table(name) != nil && slices.Equal(r.Table(name).Rows(), rows)
	})
	if err != nil {
		c.t.Fatalf("waiting for the rows of table %s: %v; the tables are %+v", name, err, c.Statuses())
	}
}

// rangeWriter is the [load.Writer] of the target.
type rangeWriter struct {
	connector  *Connector
	generation int64
	rows       map[int64][]byte // of the present commit
}

func (w *rangeWriter) Scan(ctx context.Context, request []byte, _ func([]byte) error) ([]byte, error) {
	messages := load.WriterSession{Writer: w}
	defer messages.Close()
	return messages.Scan(ctx, request)
}

func (w *rangeWriter) Close(context.Context) error { return nil }

func (w *rangeWriter) Discard() {}

func (w *rangeWriter) Open(_ context.Context, d load.Destination) error {
	w.generation, w.rows = d.Generation, map[int64][]byte{}
	return nil
}

func (w *rangeWriter) Add(ctx context.Context, number int64, rows load.Rows) error {
	c := w.connector
	c.mu.Lock()
	c.loadedBytes = append(c.loadedBytes, slices.Clone(rows.Data))
	awaitTarget := c.awaitTarget
	c.mu.Unlock()

	if awaitTarget != nil {
		awaitTarget(ctx)
	}
	w.rows[number] = append(w.rows[number], rows.Data...)
	return ctx.Err()
}

func (w *rangeWriter) EndRange(_ context.Context, end load.RangeEnd) (wantsMore bool, _ error) {
	if w.rows[end.Number] == nil {
		w.rows[end.Number] = []byte{}
	}
	return false, nil
}

func (w *rangeWriter) Commit(context.Context) (streamformat.Receipt, error) {
	w.connector.update(func() {
		for number, rows := range w.rows {
			w.connector.ranges[rangeID{w.generation, number}] = rows
		}
	})
	return streamformat.Receipt{}, nil
}

// applyMark takes a step of a load in ranges.
func (r *Tables) applyMark(topic string, t *Table, record *streamformat.Record) error {
	switch step := record.Ranges.Step; {
	case step == streamformat.StepBegin:
		*t = Table{Definition: record.Definition, Loads: t.Loads, position: record.Position}
		t.generation, t.isInRanges = record.Generation, true
		return nil
	case step != streamformat.StepEnd || record.Generation != t.generation:
		return nil
	}

	t.staged = map[string][]row{}
	for number := range record.Ranges.Count {
		r.connector.mu.Lock()
		rows, exists := r.connector.ranges[rangeID{record.Generation, number}]
		r.connector.mu.Unlock()
		if !exists {
			return fmt.Errorf("the load has ended without range %d", number)
		}

		block := &streamformat.Record{Header: streamformat.Header{Kind: streamformat.Block}, Definition: t.Definition, Data: rows}
		if _, err := t.stage(block); err != nil {
			return err
		}
	}

	if snapshot := record.Ranges.Snapshot; snapshot.Compare(t.position) > 0 {
		t.position = snapshot
	}
	waiting := t.waiting
	t.rows, t.staged, t.generation, t.isInRanges, t.waiting, t.Loads = t.staged, nil, 0, false, nil, t.Loads+1
	for _, change := range waiting {
		if err := r.apply(topic, change); err != nil {
			return err
		}
	}
	return nil
}
