package cdc

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc/internal/documents"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// Documents are read on the driver's goroutine, between two transactions. So they are sent in the order in which they were read.

const (
	// Fresh changes wait for others for freshLinger, unless there are maxFresh.
	freshLinger, maxFresh = 10 * time.Millisecond, 2000

	// The catalog is read again this often, since the log lacks changes of foreign keys, indexes and replica identities.
	surveyInterval, pausedSurveyInterval = time.Minute, 5 * time.Second
)

// noteForDocuments queues a change for the documents that use its table.
func (r *Replicator) noteForDocuments(t *sourceTable, c *Change) {
	for _, d := range r.documents.all {
		if !d.isFollowing() {
			continue
		}

		err := d.queue.Note(documents.Change{
			Table:       t.Name,
			Before:      c.Before.forRules(),
			After:       c.After.forRules(),
			LacksBefore: c.Operation != Create && (c.Before == nil || c.IsBeforePartial),
		})
		if err != nil {
			r.reloadDocument(d, fmt.Sprintf("table %s: %v", t.Name, err))
		}
	}
}

// areBusy reports whether the stream should not wait for long.
func (set *documentSet) areBusy() bool {
	return slices.ContainsFunc(set.all, func(d *document) bool { return d.queue.Fresh() > 0 || d.queue.HasTasks() })
}

// sendDocuments does the work on documents that is due.
func (r *Replicator) sendDocuments(ctx context.Context, s Stream) error {
	set := &r.documents
	if set.all == nil {
		return nil
	}
	now := time.Now()
	r.settle()
	r.surveyIfDue(ctx, now)

	if set.isFreshDue(now) {
		set.freshSince = time.Time{}
		if err := r.workOnDocuments(ctx, s, r.followFresh); err != nil {
			return err
		}
	}
	if now.After(set.nextStepAt) {
		if err := r.workOnDocuments(ctx, s, r.advanceTask); err != nil {
			return err
		}
		set.nextStepAt = time.Now().Add(time.Since(now) / 4) // the log gets its share of the time
	}

	for _, d := range set.all {
		r.releaseBarriers(d)
	}
	return nil
}

func (r *Replicator) surveyIfDue(ctx context.Context, now time.Time) {
	set, interval := &r.documents, surveyInterval
	if slices.ContainsFunc(set.all, func(d *document) bool { return d.stream.obstacle.state == connectapi.TablePaused }) {
		interval = pausedSurveyInterval
	}
	if now.Sub(set.surveyedAt) < interval {
		return
	}

	set.surveyedAt = now
	if err := r.surveyDocuments(ctx, false); err != nil && ctx.Err() == nil {
		r.driver.status.Warn(Warning{tablestream.DocumentsKey, "the foreign keys of joined tables can't be read again"}, "error", err)
	}
}

func (set *documentSet) isFreshDue(now time.Time) bool {
	count := 0
	for _, d := range set.all {
		count += d.queue.Fresh()
	}
	if count > 0 && set.freshSince.IsZero() {
		set.freshSince = now
	}
	return count >= maxFresh || count > 0 && now.Sub(set.freshSince) >= freshLinger
}

// documentWork returns the work that is due for some documents, or nil.
type documentWork func(*document) func(context.Context, documents.Emit) error

func (r *Replicator) followFresh(d *document) func(context.Context, documents.Emit) error {
	if d.queue.Fresh() == 0 {
		return nil
	}
	return func(ctx context.Context, emit documents.Emit) error { return d.queue.Follow(ctx, d.builder, emit) }
}

func (r *Replicator) advanceTask(d *document) func(context.Context, documents.Emit) error {
	if !d.queue.HasTasks() || !d.pace.HasRoom(time.Now()) {
		return nil
	}
	return func(ctx context.Context, emit documents.Emit) error {
		defer r.endWindowIfFull(d)
		return d.queue.Advance(ctx, d.builder, func(key, document []byte) error {
			d.pace.Count()
			return emit(key, document)
		})
	}
}

