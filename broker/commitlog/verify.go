package commitlog

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
)

// Damage is a part of the log that should hold valid frames and doesn't.
type Damage struct {
	File     string
	From, To int64 // positions; they are equal if only the header of the segment is damaged
	Reason   string
}

func (d Damage) isHeaderOnly() bool { return d.From == d.To }

func (d Damage) String() string {
	if d.isHeaderOnly() {
		return fmt.Sprintf("%s: %s", d.File, d.Reason)
	}
	return fmt.Sprintf("%s: log positions %d to %d (file offset %d): %s", d.File, d.From, d.To, d.fileOffset(), d.Reason)
}

func (d Damage) fileOffset() int64 {
	var first int64
	if _, err := fmt.Sscanf(filepath.Base(d.File), "%d", &first); err != nil {
		return 0
	}
	return blockSize + d.From - first
}

// Report is the result of Verify.
type Report struct {
	Segments int64
	Frames   int64
	Batches  int64
	Bytes    int64
	Skipped  int64      // frames of kinds that this version doesn't know and may skip
	End      int64      // where the last valid frame ends
	Torn     int64      // bytes after the end, as a crash leaves them; the next start cuts them off
	Gaps     [][2]int64 // positions without a segment, from and to
	Damage   []Damage
}

// Verify reads every frame of a log that is not open for writing. It returns an error if the log can't be
// read or if a newer version wrote it; damage is part of the report. visit is called for every valid frame;
// it may be nil.
func (l *Log) Verify(ctx context.Context, visit func(Frame)) (Report, error) {
	var r Report
	if err := l.load(); err != nil {
		return r, err
	}

	v := verifier{log: l, report: &r, visit: visit, pause: func(int) error { return ctx.Err() }}
	for i, s := range l.segments {
		if i > 0 && s.first > l.segments[i-1].end() {
			r.Gaps = append(r.Gaps, [2]int64{l.segments[i-1].end(), s.first})
		}
		if err := v.verifySegment(s); err != nil {
			return r, err
		}
	}
	return r, v.judgeEnd()
}

// VerifySegment reads every frame of a full segment. It calls pause with the number of bytes that it has
// read, so that the caller can slow it down. It finds no damage in a segment that was removed meanwhile.
func (l *Log) VerifySegment(first int64, pause func(n int) error) (Report, error) {
	s, err := l.segmentOf(first)
	if err != nil { // it is ErrGone
		return Report{}, nil
	}

	var r Report
	v := verifier{log: l, report: &r, pause: pause}
	err = v.verifySegment(s)
	if errors.Is(err, ErrGone) {
		return Report{}, nil
	}
	if err == nil {
		v.confirmDamage()
	}
	if len(r.Damage) > 0 {
		s.forgetChecked()
	}
	return r, err
}

// verifier walks over segments and collects damage.
//
// A place without a valid frame can be damage, or the end of the log. Which of them is only known when later
// frames are found, or not. Until then it is the suspected damage.
type verifier struct {
	log       *Log
	report    *Report
	visit     func(Frame)
	pause     func(n int) error
	epoch     uint32
	suspected []Damage // since the last valid frame, one for each segment
}

// confirmDamage reports the suspected damage, if there is any, since valid frames follow it or should.
func (v *verifier) confirmDamage() {
	v.report.Damage = append(v.report.Damage, v.suspected...)
	v.suspected = nil
}

func (v *verifier) verifySegment(s *segment) error {
	v.report.Segments++
	v.epoch = max(v.epoch, s.epoch)
	if s.headerDamage != "" {
		v.report.Damage = append(v.report.Damage, Damage{File: s.path, From: s.first, To: s.first, Reason: s.headerDamage})
	}

	sc := &scanner{fs: v.log.fs}
	sc.enter(s)
	for position := s.first; position < s.end(); {
		h, payload, err := sc.frame(position)
		var invalid invalidFrame
		var corrupt *CorruptError
		switch {
		case errors.As(err, &corrupt): // the outline of an evicted segment
			v.report.Damage = append(v.report.Damage, Damage{corrupt.File, position, s.end(), corrupt.Reason})
			return nil
		case err == nil && h.epoch < v.epoch:
			invalid.reason = fmt.Sprintf("its writer epoch %d is older than %d", h.epoch, v.epoch)
		case err != nil && !errors.As(err, &invalid):
			return err
		}

		if invalid.reason != "" {
			next, err := v.suspectDamage(sc, position, invalid.reason)
			if err != nil || next < 0 {
				return err
			}
			position = next
			continue
		}

		v.confirmDamage()
		if what := h.unsupported(); what != "" {
			return &UnsupportedError{File: s.path, Position: position, What: what}
		}
		v.epoch = max(v.epoch, h.epoch)
		v.count(&h, position, payload)
		bytesRead := int(h.frameSize())
		if sc.outline != nil {
			bytesRead = HeaderSize
		}
		if err := v.pause(bytesRead); err != nil {
			return err
		}
		position += h.frameSize()
		v.report.End = position
	}
	return nil
}

// suspectDamage notes that no valid frame begins at a position and returns where the next one in the segment
// does, -1 if there is none.
func (v *verifier) suspectDamage(sc *scanner, position int64, reason string) (next int64, err error) {
	next, err = v.nextFrame(sc, position+frameAlign)
	to := next
	if next < 0 {
		to = sc.segment.end()
	}
	v.suspected = append(v.suspected, Damage{File: sc.segment.path, From: position, To: to, Reason: reason})
	return next, err
}

func (v *verifier) count(h *frameHeader, position int64, payload []byte) {
	v.report.Frames++
	v.report.Bytes += h.frameSize()
	if h.kind == KindData || h.kind == KindRelocatedBatch {
		v.report.Batches++
	}
	if !supportedKinds[h.kind] {
		v.report.Skipped++
	}
	if v.visit != nil {
		v.visit(Frame{Kind: h.kind, Queue: h.queue, Position: position, Epoch: h.epoch, Time: h.time, Payload: payload})
	}
}

// nextFrame returns the position of the next valid frame of the current or a later writer epoch, -1 if there
// is none in the scanner's segment.
func (v *verifier) nextFrame(sc *scanner, from int64) (int64, error) {
	for position := from; position < sc.segment.end(); {
		block, err := sc.block(position)
		if err != nil {
			return -1, err
		}
		size := int64(len(block))
		if err := v.pause(len(block)); err != nil {
			return -1, err
		}

		var candidates []int64
		if !isZero(block) {
			candidates = frameCandidates(position, block)
		}
		for _, candidate := range candidates {
			h, _, err := sc.frame(candidate)
			if errors.As(err, new(invalidFrame)) {
				continue
			}
			if err != nil {
				return -1, err
			}
			if h.epoch >= v.epoch {
				return candidate, nil
			}
		}
		position += size
	}
	return -1, nil
}

// judgeEnd decides what the bytes after the last valid frame are: zeros, the trace of a crash, or damage.
func (v *verifier) judgeEnd() error {
	if v.suspected == nil {
		return nil
	}

	from := v.suspected[0].From
	rest := newRemainder()
	sc := &scanner{fs: v.log.fs}
	for _, s := range v.log.segments {
		if s.end() <= from {
			continue
		}
		sc.enter(s)
		if err := sc.search(max(s.first, from), v.epoch, &rest); err != nil {
			return err
		}
	}

	if rest.synced > from {
		v.confirmDamage()
	} else if rest.dataEnd > from {
		v.report.Torn = rest.dataEnd - from
	}
	return nil
}
