package sink

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/internal/shards"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
)

const (
	// maxCacheAge is how long a task believes what it knows about tables. Each transaction checks their columns.
	maxCacheAge = time.Minute

	// maxCachedBytes bounds what a task knows about tables and schemas.
	maxCachedBytes = 16 << 20

	// maxWrittenTables bounds the names of tables that a task remembers.
	maxWrittenTables = 10_000

	// maxFreshStarts is how often Write begins again at once, after it has learnt that its knowledge was outdated.
	maxFreshStarts = 3
)

// errOutdated means that a table is not as the task knows it.
var errOutdated = errors.New("a table was altered meanwhile")

// task is the sink's table.Writer. It writes each batch of records in one transaction or more.
type task struct {
	*table.Task
	settings  *settings
	db        *sqldb.DB
	keys      keyReader
	offsets   *offsets
	columns   shards.ColumnWatcher
	timelines map[sqldb.TableName]*timeline // only with truncate.enabled

	// With these the task notices if a table is gone.
	writtenTables map[sqldb.TableName]bool
	firstTables   map[string]sqldb.TableName // by the topic that was consumed

	firstTopics map[sqldb.TableName]string // see checkMerging

	shortNames   map[sqldb.TableName]sqldb.TableName // by the name that is too long
	tables       map[sqldb.TableName]*knownTable
	tableOfTopic map[string]*knownTable
	layouts      map[layoutKey]*layout
	cachedAt     time.Time
	cachedBytes  int

	batch  batch
	stream *stream            // writes the beginning of the batch; nil: none does
	values []connectapi.Value // of the current event
	source []byte             // the name of the current event's table in the source
	buffer []byte             // of the current statement for PostgreSQL

	call       *call // of the current batch of records
	isUnadded  bool  // exactly_once has admitted the current record, and it is not in the batch
	isRefitted bool  // the toolkit has replaced values of the current record
	recovered  int   // see batch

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
		target, err := newReplicaTarget(cfg)
		if err != nil {
			return nil, err
		}
		return replica.Open(ctx, host, cfg.replicaConfig, target)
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
	db.SetConnMaxIdleTime(maxIdleInTransaction / 2) // before MySQL closes it

	t := &task{
		settings:      s,
		db:            db,
		keys:          keyReader{settings: s},
		timelines:     map[sqldb.TableName]*timeline{},
		writtenTables: map[sqldb.TableName]bool{},
		firstTables:   map[string]sqldb.TableName{},
		firstTopics:   map[sqldb.TableName]string{},
		endsAtFailure: connectapi.EndsAtFailure(host),
		offsets: &offsets{
			db:        db,
			connector: cfg.Raw["name"],
			claims:    map[connectapi.TopicPartition]claim{},
			committed: connectapi.Offsets{},
			pending:   map[connectapi.TopicPartition]position{},
		},
	}
	if t.offsets.table, err = s.offsetTableName(db.Dialect); err != nil {
		return nil, nil, errors.Join(err, db.Close())
	}

	options := table.Options{
		ReaderOptions:   table.ReaderOptions{SkipsKeys: s.KeyMode != recordKey, Placeholder: s.Placeholder},
		IsTransactional: true,
	}
	sinkTask, err := table.Open(ctx, host, options, func(toolkit *table.Task) (table.Writer, error) {
		t.Task = toolkit
		return t, nil
	})
	return t, sinkTask, err
}

// Assigned claims partitions for exactly_once. One whose stored offset is below the committed one begins there, since
// the database may have lost records. None begins after its committed offset: only a record tells whether the stored
// one belongs to the topic as it is now.
func (t *task) Assigned(ctx context.Context, committed connectapi.Offsets) (connectapi.Offsets, error) {
	maps.Copy(t.offsets.committed, committed)
	if !t.settings.isExactlyOnce || len(committed) == 0 {
		return nil, nil
	}
	call := t.beginCall(ctx)
	if err := t.endCall(call, t.claimPartitions(call.ctx, committed)); err != nil {
		return nil, err
	}

	// Without a stored offset, the connector may have worked without exactly_once so far.
	starts := connectapi.Offsets{}
	for tp, offset := range committed {
		if stored := t.offsets.claims[tp].stored.next; 0 < stored && stored < offset {
			starts[tp] = stored
			t.Host.Log().Info("a partition begins at the offset in the table of offsets, which is below the "+
				"committed one; to skip records, delete its row there", "table", t.offsets.table.String(),
				"topic", tp.Topic, "partition", tp.Partition, "stored", stored, "committed", offset)
		}
	}
	return starts, nil
}

