package cdc

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/backoff"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/internal/wait"
)

// Options are what a [Driver] needs to know besides the [Settings].
type Options struct {
	Connector string // the kind of database, such as mysql
	Address   string // of the server, for the status

	// State is the part of the offset that the driver keeps up to date. It is required.
	State *SnapshotState

	// SnapshotsOnly ends the task when it has no consistent jobs left. The driver then never calls Follow.
	SnapshotsOnly bool

	MaxRetries     int           // how often in a row the task connects again; negative: without end
	MaxRetryWait   time.Duration // the longest pause before it does; 0: ten seconds
	OffsetInterval time.Duration // how often an offset is sent that has moved without records; 0: each second

	// Counters are the metrics for [Status.Count]. They are reported from the start.
	Counters []string

	// SplitsBeforeSkipping makes skipped.operations also apply to the delete and the create that stand for a change of a
	// key. Debezium does that for PostgreSQL, but not for MySQL.
	SplitsBeforeSkipping bool

	// ReadsRanges lets tables be loaded in ranges. The connector's OpenScanner must then return [Settings.NewSession].
	ReadsRanges bool

	// SendsCommits lets sinks keep transactions whole. The source's [Checkpoint] must then say when a transaction is partial.
	SendsCommits bool

	// ReadsStructures makes table streams have the full schema of their tables. The database must be a [sourcedb.StructureReader].
	ReadsStructures bool

	// StaleReason is the cause that the status shows for a load after [Replicator.MarkUnknown]. The default blames the binlog or WAL. It
	// is for a source without a log, whose loads leave no gap in a history, since there are no changes that they could miss.
	StaleReason string
}

// Driver runs the task of a source for change data capture. It is a [connectapi.SourceTask].
//
// After Start, its methods other than Read and Close may only be called from within those of the [Database].
type Driver struct {
	db       Database
	settings *Settings
	options  Options
	state    *SnapshotState
	out      *Writer
	status   *Status

	signals     *signalHandler
	incremental incremental
	timers      timers
	topics      map[string]sourcedb.TableID // the table that has last begun to use each

	stop    context.CancelFunc
	running sync.WaitGroup
}

// NewDriver returns a driver that has not started yet. It does not call the database.
func NewDriver(host connectapi.SourceContext, s *Settings, db Database, o Options) *Driver {
	o.OffsetInterval = cmp.Or(o.OffsetInterval, reportInterval)

	d := &Driver{
		db:       db,
		settings: s,
		options:  o,
		state:    o.State,
		status:   newStatus(host, o.Counters),
		topics:   map[string]sourcedb.TableID{},
		stop:     func() {},
	}
	d.out = newWriter(s, o, db)
	d.signals = newSignalHandler(d)
	if s.IsReplica {
		d.out.replicator = newReplicator(d)
	}
	return d
}

// Writer returns the writer to which a stream passes its changes.
func (d *Driver) Writer() *Writer {
	return d.out
}

// Status returns the status of the task.
func (d *Driver) Status() *Status {
	return d.status
}

// Start begins the work, which goes on until Close. Of ctx, only the values are used.
func (d *Driver) Start(ctx context.Context) {
	d.settings.shape = connectapi.ShapeOf(ctx)
	ctx, d.stop = context.WithCancel(context.WithoutCancel(ctx))
	d.running.Go(func() {
		defer d.noteOutage(errTaskEnded)
		d.out.box.Close(d.run(ctx))
	})
	d.running.Go(func() { d.signals.run(ctx) })
}

// Read implements [connectapi.SourceTask].
func (d *Driver) Read(ctx context.Context, batch *connectapi.Batch) error {
	return d.out.box.Read(ctx, batch)
}

// Close implements [connectapi.SourceTask]. It returns when the database is disconnected.
func (d *Driver) Close(context.Context) error {
	d.stop()
	d.running.Wait()
	if r := d.Replicator(); r != nil {
		r.engine.Close()
	}
	return nil
}

