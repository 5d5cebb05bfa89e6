package descendants

import (
	"bytes"
	"fmt"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// Process refers to one process, even after it has ended and another one has got its id.
type Process struct {
	pid   int
	pidfd int
}

// holdProcess returns nil if there is no process with the id.
func holdProcess(pid int) *Process {
	pidfd, err := unix.PidfdOpen(pid, 0)
	if err != nil {
		return nil
	}
	return &Process{pid: pid, pidfd: pidfd}
}

// Kill kills the process, if it has not ended yet.
func (p *Process) Kill() {
	_ = unix.PidfdSendSignal(p.pidfd, unix.SIGKILL, nil, 0)
}

// Release must be called when the process is no longer needed.
func (p *Process) Release() {
	_ = unix.Close(p.pidfd)
}

// Below returns the children of a process, their children, and so on. The caller must release them.
func Below(pid int) []*Process {
	threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
	if err != nil {
		return nil
	}

	var found []*Process
	for _, thread := range threads {
		children, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%s/children", pid, thread.Name())) // not every kernel has it
		for _, text := range strings.Fields(string(children)) {
			child, err := strconv.Atoi(text)
			if err != nil {
				continue
			}
			p := holdProcess(child)
			if p == nil {
				continue
			}
			if parentOf(child) != pid { // another process has got the id
				p.Release()
				continue
			}
			found = append(found, p)
			found = append(found, Below(child)...)
		}
	}
	return found
}

// parentOf returns the id of a process's parent, or 0 if the process has ended.
func parentOf(pid int) int {
	fields := statOf(pid)
	if len(fields) < 2 {
		return 0
	}
	parent, _ := strconv.Atoi(fields[1])
	return parent
}

// statOf returns the fields of /proc/PID/stat from the state on, or none if the process has ended.
func statOf(pid int) []string {
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))

	// The file contains "PID (NAME) STATE PARENT …". The name may contain anything, even parentheses.
	return strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
}
