package descendants

import (
	"io"
	"os"
	"os/exec"
	"os/signal"
	"sync"
	"sync/atomic"
	"syscall"
)

const (
	guardVariable = "PENSTOCK_PLUGIN_GUARD" // makes this program run as a guard; its value is the worker's mark
	guardName     = "penstock-plugin-guard" // under which lists of processes show the guard
)

// init turns this process into a guard if it was started as one. That is done here and not in main, so that
// it works for every program that starts plugins, including tests.
func init() {
	if mark := os.Getenv(guardVariable); mark != "" && os.Args[0] == guardName {
		runGuard(Mark(mark))
		os.Exit(0)
	}
}

// runGuard waits for the end of the worker, and kills what its plugins have left behind.
func runGuard(worker Mark) {
	signal.Ignore(syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)

	_, _ = io.Copy(io.Discard, os.Stdin) // returns when the worker has ended
	_ = worker.Kill()                    // there is nobody to report an error to
}

// StartGuard starts the guard of this process, unless it already has one.
var StartGuard = sync.OnceValue(func() error {
	stdin, held, err := os.Pipe()
	if err != nil {
		return err
	}
	defer stdin.Close()

	cmd := exec.Command("/proc/self/exe")
	cmd.Args = []string{guardName}
	cmd.Env = []string{guardVariable + "=" + string(workerMark()), "GOMAXPROCS=1", "GOGC=20"}
	cmd.Dir = "/"
	cmd.Stdin = stdin
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // signals to the worker's group or terminal don't reach the guard
	if err := cmd.Start(); err != nil {
		_ = held.Close()
		return err
	}

	guardPipe.Store(held)
	return cmd.Process.Release()
})

// guardPipe keeps the worker's end of the guard's pipe open until this process ends. Without a reference to it, the
// garbage collector would close it.
var guardPipe atomic.Pointer[os.File]
