package serve

import (
	"slices"
	"sync"

	"github.com/penstockio/penstock/internal/plugin/connectpb"
	"github.com/penstockio/penstock/internal/wait"
)

// maxReadAhead is how many messages can be kept that were read while the task is busy.
const maxReadAhead = 16

// messageReader reads the messages of a sink's stream for the goroutine that handles them.
//
// Usually that goroutine reads the stream itself, when it calls next. A second goroutine that passes on every
// batch would cost more than all else that is done with the batch's bytes.
//
// But the worker must be able to send as long as it has credit, even while the task needs a long time for a
// write. In that case the goroutine of a busyTimer reads ahead, until the task asks for another message.
//
// Messages keep their order because only the holder of streamLock receives from the stream, and next empties
// readAhead before it does so. Nobody waits for that lock: its holder may be blocked until the worker sends again, while
// readAhead already has a message for the task.
type messageReader struct {
	task     *taskStream
	newFrame func() *connectpb.Frame
	frame    *connectpb.Frame   // that next reads into
	skipped  []*connectpb.Frame // messages that next returns first; credit bounds them

	streamLock     sync.Mutex            // held by the goroutine that reads the stream
	readAhead      chan *connectpb.Frame // messages that next returns before it reads the stream
	readAheadEnded wait.Signal           // the timer's goroutine has unlocked streamLock

	busy busyTimer // calls readWhileBusy
}

func (r *messageReader) init(t *taskStream, newFrame func() *connectpb.Frame) {
	r.task, r.newFrame, r.frame = t, newFrame, newFrame()
	r.readAhead, r.readAheadEnded = make(chan *connectpb.Frame, maxReadAhead), wait.NewSignal()
	r.busy.init(r.readWhileBusy)
}

func (r *messageReader) close() {
	r.busy.stop()
}

// next returns the next message, which is valid until the next call. It returns nil when the stream has ended, or the
// process should end.
func (r *messageReader) next() *connectpb.Frame {
	if len(r.skipped) == 0 {
		return r.read()
	}

	f := r.skipped[0]
	r.skipped = slices.Delete(r.skipped, 0, 1)
	return f
}

// skipTo reads messages until the wanted one has come, or the stream has ended. It keeps the others for next. It is
// called while a message is handled, which stays valid.
func (r *messageReader) skipTo(isWanted func(*connectpb.Frame) bool) {
	for {
		r.frame = r.newFrame()
		f := r.read()
		if f == nil || isWanted(f) {
			return
		}
		r.skipped = append(r.skipped, f)
	}
}

func (r *messageReader) read() *connectpb.Frame {
	r.busy.beginWait()
	f := r.waitForMessage()
	r.busy.endWait()
	return f
}

// waitForMessage returns a message that was read ahead, or else reads the stream.
func (r *messageReader) waitForMessage() *connectpb.Frame {
	for {
		select {
		case f := <-r.readAhead:
			return f
		default:
		}
		if r.streamLock.TryLock() {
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

// readAndUnlock returns the next message. The caller has locked streamLock.
func (r *messageReader) readAndUnlock() *connectpb.Frame {
	defer r.streamLock.Unlock()
	select {
	case f := <-r.readAhead: // it came just before streamLock was locked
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

// readWhileBusy reads messages until the task waits for one, or the stream ends.
func (r *messageReader) readWhileBusy() {
	if !r.streamLock.TryLock() {
		return // the task reads again
	}
	defer r.readAheadEnded.Set() // after the unlock, so that the task can lock when it wakes
	defer r.streamLock.Unlock()

	for !r.busy.isWaiting.Load() {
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
