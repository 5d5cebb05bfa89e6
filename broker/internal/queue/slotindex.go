package queue

// slotsPerPage is small enough that a page costs little even if only one of its queues is left.
const slotsPerPage = 128

// slotIndex says where the state of each queue is.
//
// With many queues, each lookup in a plain map would miss the processor's cache several times. The queues of a topic have
// successive ids, so the map of pages is small enough to stay there.
type slotIndex struct {
	pages map[ID]*slotPage // by the id divided by slotsPerPage
	count int
}

// slotPage holds numbers that are one more than the slots, so that 0 stands for none.
type slotPage [slotsPerPage]uint32

func (x *slotIndex) get(q ID) (slot uint32, ok bool) {
	page := x.pages[q/slotsPerPage]
	if page == nil || page[q%slotsPerPage] == 0 {
		return 0, false
	}
	return page[q%slotsPerPage] - 1, true
}

// add notes the slot of a queue that has none.
func (x *slotIndex) add(q ID, slot uint32) {
	page := x.pages[q/slotsPerPage]
	if page == nil {
		page = new(slotPage)
		x.pages[q/slotsPerPage] = page
	}
	page[q%slotsPerPage] = slot + 1
	x.count++
}

// remove forgets the slot of a queue that has one.
func (x *slotIndex) remove(q ID) {
	page := x.pages[q/slotsPerPage]
	page[q%slotsPerPage] = 0
	if *page == (slotPage{}) {
		delete(x.pages, q/slotsPerPage)
	}
	x.count--
}
