package writers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	toolkit "github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/internal/shards"
	"github.com/penstockio/penstock/connectors/tableformats/internal/buffers"
	"github.com/penstockio/penstock/connectors/tableformats/internal/housekeeping"
	"github.com/penstockio/penstock/connectors/tableformats/internal/keyindex"
	"github.com/penstockio/penstock/connectors/tableformats/internal/progress"
	"github.com/penstockio/penstock/connectors/tableformats/internal/receipts"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rowops"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/schemas"
	"github.com/penstockio/penstock/connectors/tableformats/internal/settings"
	"github.com/penstockio/penstock/connectors/tableformats/internal/status"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
)

// MaxIdleTime is how long a task keeps the writer of a table that gets no records.
const MaxIdleTime = 15 * time.Minute

const errorsMetric = "errors"

// Set has the writers of a task's tables, and what they share.
type Set struct {
	*toolkit.Task
	Settings     *settings.Settings
	Catalog      *tables.Catalog
	Housekeeper  *housekeeping.Housekeeper
	Conditions   *status.Status
	receipts     *receipts.Receipts
	placeholders buffers.Placeholders
	watchesGaps  bool // see gaps.go

	partitions    map[connectapi.TopicPartition]*progress.Assignment
	Writers       map[string]*Writer
	BufferedBytes int64
	earlyDeletes  int             // the number in all writers
	indexes       *keyindex.Store // nil until it is needed

	recentKeys recentKeys
	columns    shards.ColumnWatcher // it outlives the writers of idle tables

	// These are used again for each record:
	now              time.Time // when the present batch began
	key, ownKey, row rows.Row
	rowWithKey       []byte // see withKeyFields
}

// NewSet returns a set without writers. It owns the catalog from then on.
func NewSet(task *toolkit.Task, s *settings.Settings, catalog *tables.Catalog) *Set {
	t := &Set{
		Task:         task,
		Settings:     s,
		Catalog:      catalog,
		Housekeeper:  housekeeping.Start(s, catalog, task.Host.Log()),
		Conditions:   status.New(task, s),
		placeholders: buffers.PlaceholdersOf(s.Placeholder),
		watchesGaps:  !s.MayLeaveOut(),
		partitions:   map[connectapi.TopicPartition]*progress.Assignment{},
		Writers:      map[string]*Writer{},
	}
	t.receipts = receipts.New(receipts.Options{
		Settings:   s,
		Catalog:    catalog,
		Status:     t.Conditions,
		Log:        task.Host.Log(),
		Partitions: t.partitions,
	})
	return t
}

// MakeRoom is called before each batch of records.
func (t *Set) MakeRoom(ctx context.Context) error {
	t.now = time.Now()
	return t.relieveMemory(ctx)
}

// PartitionOf returns how far the task has read the partition of a record.
func (t *Set) PartitionOf(origin connectapi.Origin) *progress.Assignment {
	tp := origin.TopicPartition()
	p := t.partitions[tp]
	if p == nil {
		p = &progress.Assignment{Start: -1}
		t.partitions[tp] = p
	}
	return p
}

// WriteTo puts an event into the buffers of tables. If some refuse it, the others still get it.
func (t *Set) WriteTo(ctx context.Context, names []string, e *rowops.Event) error {
	var failures []error
	for _, name := range names {
		w := t.writerOf(name)
		w.LastUse = t.now

		if err := w.writeWithKey(ctx, w.withIDColumns(e)); toolkit.IsRejection(err) {
			t.Meter.Add(name, errorsMetric, 1)
			failures = append(failures, fmt.Errorf("table %s: %w", name, err))
		} else if err != nil {
			return err
		}
	}
	return errors.Join(failures...)
}

func (t *Set) writerOf(name string) *Writer {
	w := t.Writers[name]
	if w == nil {
		w = &Writer{set: t, strayKeys: map[string]bool{}}
		w.Planner = schemas.Planner{
			Settings: t.Settings,
			Name:     name,
			Table:    t.Settings.OfTable(name),
			Writer:   w,
		}
		t.Writers[name] = w
		t.receipts.LoadTable(name)
	}
	return w
}

