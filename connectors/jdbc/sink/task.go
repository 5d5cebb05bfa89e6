package sink

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/changeevent"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
)

const (
	// maxCacheAge is how long a task believes what it knows about tables. Each transaction checks their columns.
	maxCacheAge = time.Minute

	// maxCachedBytes bounds what a task knows about tables and schemas.
	maxCachedBytes = 16 << 20

	// maxWrittenTables bounds the names of tables that a task remembers.
	maxWrittenTables = 10_000

	// slowAfter is when the status begins to say that the task waits for an answer.
	slowAfter = 3 * time.Second

	// maxFreshStarts is how often Write begins again at once, after it has learnt that its knowledge was outdated.
	maxFreshStarts = 3
)

// errOutdated means that a table is not as the task knows it.
var errOutdated = errors.New("a table was altered meanwhile")

// task implements connectapi.SinkTask and connectapi.Assigner.
type task struct {
	settings  *settings
	host      connectapi.SinkContext
	db        *sqldb.DB
	events    *eventReader
	offsets   *offsets
	status    *status
	columns   changeevent.ColumnWatcher
	timelines map[sqldb.TableName]*timeline // only with truncate.enabled

	// With these the task notices if a table is gone.
	writtenTables map[sqldb.TableName]bool
	firstTables   map[string]sqldb.TableName // by the topic that was consumed

	tables       map[sqldb.TableName]*table
	tableOfTopic map[string]*table
	layouts      map[layoutKey]*layout
	cachedAt     time.Time
	cachedBytes  int

	batch  batch
	stream *stream            // writes the beginning of the batch; nil: none does
	values []connectapi.Value // of the current event
	buffer []byte             // of the current statement for PostgreSQL

	// These last while a method is called again after an error.
	done         int // the records of Write that are committed
	failingSince time.Time
	retries      int // after errors whose meaning is not known
}

// open starts a task. It does not connect, so that a database that is away is waited for like at any other time.
func open(_ context.Context, cfg Config, host connectapi.SinkContext) (connectapi.SinkTask, error) {
	s, err := newSettings(cfg)
	if err != nil {
		return nil, err
	}
	db, err := sqldb.Open(cfg.Config)
	if err != nil {
		return nil, err
	}
	db.SetMaxOpenConns(1)
	db.SetConnMaxIdleTime(maxIdleInTransaction / 2) // before MySQL closes it

	t := &task{settings: s, host: host, db: db, events: &eventReader{settings: s}}
	t.timelines = map[sqldb.TableName]*timeline{}
	t.writtenTables, t.firstTables = map[sqldb.TableName]bool{}, map[string]sqldb.TableName{}
	t.status = &status{host: host, counts: map[string]float64{}}
	t.offsets = &offsets{
		db:        db,
		connector: cfg.Raw["name"],
		claims:    map[connectapi.TopicPartition]claim{},
		committed: connectapi.Offsets{},
		pending:   map[connectapi.TopicPartition]position{},
	}
	if t.offsets.table, err = s.offsetTableName(db.Dialect); err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return t, nil
}

