package load

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/wait"
)

const (
	// maxCommitTime bounds how much of a load is read again after a kill.
	maxCommitTime = time.Minute

	// A target that does not respond to a message for writeTimeout counts as away. Opening a table takes less than writing rows.
	writeTimeout, openTimeout = 5 * time.Minute, 30 * time.Second

	// idleTime is how long a copier without work keeps its sessions.
	idleTime = 5 * time.Second
)

// copierWriter writes the jobs of a copier. It collects successive jobs of one load into a commit, for as long as a target wants more.
type copierWriter struct {
	*copier
	targets map[string]*session

	open     []*job // the jobs of the present commit; nil if the writers are not open
	openedAt time.Time
	outcome  outcome

	conditions []connectapi.Condition // about the vectors of the present commit
}

func newCopierWriter(c *copier) *copierWriter {
	return &copierWriter{copier: c, targets: map[string]*session{}}
}

func (w *copierWriter) run(ctx context.Context) {
	defer w.closeTargets()

	for {
		select {
		case j, isOpen := <-w.jobs:
			if w.open != nil && (j == nil || j.IsAlone || j.Load != w.open[0].Load) {
				w.commit(ctx)
			}
			if !isOpen {
				return
			}
			if j != nil {
				w.take(ctx, j)
			}
		case <-time.After(idleTime):
			if w.open == nil {
				w.closeTargets()
			} else if time.Since(w.openedAt) > maxCommitTime {
				w.commit(ctx)
			}
		}
	}
}

func (w *copierWriter) closeTargets() {
	for _, s := range w.targets {
		s.close()
	}
	clear(w.targets)
}

// take writes a job, and commits it if no target wants more.
func (w *copierWriter) take(ctx context.Context, j *job) {
	wantsMore, failure := w.write(j)
	switch {
	case failure != nil:
		j.cancel()
		for p := range j.pieces {
			w.recycle(p)
		}
		w.discard(ctx, failure)
	case !wantsMore || j.IsAlone || time.Since(w.openedAt) > maxCommitTime:
		w.commit(ctx)
	}
}

// write passes the rows of a job to the targets, as soon as the scheduler allows that.
func (w *copierWriter) write(j *job) (wantsMore bool, failure *Failure) {
	if w.open = append(w.open, j); len(w.open) == 1 {
		w.openedAt, w.outcome = time.Now(), outcome{Seconds: map[string]float64{}, HasWritten: j.hasWritten}
		w.continues.CompareAndSwap(anyLoad, j.Load)
		if failure := w.openTargets(j); failure != nil {
			return false, failure
		}
	}

	close(j.ready)
	if <-j.cleared; j.refusal != nil {
		return false, j.refusal
	}

	if j.WithVectors != nil {
		if failure := w.writeWithVectors(j); failure != nil {
			return false, failure
		}
	}
	for p := range j.pieces {
		w.outcome.HasWritten = true
		if failure := w.writePieces(j, withWaiting(p, j.pieces)); failure != nil {
			return false, failure
		}
	}
	if j.failure != nil {
		return false, j.failure
	}

	w.outcome.HasWritten = true
	results, failure := w.sendToAll(j.ctx, encode(nil, opEndRange, RangeEnd{j.Read.Range.Number, j.IsRepeated}), writeTimeout)
	if failure != nil && failure.Kind == TargetFailed && j.report.Format == InNative { // a target may have collected the pieces
		return false, w.fallBackToRows(j, failure)
	}
	for _, result := range results {
		wantsMore = wantsMore || result.WantsMore
	}
	j.isWritten.Store(failure == nil)
	return wantsMore, failure
}

// withWaiting returns a piece, and some that have already come after it.
func withWaiting(first heldPiece, waiting <-chan heldPiece) []heldPiece {
	pieces := []heldPiece{first}
	for len(pieces) < piecesAtOnce && len(waiting) > 0 {
		pieces = append(pieces, <-waiting)
	}
	return pieces
}

// writePieces passes pieces of a job to the targets, and frees their memory.
func (w *copierWriter) writePieces(j *job, pieces []heldPiece) *Failure {
	_, failure := w.passToAll(j.ctx, pieces, writeTimeout)
	for _, p := range pieces {
		if failure == nil {
			w.recycle(p)
		} else {
			w.abandon(p)
		}
	}

	isNative := func(p heldPiece) bool { return p.op == opNative }
	if failure != nil && failure.Kind == TargetFailed && slices.ContainsFunc(pieces, isNative) {
		return w.fallBackToRows(j, failure)
	}
	return failure
}

