package serve

import (
	"log/slog"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/plugin/connectpb"
	"github.com/penstockio/penstock/internal/sharedmemory"
)

// openSharedRows returns shared rows, and the worker's side of their memory.
func openSharedRows(t *testing.T, slotCount int) (*sharedRows, *sharedmemory.Region) {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.SkipNow()
	}
	worker, err := sharedmemory.Create(slotCount, 4096)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = worker.CloseFile() })

	s := &sharedRows{}
	s.open(&connectpb.Shared{
		Path:      worker.Path(),
		Slots:     uint32(slotCount),
		SlotBytes: uint32(worker.SlotSize()),
	}, slog.New(slog.DiscardHandler))
	return s, worker
}

// rowsOf returns the rows of a batch of three bytes.
func rowsOf(t *testing.T, s *sharedRows, slot uint32) (rows []byte, isShared bool) {
	t.Helper()
	rows, isShared, err := s.of(&connectpb.Frame{Slot: slot, SlotLength: 3})
	if err != nil || len(rows) != 3 {
		t.Fatalf("the rows of slot %d are %q, %v", slot, rows, err)
	}
	return rows, isShared
}

func TestRowsComeInMessagesWithoutSharedMemory(t *testing.T) {
	s := &sharedRows{}
	s.open(nil, slog.Default())
	s.open(&connectpb.Shared{Path: "/nowhere", Slots: 2, SlotBytes: 4096}, slog.New(slog.DiscardHandler))
	defer s.close()

	rows, isShared, err := s.of(&connectpb.Frame{Rows: []byte("abc")})

	if string(rows) != "abc" || isShared || err != nil {
		t.Errorf("got %q, shared %v, %v", rows, isShared, err)
	}
	if s.hasManyReleased() || s.takeReleased() != nil {
		t.Error("there are slots to be returned")
	}
}

func TestAllSlotsAreReleasedAtFirst(t *testing.T) {
	s, _ := openSharedRows(t, 4)
	defer s.close()

	if !s.hasManyReleased() {
		t.Error("the worker has no slots yet")
	}
	if released := s.takeReleased(); !slices.Equal(released, []uint32{1, 2, 3, 4}) {
		t.Errorf("released: %v", released)
	}
}

func TestBatchInAMissingSlotBreaksTheProtocol(t *testing.T) {
	s, worker := openSharedRows(t, 4)
	defer s.close()

	for _, f := range []*connectpb.Frame{
		{Slot: 5, SlotLength: 1},
		{Slot: 1, SlotLength: uint32(worker.SlotSize()) + 1},
	} {
		if _, _, err := s.of(f); err == nil || !strings.Contains(err.Error(), "the worker broke the protocol") {
			t.Errorf("%d bytes in slot %d: %v", f.SlotLength, f.Slot, err)
		}
	}
	if _, _, err := (&sharedRows{}).of(&connectpb.Frame{Slot: 1, SlotLength: 1}); err == nil {
		t.Error("a slot was found without shared memory")
	}
}

func TestRetainedRowsStayValid(t *testing.T) {
	s, worker := openSharedRows(t, 4)
	s.takeReleased()

	// The task keeps rows that are in slot 2: the worker never gets the slot back.
	copy(worker.Slot(2), "abc")
	first, isShared := rowsOf(t, s, 2)
	s.release(2, true)
	if released := s.takeReleased(); !isShared || released != nil {
		t.Errorf("shared %v, released %v", isShared, released)
	}

	// From then on the task gets copies, and slots return.
	copy(worker.Slot(3), "xyz")
	second, isShared := rowsOf(t, s, 3)
	s.release(3, true)
	if released := s.takeReleased(); isShared || !slices.Equal(released, []uint32{3}) {
		t.Errorf("shared %v, released %v", isShared, released)
	}

	copy(worker.Slot(3), "!!!")
	s.close()
	if string(first) != "abc" || string(second) != "xyz" {
		t.Errorf("the kept rows are %q and %q", first, second)
	}
}
