package host

import (
	"log/slog"
	"runtime"
	"strings"
	"testing"
)

// newSlots returns slots of which the plugin has released the given ones.
func newSlots(t *testing.T, released ...uint32) *sharedSlots {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.SkipNow()
	}
	s := &sharedSlots{}
	offer := s.create(slog.Default())
	if offer == nil || offer.Slots != slotCount || offer.SlotBytes < slotSize {
		t.Fatalf("the offer is %v", offer)
	}
	t.Cleanup(s.closeFile)
	if err := s.release(released); err != nil {
		t.Fatal(err)
	}
	return s
}

func TestNoSlotIsUsedBeforeThePluginReleasesIt(t *testing.T) {
	for name, s := range map[string]*sharedSlots{
		"without shared memory": {},
		"with shared memory":    newSlots(t),
	} {
		s.discardUnused()
		if slot, _ := s.take(); slot != 0 {
			t.Errorf("%s: took slot %d", name, slot)
		}
	}
}

func TestLastReleasedSlotIsUsedFirst(t *testing.T) {
	s := newSlots(t, 1, 2, slotCount)

	slot, memory := s.take()

	if slot != slotCount || len(memory) != 0 || cap(memory) < slotSize || cap(memory) != len(s.memory(slot)) {
		t.Errorf("took slot %d with %d of %d bytes", slot, len(memory), cap(memory))
	}
}

func TestPluginCanOnlyReleaseItsOwnSlots(t *testing.T) {
	s := newSlots(t, 1, 2)
	filling, _ := s.take()

	for name, slot := range map[string]uint32{
		"zero":        0,
		"free":        1,
		"being used":  filling,
		"beyond last": slotCount + 1,
		"huge":        1 << 31,
	} {
		if err := s.release([]uint32{slot}); err == nil || !strings.Contains(err.Error(), "was not its own") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestMemoryOfIdleSlotsIsDiscarded(t *testing.T) {
	s := newSlots(t, 1)
	slot, _ := s.take()
	s.memory(slot)[5] = 'x'
	s.setSent(slot)

	// The plugin still reads the slot.
	s.discardUnused()
	s.discardUnused()
	if s.memory(slot)[5] != 'x' {
		t.Fatal("a slot of the plugin was discarded")
	}

	if err := s.release([]uint32{slot}); err != nil {
		t.Fatal(err)
	}
	s.discardUnused()
	if s.memory(slot)[5] != 0 {
		t.Error("an idle slot still has its memory")
	}
}
