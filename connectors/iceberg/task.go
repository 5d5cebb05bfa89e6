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
	"github.com/penstockio/penstock/connect-api/replica"
	toolkit "github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/iceberg/internal/keyindex"
	"github.com/penstockio/penstock/connectors/iceberg/internal/rows"
	"github.com/penstockio/penstock/connectors/iceberg/internal/tables"
	"github.com/penstockio/penstock/connectors/internal/shards"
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

// task is the sink's table.Writer. It writes the records of its partitions into their tables.
type task struct {
	*toolkit.Task
	settings     *settings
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

	hasSeenBlindUpsert, hasSeenRoutedSnapshot bool // see route.go
	recentKeys                                recentKeys

	// These are used again for each record:
	events           eventReader
	now              time.Time // when the present batch began
	key, ownKey, row rows.Row

	columns shards.ColumnWatcher // it outlives the writers of idle tables

	rowWithKey []byte // see withKeyFields
}

// partition is a topic partition of the task.
type partition struct {
	start int64 // the offset that was committed when it was assigned; -1: none
	position
}

func open(ctx context.Context, cfg Config, host connectapi.SinkContext) (connectapi.SinkTask, error) {
	_, sinkTask, err := openTask(ctx, cfg, host)
	return sinkTask, err
}

// openTask returns no *task for replicas.
func openTask(ctx context.Context, cfg Config, host connectapi.SinkContext) (*task, connectapi.SinkTask, error) {
	s, err := newSettings(cfg, connectapi.ShapeOf(ctx))
	if err != nil {
		return nil, nil, err
	}
	catalog, err := tables.Open(ctx, s.catalog)
	if connectapi.IsUnreachable(err) {
		return nil, nil, connectapi.NotConnectedError(err)
	}
	if err != nil {
		return nil, nil, classify(err)
	}
	if s.IsEnabled {
		sinkTask, err := openReplicas(ctx, s, catalog, host)
		return nil, sinkTask, err
	}

	t := &task{
		settings:     s,
		catalog:      catalog,
		named:        newNamedTables(s),
		placeholders: placeholdersOf(s.Placeholder),
		watchesGaps:  !s.mayLeaveOut(),
		partitions:   map[connectapi.TopicPartition]*partition{},
		writers:      map[string]*writer{},
		events:       eventReader{mode: s.Mode},
	}
	if s.CDCField != "" {
		t.events.cdcField = strings.Split(s.CDCField, ".")
	}
	t.contents, _ = simplelru.NewLRU[string, *tables.Contents](maxCachedContents, nil) // fails only for a size below 1
	t.status = &status{task: t, said: map[[2]string]bool{}, isLoaded: map[string]bool{}}
	t.receipts = newReceipts(t)
	t.housekeeper = startHousekeeper(s, catalog, host.Log())

	options := toolkit.Options{StopsAtFailure: !s.skipsFailures, ReaderOptions: toolkit.ReaderOptions{
		JSON: toolkit.NestedJSON, SkipsKeys: s.Mode == appendMode, KeepsEnvelopes: s.Mode == appendMode || s.CDCField != "",
	}}
	sinkTask, err := toolkit.Open(ctx, host, options, func(task *toolkit.Task) (toolkit.Writer, error) {
		t.Task = task
		return t, nil
	})
	return t, sinkTask, err
}

// classify marks an error as one that may pass, unless it is known to stay.
func classify(err error) error {
	var marked *connectapi.Error
	_, isUnfit := errors.AsType[*toolkit.UnfitError](err)
	if err == nil || isUnfit || toolkit.IsRejection(err) || errors.As(err, &marked) || tables.IsRefusal(err) {
		return err
	}
	return connectapi.Retry(err, 0)
}

// BeginBatch makes room for a batch.
func (t *task) BeginBatch(ctx context.Context, _ *connectapi.Records) error {
	t.now = time.Now()
	return classify(t.relieveMemory(ctx))
}

// EndBatch does nothing, since buffers last longer than a batch.
func (t *task) EndBatch(_ context.Context, err error) error { return err }

// Write puts a change into the buffers of its tables.
func (t *task) Write(ctx context.Context, c *toolkit.Change) error {
	origin := c.Record.Original
	p := t.partitionOf(origin)
	err := t.write(ctx, c)
	if err == nil {
		p.position = position{origin.Offset + 1, origin.History}
	}

	lacksKey := errors.Is(err, errNoKey) || errors.Is(err, errKeyDropped)
	if lacksKey && t.SuspendKeyless(c.Record, err) {
		return nil
	}
	return classify(err)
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

func (t *task) write(ctx context.Context, c *toolkit.Change) error {
	e, err := t.events.read(c)
	switch {
	case err != nil:
		return toolkit.Reject(err)
	case e.operation == nothing:
		return t.leaveOut(ctx, c.Record.Topic, &e)
	case t.settings.RouteField != "" && e.envelope.IsNull():
		return t.writeByField(ctx, &e, e.row)
	case t.settings.RouteField != "":
		return t.writeByField(ctx, &e, e.envelope)
	}

	names, err := t.settings.router.tablesOf(c.Record.Topic)
	if err != nil {
		return toolkit.Reject(err)
	}
	return t.writeTo(ctx, names, &e)
}

func (t *task) writeTo(ctx context.Context, names []string, e *event) error {
	var failures []error
	for _, name := range names {
		w := t.writerOf(name)
		w.lastUse = t.now

		if err := w.writeWithKey(ctx, w.withIDColumns(e)); toolkit.IsRejection(err) {
			t.Meter.Add(name, errorsMetric, 1)
			failures = append(failures, fmt.Errorf("table %s: %w", name, err))
		} else if err != nil {
			return err
		}
	}
	return errors.Join(failures...)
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

// Flush commits the buffers that are due, or all.
func (t *task) Flush(ctx context.Context, all bool) error {
	defer t.status.report()
	due := time.Now().Add(-t.settings.CommitInterval)
	isDue := func(since time.Time) bool { return all || !since.After(due) }

	t.receipts.checkSome(ctx)
	t.named.check(ctx, t)
	for name, w := range t.writers {
		err := w.settleEarlyDeletes(ctx, isDue)
		if err == nil && w.buffer != nil && isDue(w.buffer.since) {
			err = w.commit(ctx)
		}

		switch {
		case err != nil:
			return classify(err)
		case w.buffer != nil:
			t.FlushAt(w.buffer.since.Add(t.settings.CommitInterval))
		case len(w.earlyDeletes) == 0 && time.Since(w.lastUse) > maxIdleTime:
			delete(t.writers, name)
		}
	}
	return nil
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
	t.housekeeper.stop()
	return errors.Join(t.closeIndexes(), t.catalog.Close())
}
