package store

import (
	"context"

	"github.com/penstockio/penstock/broker/commitlog"
)

// applierTask is work that changes the index, but does not come from the main log. If it fails, the index may be half
// changed, so the store refuses all writes until a restart.
type applierTask struct {
	run  func() error
	done chan error
}

// start begins to apply synced batches on a goroutine of its own.
func (a *applier) start() {
	a.synced = make(chan *commitlog.SyncBatch, 2)
	a.tasks = make(chan applierTask)
	a.done = make(chan struct{})
	go func() {
		defer close(a.done)
		for {
			select {
			case b, ok := <-a.synced:
				if !ok {
					return
				}
				a.applySyncBatch(b)
			case t := <-a.tasks:
				t.done <- a.runTask(t.run)
			}
		}
	}()
}

// stop applies what is synced and ends the goroutine. The log must be closed.
func (a *applier) stop() {
	close(a.synced)
	<-a.done
	a.flusher.stop()
}

// do runs a task on the applier's goroutine, between two sync batches.
func (a *applier) do(ctx context.Context, run func() error) error {
	t := applierTask{run, make(chan error, 1)}
	select {
	case a.tasks <- t:
		return <-t.done
	case <-a.done:
		return ErrClosed
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (a *applier) runTask(run func() error) error {
	if err := a.store.health.indexFailed.Load(); err != nil {
		return err
	}
	if err := run(); err != nil {
		return a.store.failIndex(err)
	}
	return nil
}

// applySyncBatch applies a synced batch and finishes the appends in it.
func (a *applier) applySyncBatch(b *commitlog.SyncBatch) {
	progress := progressOf(b)
	err := a.store.health.indexFailed.Load()
	if err == nil {
		if applyErr := a.applyFrames(b, progress); applyErr != nil {
			err = a.store.failIndex(applyErr)
		}
	}
	a.store.dir.Log.Release(b)

	switch {
	case progress == nil:
	case err != nil:
		progress.reach(stageFailed, err)
	default:
		progress.reach(stageApplied, nil)
	}
}

// applyFrames applies the frames of a sync batch. The sequencer has noted the state that each idempotent producer has
// after its batch. The applier takes that state over when it applies the batch.
func (a *applier) applyFrames(b *commitlog.SyncBatch, progress *syncProgress) error {
	var producers []producerChange
	if progress != nil {
		producers, progress.producers = progress.producers, nil
	}

	for i := range b.Frames {
		f := &b.Frames[i]
		if len(producers) > 0 && producers[0].position == f.Position {
			a.producers[producers[0].key] = producers[0].state
			producers = producers[1:]
		}
		if err := a.applyFrame(f.Frame); err != nil {
			return err
		}
	}
	a.noteApplied(b.End)
	return a.commit()
}
