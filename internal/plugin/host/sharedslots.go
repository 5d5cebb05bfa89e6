package host

import (
	"fmt"
	"log/slog"
	"sync"

	"github.com/penstockio/penstock/internal/plugin/connectpb"
	"github.com/penstockio/penstock/internal/sharedmemory"
)

const (
	slotCount = 32
	slotSize  = 1<<20 + 1<<18 // holds a batch of about 1 MiB whose last row has exceeded that
)

// createSharedMemory is replaced by tests.
var createSharedMemory = sharedmemory.Create

// sharedSlots manages the slots of the memory that is shared with a sink's plugin. A slot belongs to one side
// at a time. At first the plugin has all of them, and releases them when it has mapped the memory. So a
// plugin that can't map it never gets rows there.
type sharedSlots struct {
	region *sharedmemory.Region // nil: no memory is shared

	mu              sync.Mutex
	free            []uint32   // the slot that was released last is used next, since it is still in the CPU's cache
	slots           []slotInfo // by number; the first one is not used
	hasSentRecently bool       // since discardUnused was last called
}

type slotInfo struct {
	isOurs    bool // it is free, or is being filled with a batch; otherwise it belongs to the plugin
	hasMemory bool // something was written since the slot was discarded, so it takes memory
}

// create makes the shared memory, and returns the offer for the plugin. It returns nil if that is not possible.
func (s *sharedSlots) create(log *slog.Logger) *connectpb.Shared {
	region, err := createSharedMemory(slotCount, slotSize)
	if err != nil {
		log.Info("no memory is shared with the plugin; rows go through its socket", "error", err)
		return nil
	}
	s.region, s.slots = region, make([]slotInfo, slotCount+1)
	return &connectpb.Shared{Path: region.Path(), Slots: slotCount, SlotBytes: uint32(region.SlotSize())}
}

// release is called with the slots that the plugin does not need any more. It returns an error if they did
// not belong to the plugin.
func (s *sharedSlots) release(numbers []uint32) error {
	if len(numbers) == 0 {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, number := range numbers {
		if s.region.Slot(number) == nil || s.slots[number].isOurs { // a nil region has no slots
			return fmt.Errorf("it granted slot %d of shared memory, which was not its own", number)
		}
		s.slots[number].isOurs = true
		s.free = append(s.free, number)
	}

	_ = s.region.CloseFile() // the plugin has mapped the memory, so the file can be closed
	return nil
}

// take returns a free slot to be filled, and its memory as a slice of length 0. The number is 0 if no slot is free.
func (s *sharedSlots) take() (number uint32, memory []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.free) == 0 {
		return 0, nil
	}
	number = s.free[len(s.free)-1]
	s.free = s.free[:len(s.free)-1]
	s.slots[number].hasMemory = true
	return number, s.region.Slot(number)[:0]
}

// memory returns the memory of a slot.
func (s *sharedSlots) memory(number uint32) []byte {
	return s.region.Slot(number)
}

// setSent is called when a slot that was filled is about to be sent. From now on it belongs to the plugin.
func (s *sharedSlots) setSent(number uint32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.slots[number].isOurs = false
	s.hasSentRecently = true
}

// discardUnused returns the memory of free slots to the operating system if nothing was sent since it was
// last called. Otherwise a task that was busy once would keep that memory while it is idle.
func (s *sharedSlots) discardUnused() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.hasSentRecently {
		s.hasSentRecently = false
		return
	}
	for _, number := range s.free {
		if s.slots[number].hasMemory && s.region.Discard(number) == nil {
			s.slots[number].hasMemory = false
		}
	}
}

// closeFile closes the file of the shared memory, if that has not been done yet.
func (s *sharedSlots) closeFile() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.region != nil {
		_ = s.region.CloseFile()
	}
}
