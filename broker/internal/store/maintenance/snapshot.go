package maintenance

import (
	"context"
	"errors"
	"fmt"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/store/snapshot"
)

// snapshotWriter writes the state of all state machines into the log.
type snapshotWriter struct {
	*common
	count uint64 // of snapshots since the start
}

// A snapshot is due when the log has grown by 1 GiB since the last one, or by eight times the size of that snapshot if
// that is more. This bounds how long a rebuild of the index takes.
const (
	snapshotAfterBytes = 1 << 30
	snapshotAfterSizes = 8
)

// isDue reports whether the log has grown so much that a snapshot is due even if no segment waits for it.
func (w *snapshotWriter) isDue() bool {
	end := w.Dir.Log.Durable()
	last := w.Live.LastSnapshot()
	if last == nil {
		return end-w.Dir.Log.First() >= snapshotAfterBytes
	}
	return end-last.End >= max(snapshotAfterBytes, snapshotAfterSizes*last.Size)
}

// write writes a snapshot as of what is applied now, and returns when it is durable. It holds one part in memory at a
// time, and writes no faster than maintenance may.
func (w *snapshotWriter) write(ctx context.Context) error {
	w.count++
	id := uint64(w.Dir.Log.Durable())<<8 | w.count&0xff // differs from the id of an earlier, incomplete snapshot

	at, err := w.Live.CompleteIndex(ctx)
	if err != nil {
		return fmt.Errorf("beginning a snapshot: %w", err)
	}
	end, err := snapshot.Write(at, id, w.SnapshotOwners(), func(kind commitlog.Kind, payload []byte) error {
		if err := w.limiter.wait(ctx, len(payload)); err != nil {
			return err
		}
		return w.Live.AppendSnapshotFrame(kind, payload)
	})
	if err == nil {
		err = w.Live.FinishSnapshot(ctx, end)
	}
	if err = errors.Join(err, at.Close()); err != nil {
		return fmt.Errorf("writing a snapshot into the log: %w", err)
	}
	w.metrics.snapshots.Inc()
	return nil
}
