// Package aborted finds the batches of aborted transactions among those that the store has read, as a consumer does.
package aborted

import (
	"cmp"
	"slices"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/store"
)

// Filter goes through the batches of one store.Part.
type Filter struct {
	ahead []store.AbortedTransaction // that have not begun yet, in order
	open  map[int64]bool             // by producer id
}

// NewFilter returns the filter for a part's list of aborted transactions, which it sorts.
func NewFilter(aborted []store.AbortedTransaction) Filter {
	slices.SortFunc(aborted, func(a, b store.AbortedTransaction) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	return Filter{ahead: aborted}
}

// Hides reports whether the next batch is a transaction marker, or belongs to an aborted transaction.
func (f *Filter) Hides(b batch.Batch) bool {
	for len(f.ahead) > 0 && f.ahead[0].FirstOffset <= b.LastOffset() {
		if f.open == nil {
			f.open = map[int64]bool{}
		}
		f.open[f.ahead[0].ProducerID] = true
		f.ahead = f.ahead[1:]
	}
	if b.Control() {
		delete(f.open, b.ProducerID())
		return true
	}
	return b.Transactional() && f.open[b.ProducerID()]
}
