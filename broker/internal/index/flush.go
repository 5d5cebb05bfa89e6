package index

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/penstockio/penstock/internal/wait"
)

// flushState holds the flush that is under way.
type flushState struct {
	mu   sync.Mutex
	done <-chan struct{} // closed when the last flush has ended; nil before the first
}

// Flush writes what is in memory to disk and waits until that is done. That shortens the replay after a crash. It is
// also required before a log segment is deleted, because its frames can't be replayed afterwards.
func (d *DB) Flush(ctx context.Context) error {
	for { // a flush that was under way already may not cover everything, so another one has to follow
		done, isNew, err := d.beginFlush()
		if err != nil {
			return fmt.Errorf("flushing the index: %w", err)
		}
		select {
		case <-done:
		case <-ctx.Done():
			return fmt.Errorf("flushing the index: %w", ctx.Err())
		}
		if isNew {
			return d.Failed()
		}
	}
}

// AsyncFlush begins to write what is in memory to disk, so that the next start has to apply less of the log.
func (d *DB) AsyncFlush() error {
	_, _, err := d.beginFlush()
	return err
}

// beginFlush begins a flush and returns a channel that is closed at its end. If an earlier one is still
// running, it returns that one: another memtable would only bring nearer the number at which Pebble blocks
// writes.
func (d *DB) beginFlush() (done <-chan struct{}, isNew bool, err error) {
	d.flush.mu.Lock()
	defer d.flush.mu.Unlock()

	if d.flush.done != nil && !wait.IsClosed(d.flush.done) {
		return d.flush.done, false, nil
	}
	d.flush.done, err = d.pebble.AsyncFlush()
	return d.flush.done, true, err
}

// closeCheckInterval is how often Close checks whether its flush can succeed at all.
const closeCheckInterval = 50 * time.Millisecond

// Close flushes the index and closes it. If it can't be written to disk, Close gives up the flush, and the
// next start applies more of the log.
func (d *DB) Close() error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	flushed := make(chan error, 1)
	go func() { flushed <- d.Flush(ctx) }()

	ticker := time.NewTicker(closeCheckInterval)
	defer ticker.Stop()
	for {
		select {
		case err := <-flushed:
			d.disk.stop()
			return errors.Join(err, d.pebble.Close())
		case <-ticker.C:
		}

		if d.disk.isFailing.Load() {
			cancel()
			d.logger.Errorf("it is closed without being flushed, since it cannot be written; "+
				"the next start replays more of the log: %v", <-flushed)
			if err := d.Abandon(); err != nil {
				d.logger.Errorf("closing it: %v", err)
			}
			return nil
		}
	}
}

// Abandon closes the index without a flush, as a crash would. The next start applies what is missing from the log.
func (d *DB) Abandon() error {
	d.disk.stop()
	return d.pebble.Close()
}
