package snapshot

import (
	"context"
	"fmt"
	"hash/crc32"
	"log/slog"

	"github.com/penstockio/penstock/broker/commitlog"
)

// Snapshot is a whole snapshot in the log.
type Snapshot struct {
	Header
	Begin, End int64 // positions of its first and its last frame
	Size       int64 // of its sections, in bytes
}

// Scanner finds whole snapshots among the frames of a log. The zero value is ready.
type Scanner struct {
	open     *Snapshot // its end has not come yet
	checksum uint32
}

// Add adds the next frame. If the frame is the last one of a whole snapshot, it returns the snapshot, otherwise nil. An
// error means that the snapshot to which the frame belongs is damaged and does not count. Go on with the next frame
// then.
func (s *Scanner) Add(f commitlog.Frame) (*Snapshot, error) {
	switch f.Kind {
	case commitlog.KindSnapshotBegin:
		header, err := DecodeHeader(f.Payload)
		if err != nil {
			return nil, err
		}
		s.open, s.checksum = &Snapshot{Header: header, Begin: f.Position}, 0

	case commitlog.KindSnapshotPart:
		p, err := decodePart(f.Payload)
		if err != nil {
			return nil, err
		}
		if s.open != nil && p.id == s.open.ID {
			s.checksum = crc32.Update(s.checksum, castagnoli, p.data)
			s.open.Size += int64(len(p.data))
		}

	case commitlog.KindSnapshotEnd:
		end, err := DecodeEnd(f.Payload)
		if err != nil || s.open == nil || end.ID != s.open.ID {
			return nil, err
		}
		complete := s.open
		s.open = nil
		if end.Checksum != s.checksum || end.Size != complete.Size {
			return nil, fmt.Errorf(
				"the snapshot that begins at log position %d has %d bytes with the checksum %08x, its end says %d, %08x",
				complete.Begin, complete.Size, s.checksum, end.Size, end.Checksum)
		}
		complete.End = f.Position
		return complete, nil
	}
	return nil, nil
}

// FindNewest returns the newest whole snapshot between two log positions, nil if there is none.
func FindNewest(
	ctx context.Context, log *commitlog.Log, from, to int64, logger *slog.Logger,
) (newest *Snapshot, err error) {
	var scanner Scanner
	err = log.ReplayTo(from, to, func(f commitlog.Frame, _ bool, _ int64) error {
		found, err := scanner.Add(f)
		if err != nil {
			logger.Error("a snapshot in the log is damaged and is not used", "position", f.Position, "error", err)
		}
		if found != nil {
			newest = found
		}
		return ctx.Err()
	})
	return newest, err
}
