package cdc

import (
	"context"
	"fmt"
	"time"

	"github.com/penstockio/penstock/internal/wait"
)

// RetryLoop keeps a task capturing when its connection fails.
type RetryLoop struct {
	Status  *Status
	Address string // of the server
	MaxWait time.Duration

	// Capture works over one new connection, and returns the error that has ended it.
	Capture func(context.Context) error

	// Flush hands the records that were added to the worker.
	Flush func(context.Context) error

	// Progress returns the encoded offset, and its position for the log.
	Progress func() (offset, position string)

	// ShouldRetry reports whether a new connection may mend an error. Failures count since the task last made progress.
	ShouldRetry func(err error, earlierFailures int) bool
}

// Run captures changes until ctx ends, or until there is an error that a new connection does not mend.
func (l RetryLoop) Run(ctx context.Context) error {
	backoff := wait.Backoff{First: 100 * time.Millisecond, Max: l.MaxWait}

	for failures := 0; ; failures++ {
		started := time.Now()
		before, _ := l.Progress()
		err := l.Capture(ctx)
		if ctx.Err() != nil {
			return nil
		}
		if flushErr := l.Flush(ctx); flushErr != nil { // what came before the error
			return flushErr
		}

		after, position := l.Progress()
		if after != before || time.Since(started) > time.Minute {
			failures = 0
			backoff.Reset()
		}
		if !l.ShouldRetry(err, failures) {
			return err
		}

		pause := backoff.Next()
		l.Status.Log().Warn("capturing was interrupted; connecting again", "error", err, "position", position, "in", pause.String())
		l.Status.reportInterruption(fmt.Sprintf("a new connection to %s: %v", l.Address, err))
		if !wait.Sleep(ctx, pause) {
			return nil
		}
	}
}
