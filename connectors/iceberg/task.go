package iceberg

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/changeevent"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table/infer"
	"github.com/penstockio/penstock/connectors/iceberg/internal/keyindex"
	"github.com/penstockio/penstock/connectors/iceberg/internal/rows"
	"github.com/penstockio/penstock/connectors/iceberg/internal/tables"
)

// Version is the version of the connector.
const Version = "1.0.0"

// Sink is the connector iceberg.
var Sink = connectapi.Sink[Config]{
	Info: connectapi.Info{
		Name:         "iceberg",
		Version:      Version,
		Capabilities: capabilities,
		Doc:          "Writes records into Apache Iceberg tables. Change events keep a table equal to its source.",
		Aliases: []string{
			"org.apache.iceberg.connect.IcebergSinkConnector", "io.tabular.iceberg.connect.IcebergSinkConnector",
			"IcebergSinkConnector",
		},
		OtherKeys: otherKeys,
		Metrics:   slices.Concat(metrics, replica.Metrics()),
	},
	Validate: validate,
	Open:     open,
}

const (
	// maxCachedContents is the number of tables whose files and deleted rows a task keeps in memory.
	maxCachedContents = 128

	// maxIdleTime is how long a task keeps the writer of a table that gets no records.
	maxIdleTime = 15 * time.Minute
)

// task writes the records of its partitions into their tables.
type task struct {
	settings     *settings
	host         connectapi.SinkContext
	catalog      *tables.Catalog
	housekeeper  *housekeeper
	status       *status
	receipts     *receipts
	named        namedTables
	placeholders placeholders
	watchesGaps  bool // see gaps.go

	partitions    map[connectapi.TopicPartition]*partition
	writers       map[string]*writer
	bufferedBytes int64
	earlyDeletes  int                                      // the number in all writers
	contents      *simplelru.LRU[string, *tables.Contents] // by the name of the table
	indexes       *keyindex.Store                          // nil until it is needed
	timer         *time.Timer                              // asks for a commit when the oldest buffer is due
	isTimerSet    bool

	// isFailing is set when a record has failed for which the worker ends the task. No later record is taken, since a table
	// that has one would leave the failed one out after the restart.
	isFailing bool

	hasWarnedOfTombstones, hasSeenBlindUpsert, hasSeenRoutedSnapshot bool // see route.go
	recentKeys                                                       recentKeys

	// These are used again for each record:
	events                 eventReader
	keyInferer, rowInferer infer.Converter
	key, ownKey, row       rows.Row

	columns changeevent.ColumnWatcher // it outlives the writers of idle tables
}

// partition is a topic partition of the task.
type partition struct {
	start int64 // the offset that was committed when it was assigned; -1: none
	position
}

func open(ctx context.Context, cfg Config, host connectapi.SinkContext) (connectapi.SinkTask, error) {
	s, err := newSettings(cfg, connectapi.ShapeOf(ctx))
	if err != nil {
		return nil, err
	}
	catalog, err := tables.Open(ctx, s.catalog)
	if connectapi.IsUnreachable(err) {
		return nil, connectapi.NotConnectedError(err)
	}
	if err != nil {
		return nil, classify(err)
	}
	if s.IsEnabled {
		return openReplicas(ctx, s, catalog, host)
	}

	t := &task{
		settings:     s,
		host:         host,
		catalog:      catalog,
		named:        newNamedTables(s),
		placeholders: placeholdersOf(s.Placeholder),
		watchesGaps:  !s.mayLeaveOut(),
		partitions:   map[connectapi.TopicPartition]*partition{},
		writers:      map[string]*writer{},
		events:       eventReader{mode: s.Mode, possibleMarks: possibleMarks(s.shape.Markers)},
		keyInferer:   infer.Converter{KeepsNulls: true},
		rowInferer:   infer.Converter{KeepsEmpty: true},
		timer:        time.AfterFunc(math.MaxInt64, host.RequestCommit),
	}
	t.events.unwraps = s.shape.Unwrapped != connectapi.NoRecords
	t.events.unwrapsAll = s.shape.Unwrapped == connectapi.AllRecords
	if s.CDCField != "" {
		t.events.cdcField = strings.Split(s.CDCField, ".")
	}
	t.contents, _ = simplelru.NewLRU[string, *tables.Contents](maxCachedContents, nil) // fails only for a size below 1
	t.status = &status{task: t, said: map[tableWarning]bool{}, isLoaded: map[string]bool{}}
	t.receipts = newReceipts(t)
	t.housekeeper = startHousekeeper(s, catalog, host.Log())
	return t, nil
}

