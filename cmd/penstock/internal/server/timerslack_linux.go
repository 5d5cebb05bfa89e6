package server

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// timerSlack is how much longer than asked for the threads of a worker and its plugins may sleep.
//
// Whenever an idle Go process gets work, the runtime's monitor thread wakes up every 20 µs, at least 50 times. Connectors
// work in short bursts, so the monitor never calms down: it used a tenth of the worker's CPU time, and a sixth of the
// Elasticsearch plugin's. The price is that it takes this much longer until another goroutine gets the place of one that
// blocks in a system call.
const timerSlack = 500 * time.Microsecond

// relaxTimers sets the timer slack, which child processes inherit. It does nothing in a program that uses cgo.
func relaxTimers() {
	_, _, _ = syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, uintptr(timerSlack), 0)
}
