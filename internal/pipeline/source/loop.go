package source

import (
	"context"
	"time"

	"github.com/penstockio/penstock/internal/pipeline/source/outbox"
)

// IdleWait is how long a quiet stream waits for a transaction before the loop looks at signals and timers.
const IdleWait = 200 * time.Millisecond

// step is work that needs the log, and that is done between two transactions.
type step func(context.Context, Log) error

// Follow is the engine's loop. It reads a log until isDone reports true, and serves barriers, loads and requests
// between its transactions.
func (e *Engine) Follow(ctx context.Context, log Log, isDone func() (bool, error)) error {
	readStructures := func(_ context.Context, log Log) error {
		_, err := e.Structures.step(log)
		return err
	}
	sendDocuments := func(ctx context.Context, log Log) error {
		if e.documents.All() == nil {
			return nil
		}
		return e.documents.Send(ctx, joinedLog{log, &e.documents.reader})
	}
	return e.run(ctx, log, isDone, readStructures, e.Barriers.step, e.loads.loader.Step, e.requests.step, sendDocuments)
}

// CatchUp is like Follow for a task that is on its way to a snapshot. It only passes on changes.
func (e *Engine) CatchUp(ctx context.Context, log Log, isDone func() (bool, error)) error {
	return e.run(ctx, log, isDone)
}

// run repeats some steps, and passes on a transaction after each round of them.
func (e *Engine) run(ctx context.Context, log Log, isDone func() (bool, error), steps ...step) error {
	log, steps = settlingLog{log, e.streams}, append(steps, e.readNext, e.maintain, e.report)
	defer e.documents.Leave()
	if err := e.runSteps(ctx, log, e.beginStream); err != nil {
		return err
	}

	for ctx.Err() == nil {
		if err := log.PassSignals(); err != nil {
			return err
		}
		if done, err := isDone(); err != nil {
			return err
		} else if done {
			return e.outbox.Flush(ctx)
		}

		if err := e.runSteps(ctx, log, steps...); err != nil {
			return err
		}
	}
	return ctx.Err()
}

func (e *Engine) beginStream(ctx context.Context, _ Log) error {
	e.signalExpectedAt = time.Now()
	if e.loads.isPolled {
		return nil
	}

	// An end of the log is only valid for the stream that has found it.
	e.Barriers.forgetEnd()
	e.requests.forgetEnds()
	for _, s := range e.streams.byTopic {
		s.mismatch.isReached = nil
	}

	e.scheduler.Loads.RefreshAll() // the server may have been restarted
	return e.documents.Survey(ctx, false)
}

// readNext passes on the next transaction. It waits for that only as long as no other work is held up.
func (e *Engine) readNext(ctx context.Context, log Log) error {
	now := time.Now()
	patience := signalPatience(now.Sub(e.signalExpectedAt))
	if e.scheduler.Loads.IsBusy() {
		e.signalExpectedAt, patience = now, outbox.FlushInterval
	} else if e.requests.areFrequent() || e.documents.IsBusy() {
		patience = min(patience, outbox.FlushInterval)
	}

	patience, err := e.outbox.FlushIfDue(ctx, patience)
	if err != nil {
		return err
	}
	defer e.EndTransaction()
	return log.ReadNext(ctx, patience)
}

// EndTransaction is called when the source has returned from a transaction.
func (e *Engine) EndTransaction() { e.Changes().EndTransaction() }

// HoldWorker is called before a source stores that some changes are sent. A stop of the task then waits for the next flush.
func (e *Engine) HoldWorker(ctx context.Context) error { return e.outbox.Hold(ctx) }

// signalPatience returns how long a stream may wait for a transaction before the loop looks for signals again.
//
// A signal can't interrupt that wait. But signals come in series: the worker responds to the start of a stream, to the
// result of a signal and to the end of a load with a barrier, and waits for it. So the wait is short after these, and
// then grows to IdleWait.
func signalPatience(quietTime time.Duration) time.Duration {
	const shortest, shareOfQuietTime = 2 * time.Millisecond, 16
	return min(max(quietTime/shareOfQuietTime, shortest), IdleWait)
}

// maintain does the work that is due after each transaction, and after each wait for one.
func (e *Engine) maintain(ctx context.Context, log Log) error {
	now := time.Now()
	if err := log.Maintain(ctx, now); err != nil {
		return err
	}

	e.streams.followPlace()
	e.streams.retryFailed(now)
	return nil
}

// report tells the worker and the sinks what has changed in a round of the loop.
func (e *Engine) report(ctx context.Context, log Log) error {
	now := time.Now()
	e.Cascades.offerDue(now)
	e.Statuses.publishIfDue(now)
	if e.Statuses.isTooLong && e.state.isCaughtUp { // until then, the log may still drop some tables
		if err := e.streams.checkCount(); err != nil {
			return err
		}
	}

	if err := e.streams.describeChanged(ctx); err != nil {
		return err
	}
	return log.Report(ctx, now)
}
