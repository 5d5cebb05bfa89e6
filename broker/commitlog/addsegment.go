package commitlog

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"iter"
)

// Stretch is a part of a segment as tiered storage has it.
type Stretch struct {
	Outline
	Batches []byte // the frames with record batches, in any order
}

// AddSegment adds a segment with its writer epoch. The stretches must cover it in order. The last segment of a log gets its usual
// size, so that appends go on in it. AddSegment must be called before the log is recovered.
func (l *Log) AddSegment(s Segment, epoch uint32, isLast bool, stretches iter.Seq2[Stretch, error]) error {
	header := segmentHeader{
		logUUID:  l.options.LogUUID,
		store:    l.options.Store,
		first:    s.First,
		epoch:    epoch,
		capacity: s.End - s.First,
	}
	if usual := l.capacityFor(l.options.FileBytes, 0); isLast && usual-header.capacity >= blockSize {
		header.capacity = usual
	}

	added, err := createSegment(l.fs, l.dir, header)
	if err != nil {
		return err
	}
	f := added.openFile
	if err = writeStretches(io.NewOffsetWriter(f, blockSize), s, stretches); err == nil {
		err = f.SyncData()
	}
	return errors.Join(err, f.Close())
}

func writeStretches(to io.Writer, s Segment, stretches iter.Seq2[Stretch, error]) error {
	w, next := bufio.NewWriterSize(to, scanWindow), s.First
	for stretch, err := range stretches {
		if err != nil {
			return err
		}
		if stretch.From != next {
			return fmt.Errorf("the stretch at log position %d does not follow the one that ends at %d", stretch.From, next)
		}
		next = stretch.To

		frames, err := stretch.decode()
		if err != nil {
			return err
		}
		if err := frames.rebuild(w, stretch.Batches); err != nil {
			return err
		}
	}
	return w.Flush()
}
