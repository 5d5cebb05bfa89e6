package commitlog

import (
	"errors"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/penstockio/penstock/broker/disk"
)

// failingDevice reports a failed write as Linux does: to one fdatasync of each file that was open at that time.
type failingDevice struct {
	*disk.Mem
	failures atomic.Int64
}

type failingFile struct {
	disk.File
	device   *failingDevice
	reported *atomic.Int64 // how many of the device's failures this open file knows
}

func (d *failingDevice) Open(name string) (disk.File, error)   { return d.wrap(d.Mem.Open(name)) }
func (d *failingDevice) Create(name string) (disk.File, error) { return d.wrap(d.Mem.Create(name)) }

func (d *failingDevice) wrap(f disk.File, err error) (disk.File, error) {
	if err != nil {
		return nil, err
	}
	reported := new(atomic.Int64)
	reported.Store(d.failures.Load())
	return failingFile{f, d, reported}, nil
}

func (f failingFile) SyncData() error {
	if n := f.device.failures.Load(); f.reported.Swap(n) != n {
		return disk.ErrIO
	}
	return f.File.SyncData()
}

// TestZeroFillerDoesNotHideAFailedWrite: zeros are written and synced between an append's write and its fdatasync. That
// fdatasync still reports that the write has failed.
func TestZeroFillerDoesNotHideAFailedWrite(t *testing.T) {
	d := &failingDevice{Mem: disk.NewMem()}
	h, err := open(t, d, Checkpoint{})
	if err != nil {
		t.Fatal(err)
	}
	h.options.FillAhead = 1 << 20
	if err := h.start(); err != nil {
		t.Fatal(err)
	}

	h.written = func() {
		d.failures.Add(1)
		h.fillStep()
	}

	if _, err := h.put("lost"); !errors.Is(err, disk.ErrIO) {
		t.Fatalf("an append whose bytes did not reach the disk returned %v", err)
	}
}

// beginWithZeroFill returns a log that writes zeros when the test calls fillStep.
func beginWithZeroFill(t *testing.T, d disk.FS) *harness {
	t.Helper()
	h, err := open(t, d, Checkpoint{})
	if err != nil {
		t.Fatal(err)
	}
	h.options.FillAhead = 1 << 20
	if err := h.start(); err != nil {
		t.Fatal(err)
	}
	return h
}

func TestAppendsGoOnWhenZerosThatFoundNoSpaceAreNoLongerNeeded(t *testing.T) {
	d := disk.NewMem()
	h := beginWithZeroFill(t, d)
	d.SetFault(func(disk.Op, string) error { return disk.ErrNoSpace })
	h.fillStep()
	d.SetFault(nil)
	if !h.IsOutOfSpace() {
		t.Fatal("the full disk was not noticed")
	}

	h.zeroFill.averageSize = largestFilledBatch + 1 // as after a large sync batch that was still pending
	h.fillStep()

	h.must("accepted")
}

// noDescriptors can't open existing files.
type noDescriptors struct{ *disk.Mem }

func (noDescriptors) Open(string) (disk.File, error) { return nil, syscall.EMFILE }

func TestZeroFillerWithoutAFileDescriptorDoesNotFenceTheLog(t *testing.T) {
	h := beginWithZeroFill(t, noDescriptors{disk.NewMem()})

	h.fillStep()

	h.must("accepted")
}
