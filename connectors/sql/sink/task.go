package sink

import (
	"cmp"
	"context"
	"errors"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/internal/shards"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget"
	"github.com/penstockio/penstock/connectors/sql/internal/statements"
	"github.com/penstockio/penstock/connectors/sql/sink/internal/offsets"
)

const (
	// maxCacheAge is how long a task believes what it knows about tables. Each transaction checks their columns.
	maxCacheAge = time.Minute

	// maxCachedBytes bounds what a task knows about tables and schemas.
	maxCachedBytes = 16 << 20

	// maxFreshStarts is how often Write begins again at once, after it has learnt that its knowledge was outdated.
	maxFreshStarts = 3
)

// task is the sink's table.Writer. It writes each batch of records in one transaction or more.
type task struct {
	*table.Task
	settings *settings
	db       *sqldb.DB
	keys     keyReader
	batch    *batches.Batch
	offsets  *offsets.Store
	watcher  *watcher
	columns  shards.ColumnWatcher

	shortNames   map[sqldb.TableName]sqldb.TableName // by the name that is too long
	tables       map[sqldb.TableName]*catalog.Table
	tableOfTopic map[string]*catalog.Table
	layouts      map[layoutKey]*eventLayout
	cachedAt     time.Time
	cachedBytes  int

	values     []connectapi.Value // of the current event
	source     []byte             // the name of the current event's table in the source
	isRefitted bool               // the toolkit has replaced values of the current record

	call      *call            // of the current batch of records
	seen      int              // the records since the last transaction, including those that ask for nothing
	skipped   map[string]int64 // those of them that were left out, by their metric
	recovered int64            // the records that exactly_once has gone back for

	endsAtFailure bool
	hasStopped    bool // a record has failed for which the worker ends the task

	// These last while a method is called again after an error.
	failingSince time.Time
	freshStarts  int
	retries      int // after errors whose meaning is not known
}

// open starts a task. It does not connect, so that a database that is away is waited for like at any other time.
func open(ctx context.Context, cfg Config, host connectapi.SinkContext) (connectapi.SinkTask, error) {
	if cfg.IsEnabled {
		target, err := sqltarget.New(cfg.forReplicas())
		if err != nil {
			return nil, err
		}
		return replica.Open(ctx, host, cfg.replicaConfig, target.ForTask())
	}

	_, sinkTask, err := openTask(ctx, cfg, host)
	return sinkTask, err
}

func openTask(ctx context.Context, cfg Config, host connectapi.SinkContext) (*task, connectapi.SinkTask, error) {
	s, err := newSettings(cfg)
	if err != nil {
		return nil, nil, err
	}
	db, err := sqldb.Open(cfg.Config)
	if err != nil {
		return nil, nil, err
	}
	db.SetMaxOpenConns(1)
	db.SetConnMaxIdleTime(batches.MaxIdleInTransaction / 2) // before MySQL closes it

	offsetTable, err := offsets.TableName(db.Dialect, s.OffsetTable)
	if err != nil {
		return nil, nil, errors.Join(err, db.Close())
	}

	t := &task{
		settings:      s,
		db:            db,
		keys:          keyReader{settings: s},
		skipped:       map[string]int64{},
		endsAtFailure: connectapi.EndsAtFailure(host),
	}
	options := table.Options{
		ReaderOptions:   table.ReaderOptions{SkipsKeys: s.KeyMode != recordKey, Placeholder: s.Placeholder},
		IsTransactional: true,
	}
	sinkTask, err := table.Open(ctx, host, options, func(toolkit *table.Task) (table.Writer, error) {
		t.Task, t.watcher = toolkit, newWatcher(toolkit.Status)
		t.batch = batches.New(db, batches.Options{
			Reader:          t.Reader,
			Status:          t.Status,
			HidesValues:     s.HidesValues,
			InsertsIdentity: s.InsertsIdentity,
			EndsAtFailure:   t.endsAtFailure,
			Streams:         !s.isExactlyOnce, // its transactions must begin with the offsets
		})
		t.offsets = offsets.NewStore(offsets.Options{
			DB:        db,
			Table:     offsetTable,
			Connector: cfg.Raw["name"],
			Status:    t.Status,
			Log:       host.Log(),
			Transact:  t.batch.Transact,
		})
		return t, nil
	})
	return t, sinkTask, err
}

