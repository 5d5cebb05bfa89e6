package sink

import (
	"context"
	"fmt"
	"maps"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// A plugin can ask to get the records of partitions from other offsets.

// maxPendingSeekBytes limits the offsets that wait. They wait for long while the plugin takes no records.
const maxPendingSeekBytes = 64 << 20

// pendingSeeks passes these offsets from eventLoop to fetchLoop.
type pendingSeeks struct {
	mu        sync.Mutex
	offsets   connectapi.Offsets
	bytes     int                // estimates the memory of offsets
	interrupt context.CancelFunc // of the poll that is under way, if any
}

// add notes offsets, and interrupts a poll that waits for records.
func (s *pendingSeeks) add(offsets connectapi.Offsets) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.offsets == nil {
		s.offsets = connectapi.Offsets{}
	}
	for tp, offset := range offsets {
		if _, isKnown := s.offsets[tp]; !isKnown {
			s.bytes += len(tp.Topic) + 100 // for its place in the map
		}
		s.offsets[tp] = offset
	}
	if s.bytes > maxPendingSeekBytes {
		return fmt.Errorf("the plugin asked for other offsets in %d partitions, which take more than %d MiB: "+
			"it may only ask for those that it was assigned", len(s.offsets), maxPendingSeekBytes>>20)
	}

	if s.interrupt != nil {
		s.interrupt()
	}
	return nil
}

// take returns the offsets that were added since the last call. Later calls of add call interrupt.
func (s *pendingSeeks) take(interrupt context.CancelFunc) connectapi.Offsets {
	s.mu.Lock()
	defer s.mu.Unlock()

	offsets := s.offsets
	s.offsets, s.bytes, s.interrupt = nil, 0, interrupt
	return offsets
}

// seek reads on from where the plugin wants to, in the partitions that the task still has.
func (t *Task) seek(ctx context.Context, offsets connectapi.Offsets) error {
	offsets = t.partitions.onlyAssigned(offsets)
	if len(offsets) == 0 {
		return nil
	}
	t.dropHeld(func(tp connectapi.TopicPartition) bool { _, isMoved := offsets[tp]; return isMoved })
	t.startReading(offsets)

	// The plugin waits for the very offsets that it has asked for, even if its records begin later.
	available := maps.Clone(offsets)
	if err := t.skipRemovedRecords(ctx, available, nil); err != nil {
		return err
	}

	next := map[string]map[int32]kgo.EpochOffset{}
	for tp, offset := range available {
		if next[tp.Topic] == nil {
			next[tp.Topic] = map[int32]kgo.EpochOffset{}
		}
		next[tp.Topic][tp.Partition] = kgo.EpochOffset{Epoch: -1, Offset: offset}
	}
	t.client.SetOffsets(next)

	start, err := t.assign(ctx, offsets)
	if err != nil {
		return t.unlessStreamEnded(err)
	}
	t.startReading(start)
	return nil
}