// waiting returns the writers that have a buffer.
func (t *Set) waiting() []*Writer {
	return slices.DeleteFunc(slices.Collect(maps.Values(t.Writers)), func(w *Writer) bool { return w.Buffer == nil })
}

// relieveMemory commits the largest buffers if all together take too much memory (I5).
func (t *Set) relieveMemory(ctx context.Context) error {
	if t.BufferedBytes < t.Settings.BufferBytes {
		return nil
	}

	largest := t.waiting()
	slices.SortFunc(largest, func(a, b *Writer) int { return cmp.Compare(b.Buffer.Size, a.Buffer.Size) })
	for _, w := range largest {
		if t.BufferedBytes < t.Settings.BufferBytes/2 {
			break
		}
		if err := w.commit(ctx); err != nil {
			return err
		}
	}
	return nil
}

// CommitDue commits the buffers that are due, or all.
func (t *Set) CommitDue(ctx context.Context, all bool) error {
	due := time.Now().Add(-t.Settings.CommitInterval)
	isDue := func(since time.Time) bool { return all || !since.After(due) }

	t.receipts.CheckSome(ctx)
	for name, w := range t.Writers {
		err := w.settleEarlyDeletes(ctx, isDue)
		if err == nil && w.Buffer != nil && isDue(w.Buffer.Since) {
			err = w.commit(ctx)
		}

		switch {
		case err != nil:
			return err
		case w.Buffer != nil:
			t.FlushAt(w.Buffer.Since.Add(t.Settings.CommitInterval))
		case len(w.earlyDeletes) == 0 && time.Since(w.LastUse) > MaxIdleTime:
			delete(t.Writers, name)
		}
	}
	return nil
}

// Assigned lets partitions begin at their committed offsets, which are never ahead of a table.
func (t *Set) Assigned(_ context.Context, committed connectapi.Offsets) (connectapi.Offsets, error) {
	for tp, offset := range committed {
		if t.partitions[tp] != nil {
			t.forget(tp)
		}
		t.partitions[tp] = &progress.Assignment{Start: offset}
	}
	t.receipts.Load()
	return nil, nil
}

// Revoked drops what waits of partitions. Their next task reads it again.
func (t *Set) Revoked(_ context.Context, partitions []connectapi.TopicPartition, _ bool) error {
	for _, tp := range partitions {
		t.forget(tp)
	}
	return nil
}

func (t *Set) forget(tp connectapi.TopicPartition) {
	delete(t.partitions, tp)
	for _, w := range t.Writers {
		w.forgetEarlyDeletes(tp)
	}
	for _, w := range t.waiting() {
		if w.Buffer.DropBelow(tp, math.MaxInt64); len(w.Buffer.Spans) == 0 {
			w.dropBuffer()
		}
	}
}

func (t *Set) openIndexes() (_ *keyindex.Store, err error) {
	if t.indexes == nil {
		if t.indexes, err = keyindex.Open(t.Settings.IndexFolder, t.Settings.Connector); err != nil {
			return nil, connectapi.ConfigErrorf("iceberg.index.dir", "opening the index of keys: %w", err)
		}
	}
	return t.indexes, nil
}

func (t *Set) closeIndexes() error {
	defer func() { t.indexes = nil }()
	return t.indexes.Close()
}

// Close drops the buffers. Their records were not reported as durable.
func (t *Set) Close(ctx context.Context) error {
	t.Housekeeper.Stop(ctx)
	return errors.Join(t.closeIndexes(), t.Catalog.Close())
}

// IsKeyless reports whether a record was refused because its table has no key.
func IsKeyless(err error) bool {
	return errors.Is(err, errNoKey) || errors.Is(err, errKeyDropped)
}
