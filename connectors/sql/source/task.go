package source

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/internal/wait"
)

const (
	// maxStall is how long a query stays open between two Reads, as while the connector is paused (I5).
	maxStall = 5 * time.Minute

	// recheckInterval is the longest pause of a reader whose rows wait for missing ids.
	recheckInterval = time.Second
)

var errTimeout = errors.New("the database gave no rows within query.timeout.ms; add an index on the columns that " +
	"order the rows, or raise the limit")

// task lets its readers poll in turn.
type task struct {
	cfg      Config
	db       *sqldb.DB
	worker   connectapi.TaskContext
	status   *connectapi.Status
	readers  []*reader
	horizon  horizon
	out      output
	maxStall time.Duration

	mu   sync.Mutex // held by Read, and by the timer that stops a poll
	poll *poll      // nil between polls
}

// poll is a poll that has begun.
type poll struct {
	reader       *reader
	ctx          context.Context
	cancel       context.CancelCauseFunc
	resume       func() (struct{}, bool) // runs it until the batch is full, or returns false at its end
	stop         func()
	stall        *time.Timer
	hasFreshPlan bool
	err          error
}

func open(ctx context.Context, cfg Config, worker connectapi.SourceContext) (connectapi.SourceTask, error) {
	var names []sqldb.TableName
	if cfg.query() != "" {
		names = []sqldb.TableName{{}}
	} else if err := json.Unmarshal([]byte(cmp.Or(cfg.TaskTables, "[]")), &names); err != nil {
		return nil, connectapi.ConfigError("task.tables", err)
	}

	db, err := openDatabase(cfg)
	if err != nil {
		return nil, err
	}
	t := &task{cfg: cfg, db: db, worker: worker, status: connectapi.NewStatus(worker), maxStall: maxStall}
	for _, name := range names {
		r, err := t.newReader(name, worker.Committed())
		if err != nil {
			return nil, errors.Join(err, db.Close())
		}
		r.topic = cfg.topicBefore(connectapi.ShapeOf(ctx), name.Table)
		t.readers = append(t.readers, r)
	}
	return t, nil
}

func (t *task) newReader(name sqldb.TableName, committed map[connectapi.Partition]connectapi.Offset) (*reader, error) {
	r := &reader{cfg: t.cfg, name: name, partition: queryPartition, horizon: &t.horizon, out: &t.out, status: t.status}
	offset := committed[queryPartition]
	if name.Table != "" {
		r.partition, offset = findOffset(committed, t.db, name)
	}

	var err error
	if r.at, err = parseOffset(offset); err != nil {
		return nil, fmt.Errorf("resuming %s: %w", r, err)
	}
	r.tableID, _ = offset.Int64(tableIDField) // the Java connectors write none

	r.isAtInitial = !r.at.isSet(t.cfg)
	if r.isAtInitial {
		r.at = position{zone: time.UTC}
		if t.cfg.usesID() && t.cfg.InitialID != -1 {
			r.at.hasID, r.at.id = true, t.cfg.InitialID
		}
		if t.cfg.usesTime() && t.cfg.InitialTime != 0 && t.cfg.InitialTime != -1 {
			r.at.hasTime, r.at.wall = true, time.UnixMilli(t.cfg.InitialTime).UTC()
		}
		if t.cfg.usesTime() && t.cfg.InitialTime == -1 {
			r.at.wall, r.at.hasTime = startOfLateTable(committed, t.cfg.TableInterval)
		}
	}
	return r, nil
}

// Read goes on with the current poll, or waits for the next one.
func (t *task) Read(ctx context.Context, batch *connectapi.Batch) error {
	t.mu.Lock()
	defer t.mu.Unlock()

	if len(t.readers) == 0 {
		t.worker.Report("a table that the configuration selects", nil)
		<-ctx.Done()
		return nil
	}
	if t.poll == nil {
		r := slices.MinFunc(t.readers, func(a, b *reader) int { return a.dueAt.Compare(b.dueAt) })
		if pause := time.Until(r.dueAt); pause > 0 && !wait.Sleep(ctx, pause) {
			return nil
		}
		t.beginPoll(r)
	}

	p := t.poll
	t.out.batch = batch
	p.stall.Stop()
	timeout := time.AfterFunc(t.cfg.Timeout, func() { p.cancel(errTimeout) })
	stopWatching := context.AfterFunc(ctx, func() { p.cancel(errStopped) })
	_, hasMore := p.resume()
	stopWatching()
	timeout.Stop()

	defer t.report(p.reader)
	if hasMore {
		p.stall.Reset(t.maxStall)
		return nil
	}
	return t.endPoll()
}