// openTargets begins a commit in each target. A sink prepares a table a moment after its load has begun, so this waits for that.
func (w *copierWriter) openTargets(j *job) *Failure {
	pauses := wait.Backoff{First: 5 * time.Millisecond, Max: 50 * time.Millisecond}
	for {
		results, failure := w.sendToAll(j.ctx, encode(nil, opOpen, j.Table), openTimeout)
		if failure == nil {
			offer := commonOffer(j.Targets, results)
			offer.PrefersKeyOrder = slices.ContainsFunc(results, func(r writeResult) bool { return r.Offer.PrefersKeyOrder })
			w.opened.Store(&openedOffer{offer, j.Load, j.Targets})
			w.lateSinks.noteReady(j.Targets)
		}

		isEarly := failure != nil && failure.Kind == TargetBehind && !j.WasBehind && w.lateSinks.mayAwait(failure.Target, w.openedAt)
		if !isEarly || !wait.Sleep(j.ctx, pauses.Next()) {
			return failure
		}
	}
}

func (w *copierWriter) commit(ctx context.Context) {
	first := w.open[0]
	results, failure := w.sendToAll(first.ctx, encode(nil, opCommit, struct{}{}), writeTimeout)
	if failure != nil {
		w.discard(ctx, failure)
		return
	}

	w.outcome.Receipts = map[string]streamformat.Receipt{}
	maps.Copy(w.outcome.Receipts, first.receipts)
	for i, target := range first.Targets {
		results[i].Receipt.Replaced = append(results[i].Receipt.Replaced, w.conditions...)
		w.outcome.Receipts[target] = results[i].Receipt
	}
	for _, j := range w.open {
		if w.CountRows != nil {
			w.CountRows(j.report.Rows)
		}
	}
	w.end(ctx)
}

// discard gives up the present commit.
func (w *copierWriter) discard(ctx context.Context, failure *Failure) {
	discardCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), openTimeout)
	defer cancel()
	for _, target := range w.open[0].Targets {
		if s := w.targets[target]; s != nil && s.scanner != nil {
			_ = s.request(discardCtx, encode(nil, opDiscard, struct{}{}), refuseData, &writeResult{}) // a closed session discards too
		}
	}

	w.outcome.Failure = failure
	w.end(ctx)
}

func (w *copierWriter) end(ctx context.Context) {
	w.continues.CompareAndSwap(w.open[0].Load, anyLoad)
	w.giveBack(ctx, w.open, w.outcome)
	w.open, w.conditions = nil, nil
}

func refuseData([]byte) error { return errors.New("the writer has sent data that was not asked for") }

// sendPieces passes messages to a writer until one fails. It returns the last result.
func (s *session) sendPieces(ctx context.Context, pieces []heldPiece) (result writeResult, err error) {
	for len(pieces) > 0 && err == nil && result.Failure == nil {
		var count int
		result, count, err = s.sendFirstPieces(ctx, pieces)
		pieces = pieces[count:]
	}
	return result, err
}

// sendFirstPieces sends at least one piece in one request, and returns their number. It sends references if the writer can map the ring.
func (s *session) sendFirstPieces(ctx context.Context, pieces []heldPiece) (result writeResult, count int, err error) {
	first := pieces[0]
	if first.ring != nil {
		reference := first.reference
		reference.More = nil
		for count = 1; count < len(pieces) && pieces[count].ring == first.ring; count++ {
			reference.More = append(reference.More, pieces[count].reference)
		}

		if err := s.request(ctx, encode(nil, opShared, reference), refuseData, &result); err != nil {
			return result, count, err
		}
		if !result.LacksRing {
			return result, count, nil
		}
	}

	err = s.request(ctx, first.data, refuseData, &result)
	return result, 1, err
}

func (w *copierWriter) sendToAll(ctx context.Context, message []byte, timeout time.Duration) ([]writeResult, *Failure) {
	return w.passToAll(ctx, []heldPiece{{data: message}}, timeout)
}

// passToAll sends messages to all targets of the present commit at once. It returns their last results, or the first failure.
func (w *copierWriter) passToAll(ctx context.Context, pieces []heldPiece, timeout time.Duration) ([]writeResult, *Failure) {
	if ctx.Err() != nil || !w.holdsLeases() {
		return nil, Fail(Released, errRevoked)
	}
	requestCtx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	targets := w.open[0].Targets
	results, taken := make([]writeResult, len(targets)), make([]time.Duration, len(targets))
	var sending sync.WaitGroup
	for i, target := range targets {
		s := w.sessionOf(target)
		sending.Go(func() {
			began := time.Now()
			result, err := s.sendPieces(requestCtx, pieces)
			if err != nil {
				result.Failure = Fail(TargetAway, err)
			}
			result.Failure = s.hide(result.Failure)
			results[i], taken[i] = result, time.Since(began)
		})
	}
	sending.Wait()

	var failure *Failure
	for i, target := range targets {
		w.outcome.Seconds[target] += taken[i].Seconds()
		if f := results[i].Failure; f != nil && (failure == nil || failure.Kind == TargetBehind) {
			failure, f.Target = f, target
		}
	}
	if failure != nil && ctx.Err() != nil {
		return nil, Fail(Released, errRevoked)
	}
	return results, failure
}

func (w *copierWriter) sessionOf(target string) *session {
	if w.targets[target] == nil {
		w.targets[target] = &session{open: func(ctx context.Context) (connectapi.Scanner, error) { return w.OpenTarget(ctx, target) }}
	}
	return w.targets[target]
}
