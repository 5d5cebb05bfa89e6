package sink

import (
	"bytes"
	"context"
	"errors"
	"iter"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/pipeline/sink/errclass"
	"github.com/penstockio/penstock/internal/pipeline/sink/wave"
	"github.com/penstockio/penstock/internal/stack"
	"github.com/penstockio/penstock/internal/wait"
)

// Some steps copy or index a whole table, which can take hours. The task's other tables must not wait for that. So the work on a
// table runs as a coroutine. If a call of the target is slow, the coroutine is suspended in the middle of its step, and the later
// records of its topic are postponed. Only the call itself goes on in another goroutine. When that has returned, Flush resumes the
// coroutine, and the topic's records come again. So only one goroutine at a time uses the task's state.

// background has the steps that go on while the task takes further records.
type background struct {
	calls  *caller
	status *reporter
	task   *table.Task // nil in a session

	busy  map[*topic]bool // the topics whose step goes on in the background
	slots chan struct{}   // has an element for each call that runs and may go on in the background
}

// maxBackgroundSteps bounds the calls that go on in the background, each of which may have a connection. Further tables wait
// in the background for their turn.
const maxBackgroundSteps = 8

// errRewound is returned when a table has moved its offset back. Its topic is then read again from there.
var errRewound = errors.New("the table needs earlier records again")

// errLeft ends a step that was in the background when its task has lost the table.
var errLeft = errors.New("the task has given the table up")

// coroutine is some work on a table.
type coroutine struct {
	ctx    context.Context // outlasts the task's call, such as Write, in which the work has begun
	cancel context.CancelFunc
	resume func() (struct{}, bool)
	stop   func()
	yield  func(struct{}) bool

	callEnded <-chan struct{} // closed when the target's call for which the work is suspended has returned; nil while the work runs
	err       error
	offset    int64 // the offset from which the topic is read again when the work has ended

	// The status only mentions a call once it has taken longStep. Ordinary writes of a load are suspended all the time.
	longAt time.Time
	isLong bool
}

func (t *topic) isBusy() bool { return t.work != nil && t.work.callEnded != nil }

// run does some work on a table, and reports whether that has ended. Otherwise the records from an offset on are postponed, and
// resumeFinished passes the result to settle later.
func (d *dispatcher) run(ctx context.Context, t *topic, offset int64, work func(context.Context) error) (hasEnded bool, err error) {
	if d.target.Loader == nil && !d.calls.isConcurrent() {
		return true, work(ctx)
	}

	c := &coroutine{offset: offset}
	c.ctx, c.cancel = context.WithCancel(context.WithoutCancel(ctx))
	c.resume, c.stop = iter.Pull(func(yield func(struct{}) bool) {
		stack.Grow()
		c.yield = yield
		c.err = work(c.ctx)
	})
	t.work = c

	if hasEnded = d.background.advance(ctx, t); !hasEnded {
		d.postpone(t, offset)
	}
	return hasEnded, c.err
}

// advance runs the coroutine of a table until it ends or is suspended, and reports whether it has ended.
func (b *background) advance(ctx context.Context, t *topic) bool {
	c := t.work
	defer context.AfterFunc(ctx, c.cancel)()

	if _, isSuspended := c.resume(); isSuspended {
		b.busy[t] = true
		b.status.noteChange()
		return false
	}

	c.cancel()
	t.work = nil
	if b.busy[t] {
		delete(b.busy, t)
		b.status.noteChange()
	}
	return true
}

// resumeFinished goes on with the tables whose calls have returned.
func (d *dispatcher) resumeFinished(ctx context.Context) error {
	busy, width := slices.SortedFunc(maps.Keys(d.background.busy), compareTopics), d.calls.width()

	// A member may begin the target's transaction, or roll it back. That would affect the other tables of a wave, so they go
	// one by one.
	if slices.ContainsFunc(busy, d.transactions.isMember) {
		width = 1
	}

	return wave.Run(d.calls.waves, width, busy, func(t *topic) error {
		c := t.work
		d.background.noteIfLong(c)
		if !wait.IsClosed(c.callEnded) || d.transactions.mustWait(t) || !d.background.advance(ctx, t) {
			return nil
		}

		d.task.Resume(t.partition)

		// An error of the connection need not be returned. The topic has been resumed, so the record comes again and is tried
		// again.
		if err := d.settle(t, c.err); err != nil && !errclass.Is(err, errclass.Away) {
			return err
		}
		if t.replica != nil && t.replica.writer.isDirty {
			d.flushAt(t, time.Now())
		}
		return nil
	})
}

