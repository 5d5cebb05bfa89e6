package joined

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/source/documents"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// Fresh changes wait for others for freshLinger, unless there are maxFresh.
const freshLinger, maxFresh = 10 * time.Millisecond, 2000

// Note queues a change for the documents that use its table.
func (s *Set) Note(c documents.Change) {
	for _, d := range s.all {
		if !d.isFollowing() {
			s.hold(d, c)
			continue
		}
		if err := d.Queue.Note(c); err != nil {
			s.reload(d, fmt.Sprintf("table %s: %v", c.Table, err))
		}
	}
}

// IsBusy reports whether the stream should not wait for long.
func (s *Set) IsBusy() bool {
	return slices.ContainsFunc(s.all, func(d *Document) bool { return d.Queue.Fresh() > 0 || d.Queue.IsWaiting() })
}

// HasBacklog reports whether some documents may wait for more than a moment. See [Document.Backlog].
func (s *Set) HasBacklog() bool {
	return slices.ContainsFunc(s.all, func(d *Document) bool { return d.Queue.IsWaiting() || len(d.pace.open) > 0 })
}

// Send does the work that is due. It is called between two transactions.
func (s *Set) Send(ctx context.Context, log Log) error {
	if s.all == nil {
		return nil
	}
	now := time.Now()
	s.surveyIfDue(ctx, now)
	for _, d := range s.all {
		s.releaseHeld(d)
	}

	if s.isFreshDue(now) {
		s.freshSince = time.Time{}
		if err := s.workOnAll(ctx, log, followFresh); err != nil {
			return err
		}
	}
	for _, d := range s.all {
		if err := s.readGroups(ctx, log, d); err != nil {
			return err
		}
	}
	if now.After(s.nextStepAt) {
		if err := s.workOnAll(ctx, log, s.advanceTask); err != nil {
			return err
		}
		s.nextStepAt = time.Now().Add(time.Since(now) / 4) // the log gets its share of the time
	}

	for _, d := range s.all {
		d.releaseBarriers()
	}
	return nil
}

func (s *Set) isFreshDue(now time.Time) bool {
	count := 0
	for _, d := range s.all {
		count += d.Queue.Fresh()
	}
	if count > 0 && s.freshSince.IsZero() {
		s.freshSince = now
	}
	return count >= maxFresh || count > 0 && now.Sub(s.freshSince) >= freshLinger
}

// work reads some documents.
type work func(context.Context, documents.Emit) error

// followFresh returns the work for the fresh changes of some documents, or nil.
func followFresh(d *Document) work {
	if d.Queue.Fresh() == 0 {
		return nil
	}
	return func(ctx context.Context, emit documents.Emit) error { return d.Queue.Follow(ctx, d.builder, emit) }
}

// advanceTask returns the next step of a large fan-out, or nil.
func (s *Set) advanceTask(d *Document) work {
	if !d.Queue.HasTasks() || !d.pace.hasRoom(time.Now()) {
		return nil
	}
	return func(ctx context.Context, emit documents.Emit) error {
		defer s.endWindowIfDue(d)
		one := documents.Backlog{Documents: 1, SinceMillis: d.Queue.Backlog().SinceMillis}
		return d.Queue.Advance(ctx, d.builder, func(key, document []byte) error {
			d.pace.sent.Add(one)
			return emit(key, document)
		})
	}
}

// workOnAll does one kind of work for all documents, and flushes what that has added.
func (s *Set) workOnAll(ctx context.Context, log Log, due func(*Document) work) error {
	hasWorked := false
	for _, d := range s.all {
		if due(d) == nil {
			continue
		}
		isOver, err := d.retry.isOver()
		if err != nil {
			return err
		}

		if work := due(d); isOver && work != nil {
			if err := s.do(ctx, log, d, work); err != nil {
				return err
			}
			hasWorked = true
		}
	}

	if !hasWorked {
		return nil
	}
	return s.Host.Flush(ctx)
}

// do sends the documents that some work reads. It returns an error only if the stream can't go on.
func (s *Set) do(ctx context.Context, log Log, d *Document, work work) error {
	var flushErr error
	err := log.AwaitStreamed(ctx)
	if err == nil {
		err = work(ctx, func(key, document []byte) error {
			change := streamformat.Change{Op: streamformat.Update, Row: document, Originals: d.builder.Originals()}
			if document == nil {
				change = streamformat.Change{Op: streamformat.Delete, Row: key}
			}
			d.stream.Add(&change)
			flushErr = s.Host.FlushIfFull(ctx)
			return flushErr
		})
	}

	switch {
	case flushErr != nil || ctx.Err() != nil:
		return errors.Join(flushErr, ctx.Err())
	case err != nil:
		return s.noteFailure(d, log, err)
	}
	d.retry = retry{}
	s.Status.Clear(CodeDocumentsDelayed, d.stream.Subject())
	return nil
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

// noteFailure handles a read that has failed. It returns an error only if the stream can't go on.
func (s *Set) noteFailure(d *Document, log Log, failure error) (err error) {
	const firstPause, maxPause, maxChanges, quietFailures = 50 * time.Millisecond, 5 * time.Second, 3, 2
	s.Database.Close()
	d.Queue.Postpone()
	d.retry.at = time.Now().Add(min(firstPause<<min(2*d.retry.failures, 10), maxPause))
	d.retry.failures++

	switch isChanged := errors.Is(failure, tablescan.ErrChanged); {
	case errors.Is(failure, documents.ErrTooManyChanges):
		s.reload(d, failure.Error())
	case isChanged && d.retry.changes >= maxChanges: // the log does not explain it
		for _, t := range s.TablesOf(d) {
			s.Host.MarkUnknown(t)
		}
	case isChanged:
		d.retry.changes++
		d.retry.isReached, err = log.FindEnd()
	case !s.Host.IsRetriable(failure):
		d.stream.Fail(failure)
	case d.retry.failures > quietFailures:
		s.Status.Set(connectapi.Condition{
			Code:     CodeDocumentsDelayed,
			Subject:  d.stream.Subject(),
			Severity: connectapi.SeverityWarning,
			Message:  fmt.Sprintf("document %s: changes wait, and are tried again: %.1000s", d.Spec.Name, failure),
		})
	}
	return err
}

// Leave is called when a stream of the log ends. Offsets must go on during the snapshot that may follow.
func (s *Set) Leave() {
	for _, d := range s.all {
		s.Database.Close()
		d.stopGroupRead()
		d.Queue.Postpone()
		d.retry.isReached = nil
	}
}
