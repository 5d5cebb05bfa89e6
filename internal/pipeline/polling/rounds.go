package polling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/internal/wait"
)

// retryPause is how long a round waits before it tries the tables again that it could not read.
const retryPause = time.Second

// rounds is the schedule of a task. A round is complete when each table was read, or waits for a load, or shows why it does not.
type rounds struct {
	begun, complete, wanted int // numbers of rounds

	beganAt     time.Time
	currentAsOf time.Time     // when the last complete round began
	readTime    time.Duration // of the tables since the last round began

	unread    []sourcedb.TableID
	postponed []sourcedb.TableID // I4
	obstacle  string             // of the last of those
	retryAt   time.Time
}

func (r *rounds) begin(tables []sourcedb.TableID, now time.Time) {
	r.begun, r.beganAt, r.readTime = r.begun+1, now, 0
	r.unread, r.postponed = tables, nil
}

// add has a table read, unless it is still to be read anyway.
func (r *rounds) add(id sourcedb.TableID) {
	if !slices.Contains(r.unread, id) && !slices.Contains(r.postponed, id) {
		r.unread = append(r.unread, id)
	}
}

func (r *rounds) postpone(id sourcedb.TableID, cause error) {
	r.postponed, r.retryAt = append(r.postponed, id), time.Now().Add(retryPause)
	r.obstacle = fmt.Sprintf("the round waits for table %s: %.300s", id, cause)
}

func (r *rounds) completeIfRead() {
	if len(r.unread) == 0 && len(r.postponed) == 0 && r.complete < r.begun {
		r.complete, r.currentAsOf = r.begun, r.beganAt
	}
}

// FindEnd implements [sourcedb.EndFinder]. It has a round begin as soon as possible.
func (t *task) FindEnd() (func() (bool, error), error) {
	wanted := t.rounds.begun + 1
	if t.isCopy() {
		wanted = 1
	}
	t.rounds.wanted = wanted
	return func() (bool, error) { return t.rounds.complete >= wanted, nil }, nil
}

// awaitFirstBarrier delays a costly first round for a moment. penstock sync --once sends a barrier right after the start, and one
// that comes during a round needs another. The more rows that would read, the longer it pays to wait on a busy machine.
func (t *task) awaitFirstBarrier(ctx context.Context) {
	const costlyRows, timePerRow, maxPatience = 200_000, 100 * time.Nanosecond, 3 * time.Second

	rows, patience := int64(0), 500*time.Millisecond
	for _, p := range t.catalog.tables {
		if rows += p.size.Rows; t.cursorOf(p.ID).Column == "" {
			patience += time.Duration(p.size.Rows) * timePerRow
		}
	}
	if rows >= costlyRows && !t.isCopy() {
		t.engine.Statuses.Publish()
		wait.Sleep(ctx, min(patience, maxPatience))
	}
}

// IsSnapshotDue implements [cdc.SnapshotScheduler]. The loads that a round calls for follow it together.
func (t *task) IsSnapshotDue() (bool, error) {
	return len(t.state.ConsistentJobs) > 0 && t.rounds.begun > 0 && len(t.rounds.unread) == 0, nil
}

func (t *task) Lag(map[string]float64) (lag cdc.Lag, _ error) {
	if !t.isCopy() {
		lag.Seconds = max(int64(time.Since(t.rounds.currentAsOf).Seconds()), 0)
	}
	if len(t.rounds.postponed) > 0 {
		lag.Details = "; " + t.rounds.obstacle
	}
	return lag, nil
}

// ReadNext implements [cdc.Stream]. It begins a round, or reads one table.
func (t *task) ReadNext(ctx context.Context, patience time.Duration) (err error) {
	if failure := t.hashes.failure.Load(); failure != nil {
		return *failure
	}

	r := &t.rounds
	switch {
	case len(r.unread) > 0:
		err = t.visitNext(ctx)
	case t.isRoundDue():
		err = t.beginRound()
	case len(r.postponed) > 0 && time.Now().After(r.retryAt):
		r.unread, r.postponed = r.postponed, nil
		if t.catalog.isOutdated {
			_, err = t.catalog.read()
		}
	default:
		wait.Sleep(ctx, patience)
	}

	completed := r.complete
	if r.completeIfRead(); r.complete > completed {
		t.showUncheckedDeletes()
	}
	return cmp.Or(err, ctx.Err())
}

func (t *task) beginRound() error {
	now := time.Now()
	if !t.isCopy() { // a copy has just read it
		if _, err := t.catalog.read(); err != nil {
			return err
		}
	}

	byName := func(a, b sourcedb.TableID) int { return strings.Compare(a.String(), b.String()) }
	t.rounds.begin(slices.SortedFunc(maps.Keys(t.catalog.tables), byName), now)
	return nil
}

// visit polls a table. It only returns the errors that concern all tables.
func (t *task) visit(ctx context.Context, id sourcedb.TableID) error {
	p, feed := t.catalog.tables[id], t.engine.FeedOf(nameOf(id))
	if _, isKnown := t.replicator.Known(id, 0); p != nil && !isKnown {
		t.postpone(id, errors.New("it is locked, or is being altered"))
	}
	if p == nil || feed == nil || t.isCopy() || feed.NeedsNoPoll() {
		return nil
	}

	cause := t.poll(ctx, p, feed)
	if _, isOfStore := errors.AsType[storeError](cause); cause == nil || isOfStore || ctx.Err() != nil {
		p.failures = 0
		return cause
	}
	if err := t.conn.reconnect(); err != nil {
		return err
	}

	switch {
	case errors.Is(cause, errRepeatedKey): // the load pauses the table, and says why
		t.replicator.Resync(id, cause.Error())
	case t.mayPass(p, cause):
		t.postpone(id, cause)
	default:
		t.replicator.Fail(id, 0, withRemedy(cause), statementOf(cause))
	}
	return nil
}

// isRoundDue reports whether a round should begin. No range is cleared or published while the task reads a table, so
// rounds that nobody waits for leave at least half of the time to loads.
func (t *task) isRoundDue() bool {
	r, interval := &t.rounds, t.spec.Every
	if t.engine.HasRangesToLoad() {
		interval = max(interval, 2*r.readTime)
	}
	return r.wanted > r.begun || !t.isCopy() && time.Since(r.beganAt) >= interval
}

// visitNext visits the first unread table.
func (t *task) visitNext(ctx context.Context) error {
	r, id, began := &t.rounds, t.rounds.unread[0], time.Now()
	if err := t.visit(ctx, id); err != nil {
		return err
	}

	r.unread, r.readTime = r.unread[1:], r.readTime+time.Since(began)
	if !slices.Contains(r.postponed, id) {
		t.engine.NotePolled(nameOf(id))
	}
	return nil
}

func (t *task) postpone(id sourcedb.TableID, cause error) {
	t.rounds.postpone(id, cause)
	t.catalog.isOutdated = t.catalog.isOutdated || !errors.Is(cause, sourcedb.ErrBusy)
	t.driver.Status().Warn(cdc.Warning{Subject: id.String(), Message: "a table can't be polled now, and is tried again"}, "error", cause)
}
