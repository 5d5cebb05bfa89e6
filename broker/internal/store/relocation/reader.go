package relocation

import (
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
)

// Reader puts relocations together from the frames of the cold log. The zero value is ready.
type Reader struct {
	open *Relocation // its commit record has not come yet
}

// Add adds the next frame. With the last one of a relocation it returns the relocation, without End, and how many of
// its batches are missing: a repair may have taken out some that were damaged.
func (r *Reader) Add(f commitlog.Frame) (complete *Relocation, missing int, err error) {
	switch f.Kind {
	case commitlog.KindRelocation:
		r.open, err = DecodeBegin(f.Payload)
		return nil, 0, err

	case commitlog.KindRelocatedBatch:
		if r.open == nil {
			return nil, 0, nil
		}
		return nil, 0, r.open.addBatch(f)

	case commitlog.KindRelocationCommit:
		complete, r.open = r.open, nil
		start, batches, err := decodeCommit(f.Payload)
		if err != nil || complete == nil || complete.Start != start {
			return nil, 0, err
		}
		return complete, int(batches) - len(complete.Batches), nil
	}
	return nil, 0, nil
}

func (r *Relocation) addBatch(f commitlog.Frame) error {
	relocated, err := commitlog.DecodeRelocatedBatch(f.Payload)
	if err != nil {
		return err
	}

	for _, ref := range relocated.Refs {
		r.Batches = append(r.Batches, Batch{
			Queue: queue.ID(ref.Queue),
			Entry: index.Entry{
				Last:     ref.Base + int64(relocated.Batch.LastDelta()),
				Base:     ref.Base,
				Store:    index.StoreCold,
				Position: f.Position,
				Size:     len(relocated.Batch),
				MaxTime:  ref.MaxTime,
				Count:    relocated.Batch.Count(),
			},
		})
	}
	return nil
}
