package snapshot

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
)

// Restore writes the state of every owner, as the snapshot holds it, into the index.
func (s *Snapshot) Restore(ctx context.Context, log *commitlog.Log, db *index.DB, owners []Owner) error {
	next, stop := iter.Pull2(s.parts(ctx, log))
	defer stop()
	parts := &partReader{next: next}

	for _, section := range s.Sections {
		machine, ok := find(owners, section.Prefix)
		if !ok {
			return fmt.Errorf("it holds a state machine %q, which this version does not know; "+
				"use the version that wrote it, or a newer one", byte(section.Prefix))
		}
		if err := restoreSection(machine, section, parts, db); err != nil {
			return fmt.Errorf("state machine %q: %w", byte(section.Prefix), err)
		}
	}

	more, err := parts.more()
	if more {
		return fmt.Errorf("it has bytes left over for state machine %q", byte(parts.current.prefix))
	}
	return err
}

func find(owners []Owner, prefix index.Prefix) (StateMachine, bool) {
	for _, o := range owners {
		if o.Prefix == prefix {
			return o.StateMachine, true
		}
	}
	return nil, false
}

// restoreSection lets a state machine read its section, and commits the batches that it fills.
func restoreSection(machine StateMachine, section Section, parts *partReader, db *index.DB) error {
	var batch *index.Batch
	commit := func() error {
		if batch == nil {
			return nil
		}
		full := batch
		batch = nil
		return db.Commit(full)
	}

	var failed error
	newBatch := func() *index.Batch {
		failed = errors.Join(failed, commit())
		batch = db.NewBatch()
		return batch
	}
	err := machine.Restore(section.Version, &sectionReader{parts, section.Prefix}, newBatch)
	return errors.Join(err, failed, commit())
}

// errStopped ends a replay whose frames are no longer wanted.
var errStopped = errors.New("the reader of the snapshot has stopped")

// parts returns the snapshot's parts in order. The data of one is valid until the next is asked for.
func (s *Snapshot) parts(ctx context.Context, log *commitlog.Log) iter.Seq2[part, error] {
	return func(yield func(part, error) bool) {
		err := log.ReplayTo(s.Begin, s.End, func(f commitlog.Frame, _ bool, _ int64) error {
			if f.Kind != commitlog.KindSnapshotPart {
				return ctx.Err()
			}
			p, err := decodePart(f.Payload)
			if err != nil || p.id != s.ID {
				return err
			}
			if !yield(p, nil) {
				return errStopped
			}
			return nil
		})
		if err != nil && !errors.Is(err, errStopped) {
			yield(part{}, err)
		}
	}
}

// partReader goes through the parts of all sections.
type partReader struct {
	next    func() (part, error, bool)
	current part // without the data that was read already
}

// more reports whether there is something to read, which then is in r.current.
func (r *partReader) more() (bool, error) {
	for len(r.current.data) == 0 {
		p, err, ok := r.next()
		if !ok || err != nil {
			return false, err
		}
		r.current = p
	}
	return true, nil
}

// sectionReader reads the parts of one section.
type sectionReader struct {
	parts  *partReader
	prefix index.Prefix
}

// Read implements io.Reader.
func (r *sectionReader) Read(b []byte) (int, error) {
	more, err := r.parts.more()
	if err != nil {
		return 0, err
	}
	if !more || r.parts.current.prefix != r.prefix {
		return 0, io.EOF
	}

	n := copy(b, r.parts.current.data)
	r.parts.current.data = r.parts.current.data[n:]
	return n, nil
}