// Assigned claims partitions for exactly_once.
func (t *task) Assigned(ctx context.Context, committed connectapi.Offsets) (connectapi.Offsets, error) {
	t.offsets.Assign(committed)
	if !t.settings.isExactlyOnce || len(committed) == 0 {
		return nil, nil
	}

	call := t.beginCall(ctx)
	starts, err := t.offsets.Claim(call.ctx, committed)
	return starts, t.endCall(call, err)
}

// Revoked forgets partitions.
func (t *task) Revoked(_ context.Context, partitions []connectapi.TopicPartition, _ bool) error {
	t.offsets.Revoke(partitions)
	return nil
}

// BeginBatch begins an attempt at a batch of records, which has a time limit.
func (t *task) BeginBatch(ctx context.Context, _ *connectapi.Records) error {
	t.call = t.beginCall(ctx)
	t.resetBatch()
	return nil
}

// Admit reports whether a record has yet to be written.
func (t *task) Admit(record *connectapi.Record) (bool, error) {
	t.isRefitted = false
	if t.hasStopped || !t.settings.isExactlyOnce {
		return !t.hasStopped, nil
	}
	return t.offsets.Admit(record)
}

// Write adds a change to the batch, and commits that when it is full.
func (t *task) Write(_ context.Context, c *table.Change) error {
	ctx := t.call.ctx
	if err := t.add(ctx, c); err != nil {
		return err
	}

	isFull := t.seen >= int(t.settings.BatchSize) || t.batch.IsFull()
	if !isFull && t.cachedBytes <= maxCachedBytes {
		t.batch.StreamChanges(ctx)
		return nil
	}
	if err := t.commitBatch(ctx); err != nil {
		return err
	}
	t.Checkpoint()
	return nil
}

// EndBatch commits the rest of the records, and says what an error means for the task.
func (t *task) EndBatch(_ context.Context, err error) error {
	if t.endsAtFailure { // the toolkit may have failed the last record
		t.offsets.Withdraw()
	}
	if err == nil {
		err = t.commitBatch(t.call.ctx)
	}
	t.batch.AbandonStream()

	canStartAgain := false
	switch {
	case errors.Is(err, offsets.ErrChanged):
		reloadErr := t.offsets.Reload(t.call.ctx)
		canStartAgain, err = reloadErr == nil, cmp.Or(reloadErr, err)
	case errors.Is(err, catalog.ErrOutdated) || sqldb.Classify(err) == sqldb.Missing:
		canStartAgain = true
		t.forgetTables()
	}

	if t.freshStarts++; canStartAgain && t.freshStarts < maxFreshStarts {
		t.call.end()
		return table.ErrAgain
	}
	t.freshStarts = 0
	return t.endCall(t.call, err)
}

func (t *task) commitBatch(ctx context.Context) error {
	if err := t.writeBatch(ctx); err != nil {
		return err
	}

	t.count()
	t.batch.WarnOfRounding()
	t.watcher.NoteWrittenTables(t.batch)
	if t.settings.Truncates {
		t.watcher.CheckTruncations(t.batch)
	}
	t.resetBatch()
	return nil
}

func (t *task) resetBatch() {
	t.batch.Reset()
	t.offsets.BeginBatch()
	t.seen = 0
	clear(t.skipped)
	if time.Since(t.cachedAt) > maxCacheAge || t.cachedBytes > maxCachedBytes {
		t.forgetTables()
	}
}

