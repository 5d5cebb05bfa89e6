package kafka

import "sync"

const (
	// fetchMemory is how many bytes the responses to all Fetches may hold together.
	fetchMemory = 128 << 20

	// minFetchMemory is how many bytes each of them may hold even if there is no memory left.
	minFetchMemory = 64 << 10

	// fetchFraction is the part of the free memory that one response may take: an eighth.
	fetchFraction = 8
)

// fetchBudget limits the memory of the responses to all Fetches together. A Fetch never waits for memory. It gets a
// fraction of what is free, so that clients which read large responses slowly can't take everything. It always gets at
// least the minimum.
//
// So all responses together hold at most the size of the budget plus a minimum for each Fetch. They can hold more if
// single batches are larger, because the first batch of a response is always returned whole. See
// largebatches.go for those.
type fetchBudget struct {
	size    int
	minimum int

	mu   sync.Mutex
	used int
}

// reserve reserves memory for a response that would like to have a number of bytes, and returns how many it gets.
func (b *fetchBudget) reserve(wanted int) int {
	b.mu.Lock()
	defer b.mu.Unlock()

	reserved := min(wanted, max((b.size-b.used)/fetchFraction, b.minimum))
	b.used += reserved
	return reserved
}

// adjust corrects a reservation to what the response really holds.
func (b *fetchBudget) adjust(reserved, held int) {
	b.mu.Lock()
	b.used += held - reserved
	b.mu.Unlock()
}

// release releases what a response held.
func (b *fetchBudget) release(held int) { b.adjust(held, 0) }

// inUse returns how many bytes all responses hold.
func (b *fetchBudget) inUse() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.used
}
