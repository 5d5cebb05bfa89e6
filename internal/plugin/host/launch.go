package host

import (
	"os/exec"
	"runtime"
	"sync"
)

// launcher starts all processes from one goroutine, which stays on its thread for as long as the worker
// lives. On Linux, a child with a parent death signal (I1) already gets the signal when the thread that has started it
// ends, even if the worker's process goes on.
var launcher = struct {
	once sync.Once
	jobs chan func()
}{
	jobs: make(chan func()),
}

// startCommand starts a command like cmd.Start, but on the launcher's thread.
func startCommand(cmd *exec.Cmd) error {
	launcher.once.Do(func() { go runLauncher() })

	started := make(chan error, 1)
	launcher.jobs <- func() { started <- cmd.Start() }
	return <-started
}

func runLauncher() {
	runtime.LockOSThread() // and never unlock it
	for job := range launcher.jobs {
		job()
	}
}