func (t *task) forgetTables() {
	t.tables, t.tableOfTopic = map[sqldb.TableName]*catalog.Table{}, map[string]*catalog.Table{}
	t.layouts = map[layoutKey]*eventLayout{}
	t.shortNames = map[sqldb.TableName]sqldb.TableName{}
	t.cachedAt, t.cachedBytes = time.Now(), 0
}

// add adds a change to the batch, if it asks for anything. A record that can't be written fails only with the batch (I3).
func (t *task) add(ctx context.Context, from *table.Change) error {
	c := t.batch.Add(from.Record)
	c.Err = t.fill(ctx, c, t.settings.eventOf(from))
	if unfit, isUnfit := errors.AsType[*table.UnfitError](c.Err); isUnfit {
		if c.Err = t.CheckUnfit(from, unfit); c.Err == nil {
			t.batch.RemoveLast()
			t.isRefitted = true
			return unfit
		}
	}
	if problem := c.Rounding(); problem != "" && c.Err == nil {
		c.Err = t.CheckReplacement(problem)
	}

	// After an earlier failure the task ends anyway.
	if errors.Is(c.Err, errNoKey) && t.batch.StoppingChange() == c && t.SuspendKeyless(from.Record, c.Err) {
		t.batch.RemoveLast()
		t.offsets.Withdraw()
		return nil
	}

	t.seen++
	t.offsets.Keep()
	switch {
	case c.Err != nil && !table.IsRejection(c.Err):
		return c.Err
	case c.Err != nil:
		t.batch.AbandonStream()
	case c.Verb == statements.Nothing:
		t.batch.RemoveLast()
	default:
		t.batch.MarkCopyable(c)
	}
	return nil
}

// fill sets what the event of a change asks for.
func (t *task) fill(ctx context.Context, c *batches.Change, e event) error {
	if t.skips(&e) {
		return nil
	}

	target, err := t.tableOf(ctx, &e)
	if err != nil {
		return err
	}
	if e.row.IsNull() && target.Description == nil { // unless another task has created it, there is nothing to delete
		if err := t.describe(ctx, target); err != nil || target.Description == nil {
			return err
		}
	}

	c.Statement = statements.Statement{Verb: e.verb, Shape: target.Whole}
	if e.verb == statements.Truncate {
		return nil
	}
	if err := t.keys.readKey(&e); err != nil {
		return table.Reject(err)
	}
	t.checkColumnNames(target, &e)

	wasMissing := target.Description == nil
	l, err := t.layoutOf(ctx, target, &e)
	if err != nil {
		return err
	}
	origin := e.Record.Original
	t.watcher.NoteTable(target, origin.Topic)
	if wasMissing {
		t.watcher.CheckCreatedTable(target, creation{
			Topic:       origin.Topic,
			WasRead:     t.offsets.WasRead(origin.TopicPartition()),
			HasOneTable: e.Record.Topic == origin.Topic && !t.settings.names.NeedsSource(e.Record.Topic),
		})
	}

	if err := t.readValues(l, &e); err != nil {
		return table.Reject(err)
	}
	if err := t.allowNulls(ctx, target, l, &e); err != nil {
		return err
	}
	if t.settings.ReplacesNulls {
		t.replaceNulls(l)
	}
	return table.Reject(t.batch.Encode(c, &l.Layout, t.values, e.Unavailable))
}

// skips reports whether an event is left out, and counts it if the user should know.
func (t *task) skips(e *event) bool {
	switch {
	case e.verb == statements.Remove && !t.settings.Deletes:
		t.skipped[skippedDeletesMetric]++
		return true
	case e.verb == statements.Truncate && !t.settings.Truncates:
		t.skipped[skippedTruncationsMetric]++
		return true
	}

	// A tombstone can't name its table then. The delete event before it has done the work.
	isUnplaced := e.verb == statements.Remove && e.Source.IsNull() && t.settings.names.NeedsSource(e.Record.Topic)
	return e.verb == statements.Nothing || isUnplaced
}

// Close closes the connection.
func (t *task) Close(context.Context) error {
	return t.db.Close()
}
