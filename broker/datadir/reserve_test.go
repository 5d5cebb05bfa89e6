package datadir

import (
	"fmt"
	"testing"

	"github.com/penstockio/penstock/broker/disk"
)

// TestReserveLeavesRoomForTheLog: the reserve is made as far as there is room beside the log's next segment. A quarter
// of it is made if there is room for that at all, and the rest later.
func TestReserveLeavesRoomForTheLog(t *testing.T) {
	const full, logRoom = 4 << 20, 1 << 20
	for _, c := range []struct{ free, want int64 }{
		{100 << 20, full},
		{full + logRoom, full},
		{3 << 20, 2 << 20},
		{logRoom + logRoom/2, full / 4},
		{full / 4, full / 4},
		{full/4 - 1, 0},
		{0, 0},
	} {
		t.Run(fmt.Sprint(c.free, " bytes free"), func(t *testing.T) {
			d := diskWithFree(t, c.free)
			r, err := openReserve(d, "/data", full, logRoom)
			if err != nil {
				t.Fatal(err)
			}

			if err := r.Refill(); err != nil || r.Size() != c.want {
				t.Errorf("%d bytes are kept, want %d: %v", r.Size(), c.want, err)
			}
			if reopened, err := openReserve(d, "/data", full, logRoom); err != nil || reopened.Size() != c.want {
				t.Errorf("after a restart %d bytes are kept, want %d: %v", reopened.Size(), c.want, err)
			}

			hadSome := r.release()
			if hadSome != (c.want > 0) || r.IsInUse() != hadSome {
				t.Errorf("releasing found something: %v; in use: %v", hadSome, r.IsInUse())
			}
			if r.release() {
				t.Error("the reserve was released twice")
			}
			if names, _ := d.List("/data"); len(names) > 0 {
				t.Errorf("%v is left", names)
			}

			d.SetSize(100 << 20)
			if err := r.Refill(); err != nil || !r.IsFull() || r.IsInUse() {
				t.Errorf("with more room %d bytes are kept, in use %v: %v", r.Size(), r.IsInUse(), err)
			}
		})
	}
}

// diskWithFree returns a disk with so many free bytes.
func diskWithFree(t *testing.T, free int64) *disk.Mem {
	t.Helper()
	d := disk.NewMem()
	d.SetSize(free)
	if free > 0 {
		return d
	}

	f, err := d.Create("/other") // a size of 0 would mean no limit
	if err != nil {
		t.Fatal(err)
	}
	d.SetSize(1)
	if _, err := f.WriteAt([]byte("x"), 0); err != nil {
		t.Fatal(err)
	}
	return d
}