// classify marks an error as one that may pass, unless it is known to stay.
func classify(err error) error {
	var marked *connectapi.Error
	if err == nil || errors.As(err, &marked) || tables.IsRefusal(err) {
		return err
	}
	return connectapi.Retry(err, 0)
}

// Write puts the changes of records into the buffers of their tables. After an error it is called with the same records.
func (t *task) Write(ctx context.Context, records *connectapi.Records) error {
	if err := t.relieveMemory(ctx); err != nil {
		return classify(err)
	}

	now := time.Now()
	for record := range records.All() {
		p := t.partitionOf(record.Original)
		if t.isFailing || p.covers(record.Original.Offset, record.Original.History) {
			continue
		}

		err := t.write(ctx, record, now)
		if blamed, ok := errors.AsType[recordError](err); ok {
			record.Fail(connectapi.DataError(blamed.error))
			t.isFailing = !t.settings.skipsFailures
		} else if err != nil {
			return classify(err)
		}

		if !t.isFailing {
			p.position = position{record.Original.Offset + 1, record.Original.History}
		}
	}

	if !t.isTimerSet {
		t.setTimer()
	}
	return nil
}

func (t *task) partitionOf(origin connectapi.Origin) *partition {
	tp := connectapi.TopicPartition{Topic: origin.Topic, Partition: origin.Partition}
	p := t.partitions[tp]
	if p == nil {
		p = &partition{start: -1}
		t.partitions[tp] = p
	}
	return p
}

func (t *task) write(ctx context.Context, record *connectapi.Record, now time.Time) error {
	value, err := t.rowInferer.Convert(record.Value)
	if err != nil {
		return blame(err)
	}
	if s := value.Schema(); s != nil && s.Type() == connectapi.TypeStruct && len(s.Fields()) == 0 && infer.IsUntyped(s) {
		value = connectapi.NewValue(s, []byte{}) // an object with only nulls has no bytes, but is not null itself
	}

	var key connectapi.Value
	if t.settings.Mode != appendMode {
		if key, err = t.keyInferer.Convert(record.Key); err != nil {
			return blame(fmt.Errorf("the key: %w", err))
		}
	}

	e, err := t.events.read(record, key, value)
	if err != nil {
		return blame(err)
	}
	if e.operation == nothing {
		return t.leaveOut(ctx, record.Topic, &e)
	}
	if t.settings.RouteField != "" {
		return t.writeByField(ctx, &e, value, now)
	}

	names, err := t.settings.router.tablesOf(record.Topic)
	if err != nil {
		return blame(err)
	}
	return t.writeTo(ctx, names, &e, now)
}

func (t *task) writeTo(ctx context.Context, names []string, e *event, now time.Time) error {
	var failures []error
	for _, name := range names {
		w := t.writerOf(name)
		w.lastUse = now

		err := w.write(ctx, w.withIDColumns(e))
		if blamed, ok := errors.AsType[recordError](err); ok {
			w.statistics.errors++
			failures = append(failures, fmt.Errorf("table %s: %w", name, blamed.error))
		} else if err != nil {
			return err
		}
	}
	return blame(errors.Join(failures...))
}

func (t *task) writerOf(name string) *writer {
	w := t.writers[name]
	if w == nil {
		w = &writer{task: t, name: name, tableSettings: t.settings.ofTable(name), strayKeys: map[string]bool{}}
		t.writers[name] = w
		t.receipts.read(t.receipts.path(name))
	}
	return w
}

// waiting returns the writers that have a buffer.
func (t *task) waiting() []*writer {
	return slices.DeleteFunc(slices.Collect(maps.Values(t.writers)), func(w *writer) bool { return w.buffer == nil })
}

// relieveMemory commits the largest buffers if all together take too much memory (I5).
func (t *task) relieveMemory(ctx context.Context) error {
	if t.bufferedBytes < t.settings.BufferBytes {
		return nil
	}

	largest := t.waiting()
	slices.SortFunc(largest, func(a, b *writer) int { return cmp.Compare(b.buffer.size, a.buffer.size) })
	for _, w := range largest {
		if t.bufferedBytes < t.settings.BufferBytes/2 {
			break
		}
		if err := w.commit(ctx); err != nil {
			return err
		}
	}
	return nil
}

