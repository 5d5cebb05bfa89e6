package descendants

import (
	"fmt"
	"os"
	"strconv"
	"time"
)

const (
	killTimeout = 5 * time.Second // long enough for processes that start others as fast as they are killed
	execTimeout = time.Second
	killPause   = time.Millisecond
)

// Kill kills every process with the mark, and returns when none is left. If some can't be killed, it returns
// an error.
func (m Mark) Kill() error {
	deadline := time.Now().Add(killTimeout)

	// One search can miss a process: one that is started during the search may get an id that the search has
	// passed. So two searches in a row have to find nothing.
	for emptySearches := 0; emptySearches < 2; {
		found := m.find()
		if len(found) == 0 {
			emptySearches++
			continue
		}

		emptySearches = 0
		for _, p := range found {
			p.Kill()
			p.Release()
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("%d processes that a plugin started could not be ended within %v, such as process %d",
				len(found), killTimeout, found[0].pid)
		}
		time.Sleep(killPause) // until they have ended
	}
	return nil
}

// find returns the running processes with the mark.
func (m Mark) find() []*Process {
	dir, err := os.Open("/proc")
	if err != nil {
		return nil
	}
	defer dir.Close()
	names, _ := dir.Readdirnames(-1) // also returns names if there is an error

	var found []*Process
	for _, name := range names {
		pid, err := strconv.Atoi(name)
		if err != nil || pid == os.Getpid() || !m.isOn(pid) {
			continue
		}
		p := holdProcess(pid)
		if p == nil {
			continue
		}
		if !m.isOn(pid) { // another process had the id a moment ago
			p.Release()
			continue
		}
		found = append(found, p)
	}
	return found
}

// isOn reports whether a process has the mark. It returns false for a process that has ended or belongs to
// another user, because its environment can't be read.
func (m Mark) isOn(pid int) bool {
	path := fmt.Sprintf("/proc/%d/environ", pid)
	environ, err := os.ReadFile(path)
	if err == nil && len(environ) == 0 { // it is also empty for a moment during an exec
		for deadline := time.Now().Add(execTimeout); isInExec(pid) && time.Now().Before(deadline); {
			time.Sleep(killPause)
		}
		environ, err = os.ReadFile(path)
	}
	return err == nil && m.isIn(string(environ))
}

// isInExec reports whether a process has new memory, in which the kernel has not yet set up its program.
func isInExec(pid int) bool {
	const memorySize, codeEnd = 20, 24 // the kernel sets the end of the code after the environment
	fields := statOf(pid)
	return len(fields) > codeEnd && fields[memorySize] != "0" && fields[codeEnd] == "0"
}
