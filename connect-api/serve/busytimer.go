package serve

import (
	"sync/atomic"
	"time"
)

// busyCheckInterval is the time between two checks of a busy task.
const busyCheckInterval = 5 * time.Millisecond

// busyTimer notices that a task needs a long time for one message: it calls onBusy, in a goroutine of its own, if the
// task is busy with the same message at two checks in a row.
//
// It needs no lock. If one of its values is out of date, onBusy is only called a little earlier or later.
type busyTimer struct {
	onBusy func()

	isWaiting    atomic.Bool   // the task waits for a message
	messageCount atomic.Uint64 // number of messages that the task has got

	timer          *time.Timer   // calls check
	isRunning      atomic.Bool   // saves resetting the timer for every message
	lastCheckCount atomic.Uint64 // messageCount at the last check; two checks can overlap
}

func (b *busyTimer) init(onBusy func()) {
	b.onBusy = onBusy
	b.timer = time.AfterFunc(time.Hour, b.check) // start sets the real time
}

// beginWait notes that the task waits for a message.
func (b *busyTimer) beginWait() {
	b.isWaiting.Store(true)
}

// endWait notes that the task has got a message, and is busy with it.
func (b *busyTimer) endWait() {
	b.messageCount.Add(1)
	b.isWaiting.Store(false)

	if !b.isRunning.Load() {
		b.start()
	}
}

func (b *busyTimer) start() {
	b.isRunning.Store(true)
	b.timer.Reset(busyCheckInterval)
}

func (b *busyTimer) stop() {
	b.timer.Stop()
}

// check calls onBusy if the task is still busy with the same message as at the last check.
func (b *busyTimer) check() {
	b.isRunning.Store(false)
	if b.isWaiting.Load() {
		return // endWait starts the timer again
	}

	count := b.messageCount.Load()
	if count != b.lastCheckCount.Swap(count) {
		b.start()
		return
	}
	b.onBusy()
}