// Commit commits the buffers that are due, or all, and returns what is durable (I1).
func (t *task) Commit(ctx context.Context, all bool) (connectapi.Offsets, error) {
	due := time.Now().Add(-t.settings.CommitInterval)
	isDue := func(since time.Time) bool { return all || !since.After(due) }

	t.receipts.checkSome(ctx)
	t.named.check(ctx, t)
	for name, w := range t.writers {
		err := w.settleEarlyDeletes(ctx, isDue)
		if err == nil && w.buffer != nil && isDue(w.buffer.since) {
			err = w.commit(ctx)
		}
		if err != nil {
			t.status.report()
			return nil, classify(err)
		}

		if w.buffer == nil && len(w.earlyDeletes) == 0 && time.Since(w.lastUse) > maxIdleTime {
			t.status.retire(w)
			delete(t.writers, name)
		}
	}

	t.setTimer()
	t.status.report()
	return t.durableOffsets(), nil
}

func (t *task) durableOffsets() connectapi.Offsets {
	offsets := connectapi.Offsets{}
	for tp, p := range t.partitions {
		if p.Next > 0 {
			offsets[tp] = p.Next
		}
	}

	for _, w := range t.waiting() {
		for tp, span := range w.buffer.spans {
			offsets[tp] = min(offsets[tp], span.first)
		}
	}
	for _, w := range t.writers {
		for _, d := range w.earlyDeletes {
			offsets[d.partition()] = min(offsets[d.partition()], d.origin.Offset)
		}
	}
	return offsets
}

// setTimer has the worker call Commit when the oldest buffer is due.
func (t *task) setTimer() {
	waiting := t.waiting()
	if t.isTimerSet = len(waiting) > 0; !t.isTimerSet {
		t.timer.Stop()
		return
	}

	oldest := slices.MinFunc(waiting, func(a, b *writer) int { return a.buffer.since.Compare(b.buffer.since) })
	t.timer.Reset(time.Until(oldest.buffer.since.Add(t.settings.CommitInterval)))
}

// Assigned lets partitions begin at their committed offsets, which are never ahead of a table.
func (t *task) Assigned(_ context.Context, committed connectapi.Offsets) (connectapi.Offsets, error) {
	for tp, offset := range committed {
		if t.partitions[tp] != nil {
			t.forget(tp)
		}
		t.partitions[tp] = &partition{start: offset}
	}
	t.receipts.load()
	return nil, nil
}

// Revoked drops what waits of partitions. Their next task reads it again.
func (t *task) Revoked(_ context.Context, partitions []connectapi.TopicPartition, _ bool) error {
	for _, tp := range partitions {
		t.forget(tp)
	}
	return nil
}

func (t *task) forget(tp connectapi.TopicPartition) {
	delete(t.partitions, tp)
	for _, w := range t.writers {
		w.forgetEarlyDeletes(tp)
	}
	for _, w := range t.waiting() {
		if w.buffer.dropBelow(tp, math.MaxInt64); len(w.buffer.spans) == 0 {
			w.dropBuffer()
		}
	}
}

// contentsOf returns the files of a table.
func (t *task) contentsOf(ctx context.Context, table *tables.Table) (*tables.Contents, error) {
	earlier, _ := t.contents.Get(table.Name)
	contents, err := table.Contents(ctx, earlier)
	if err == nil {
		t.contents.Add(table.Name, contents)
	}
	return contents, err
}

func (t *task) openIndexes() (_ *keyindex.Store, err error) {
	if t.indexes == nil {
		if t.indexes, err = keyindex.Open(t.settings.IndexFolder, t.settings.connector); err != nil {
			return nil, connectapi.ConfigErrorf("iceberg.index.dir", "opening the index of keys: %w", err)
		}
	}
	return t.indexes, nil
}

func (t *task) closeIndexes() error {
	if t.indexes == nil {
		return nil
	}

	defer func() { t.indexes = nil }()
	return t.indexes.Close()
}

// Close drops the buffers. Their records were not reported as durable.
func (t *task) Close(context.Context) error {
	t.timer.Stop()
	t.housekeeper.stop()
	return errors.Join(t.closeIndexes(), t.catalog.Close())
}