const longStep = 5 * time.Second

// noteIfLong updates the status if the call of a suspended coroutine has become long, or else asks for a flush at that time.
func (b *background) noteIfLong(c *coroutine) {
	if time.Now().Before(c.longAt) {
		b.task.FlushAt(c.longAt)
	} else if !c.isLong {
		c.isLong = true
		b.status.noteChange()
	}
}

// interrupt cancels the work on a table that goes on in the background, and does not wait for it. A call may take some time to
// end, so a task that leaves several tables interrupts all of them first. t may be nil.
func (t *topic) interrupt() {
	if t != nil && t.isBusy() {
		t.work.cancel()
	}
}

// leave ends the work on a table that goes on in the background, if there is any.
func (b *background) leave(t *topic) {
	if t.isBusy() {
		t.work.stop()
		t.work = nil
		delete(b.busy, t)
	}
}

// ifSlow returns a call of the target that suspends the table's coroutine if it has not returned after some time.
func (b *background) ifSlow(topic *topic, patience time.Duration, call stepFunc) stepFunc {
	return b.suspending(topic, b.slots, patience, call)
}

// ifLocked is like ifSlow for a small write, which is only slow if it waits for a lock. The write takes one of the slots for
// usual calls, since long steps could occupy all slots of the background. Its patience counts from when it has the slot.
func (b *background) ifLocked(topic *topic, call stepFunc) stepFunc {
	if topic != nil && topic.failure != nil {
		return b.suspending(topic, b.calls.slots, definitionPatience, call)
	}
	return b.suspending(topic, b.calls.slots, lockPatience, call)
}

func (b *background) suspending(topic *topic, slots chan struct{}, patience time.Duration, call stepFunc) stepFunc {
	return func(ctx context.Context, s *replica.Step) (err error) {
		if topic == nil || topic.work == nil || replica.TransactionOf(ctx) != nil {
			return b.calls.overlap(ctx, func() error { return call(ctx, s) })
		}

		ended, c, waitFor := make(chan struct{}), topic.work, patience
		hasSlot := slots == b.calls.slots
		if hasSlot {
			b.calls.waves.Await(func() { slots <- struct{}{} })
		} else if len(slots) == cap(slots) && !(b.calls.isConcurrent() && b.calls.waves.IsActive()) {
			// All slots are taken, so the call can't end soon, and is suspended at once. Otherwise each table would hold the
			// task up for the whole patience. The tables of a wave wait at the same time, so they can afford it.
			waitFor = 0
		}

		var running sync.WaitGroup
		running.Go(func() {
			defer close(ended)
			if !hasSlot {
				select {
				case slots <- struct{}{}:
				case <-ctx.Done():
					err = ctx.Err()
					return
				}
			}
			defer func() { <-slots }()
			err = call(ctx, s)
		})

		b.calls.waves.Await(func() {
			select {
			case <-ended:
			case <-time.After(waitFor):
			}
		})
		if wait.IsClosed(ended) {
			return err
		}
		running.Go(func() {
			<-ended
			b.task.Host.RequestCommit()
		})

		isLeft := !b.suspend(topic, c, ended)
		if isLeft {
			c.cancel()
		}
		if running.Wait(); isLeft {
			return errLeft
		}
		return err
	}
}

// suspend returns when a call has ended, or reports false if the task has given the table up.
func (b *background) suspend(topic *topic, c *coroutine, ended <-chan struct{}) bool {
	// The record's data is in the worker's memory, which is reused when Write returns. The suspended step needs its own copy.
	if r := topic.record; r != nil {
		r.Data = bytes.Clone(r.Data)
	}
	if topic.replica != nil {
		topic.replica.writer.uncountBuffer()
	}

	c.callEnded, c.longAt, c.isLong = ended, time.Now().Add(longStep), false
	b.noteIfLong(c)
	defer func() { c.callEnded = nil }()
	return c.yield(struct{}{})
}

// A step that takes longer than these goes on in the background.
const (
	definitionPatience = 100 * time.Millisecond // of a step that may copy or index a whole table
	loadWritePatience  = 500 * time.Millisecond // of a write of rows during a load, whose records then have to be read again
	loadStatePatience  = 50 * time.Millisecond  // of a write of the state alone
	lockPatience       = time.Second            // of a small write for which the target has no group
	retryPatience      = 50 * time.Millisecond  // of a write that has failed in its group, and may wait for a lock
)