// Revoked forgets partitions.
func (t *task) Revoked(_ context.Context, partitions []connectapi.TopicPartition, _ bool) error {
	for _, tp := range partitions {
		delete(t.offsets.claims, tp)
		delete(t.offsets.committed, tp)
	}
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

	isAdmitted, err := t.admit(record)
	t.isUnadded = isAdmitted
	return isAdmitted, err
}

// Write adds a change to the batch, and commits that when it is full.
func (t *task) Write(_ context.Context, c *table.Change) error {
	ctx := t.call.ctx
	if err := t.add(ctx, c); err != nil {
		return err
	}

	isFull := t.batch.seen >= int(t.settings.BatchSize) || len(t.batch.data) >= maxBatchBytes
	if !isFull && t.cachedBytes <= maxCachedBytes {
		t.streamChanges(ctx)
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
		t.withdrawUnadded()
	}
	if err == nil {
		err = t.commitBatch(t.call.ctx)
	}
	t.abandonStream()

	canStartAgain := false
	switch {
	case errors.Is(err, errOffsetsDiffer):
		reloadErr := t.reloadOffsets(t.call.ctx)
		canStartAgain, err = reloadErr == nil, cmp.Or(reloadErr, err)
	case errors.Is(err, errOutdated) || sqldb.Classify(err) == sqldb.Missing:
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

// withdrawUnadded keeps the stored offset from passing the current record, if that is not in the batch.
func (t *task) withdrawUnadded() {
	if admitted := t.offsets.admitted; t.isUnadded {
		t.offsets.admitted, t.isUnadded = admitted[:len(admitted)-1], false
	}
}

func (t *task) commitBatch(ctx context.Context) error {
	if err := t.writeBatch(ctx); err != nil {
		return err
	}

	t.count(&t.batch)
	t.warnOfRounding()
	t.checkTruncations()
	t.noteWrittenTables()
	t.resetBatch()
	return nil
}

func (t *task) resetBatch() {
	t.batch.reset()
	t.offsets.admitted, t.isUnadded = t.offsets.admitted[:0], false
	if time.Since(t.cachedAt) > maxCacheAge || t.cachedBytes > maxCachedBytes {
		t.forgetTables()
	}
}

func (t *task) forgetTables() {
	t.tables, t.tableOfTopic, t.layouts = map[sqldb.TableName]*knownTable{}, map[string]*knownTable{}, map[layoutKey]*layout{}
	t.shortNames = map[sqldb.TableName]sqldb.TableName{}
	t.cachedAt, t.cachedBytes = time.Now(), 0
}

// add adds a change to the batch, if it asks for anything. A record that can't be written fails only with the batch (I3).
func (t *task) add(ctx context.Context, from *table.Change) error {
	c := t.batch.add(from.Record)
	c.err = t.fill(ctx, c, t.settings.eventOf(from))
	if unfit, isUnfit := errors.AsType[*table.UnfitError](c.err); isUnfit {
		t.batch.removeLast()
		t.isRefitted = true
		return unfit
	}

	// After an earlier failure the task ends anyway.
	if errors.Is(c.err, errNoKey) && t.stoppingChange() == c && t.SuspendKeyless(from.Record, c.err) {
		t.batch.removeLast()
		t.withdrawUnadded()
		return nil
	}

	t.batch.seen, t.isUnadded = t.batch.seen+1, false
	switch {
	case c.err != nil && !table.IsRejection(c.err):
		return c.err
	case c.err != nil:
		t.abandonStream()
	case c.verb == nothing:
		t.batch.removeLast()
	case t.mayStream(c):
		t.batch.copyable++
	}
	return nil
}

// fill sets what the event of a change asks for.
func (t *task) fill(ctx context.Context, c *change, e event) error {
	if t.skips(&e) {
		return nil
	}

	target, err := t.tableOf(ctx, &e)
	if err != nil {
		return err
	}
	if e.row.IsNull() && target.description == nil { // unless another task has created it, there is nothing to delete
		if err := t.describe(ctx, target); err != nil || target.description == nil {
			return err
		}
	}

	c.statement = statement{e.verb, target.whole}
	if e.verb == truncate {
		return nil
	}
	if err := t.keys.readKey(&e); err != nil {
		return table.Reject(err)
	}
	t.checkColumnNames(target, &e)

	wasMissing := target.description == nil
	l, err := t.layoutOf(ctx, target, &e)
	if err != nil {
		return err
	}
	if _, isKnown := t.firstTables[e.Record.Original.Topic]; !isKnown {
		t.firstTables[e.Record.Original.Topic] = target.name
	}
	if wasMissing {
		t.checkCreatedTable(target, e.Record)
	}

	if err := t.readValues(l, &e); err != nil {
		return table.Reject(err)
	}
	if err := t.allowNulls(ctx, target, l, &e); err != nil {
		return err
	}
	return table.Reject(t.encode(c, l, &e))
}

// allowNulls alters the required columns for which an event has a null: one that the source's column allows now, or one that stands
// for a value which the column can't hold. Any other is for the database to refuse, or for a trigger to replace.
func (t *task) allowNulls(ctx context.Context, target *knownTable, l *layout, e *event) error {
	for _, encoder := range l.optionalForRequired {
		f, c := encoder.Field(), encoder.Column()
		if !t.values[f.Index].IsNull() || c.IsNullable || slices.Contains(e.Unavailable, f.Name) {
			continue
		}
		if t.isRefitted || e.hasSourceColumns() && !target.isLinked {
			if err := t.allowNull(ctx, target, *f, c); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkCreatedTable warns if records before this one were meant for the table that was created for it. If a transform
// or the record chooses the table, that is only likely, and only while its topic has gone to no other table.
func (t *task) checkCreatedTable(target *knownTable, record *connectapi.Record) {
	origin := record.Original
	tp := connectapi.TopicPartition{Topic: origin.Topic, Partition: origin.Partition}
	hasOneTable := record.Topic == origin.Topic && !t.settings.needsSource(record.Topic)
	hasOffset := t.offsets.committed[tp] > 0 || t.offsets.claims[tp].stored.next > 0

	switch {
	case t.writtenTables[target.name], hasOffset && hasOneTable:
		t.warnOfLostTable(target, origin.Topic, "written or skipped records for it before")
	case hasOffset && t.firstTables[origin.Topic] == target.name:
		t.warnOfLostTable(target, origin.Topic, "read topic "+origin.Topic+" before. If earlier records went to this table, it lacks them")
	}
}

// noteWrittenTables is called for a batch that is committed.
func (t *task) noteWrittenTables() {
	for _, target := range t.batch.tables() {
		if target.description != nil && len(t.writtenTables) < maxWrittenTables {
			t.writtenTables[target.name] = true
		}
	}
}

// skips reports whether an event is left out, and counts it if the user should know.
func (t *task) skips(e *event) bool {
	switch {
	case e.verb == remove && !t.settings.Deletes:
		t.batch.skipped[skippedDeletesMetric]++
		return true
	case e.verb == truncate && !t.settings.Truncates:
		t.batch.skipped[skippedTruncationsMetric]++
		return true
	}

	// A tombstone can't name its table then. The delete event before it has done the work.
	isUnplaced := e.verb == remove && e.Source.IsNull() && t.settings.needsSource(e.Record.Topic)
	return e.verb == nothing || isUnplaced
}

// Close closes the connection.
func (t *task) Close(context.Context) error {
	return t.db.Close()
}
