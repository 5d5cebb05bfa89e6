package process

import (
	"bytes"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// CPU returns the user and system CPU time of a process, or 0 if it no longer exists. It reads the process's CPU
// clock, because the 10 ms ticks in /proc are too coarse for short runs.
func CPU(pid int) time.Duration {
	// This is how clock_getcpuclockid(3) builds the id. The low three bits select the kind of clock.
	const schedulerClock = 2
	clockID := int32(^pid)<<3 | schedulerClock

	var ts unix.Timespec
	if unix.ClockGettime(clockID, &ts) != nil {
		return 0
	}
	return time.Duration(ts.Nano())
}

// CPUWithEndedChildren is like CPU, and adds that of the children which the process has waited for.
func CPUWithEndedChildren(pid int) time.Duration {
	const tick, userField, systemField = 10 * time.Millisecond, 13, 14 // counted from the field after the name
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))          // empty if the process has ended
	fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	if len(fields) <= systemField {
		return 0
	}

	user, _ := strconv.Atoi(fields[userField])
	system, _ := strconv.Atoi(fields[systemField])
	return CPU(pid) + time.Duration(user+system)*tick
}

// ResidentMB returns the resident memory of a process, including the pages that it shares with others.
func ResidentMB(pid int) (float64, error) { return statusMB(pid, "VmRSS") }

// AnonymousMB returns the resident memory of a process without the pages of files that it has mapped.
func AnonymousMB(pid int) (float64, error) { return statusMB(pid, "RssAnon") }

// ResidentTogetherMB returns the resident memory of processes. The pages of a program that several of them run count once.
func ResidentTogetherMB(pids []int) (total float64) {
	programs := map[string]float64{}
	for _, pid := range pids { // one that has just ended counts as 0
		all, _ := statusMB(pid, "VmRSS")
		files, _ := statusMB(pid, "RssFile")
		program, _ := os.Readlink(fmt.Sprintf("/proc/%d/exe", pid))

		total += all - min(files, programs[program])
		programs[program] = max(files, programs[program])
	}
	return total
}

// ResidentDataMB returns the resident memory of processes without the pages of their programs. How many of those the
// kernel maps depends on its page cache, and it can drop them at any time. Shared memory counts once.
func ResidentDataMB(pids []int) (total float64) {
	var shared float64
	for _, pid := range pids { // one that has just ended counts as 0
		private, _ := statusMB(pid, "RssAnon")
		mapped, _ := statusMB(pid, "RssShmem")
		total, shared = total+private, max(shared, mapped)
	}
	return total + shared
}

// PeakResidentMB returns the most resident memory that a process has had.
func PeakResidentMB(pid int) (float64, error) { return statusMB(pid, "VmHWM") }

func statusMB(pid int, field string) (float64, error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, err
	}

	for l := range strings.SplitSeq(string(b), "\n") {
		if rest, ok := strings.CutPrefix(l, field+":"); ok {
			kb, err := strconv.ParseFloat(strings.TrimSuffix(strings.TrimSpace(rest), " kB"), 64)
			return kb / 1024, err
		}
	}
	return 0, fmt.Errorf("no %s of process %d", field, pid)
}