func (t *task) beginPoll(r *reader) {
	p := &poll{reader: r, hasFreshPlan: r.plan == nil}
	p.ctx, p.cancel = context.WithCancelCause(context.Background())
	p.resume, p.stop = iter.Pull(func(yield func(struct{}) bool) {
		t.out.yield = func() bool { return yield(struct{}{}) }
		p.err = withSession(p.ctx, t.db, t.cfg, func(s *session) error { return r.poll(p.ctx, s) })
	})

	p.stall = time.AfterFunc(t.maxStall, func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		if t.poll == p {
			t.stopPoll()
		}
	})
	t.poll = p
}

// stopPoll closes the query of the current poll. Its reader stays due.
func (t *task) stopPoll() {
	t.poll.stall.Stop()
	t.poll.cancel(errStopped)
	t.poll.stop()
	t.poll = nil
}

// endPoll plans the next poll of the reader, and returns the error that concerns the whole task. Other errors only
// appear in the status, so that one table does not keep the others from being read.
func (t *task) endPoll() error {
	p, r := t.poll, t.poll.reader
	err := p.err
	if cause := context.Cause(p.ctx); err != nil && cause != nil {
		err = cause
	}
	t.stopPoll()

	r.dueAt = time.Now()
	if err != nil {
		r.plan, r.seenID = nil, nil
	}
	if _, isOfConnecting := errors.AsType[connectError](err); isOfConnecting {
		return connectapi.Retry(err, 0)
	}
	if sqldb.Classify(err) == sqldb.Away {
		return connectapi.Retry(fmt.Errorf("reading %s from %s: %w", r, t.db, err), 0)
	}

	_, isOfRow := errors.AsType[rowError](err)
	mayBeOfOldPlan := !p.hasFreshPlan && (isOfRow || errors.Is(err, errColumnsChanged))
	switch {
	case mayBeOfOldPlan || errors.Is(err, errStopped):
		return nil // it is tried again at once
	case isOfRow || connectapi.KindOf(err) == connectapi.Data:
		return connectapi.DataError(fmt.Errorf("reading %s: %w", r, err))
	case err == nil:
		r.failures, r.lastError = 0, nil
	default:
		r.failures, r.lastError = r.failures+1, fmt.Errorf("reading %s: %w", r, hideQuery(t.cfg, err))
	}

	r.showResult()
	if t.cfg.MaxRetries >= 0 && r.failures > t.cfg.MaxRetries {
		return fmt.Errorf("no more attempts are left (query.retry.attempts): %w", r.lastError)
	}
	if r.seenID != nil {
		r.dueAt = r.dueAt.Add(min(t.cfg.PollInterval, recheckInterval))
	} else {
		r.dueAt = r.dueAt.Add(t.cfg.PollInterval)
	}
	return nil
}

// hideQuery replaces an error of the database, which may repeat a part of a masked query.
func hideQuery(cfg Config, err error) error {
	isOurs := connectapi.KindOf(err) == connectapi.Config || errors.Is(err, errTimeout) ||
		errors.Is(err, errIncompleteList)
	if cfg.MaskedQuery == "" || err == nil || isOurs {
		return err
	}
	return errors.New("the database has refused it; its response is not shown for query.masked, so try it there")
}

// report shows the state of all readers in the status, and the rows of one in the metrics.
func (t *task) report(last *reader) {
	var rows int64
	waitsFor := t.horizon.waitsFor()
	for _, r := range t.readers {
		rows += r.rows
	}
	if !t.cfg.usesTime() && !slices.ContainsFunc(t.readers, func(r *reader) bool { return r.seenID != nil }) {
		waitsFor = ""
	}

	metrics := map[string]float64{rowsMetric: float64(rows)}
	if last.name.Table != "" {
		metrics[connectapi.TargetMetric(rowsMetric, last.name.String())] = float64(last.rows)
	}
	t.worker.Report(waitsFor, metrics)

	activity := fmt.Sprintf("polling %d tables", len(t.readers))
	if len(t.readers) == 1 {
		activity = "polling " + last.String()
	}
	t.status.SetActivity(activity)
}

// Close ends the current poll, and the connection.
func (t *task) Close(context.Context) error {
	t.mu.Lock()
	defer t.mu.Unlock()

	if t.poll != nil {
		t.stopPoll()
	}
	return t.db.Close()
}

// startOfLateTable returns what "now" is for a table that appears while others are read already. It may have got rows since
// the connector last looked for tables, which is at most an interval before the newest offset. It returns false if there is
// no offset.
func startOfLateTable(committed map[connectapi.Partition]connectapi.Offset, interval time.Duration) (time.Time, bool) {
	const restartOfTasks = time.Minute

	var newest time.Time
	for _, offset := range committed {
		if millis, err := offset.Int64(millisField); err == nil && time.UnixMilli(millis).After(newest) {
			newest = time.UnixMilli(millis)
		}
	}
	if newest.IsZero() {
		return newest, false
	}
	if now := time.Now(); now.Before(newest) {
		newest = now
	}
	return newest.Add(-interval - restartOfTasks).UTC(), true
}
