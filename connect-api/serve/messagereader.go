package serve

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/penstockio/penstock/connect-api/connectpb"
	"github.com/penstockio/penstock/internal/wait"
)

const (
	// maxReadAhead is how many messages can be kept that were read while the task is busy.
	maxReadAhead = 16

	// busyCheckInterval is the time between two looks at a busy task. After the second one, messages are read ahead.
	busyCheckInterval = 5 * time.Millisecond
)

// messageReader reads the messages of a sink's stream for the goroutine that handles them.
//
// Usually that goroutine reads the stream itself, when it calls next. A second goroutine that passes on every
// batch would cost more than all else that is done with the batch's bytes.
//
// But the worker must be able to send as long as it has credit, even while the task needs a long time for a
// write. So a timer looks at a busy task. If it is still busy with the same message at the next look, the
// timer's goroutine reads ahead, until the task asks for another message.
//
// Messages keep their order because only the holder of the lock reading receives from the stream, and next empties
// readAhead before it does so. Nobody waits for that lock: its holder may be blocked until the worker sends again, while
// readAhead already has a message for the task. The atomics only decide when reading ahead starts and stops. If one is
// out of date, that happens a little earlier or later.
type messageReader struct {
	task     *taskStream
	newFrame func() *connectpb.Frame
	frame    *connectpb.Frame // that next reads into

	reading        sync.Mutex            // held by the goroutine that reads the stream
	readAhead      chan *connectpb.Frame // messages that next returns before it reads the stream
	readAheadEnded wait.Signal           // the timer's goroutine has unlocked reading

	isWaiting    atomic.Bool   // the task waits in next
	messageCount atomic.Uint64 // number of messages that next has returned

	timer          *time.Timer   // calls checkTask
	isTimerRunning atomic.Bool   // saves next from resetting the timer for every message
	lastCheckCount atomic.Uint64 // messageCount at the last call of checkTask; two calls can overlap
}

func (r *messageReader) init(t *taskStream, newFrame func() *connectpb.Frame) {
	r.task, r.newFrame, r.frame = t, newFrame, newFrame()
	r.readAhead, r.readAheadEnded = make(chan *connectpb.Frame, maxReadAhead), wait.NewSignal()
	r.timer = time.AfterFunc(time.Hour, r.checkTask) // startTimer sets the real time
}

func (r *messageReader) close() {
	r.timer.Stop()
}

// next returns the next message, which is valid until the next call. It returns nil when the stream has ended, or the
// process should end.
func (r *messageReader) next() *connectpb.Frame {
	r.isWaiting.Store(true)
	f := r.waitForMessage()
	r.messageCount.Add(1)
	r.isWaiting.Store(false)

	if !r.isTimerRunning.Load() {
		r.startTimer()
	}
	return f
}

func (r *messageReader) startTimer() {
	r.isTimerRunning.Store(true)
	r.timer.Reset(busyCheckInterval)
}

// waitForMessage returns a message that was read ahead, or else reads the stream.
func (r *messageReader) waitForMessage() *connectpb.Frame {
	for {
		select {
		case f := <-r.readAhead:
			return f
		default:
		}
		if r.reading.TryLock() {
			return r.readAndUnlock()
		}

		// The timer's goroutine is still reading. It ends after the message for which it waits.
		select {
		case f := <-r.readAhead:
			return f
		case <-r.readAheadEnded:
		case <-r.task.ctx.Done():
			return nil
		}
	}
}

// readAndUnlock returns the next message. The caller has locked reading.
func (r *messageReader) readAndUnlock() *connectpb.Frame {
	defer r.reading.Unlock()
	select {
	case f := <-r.readAhead: // it came just before reading was locked
		return f
	default:
	}

	if !r.frame.IsBatch { // its message may still be in use; a batch leaves the message empty
		r.frame = r.newFrame()
	}
	if r.task.stream.RecvMsg(r.frame) != nil {
		r.task.cancel()
		return nil
	}
	return r.frame
}

// checkTask is called by the timer. It reads ahead if the task is still busy with the same message as the last time.
func (r *messageReader) checkTask() {
	r.isTimerRunning.Store(false)
	if r.isWaiting.Load() {
		return // next starts the timer again
	}

	count := r.messageCount.Load()
	if count != r.lastCheckCount.Swap(count) {
		r.startTimer()
		return
	}
	r.readWhileBusy()
}

// readWhileBusy reads messages until the task waits for one, or the stream ends.
func (r *messageReader) readWhileBusy() {
	if !r.reading.TryLock() {
		return // the task reads again
	}
	defer r.readAheadEnded.Set() // after the unlock, so that the task can lock when it wakes
	defer r.reading.Unlock()

	for !r.isWaiting.Load() {
		f := r.newFrame()
		if r.task.stream.RecvMsg(f) != nil {
			r.task.cancel()
			return
		}
		select {
		case r.readAhead <- f:
		case <-r.task.ctx.Done():
			f.Release()
			return
		}
	}
}
