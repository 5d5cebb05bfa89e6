package serve

import (
	"os"

	"golang.org/x/sys/unix"

	"github.com/penstockio/penstock/internal/plugin/connectpb"
)

// workerStdout is the pipe to the worker that the process got as its stdout. It is nil if no worker has
// started the process.
var workerStdout = replaceStdout()

// replaceStdout makes stdout the same as stderr, so that whatever is printed goes into the worker's log (I1).
// It returns what was stdout before. It runs when the package is initialized, and so before main.
func replaceStdout() *os.File {
	if !isStartedByWorker() {
		return nil
	}
	fd, err := unix.Dup(1)
	if err != nil {
		return os.Stdout
	}
	unix.CloseOnExec(fd)
	if err := unix.Dup2(2, 1); err != nil {
		return os.Stdout
	}
	return os.NewFile(uintptr(fd), "handshake")
}

func isStartedByWorker() bool {
	return os.Getenv(connectpb.CookieKey) == connectpb.CookieValue
}
