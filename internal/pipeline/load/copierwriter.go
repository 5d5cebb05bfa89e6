package load

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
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
		if _, failure := w.passToAll(j.ctx, p, writeTimeout); failure != nil {
			w.abandon(p)
			if p.op == opNative && failure.Kind == TargetFailed {
				failure = w.fallBackToRows(j, failure)
			}
			return false, failure
		}
		w.recycle(p)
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

	w.outcome.Receipts = map[string]tablestream.Receipt{}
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

// sendTo passes a message to a writer, by its reference if that can map the ring.
func (p heldPiece) sendTo(ctx context.Context, s *session) (result writeResult, err error) {
	if p.ring != nil {
		if err := s.request(ctx, p.reference, refuseData, &result); err != nil || !result.LacksRing {
			return result, err
		}
	}

	err = s.request(ctx, p.data, refuseData, &result)
	return result, err
}

func (w *copierWriter) sendToAll(ctx context.Context, message []byte, timeout time.Duration) ([]writeResult, *Failure) {
	return w.passToAll(ctx, heldPiece{data: message}, timeout)
}

// passToAll sends a message to all targets of the present commit at once. It returns their results, or the first failure.
func (w *copierWriter) passToAll(ctx context.Context, p heldPiece, timeout time.Duration) ([]writeResult, *Failure) {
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
			result, err := p.sendTo(requestCtx, s)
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
