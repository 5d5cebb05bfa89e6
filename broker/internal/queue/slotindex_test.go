package queue

import (
	"math/rand/v2"
	"testing"
)

func TestSlotIndexAgreesWithAMapAndFreesItsPages(t *testing.T) {
	index, want := slotIndex{pages: map[ID]*slotPage{}}, map[ID]uint32{}

	for slot := range uint32(10_000) {
		q := rand.N[ID](5 * slotsPerPage)
		got, ok := index.get(q)
		if wanted, exists := want[q]; ok != exists || got != wanted || index.count != len(want) {
			t.Fatalf("queue %d has slot %d, %v of %d; want %d, %v of %d", q, got, ok, index.count, wanted, exists, len(want))
		}

		if ok {
			index.remove(q)
			delete(want, q)
		} else {
			index.add(q, slot)
			want[q] = slot
		}
	}

	for q := range want {
		index.remove(q)
	}
	if len(index.pages) > 0 {
		t.Errorf("%d pages are left", len(index.pages))
	}
}
