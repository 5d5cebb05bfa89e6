package schemasize

import (
	"fmt"
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

// MaxCPUTime is how long a converter may work on one schema. Tests lower it.
var MaxCPUTime = 5 * time.Second

// Timer measures the CPU time of one goroutine. Unlike the time on the clock, that does not depend on how busy the machine
// is, so a usual schema is never refused.
type Timer struct {
	startedAt time.Time
	usedThen  time.Duration
}

// StartTimer binds the goroutine to its thread until Stop is called.
func StartTimer() *Timer {
	runtime.LockOSThread()
	return &Timer{time.Now(), threadTime()}
}

// Stop must be called by the goroutine that has started the timer.
func (t *Timer) Stop() { runtime.UnlockOSThread() }

// Check returns an error once the time is used up. It is called for each use of a type. A nil timer has no limit.
func (t *Timer) Check() error {
	if t == nil || time.Since(t.startedAt) < MaxCPUTime || threadTime()-t.usedThen < MaxCPUTime {
		return nil
	}
	return fmt.Errorf("the schema takes more than %v of CPU time: use its large types less often", MaxCPUTime)
}

func threadTime() time.Duration {
	var used unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &used) // Linux and macOS have this clock
	return time.Duration(used.Nano())
}
