package snapshot

import (
	"hash/crc32"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
)

// partBytes bounds how many bytes of a section go into one frame.
const partBytes = 64 << 10

// Write writes the sections of all owners, as of an index snapshot, with appendFrame. It returns the payload of the end
// frame: when that is in the log, too, the snapshot counts. The id must differ from those of earlier snapshots in the
// log.
func Write(
	at *index.Snapshot, id uint64, owners []Owner, appendFrame func(commitlog.Kind, []byte) error,
) (end []byte, err error) {
	value, err := at.Get(index.CheckpointKey())
	if err != nil {
		return nil, err
	}
	checkpoint, err := index.DecodeCheckpoint(value)
	if err != nil {
		return nil, err
	}

	if owners, err = withoutEmpty(at, owners); err != nil {
		return nil, err
	}

	header := Header{ID: id, Position: checkpoint.Position, Epoch: checkpoint.Epoch, Time: checkpoint.Time}
	for _, o := range owners {
		header.Sections = append(header.Sections, Section{o.Prefix, o.Version()})
	}
	if err := appendFrame(commitlog.KindSnapshotBegin, header.encode()); err != nil {
		return nil, err
	}

	w := &sectionWriter{appendFrame: appendFrame, id: id, buffer: make([]byte, 0, partBytes)}
	for _, o := range owners {
		w.prefix = o.Prefix
		if err := o.Snapshot(at, w); err != nil {
			return nil, err
		}
		if err := w.flush(); err != nil {
			return nil, err
		}
	}

	e := End{ID: id, Checksum: w.checksum, Size: w.size}
	return e.encode(), nil
}

// withoutEmpty returns the owners that get a section.
func withoutEmpty(at *index.Snapshot, owners []Owner) (kept []Owner, err error) {
	for _, o := range owners {
		isEmpty := false
		if machine, isOptional := o.StateMachine.(optional); isOptional {
			if isEmpty, err = machine.IsEmpty(at); err != nil {
				return nil, err
			}
		}
		if !isEmpty {
			kept = append(kept, o)
		}
	}
	return kept, nil
}

// sectionWriter cuts what a state machine writes into parts.
type sectionWriter struct {
	appendFrame func(commitlog.Kind, []byte) error

	id       uint64
	prefix   index.Prefix // of the section that is being written
	buffer   []byte
	checksum uint32 // of all parts so far
	size     int64
}

// Write implements io.Writer.
func (w *sectionWriter) Write(p []byte) (n int, err error) {
	for len(p) > 0 {
		k := min(len(p), partBytes-len(w.buffer))
		w.buffer = append(w.buffer, p[:k]...)
		p = p[k:]
		n += k

		if len(w.buffer) == partBytes {
			if err := w.flush(); err != nil {
				return n, err
			}
		}
	}
	return n, nil
}

func (w *sectionWriter) flush() error {
	if len(w.buffer) == 0 {
		return nil
	}

	w.checksum = crc32.Update(w.checksum, castagnoli, w.buffer)
	w.size += int64(len(w.buffer))
	p := part{id: w.id, prefix: w.prefix, data: w.buffer}
	w.buffer = w.buffer[:0]
	return w.appendFrame(commitlog.KindSnapshotPart, p.encode())
}