// run captures changes until ctx ends, or until there is an error that a new connection does not fix. It returns io.EOF
// if all work is done.
func (d *Driver) run(ctx context.Context) error {
	if r := d.Replicator(); r == nil {
		d.state.noteGap()
	} else if err := d.openEngine(ctx, r.engine); err != nil && ctx.Err() == nil {
		return err
	}

	delays := backoff.Backoff{Max: d.options.MaxRetryWait}

	for failures := 0; ; failures++ {
		started, before := time.Now(), d.db.Checkpoint().Offset
		err := d.connectAndCapture(ctx)
		if ctx.Err() != nil {
			return nil
		}
		if flushErr := d.out.Flush(ctx); flushErr != nil { // what came before the error
			return flushErr
		}
		if err == nil {
			return io.EOF
		}

		if d.db.Checkpoint().Offset != before || time.Since(started) > time.Minute {
			failures = 0
			delays.Reset()
		}
		if !d.shouldRetry(err, failures) {
			if err == io.EOF { // the worker would take it for the regular end
				return fmt.Errorf("reading from %s: %w", d.options.Address, err)
			}
			return err
		}

		d.noteOutage(connectapi.NotConnectedError(fmt.Errorf("the source at %s is unreachable: %w", d.options.Address, err)))
		pause := delays.Next()
		d.status.log.Warn("capturing was interrupted; connecting again",
			"error", err, "position", d.db.Position(), "in", pause.String())
		d.status.reportInterruption(fmt.Sprintf("a new connection to %s: %v", d.options.Address, err))
		if !wait.Sleep(ctx, pause) {
			return nil
		}
	}
}

// noteOutage makes the requests of scan sessions fail until the task has connected again.
func (d *Driver) noteOutage(cause error) {
	if r := d.Replicator(); r != nil {
		r.engine.NoteOutage(cause)
	}
}

// shouldRetry reports whether to connect again after an error. Failures count since the task last made progress.
func (d *Driver) shouldRetry(err error, earlierFailures int) bool {
	switch failure := d.db.Classify(err); {
	case d.signals.hasInterrupted.Swap(false), failure == sourcedb.Outdated:
		return true
	case d.options.MaxRetries >= 0 && earlierFailures >= d.options.MaxRetries:
		return false
	case failure == sourcedb.Unclear:
		return earlierFailures == 0
	default:
		return failure == sourcedb.Transient
	}
}

// connectAndCapture works over one connection. It returns nil only if all work is done.
func (d *Driver) connectAndCapture(ctx context.Context) error {
	if err := d.db.Connect(ctx); err != nil {
		return err
	}
	defer d.db.Disconnect()
	if r := d.Replicator(); r != nil {
		r.engine.NoteConnected()
	}

	for ctx.Err() == nil {
		d.status.SetWaiting("")

		var err error
		switch {
		case d.db.Checkpoint().Offset == "":
			err = d.takeFirstSnapshot(ctx)
		case !d.options.SnapshotsOnly:
			if err = d.db.Follow(ctx, func(s Stream) error { return d.follow(ctx, s) }); err == nil {
				err = d.takeNextSnapshot(ctx)
			}
		case len(d.state.ConsistentJobs) > 0:
			err = d.takeNextSnapshot(ctx)
		default:
			return nil
		}

		if recoverer, ok := d.db.(Recoverer); ok && err != nil {
			err = recoverer.Recover(ctx, err)
		}
		if err != nil {
			return err
		}
	}
	return ctx.Err()
}

// UseTable warns the user of what is wrong with the keys or the topic of a table. A source calls it before the
// table's first event.
func (d *Driver) UseTable(t *sourcedb.Table) {
	const maxTopics = 100_000
	if d.settings.IsReplica {
		return
	}

	subject := connectapi.Subject{Table: eventsOf(t).name}

	if d.settings.lacksKeyColumn(t) {
		d.status.Set(connectapi.Condition{
			Code:     CodeKeyColumnMissing,
			Subject:  subject,
			Severity: connectapi.SeverityDataLoss,
			Message: fmt.Sprintf("%s: a table lacks a column of message.key.columns, so different rows may get the same "+
				"key, which has the columns %q", eventsOf(t).name, t.KeyNames),
		})
	}

	topic := eventsOf(t).events.Topic
	if other, isTaken := d.topics[topic]; isTaken && other != t.ID {
		const key = "topic.naming.strategy"
		strategy := d.settings.escapingStrategy()
		d.status.Set(connectapi.Condition{
			Code:     CodeTopicCollision,
			Subject:  subject,
			Severity: connectapi.SeverityDataLoss,
			Message: fmt.Sprintf("%s and %s: two tables have the same topic, %s, where rows with equal keys replace each "+
				"other. Exclude one, or set %s=%s", other, eventsOf(t).name, topic, key, strategy),
			Remedy: connectapi.Remedy{Action: connectapi.ActionConfigure, Settings: map[string]string{key: strategy}},
		})
	}
	if len(d.topics) >= maxTopics {
		clear(d.topics)
	}
	d.topics[topic] = t.ID
}

// ForgetTable notes that a table was dropped or renamed, so that another one may use its topic.
func (d *Driver) ForgetTable(id sourcedb.TableID) {
	if topic := d.settings.TopicOf(id); d.topics[topic] == id {
		delete(d.topics, topic)
	}
}
