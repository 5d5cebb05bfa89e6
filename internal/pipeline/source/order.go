package source

import (
	"context"
	"time"
)

// A source changes the catalog one table at a time, but the streams must follow a whole statement at once: a table that is
// dropped and created again must not be dropped in the targets. So the changes of the catalog wait until the streams are
// settled, and no part may use a stream before that. The functions in this file keep that order. They settle the streams
// before each step of the loop, and before a source gets one of the parts that use them. Without waiting changes, that
// costs two comparisons.
//
// A part only settles the streams itself if it has changed a table or a stream, and its caller goes on with the result.

// Settle applies what the source has said about its tables so far. A source only calls it if it depends on the result
// without using a part of the engine, such as when it reads its queue of jobs.
func (e *Engine) Settle() { e.streams.settle() }

// settled returns a part of an engine whose streams are settled.
func settled[Part any](e *Engine, part *Part) *Part {
	e.Settle()
	return part
}

// Streams returns the table streams. The caller must not keep them across a change of the catalog.
func (e *Engine) Streams() *Streams { return settled(e, e.streams) }

// Changes is like Streams for the writer of changes.
func (e *Engine) Changes() *ChangeWriter { return settled(e, e.changes) }

// Loads is like Streams for the loads.
func (e *Engine) Loads() *Loads { return settled(e, e.loads) }

// NoteSignal is called before a signal is passed to one of the parts.
func (e *Engine) NoteSignal() {
	e.Settle()
	e.signalExpectedAt = time.Now()
}

// runSteps runs steps of the loop. Each sees the tables as the step before it has left them.
func (e *Engine) runSteps(ctx context.Context, log Log, steps ...step) error {
	for _, do := range steps {
		e.Settle()
		if err := do(ctx, log); err != nil {
			return err
		}
	}
	return nil
}

// defineAll lets the source pass all tables of a snapshot to the catalog, and then applies them together.
func (e *Engine) defineAll(define func() error) error {
	if err := define(); err != nil {
		return err
	}

	e.Settle()
	e.state.HasBegun = true
	return e.streams.checkCount()
}

// settlingLog is a log as the parts see it. A source may define tables while it looks for the end of its log, so the
// streams are settled before a part goes on.
type settlingLog struct {
	Log
	streams *Streams
}

func (l settlingLog) FindEnd() (func() (bool, error), error) {
	isReached, err := l.Log.FindEnd()
	if err != nil {
		return nil, err
	}

	return func() (bool, error) {
		defer l.streams.settle()
		return isReached()
	}, nil
}
