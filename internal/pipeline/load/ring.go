package load

import (
	"errors"
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/penstockio/penstock/internal/sharedmemory"
)

// On its way from a reader through a copier to a writer, a message with rows would be copied about eight times, by gRPC and by the
// kernel. So each copier has a ring: slots of memory that all three processes map. The reader encodes its message straight into a free
// slot, the writers decode it in place, and only a small reference passes through the sockets.
//
// The ring is only a shortcut. Whenever it can't be used, the same message is sent through the sockets: if the system has no shared
// memory, if a plugin may not open it, if a row is larger than a slot, or if no slot becomes free.
//
// Each reference wakes the copier, and then a writer, which is costly if a piece has only a few long rows. So a reader sends the
// references to several pieces together, and a copier passes those that are waiting in one request.
//
// After a request has failed, its process may still use a slot. So the copier never frees that slot, and makes a new ring for its next
// range. Otherwise a late writer could store the rows of another range, or half of each.

const (
	ringSlots    = copierBytes / PieceBytes
	piecesAtOnce = 4

	// A slot begins with two words. The first is 1 while the slot holds a message.
	// The second word of the first slot is the ring's ID.
	slotHeaderBytes = 64
	slotBytes       = PieceBytes + 64<<10 // a multiple of any page size

	// A reader without a free slot looks again at each slotInterval, and gives up after slotPatience. The writer has a whole ring
	// of work meanwhile, so the interval delays nothing.
	slotInterval, slotPatience = 5 * time.Millisecond, 500 * time.Millisecond
)

// RingAddress says how another process opens a ring. The ID tells it from a later ring with the same path.
type RingAddress struct {
	Path string `json:"path"`
	ID   int64  `json:"id"`
}

// sharedPiece is the body of opShared. It refers to a message of opRows in a slot.
type sharedPiece struct {
	Ring  RingAddress `json:"ring"`
	Slot  uint32      `json:"slot"`
	Bytes int         `json:"bytes"`

	// More has the pieces that follow in the same ring.
	More []sharedPiece `json:"more,omitempty"`
}

// ring is a ring as one process sees it. Its zero value has no memory.
type ring struct {
	region  *sharedmemory.Region
	address RingAddress

	isSpoiled atomic.Bool // in a copier: a request that has used it has failed
}

// newRing returns the ring for a copier, which has no memory if the system refuses that.
func newRing() *ring {
	region, err := sharedmemory.Create(ringSlots, slotBytes)
	if err != nil {
		return &ring{}
	}

	r := &ring{region: region, address: RingAddress{Path: region.Path(), ID: newID()}}
	r.word(1, 1).Store(r.address.ID)
	return r
}

// retire keeps further processes from opening a copier's ring. Its memory lasts as long as a piece refers to it.
func (r *ring) retire() {
	if r != nil && r.region != nil {
		_ = r.region.CloseFile() // nothing was written through the file
	}
}

// open maps the ring at an address in the place of the present one, and reports whether it could.
func (r *ring) open(address RingAddress) bool {
	if address == r.address {
		return r.region != nil
	}

	r.close()
	r.address = address
	if r.region, _ = sharedmemory.Open(address.Path, ringSlots, slotBytes); r.region != nil && r.word(1, 1).Load() != address.ID {
		r.close()
	}
	return r.region != nil
}

// close unmaps a ring that was opened.
func (r *ring) close() {
	if r.region != nil {
		_ = r.region.Close() // it fails only for memory that is not mapped
	}
	r.region, r.address = nil, RingAddress{}
}

func (r *ring) word(slot uint32, index int) *atomic.Int64 {
	return (*atomic.Int64)(unsafe.Pointer(&r.region.Slot(slot)[8*index]))
}

// awaitSlot returns a free slot and its empty memory, or 0 and nil. It prefers the first slots, so that a fast writer keeps few in use.
func (r *ring) awaitSlot() (slot uint32, memory []byte) {
	for began := time.Now(); r.region != nil && time.Since(began) < slotPatience; time.Sleep(slotInterval) {
		for slot := uint32(1); slot <= ringSlots; slot++ {
			if r.word(slot, 0).Load() == 0 {
				return slot, r.region.Slot(slot)[slotHeaderBytes:slotHeaderBytes]
			}
		}
	}
	return 0, nil
}

func (r *ring) fill(slot uint32) { r.word(slot, 0).Store(1) }
func (r *ring) free(slot uint32) { r.word(slot, 0).Store(0) }

// message returns the message that a reference names.
func (r *ring) message(p sharedPiece) ([]byte, error) {
	memory := r.region.Slot(p.Slot)
	if p.Ring != r.address || p.Bytes < 0 || p.Bytes > len(memory)-slotHeaderBytes {
		return nil, errors.New("the message of a load refers to memory that its copier does not have")
	}
	return memory[slotHeaderBytes:][:p.Bytes:p.Bytes], nil
}
