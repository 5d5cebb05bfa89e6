package joined

import (
	"context"
	"time"

	"github.com/penstockio/penstock/internal/pipeline/source/documents"
)

// groupRead is a [documents.GroupRead] on a goroutine and a connection of its own. Each kind of documents has at most one.
type groupRead struct {
	*documents.GroupRead
	cancel context.CancelFunc
	done   chan error // gets the result
}

// readGroups ends the read of large groups if it has returned, and begins the next one if that is due. It returns an error only if
// the stream can't go on.
func (s *Set) readGroups(ctx context.Context, log Log, d *Document) error {
	if d.groupRead != nil && !d.Queue.Awaits(d.groupRead.GroupRead) {
		d.stopGroupRead()
	}
	if r := d.groupRead; r != nil {
		select {
		case err := <-r.done:
			d.endGroupRead()
			if err != nil && ctx.Err() == nil {
				return s.noteFailure(d, log, err)
			}
		default:
			return nil
		}
	}

	if !d.Queue.IsGroupReadDue(time.Now()) || !d.isFollowing() {
		return nil
	}
	if isOver, err := d.retry.isOver(); !isOver || err != nil {
		return err
	}
	if err := log.AwaitStreamed(ctx); err != nil {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		return s.noteFailure(d, log, err)
	}

	reader := s.Database.NewReader()
	ctx, cancel := context.WithCancel(ctx)
	r := &groupRead{GroupRead: d.Queue.BeginGroupRead(reader, time.Now()), cancel: cancel, done: make(chan error, 1)}
	d.groupRead = r
	go func() {
		err := r.Run(ctx)
		reader.Close()
		r.done <- err
	}()
	return nil
}

// stopGroupRead cancels the read of large groups, if there is one, and waits for its goroutine.
func (d *Document) stopGroupRead() {
	if d.groupRead != nil {
		d.groupRead.cancel()
		<-d.groupRead.done //nolint:errcheck // its groups are read again
		d.endGroupRead()
	}
}

func (d *Document) endGroupRead() {
	d.groupRead.cancel()
	d.Queue.EndGroupRead(d.groupRead.GroupRead, time.Now())
	d.groupRead = nil
}