// workOnDocuments does one kind of work for all documents, and flushes what that has added.
func (r *Replicator) workOnDocuments(ctx context.Context, s Stream, due documentWork) error {
	hasWorked := false
	for _, d := range r.documents.all {
		if due(d) == nil {
			continue
		}
		isOver, err := d.retry.isOver()
		if err != nil {
			return err
		}
		r.settle() // the wait may have redefined tables
		work := due(d)
		if !isOver || work == nil {
			continue
		}

		var flushErr error
		if err = r.awaitStreamed(ctx, s); err == nil {
			err = work(ctx, func(key, document []byte) error {
				r.out.addDocument(d.stream, key, document)
				flushErr = r.driver.out.FlushIfFull(ctx)
				return flushErr
			})
		}
		if err := errors.Join(flushErr, ctx.Err()); err != nil {
			return err
		}
		if err := r.noteOutcome(d, s, err); err != nil {
			return err
		}
		hasWorked = true
	}

	if !hasWorked {
		return nil
	}
	return r.driver.out.Flush(ctx)
}

// awaitStreamed makes the reader see all changes that were queued. A commit is logged before it is visible.
func (r *Replicator) awaitStreamed(ctx context.Context, s Stream) error {
	if awaiter, ok := s.(CommitAwaiter); ok {
		return awaiter.AwaitStreamed(ctx)
	}
	return r.documents.reader.awaitCommits(ctx)
}

// addDocument adds an update with a document, or if that is nil a delete.
func (w *streamWriter) addDocument(s *tableStream, key, document []byte) {
	change := tablestream.Change{Op: tablestream.Update, Row: document}
	if document == nil {
		change = tablestream.Change{Op: tablestream.Delete, Row: key}
	}
	w.appendChange(s, &change, insertSlot)
}

// retry counts the failed reads of documents, and holds the time of the next attempt.
type retry struct {
	failures  int // in a row
	changes   int // those of them that have met an altered table
	at        time.Time
	isReached func() (bool, error) // the stream has passed that ALTER; nil if there is none to wait for
}

func (r *retry) isOver() (bool, error) {
	if r.isReached != nil {
		if isReached, err := r.isReached(); !isReached || err != nil {
			return false, err
		}
		r.isReached = nil
	}
	return !time.Now().Before(r.at), nil
}

// noteOutcome handles the result of a read. It returns an error only if the stream can't go on.
func (r *Replicator) noteOutcome(d *document, s Stream, failure error) (err error) {
	const firstPause, maxPause, maxChanges, quietFailures = 50 * time.Millisecond, 5 * time.Second, 3, 2
	if failure == nil {
		d.retry = retry{}
		r.driver.status.Clear(CodeDocumentsDelayed, d.subject())
		return nil
	}

	r.documents.reader.close()
	d.queue.Postpone()
	d.retry.at = time.Now().Add(min(firstPause<<min(2*d.retry.failures, 10), maxPause))
	d.retry.failures++

	_, isWaiting := errors.AsType[*WaitError](failure)
	switch isChanged := errors.Is(failure, tablescan.ErrChanged); {
	case errors.Is(failure, documents.ErrTooManyChanges):
		r.reloadDocument(d, failure.Error())
	case isChanged && d.retry.changes >= maxChanges: // the log does not explain it
		for _, t := range r.tablesOf(d) {
			r.Doubt(idOf(t), t.Number)
		}
	case isChanged:
		d.retry.changes++
		d.retry.isReached, err = s.(EndFinder).FindEnd()
	case !isWaiting && r.driver.db.Classify(failure) != Transient:
		r.fail(d.stream, failure, "")
	case d.retry.failures > quietFailures:
		r.driver.status.Set(connectapi.Condition{
			Code:     CodeDocumentsDelayed,
			Subject:  d.subject(),
			Severity: connectapi.SeverityWarning,
			Message:  fmt.Sprintf("document %s: changes wait, and are tried again: %.1000s", d.spec.Name, failure),
		})
	}
	return err
}

// leaveDocuments is called when a stream ends. Offsets must go on during the loads that may follow.
func (r *Replicator) leaveDocuments() {
	r.documents.reader.close()
	for _, d := range r.documents.all {
		d.queue.Postpone()
		d.retry.isReached = nil
	}
}