// Assigned claims partitions for exactly_once. One whose stored offset is below the committed one begins there, since
// the database may have lost records. None begins after its committed offset: only a record tells whether the stored
// one belongs to the topic as it is now.
func (t *task) Assigned(ctx context.Context, committed connectapi.Offsets) (connectapi.Offsets, error) {
	maps.Copy(t.offsets.committed, committed)
	if !t.settings.isExactlyOnce || len(committed) == 0 {
		return nil, nil
	}
	err := t.useDatabase(ctx, func(ctx context.Context) error { return t.claimPartitions(ctx, committed) })
	if err != nil {
		return nil, err
	}

	// Without a stored offset, the connector may have worked without exactly_once so far.
	starts := connectapi.Offsets{}
	for tp, offset := range committed {
		if stored := t.offsets.claims[tp].stored.next; 0 < stored && stored < offset {
			starts[tp] = stored
			t.host.Log().Info("a partition begins at the offset in the table of offsets, which is below the "+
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

// Write writes the records in one transaction or more.
func (t *task) Write(ctx context.Context, records *connectapi.Records) error {
	return t.useDatabase(ctx, func(ctx context.Context) (err error) {
		for range maxFreshStarts {
			switch err = t.writeRecords(ctx, records); {
			case errors.Is(err, errOffsetsDiffer):
				if err := t.reloadOffsets(ctx); err != nil {
					return err
				}
			case errors.Is(err, errOutdated) || sqldb.Classify(err) == sqldb.Missing:
				t.forgetTables()
			default:
				return err
			}
		}
		return err
	})
}

// writeRecords writes the records that an earlier call has not committed.
func (t *task) writeRecords(ctx context.Context, records *connectapi.Records) error {
	defer t.abandonStream()

	t.beginBatch()
	seen := 0
	for record := range records.All() {
		if seen++; seen <= t.done {
			continue
		}
		if err := t.add(ctx, record); err != nil {
			return err
		}

		isFull := t.batch.seen >= int(t.settings.BatchSize) || len(t.batch.data) >= maxBatchBytes
		if !isFull && seen < records.Len() && t.cachedBytes <= maxCachedBytes {
			t.streamChanges(ctx)
			continue
		}

		if err := t.writeBatch(ctx); err != nil {
			return err
		}
		t.status.count(&t.batch)
		t.status.warnOfRounding(&t.batch)
		t.checkTruncations()
		t.noteWrittenTables()
		t.done = seen
		t.beginBatch()
	}

	t.done = 0
	return records.Err()
}

func (t *task) beginBatch() {
	t.batch.reset()
	clear(t.offsets.pending)
	if time.Since(t.cachedAt) > maxCacheAge || t.cachedBytes > maxCachedBytes {
		t.forgetTables()
	}
}

func (t *task) forgetTables() {
	t.tables, t.tableOfTopic, t.layouts = map[sqldb.TableName]*table{}, map[string]*table{}, map[layoutKey]*layout{}
	t.cachedAt, t.cachedBytes = time.Now(), 0
}

// add adds the change of a record to the batch, if it has one.
func (t *task) add(ctx context.Context, record *connectapi.Record) error {
	t.batch.seen++
	if t.settings.isExactlyOnce {
		if isNew, err := t.admit(record); !isNew {
			return err
		}
	}

	c := t.batch.add(record)
	switch c.err = t.fill(ctx, c, record); {
	case c.err != nil && !isRecordError(c.err):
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

// fill sets what the record of a change asks for.
func (t *task) fill(ctx context.Context, c *change, record *connectapi.Record) error {
	e, err := t.events.read(record)
	if err != nil || t.skips(&e) {
		return blame(err)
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
	if err := t.events.readKey(&e, record); err != nil {
		return blame(err)
	}
	t.checkColumnNames(target, &e, record)

	wasMissing := target.description == nil
	l, err := t.layoutOf(ctx, target, &e)
	if err != nil {
		return err
	}
	if _, isKnown := t.firstTables[record.Original.Topic]; !isKnown {
		t.firstTables[record.Original.Topic] = target.name
	}
	if wasMissing {
		t.checkCreatedTable(target, record)
	}
	return blame(t.encode(c, l, &e))
}

// checkCreatedTable warns if records before this one were meant for the table that was created for it. If a transform
// or the record chooses the table, that is only likely, and only while its topic has gone to no other table.
func (t *task) checkCreatedTable(target *table, record *connectapi.Record) {
	origin := record.Original
	tp := connectapi.TopicPartition{Topic: origin.Topic, Partition: origin.Partition}
	hasOneTable := record.Topic == origin.Topic && !t.settings.needsSource(record.Topic)
	hasOffset := t.offsets.committed[tp] > 0 || t.offsets.claims[tp].stored.next > 0

	switch {
	case t.writtenTables[target.name], hasOffset && hasOneTable:
		t.status.warnOfLostTable(target)
	case hasOffset && t.firstTables[origin.Topic] == target.name:
		t.status.warnOfPossiblyLostTable(target, origin.Topic)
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
		t.batch.skippedDeletes++
		return true
	case e.verb == truncate && !t.settings.Truncates:
		t.batch.skippedTruncations++
		return true
	}

	// A tombstone can't name its table then. The delete event before it has done the work.
	isUnplaced := e.verb == remove && e.source.IsNull() && t.settings.needsSource(e.topic)
	return e.verb == nothing || isUnplaced
}

// useDatabase calls work with a time limit, keeps the status up to date, and says what its error means for the task.
func (t *task) useDatabase(ctx context.Context, work func(context.Context) error) error {
	limited, cancel := context.WithTimeout(ctx, t.settings.Timeout)
	defer cancel()

	start, reported := time.Now(), make(chan struct{})
	slow := time.AfterFunc(slowAfter, func() {
		defer close(reported)
		t.host.Report(fmt.Sprintf("%s to answer, since %s", t.db, start.UTC().Format(time.RFC3339)), nil)
	})
	err := work(limited)
	if !slow.Stop() {
		<-reported
	}
	t.status.report()

	switch {
	case err == nil:
		t.failingSince, t.retries = time.Time{}, 0
		return nil
	case ctx.Err() != nil:
		return err
	case limited.Err() != nil:
		err = fmt.Errorf("no answer within query.timeout.ms: %w", limited.Err())
	}
	if t.failingSince.IsZero() {
		t.failingSince = start
	}
	return t.explain(err)
}

// explain returns the error for the worker.
func (t *task) explain(err error) error {
	_, isFenced := errors.AsType[*fencedError](err)
	if _, isDecided := errors.AsType[*connectapi.Error](err); isDecided || isFenced {
		return err
	}

	since := t.failingSince.UTC().Format(time.RFC3339)
	switch sqldb.Classify(err) {
	case sqldb.Away:
		if cause, ok := errors.AsType[*net.OpError](err); ok { // the driver for PostgreSQL repeats it for each attempt
			err = cause
		}
		return connectapi.Retry(fmt.Errorf("%s is not available since %s: %w", t.db, since, err), 0)
	case sqldb.Conflict:
		return connectapi.Retry(fmt.Errorf("other transactions in %s hold locks since %s: %w", t.db, since, err), 0)
	case sqldb.LoginRefused:
		return connectapi.ConfigErrorf("connection.password", "logging in to %s: %w", t.db, err)
	case sqldb.Refused:
		return fmt.Errorf("%s has refused: %w", t.db, err)
	}

	t.forgetTables()
	if t.retries++; t.retries > int(t.settings.MaxRetries) {
		return fmt.Errorf("giving up on %s after %d attempts (max.retries): %w", t.db, t.retries, err)
	}
	return connectapi.Retry(fmt.Errorf("using %s: %w", t.db, err), t.settings.Backoff)
}

// Close closes the connection.
func (t *task) Close(context.Context) error {
	return t.db.Close()
}
