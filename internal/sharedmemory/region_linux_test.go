package sharedmemory_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/sharedmemory"
)

// newRegion creates a region and opens it a second time, as another process would.
func newRegion(t *testing.T, slotCount, slotSize int) (creator, opener *sharedmemory.Region) {
	t.Helper()
	creator, err := sharedmemory.Create(slotCount, slotSize)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = creator.CloseFile() })
	opener, err = sharedmemory.Open(creator.Path(), slotCount, creator.SlotSize())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = opener.Close() })
	return creator, opener
}

func TestBothProcessesSeeTheSameSlots(t *testing.T) {
	creator, opener := newRegion(t, 3, 10_000)
	size := creator.SlotSize()
	if creator.SlotCount() != 3 || size%os.Getpagesize() != 0 || size < 10_000 {
		t.Fatalf("%d slots of %d bytes", creator.SlotCount(), size)
	}

	for number := uint32(1); number <= 3; number++ {
		copy(creator.Slot(number), bytes.Repeat([]byte{byte('0' + number)}, size))
	}

	for number := uint32(1); number <= 3; number++ {
		slot := opener.Slot(number)
		if len(slot) != size || cap(slot) != size || bytes.Count(slot, []byte{byte('0' + number)}) != size {
			t.Errorf("slot %d has %d bytes: %.3q…", number, len(slot), slot)
		}
	}
	for _, number := range []uint32{0, 4, 1 << 31} {
		if creator.Slot(number) != nil || opener.Slot(number) != nil || (*sharedmemory.Region)(nil).Slot(number) != nil {
			t.Errorf("there is a slot %d", number)
		}
	}
}

func TestDiscardClearsOneSlot(t *testing.T) {
	creator, opener := newRegion(t, 3, 4096)
	for number := uint32(1); number <= 3; number++ {
		creator.Slot(number)[0] = 'x'
	}

	if err := creator.Discard(2); err != nil {
		t.Fatal(err)
	}

	if opener.Slot(1)[0] != 'x' || opener.Slot(2)[0] != 0 || opener.Slot(3)[0] != 'x' {
		t.Errorf("the slots begin with %q, %q and %q", opener.Slot(1)[0], opener.Slot(2)[0], opener.Slot(3)[0])
	}
}

func TestRegionCannotBeTruncated(t *testing.T) {
	creator, _ := newRegion(t, 1, 4096)

	if err := os.Truncate(creator.Path(), 0); err == nil {
		t.Error("the file was truncated")
	}
}

func TestHiddenRegionStaysShared(t *testing.T) {
	creator, opener := newRegion(t, 3, 4096)
	path := creator.Path()

	if err := creator.CloseFile(); err != nil {
		t.Fatal(err)
	}

	if _, err := sharedmemory.Open(path, 3, creator.SlotSize()); err == nil {
		t.Error("the region could be opened after CloseFile")
	}
	creator.Slot(2)[1] = 'z'
	if opener.Slot(2)[1] != 'z' {
		t.Error("the processes no longer see the same")
	}
}

func TestClosedRegionHasNoSlots(t *testing.T) {
	_, opener := newRegion(t, 3, 4096)

	if err := opener.Close(); err != nil {
		t.Fatal(err)
	}

	if opener.Slot(1) != nil {
		t.Error("there are slots after Close")
	}
	if err := opener.Close(); err != nil {
		t.Errorf("closing a second time: %v", err)
	}
}

func TestOpenRefusesOtherFilesAndSizes(t *testing.T) {
	region, _ := newRegion(t, 2, 4096)
	size := region.SlotSize()
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, make([]byte, 2*size), 0o600); err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		name      string
		path      string
		slotCount int
		slotSize  int
		wantError string
	}{
		{"missing file", file + "x", 2, size, "no such file"},
		{"ordinary file", file, 2, size, "it is not shared memory"},
		{"fewer slots", region.Path(), 1, size, "are not 1 sealed slots"},
		{"more slots", region.Path(), 3, size, "are not 3 sealed slots"},
		{"no slots", region.Path(), 0, size, "0 slots"},
		{"negative size", region.Path(), 2, -1, "-1 bytes"},
		{"too large", region.Path(), 1 << 20, 1 << 30, "1048576 slots of 1073741824 bytes"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if _, err := sharedmemory.Open(c.path, c.slotCount, c.slotSize); err == nil || !strings.Contains(err.Error(), c.wantError) {
				t.Errorf("got %v, want an error that contains %q", err, c.wantError)
			}
		})
	}

	if _, err := sharedmemory.Create(1<<20, 1<<30); err == nil {
		t.Error("a region above the limit was created")
	}
}
