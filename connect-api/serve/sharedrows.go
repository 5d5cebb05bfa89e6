package serve

import (
	"bytes"
	"fmt"
	"log/slog"

	"github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
	"github.com/penstockio/penstock/internal/sharedmemory"
)

// sharedRows finds the rows of a sink task that the worker has written into shared memory. The worker may use a slot
// again after the task has sent it the slot's number, which takeReleased returns.
type sharedRows struct {
	region   *sharedmemory.Region // nil: there is none, and all rows come in messages
	released []uint32             // slots that the worker has not got back yet

	// isRetained is set when the task has kept rows that are in a slot. From then on it gets copies of rows,
	// so that only one slot is lost, and the region stays mapped until the process ends.
	isRetained bool
}

// open maps the memory that the worker offers. If that fails, rows come in messages.
func (s *sharedRows) open(offer *connectpb.Shared, log *slog.Logger) {
	if offer == nil {
		return
	}
	region, err := sharedmemory.Open(offer.Path, int(offer.Slots), int(offer.SlotBytes))
	if err != nil {
		log.Info("the worker's memory cannot be shared; rows come through the socket", "error", err.Error())
		return
	}

	s.region = region
	for number := uint32(1); number <= offer.Slots; number++ {
		s.released = append(s.released, number)
	}
}

// close unmaps the memory. The task must be closed before.
func (s *sharedRows) close() {
	if s.region != nil && !s.isRetained {
		_ = s.region.Close()
	}
}

// of returns the rows of a batch, from its message or from its slot. isShared reports whether the result refers to
// shared memory.
func (s *sharedRows) of(f *connectpb.Frame) (rows []byte, isShared bool, err error) {
	if f.Slot == 0 {
		return f.Rows, false, nil
	}
	slot := s.region.Slot(f.Slot)
	if slot == nil || uint64(f.SlotLength) > uint64(len(slot)) {
		return nil, false, &connectapi.Error{
			Kind: connectapi.System,
			Err: fmt.Errorf("the worker broke the protocol: batch %d has %d bytes in slot %d of shared memory, "+
				"which does not exist or is smaller", f.ID, f.SlotLength, f.Slot),
		}
	}

	rows = slot[:f.SlotLength:f.SlotLength]
	if s.isRetained {
		return bytes.Clone(rows), false, nil
	}
	return rows, true, nil
}

// release is called when the batch in a slot was written. hasRetainedRows tells whether the task keeps its rows (I7).
func (s *sharedRows) release(slot uint32, hasRetainedRows bool) {
	if hasRetainedRows && !s.isRetained {
		s.isRetained = true
		return // this slot is never released
	}
	s.released = append(s.released, slot)
}

// hasManyReleased reports whether the worker might soon have no free slots.
func (s *sharedRows) hasManyReleased() bool {
	return s.region != nil && len(s.released) >= s.region.SlotCount()/2
}

// takeReleased returns the slots that were released since the last call.
func (s *sharedRows) takeReleased() []uint32 {
	released := s.released
	s.released = nil
	return released
}
