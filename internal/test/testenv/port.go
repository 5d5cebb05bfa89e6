package testenv

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"sync"

	"github.com/penstockio/penstock/internal/localfile"
)

// Linux uses ports from 32768 on for outgoing connections. A port below them stays free while a test restarts its server.
const (
	firstPort = 20000
	lastPort  = 32767
)

// lockedPorts keeps the lock files of this process's ports open: the system drops a lock when its file is closed.
var lockedPorts struct {
	sync.Mutex
	files map[int]*os.File
}

// FreePort returns a port on which nobody listens. Until this process ends, no other call gets the same port, not even in
// another process.
func FreePort() int {
	return freePorts(1)
}

// freePorts returns the first of n successive ports, each free as FreePort describes.
func freePorts(n int) int {
	for range 10_000 {
		first := firstPort + rand.IntN(lastPort-firstPort-n)

		free := 0
		for free < n && lockPort(first+free) {
			free++
		}
		if free == n {
			return first
		}
	}
	panic(fmt.Sprintf("testenv: found no free port between %d and %d", firstPort, lastPort))
}

// lockPort reserves a port for this process, unless it is in use.
func lockPort(port int) bool {
	lockedPorts.Lock()
	defer lockedPorts.Unlock()
	if lockedPorts.files[port] != nil {
		return false
	}

	dir := filepath.Join(os.TempDir(), "penstock-test-ports")
	if err := os.MkdirAll(dir, 0o777); err != nil {
		panic(fmt.Sprintf("testenv: making the folder for the locks of ports: %v", err))
	}

	f, err := os.OpenFile(filepath.Join(dir, strconv.Itoa(port)), os.O_CREATE|os.O_RDWR, 0o666)
	if err != nil {
		panic(fmt.Sprintf("testenv: locking port %d: %v", port, err))
	}
	if err := localfile.TryLock(f); err != nil {
		_ = f.Close()
		return false
	}

	ln, err := net.Listen("tcp", "127.0.0.1:"+strconv.Itoa(port))
	if err != nil {
		_ = f.Close()
		return false
	}
	_ = ln.Close()

	if lockedPorts.files == nil {
		lockedPorts.files = map[int]*os.File{}
	}
	lockedPorts.files[port] = f
	return true
}
