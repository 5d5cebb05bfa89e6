package host

import (
	"errors"
	"testing"

	"github.com/penstockio/penstock/internal/sharedmemory"
)

// SlotCount is the number of slots that a sink shares with its plugin.
const SlotCount = slotCount

// DisableSharedMemory makes sinks that are opened during the test send all rows through the socket.
func DisableSharedMemory(t *testing.T) {
	createSharedMemory = func(int, int) (*sharedmemory.Region, error) { return nil, errors.ErrUnsupported }
	t.Cleanup(func() { createSharedMemory = sharedmemory.Create })
}

// FreeSlots returns how many slots of shared memory are free.
func (s *Sink) FreeSlots() int {
	s.slots.mu.Lock()
	defer s.slots.mu.Unlock()
	return len(s.slots.free)
}

// IsShared reports whether the batch is filled in shared memory.
func (b *SinkBatch) IsShared() bool {
	return b.slot != 0
}

// DroppedOutput returns how many bytes of the plugin's output were dropped since the log last reported it.
func (p *Process) DroppedOutput() int {
	p.output.mu.Lock()
	defer p.output.mu.Unlock()
	return p.output.droppedBytes
}

// LowerMemoryLimits lets a task's schemas and source partitions take only so many bytes, so that a test
// reaches the limit soon.
func LowerMemoryLimits(t *testing.T, bytes int) {
	announced, partitions := maxAnnouncedMemory, maxPartitionMemory
	maxAnnouncedMemory, maxPartitionMemory = bytes, bytes
	t.Cleanup(func() { maxAnnouncedMemory, maxPartitionMemory = announced, partitions })
}
