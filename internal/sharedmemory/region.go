package sharedmemory

import "fmt"

// Region is shared memory, as one of the two processes sees it.
type Region struct {
	slotCount int
	slotSize  int
	memory    []byte

	// Only set in the process that created the region:
	path    string
	closeFD func() error // nil: it is closed
}

// maxRegionSize bounds sizes that come from the other process.
const maxRegionSize = 1 << 30

func checkSize(slotCount, slotSize int) error {
	if slotCount < 1 || slotSize < 1 || slotCount > maxRegionSize/slotSize {
		return fmt.Errorf("%d slots of %d bytes are not between 1 and %d bytes", slotCount, slotSize, maxRegionSize)
	}
	return nil
}

// SlotCount returns the number of slots.
func (r *Region) SlotCount() int {
	return r.slotCount
}

// SlotSize returns the size of each slot in bytes.
func (r *Region) SlotSize() int {
	return r.slotSize
}

// Path returns the path under which another process of the same user can open the region, until CloseFile is called.
func (r *Region) Path() string {
	return r.path
}

// CloseFile closes the file descriptor to which Path refers. The creator of the region calls it when the other process
// has opened the region, or never will. The memory stays mapped in both processes. Further calls do nothing.
func (r *Region) CloseFile() error {
	if r.closeFD == nil {
		return nil
	}
	closeFD := r.closeFD
	r.closeFD = nil
	return closeFD()
}

// Slot returns the memory of a slot. Slots are numbered from 1. It returns nil if there is no such slot, or
// no region.
func (r *Region) Slot(number uint32) []byte {
	if r == nil || number < 1 || uint64(number) > uint64(r.slotCount) {
		return nil
	}
	start, end := int(number-1)*r.slotSize, int(number)*r.slotSize
	return r.memory[start:end:end]
}
