package sink

import (
	"context"
	"errors"
	"io"

	"github.com/penstockio/penstock/internal/plugin/host"
)

// eventLoop handles what the plugin reports until its stream ends, and returns why. It never returns nil.
func (t *Task) eventLoop(ctx context.Context) error {
	for {
		event, err := t.stream.Recv(ctx)
		switch {
		case errors.Is(err, io.EOF) && t.isStopping.Load():
			return errDrained
		case errors.Is(err, io.EOF):
			return errors.New("the plugin closed the task although nobody had asked it to")
		case err != nil:
			return err
		}

		if err := t.handleEvent(ctx, event); err != nil {
			return err
		}
	}
}

func (t *Task) handleEvent(ctx context.Context, event host.SinkEvent) error {
	switch e := event.(type) {
	case *host.Durable:
		t.durableUpdates.Add(uint64(t.partitions.noteDurable(e.Offsets)))
		t.cfg.Trace.Durable(e.Offsets)

	case *host.Failed:
		t.cfg.Trace.Failed(e.Record.Topic, e.Record.Partition, e.Offset)
		t.hasRejected.Store(true)
		return t.handleRejected(ctx, e)

	case *host.Flushed:
		t.flushes.answer(e)

	case *host.Assigned:
		t.assignments.answer(e)

	case *host.Revoked:
		t.revocations.answer(e)

	case *host.Seek:
		return t.seeks.add(e.To)

	case *host.CommitRequested:
		t.commitRequested.Set()
	}
	return nil
}
