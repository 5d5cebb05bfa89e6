package testenv

import (
	"context"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/access/localsocket"
)

// Broker is a `penstock broker` in a process of its own.
type Broker struct {
	Addr string // host:port
	Dir  string // holds data/ and the file log
	Args []string

	process *process
}

// NewBroker returns a broker that is not started yet. args are added to its command line. It is stopped when
// the test ends.
func NewBroker(t testing.TB, args ...string) *Broker {
	t.Helper()
	NeedServers(t)

	b := &Broker{Addr: "127.0.0.1:" + strconv.Itoa(FreePort()), Dir: t.TempDir(), Args: args}

	t.Cleanup(func() {
		if b.process != nil {
			b.process.stopAlone(30 * time.Second)
			if t.Failed() {
				t.Logf("the broker's log ends with:\n%s", b.process.tail())
			}
		}
	})
	return b
}

// Start starts the broker and waits until it has opened its local socket, which comes after its ports.
func (b *Broker) Start(t testing.TB) {
	t.Helper()
	bin, err := Build()
	if err != nil {
		t.Fatal(err)
	}

	dataDir := filepath.Join(b.Dir, "data")
	args := slices.Concat([]string{"broker", "--data-dir", dataDir, "--broker-listen", b.Addr}, b.Args)
	cmd := exec.Command(filepath.Join(bin, "penstock"), args...)
	if b.process, err = start(filepath.Join(b.Dir, "log"), cmd); err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	hasSocket := func() bool {
		conn, err := localsocket.Dial(ctx, dataDir)
		return err == nil && conn.Close() == nil
	}
	if err := b.process.await(ctx, "penstock broker", hasSocket); err != nil {
		t.Fatal(err)
	}
}

// Pid returns the id of the broker's process.
func (b *Broker) Pid() int { return b.process.cmd.Process.Pid }

// Kill ends the broker with SIGKILL.
func (b *Broker) Kill() { b.process.kill() }

// Hang suspends the broker with SIGSTOP and waits until all of its threads have stopped. Continue lets it go on.
func (b *Broker) Hang(t testing.TB) {
	t.Helper()
	if err := b.process.cmd.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	Eventually(t, 30*time.Second, "a broker that got SIGSTOP has stopped", b.process.isSuspended)
}

// Continue lets the broker go on after Hang.
func (b *Broker) Continue(t testing.TB) {
	t.Helper()
	if err := b.process.cmd.Process.Signal(syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
}

// isSuspended reports whether a signal has stopped all threads of the process.
func (p *process) isSuspended() bool {
	files, err := filepath.Glob(filepath.Join("/proc", strconv.Itoa(p.cmd.Process.Pid), "task", "*", "stat"))
	if err != nil || len(files) == 0 {
		return false
	}

	for _, file := range files {
		stat, err := os.ReadFile(file)
		_, state, ok := strings.Cut(string(stat), ") ") // the state follows the program's name in parentheses
		if err != nil || !ok || state[0] != 'T' {
			return false
		}
	}
	return true
}

// listens reports whether somebody accepts connections at an address.
func listens(addr string) bool {
	c, err := net.Dial("tcp", addr)
	if err == nil {
		_ = c.Close()
	}
	return err == nil
}
