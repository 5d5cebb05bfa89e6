package server

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"time"

	"github.com/penstockio/penstock/broker"
	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/internal/wait"
)

const (
	// startLockLimit is longer than the minute for which a command waits for an unreachable source or target.
	startLockLimit = 2 * time.Minute

	// startLockSilence is how long a server waits for the start lock before it says so.
	startLockSilence = 2 * time.Second
)

// takeStartLock makes the servers of one data directory start one after another. It returns the function that releases the lock.
//
// A command such as penstock pipeline status runs a server of its own if nothing listens in the data directory. With the broker's
// lock alone, that command would fail a penstock sync that starts at the same moment, or the other way round. So every server
// holds the start lock until its socket is open, and the server of such a command holds it until it has stopped. Whoever gets
// the lock then finds either a free data directory or a socket to use, unless another server is just stopping.
//
// After the limit or an error, the server goes on without the lock, and its broker reports why it can't use the directory.
func (n *node) takeStartLock(ctx context.Context) (release func()) {
	dataDir := n.settings.Get("data-dir", DefaultDataDir)
	_ = disk.OS{}.MkdirAll(dataDir) // if that fails, so does the lock

	note := sync.OnceFunc(func() {
		text := fmt.Sprintf("Waiting up to %.0f seconds for another process that uses the data directory %s.",
			startLockLimit.Seconds(), dataDir)
		if n.settings.notes != nil {
			_, _ = fmt.Fprintln(n.settings.notes, text)
		} else {
			n.log.Warn(text)
		}
	})

	for began := time.Now(); ; {
		lock, err := disk.OS{}.Lock(filepath.Join(dataDir, broker.StartLockFile))
		if err == nil {
			return sync.OnceFunc(func() { _ = lock.Close() })
		}
		if !errors.Is(err, disk.ErrLocked) || time.Since(began) > startLockLimit || !wait.Sleep(ctx, 10*time.Millisecond) {
			return func() {}
		}
		if time.Since(began) > startLockSilence {
			note()
		}
	}
}
