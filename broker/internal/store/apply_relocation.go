package store

import (
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/store/relocation"
)

// applyRelocation makes the index name the batches of a relocation instead of those that it replaces. The same commit
// notes up to where the cold log is applied. What was deleted since the relocation was written stays deleted.
func (a *applier) applyRelocation(r *relocation.Relocation) error {
	if a.frames > 0 || a.batch != nil { // so that removeEntries sees all entries
		if err := a.commit(); err != nil {
			return err
		}
	}

	for _, x := range relocation.Union(r.Replaced) {
		if c := a.change(x.Queue); c != nil {
			if err := a.removeEntries(x.Queue, c, x.First, x.Last+1); err != nil {
				return err
			}
		}
	}
	for i := range r.Batches {
		b := &r.Batches[i]
		c := a.change(b.Queue)
		if c == nil || b.Entry.Last < c.state.LogStart {
			continue
		}
		c.isModified = true
		if err := a.addEntry(b.Queue, c, &b.Entry); err != nil {
			return err
		}
	}

	for _, x := range r.CompactedTo {
		if c := a.change(x.Queue); c != nil && x.Offset > c.state.CompactedTo {
			c.state.CompactedTo = x.Offset
			c.isModified = true
		}
	}
	for _, x := range r.DroppedMarkers {
		if err := a.indexBatch().Delete(index.AbortedKey(uint32(x.Queue), x.Offset)); err != nil {
			return err
		}
	}
	a.checkpoint.Cold = r.End
	return a.commit()
}
