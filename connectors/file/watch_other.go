//go:build unix && !linux

package file

import (
	"context"
	"time"

	"github.com/penstockio/penstock/internal/wait"
)

// watcher waits until a file may have changed. Here it does not know that, and waits for the whole timeout.
type watcher struct{}

func newWatcher(string) *watcher { return &watcher{} }

func (*watcher) wait(ctx context.Context, timeout time.Duration) bool {
	return wait.Sleep(ctx, timeout)
}

func (*watcher) close() error { return nil }
