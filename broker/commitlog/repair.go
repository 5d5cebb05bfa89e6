package commitlog

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/penstockio/penstock/broker/disk"
)

// Mended is a damaged place that Repair has made readable again.
type Mended struct {
	Damage
	Kept string // the file under lost/ that holds the damaged bytes, "" for a header
}

// Repair makes a damaged log readable again. Damaged frames are copied to lost/ and replaced by padding, so
// what was in them is gone. Damaged headers are written anew. The log must not be open for writing. e
// describes the writer epoch of the repair.
func (l *Log) Repair(ctx context.Context, e EpochRecord) ([]Mended, error) {
	report, err := l.Verify(ctx, nil)
	if err != nil {
		return nil, err
	}

	for _, damage := range report.Damage {
		if filepath.Ext(damage.File) == outlineSuffix {
			return nil, fmt.Errorf("%s; the object store has an intact copy: use `penstock restore --from`", damage)
		}
	}

	var mended []Mended
	for _, damage := range report.Damage {
		i := slices.IndexFunc(l.segments, func(s *segment) bool { return s.path == damage.File })
		if i < 0 {
			return mended, fmt.Errorf("repairing %s: it is no segment of the log", damage.File)
		}

		m := Mended{Damage: damage}
		if damage.isHeaderOnly() {
			err = l.rewriteHeader(l.segments[i])
		} else {
			m.Kept, err = l.replaceFrames(l.segments[i], damage, e)
		}
		if err != nil {
			return mended, fmt.Errorf("repairing %s: %w", damage, err)
		}
		mended = append(mended, m)
	}
	return mended, l.closeFiles()
}

// rewriteHeader writes the header of a segment from its name, its size and its first frame.
func (l *Log) rewriteHeader(s *segment) error {
	sc := &scanner{fs: l.fs}
	sc.enter(s)
	if h, _, err := sc.frame(s.first); err == nil {
		s.epoch = h.epoch
	}

	f, err := s.file(l.fs)
	if err != nil {
		return err
	}
	if _, err := f.WriteAt(s.encode(), 0); err != nil {
		return err
	}
	s.headerDamage = ""
	return f.SyncData()
}

// replaceFrames replaces a damaged part of a segment by padding and returns the file that keeps the bytes. If
// the part held the epoch frame of what follows, it writes another one.
func (l *Log) replaceFrames(s *segment, damage Damage, e EpochRecord) (kept string, err error) {
	from, to := damage.From, min(damage.To, s.end())
	kept, err = l.keepLost(s, from, to, 0)
	if err != nil {
		return "", err
	}

	epochBefore, time := l.epochBefore(s, from)
	epochAfter := l.epochAfter(s, to, epochBefore)

	f, err := s.file(l.fs)
	if err != nil {
		return kept, err
	}
	if err := s.writeZeros(f, from, to); err != nil {
		return kept, err
	}

	w := repairWriter{segment: s, file: f, position: from, epoch: epochBefore, time: time}
	if epochAfter > epochBefore {
		e.Epoch, e.Previous, e.PreviousEnd, e.Reason = epochAfter, epochBefore, from, ReasonRepair
		payload := e.AppendTo(nil)
		if rest := to - from - FrameSize(len(payload)); rest != 0 && rest < HeaderSize {
			return kept, fmt.Errorf("%d bytes have no room for the epoch frame that is lost", to-from)
		}
		w.epoch = epochAfter
		if err := w.write(KindEpoch, payload); err != nil {
			return kept, err
		}
	}
	if w.position < to {
		if err := w.pad(to); err != nil {
			return kept, err
		}
	}
	return kept, f.SyncData()
}

// epochBefore returns the writer epoch and the time of the last valid frame before a position.
func (l *Log) epochBefore(s *segment, to int64) (epoch uint32, time int64) {
	epoch = s.epoch
	sc := &scanner{fs: l.fs}
	sc.enter(s)
	for position := s.first; position < to; {
		h, _, err := sc.frame(position)
		if err != nil {
			break
		}
		epoch, time = max(epoch, h.epoch), max(time, h.time)
		position += h.frameSize()
	}
	return epoch, time
}

// epochAfter returns the writer epoch that must have begun before the frame at a position, where a damaged part of a
// segment ends. If there is no frame, or if it begins an epoch itself, that is the epoch before the damage.
func (l *Log) epochAfter(damaged *segment, position int64, epochBefore uint32) uint32 {
	holder := damaged
	if position == damaged.end() {
		next := slices.Index(l.segments, damaged) + 1
		if next == len(l.segments) || l.segments[next].first != position {
			return epochBefore
		}
		holder = l.segments[next]
	}

	sc := &scanner{fs: l.fs}
	sc.enter(holder)
	h, _, err := sc.frame(position)
	if err != nil || h.kind == KindEpoch {
		return epochBefore
	}
	return h.epoch
}

// repairWriter writes frames over a damaged part of a segment that holds only zeros by now.
type repairWriter struct {
	segment  *segment
	file     disk.File
	position int64
	epoch    uint32
	time     int64
}

func (w *repairWriter) write(kind Kind, payload []byte) error {
	h := frameHeader{kind: kind, payloadSize: len(payload), payloadCRC: payloadCRC(payload)}
	return w.writeHeader(h, payload)
}

// pad writes a pad frame that ends at a position.
func (w *repairWriter) pad(end int64) error {
	size := end - w.position - HeaderSize
	return w.writeHeader(frameHeader{kind: KindPad, payloadSize: int(size), payloadCRC: crcOfZeros(size)}, nil)
}

// writeHeader writes a frame. It completes the header and writes as much of the payload as is given.
func (w *repairWriter) writeHeader(h frameHeader, payload []byte) error {
	h.epoch, h.position, h.time = w.epoch, w.position, w.time
	b := make([]byte, HeaderSize, HeaderSize+len(payload))
	h.encodeTo(b, nil)

	_, err := w.file.WriteAt(append(b, payload...), w.segment.fileOffset(w.position))
	w.position += FrameSize(h.payloadSize)
	return err
}

// Fill creates segments of padding where files are missing, so that the log after them can be used. from and
// to are the ends of the gap.
func (l *Log) Fill(from, to int64, epoch uint32) error {
	const largestFile = 1 << 30
	for first := from; first < to; {
		size := min(to-first, largestFile)
		if err := l.createPadSegment(first, size, epoch); err != nil {
			return fmt.Errorf("making a segment for the log positions %d to %d: %w", first, first+size, err)
		}
		first += size
	}
	return nil
}

func (l *Log) createPadSegment(first, capacity int64, epoch uint32) error {
	s, err := createSegment(l.fs, l.dir, segmentHeader{
		logUUID:  l.options.LogUUID,
		store:    l.options.Store,
		first:    first,
		epoch:    epoch,
		capacity: capacity,
	})
	if err != nil {
		return err
	}

	f, err := s.file(l.fs)
	if err == nil {
		err = (&repairWriter{segment: s, file: f, position: first, epoch: epoch}).fillSegment()
	}
	if err == nil {
		err = f.SyncData()
	}
	return errors.Join(err, s.close())
}

// fillSegment fills a new segment with padding. An epoch frame comes first, since the one that has begun the epoch of the
// following frames may be among what is missing.
func (w *repairWriter) fillSegment() error {
	begin := EpochRecord{Epoch: w.epoch, PreviousEnd: w.position, Reason: ReasonRepair}
	if err := w.write(KindEpoch, begin.AppendTo(nil)); err != nil {
		return err
	}
	return w.pad(w.segment.end())
}
