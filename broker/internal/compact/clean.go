package compact

import (
	"math"

	"github.com/penstockio/penstock/broker/batch"
)

// maxDecompressed is the largest size to which a batch may be decompressed. A larger batch is left alone.
const maxDecompressed = 128 << 20

// A producer can choose data that its own compressor makes a hundred times smaller than ours does. Such a batch is left
// alone, since it would fill the disk, or fit into no frame.
const (
	maxGrowth    = 4
	harmlessSize = 2 << 20
)

// minMarkerRetention is the shortest time in ms that a transaction marker stays. A reader that has begun may
// still hold records of its transaction.
const minMarkerRetention = 60_000

// Learn notes the keys of a batch, which must not belong to an aborted transaction. It returns false if they don't all
// fit. Those that it has noted by then do no harm: they only remove older records, and the batch itself stays.
func (k *Keys) Learn(b batch.Batch) bool {
	if b.Control() {
		return true
	}

	fits := true
	err := b.EachRaw(maxDecompressed, func(r batch.Raw) error {
		if r.Key != nil && fits {
			fits = k.put(r.Key, b.BaseOffset()+int64(r.Delta))
		}
		return nil
	})
	return fits || err != nil // a batch that can't be read is not compacted either
}

// Pass cleans batches after their keys were learned. It takes them in the order of their offsets.
type Pass struct {
	Keys              *Keys
	Now               int64 // Unix ms
	DeleteRetentionMs int64 // delete.retention.ms: how long tombstones and markers stay after they were first met
	CompactedTo       int64 // earlier passes have cleaned the batches below this offset

	// LeftAlone is the last offset of the first batch that may hold superseded records and stays as it is. The
	// tombstones that this pass meets first behind it get no horizon (I3). It is nil if there is no such batch.
	LeftAlone *int64

	// Horizon is the earliest time at which one of the tombstones and markers that have stayed may be removed, 0 if
	// there is none.
	Horizon int64
}

// Outcome is what becomes of a batch.
type Outcome uint8

// The outcomes of Pass.Clean.
const (
	Same    Outcome = iota // it stays as it is
	Changed                // it is replaced by the returned batch
	Empty                  // no record is left; the returned batch is nil
)

// Clean removes what is superseded from a batch. isAborted says that its transaction was aborted.
func (p *Pass) Clean(b batch.Batch, isAborted bool) (Outcome, batch.Batch, error) {
	if b.Control() {
		return p.cleanMarker(b)
	}
	if isAborted {
		return Empty, nil, nil
	}

	horizon, hasHorizon := b.Horizon() // set when a compaction first met tombstones in the batch
	areTombstonesOver := hasHorizon && p.Now >= horizon

	var kept []batch.Raw
	count, keepsTombstones := 0, false
	err := b.EachRaw(maxDecompressed, func(r batch.Raw) error {
		count++
		if p.keeps(b, r, areTombstonesOver) {
			kept = append(kept, r)
			keepsTombstones = keepsTombstones || isTombstone(r)
		}
		return nil
	})
	if err != nil { // a batch that can't be read stays
		p.noteLeftAlone(b)
		return Same, nil, nil
	}
	if len(kept) == 0 {
		return Empty, nil, nil
	}

	newHorizon := int64(0) // 0: the batch needs none, or has one already
	if keepsTombstones && !hasHorizon && p.hasRemovedAllBefore(b) {
		newHorizon = p.horizonAfter(p.DeleteRetentionMs)
		horizon, hasHorizon = newHorizon, true
	}

	outcome, cleaned := Same, batch.Batch(nil)
	if len(kept) < count || newHorizon != 0 {
		if outcome, cleaned, err = rewrite(b, kept, newHorizon); outcome == Same {
			if len(kept) < count {
				p.noteLeftAlone(b)
			}
			return Same, nil, nil // the batch has not got its horizon, so there is nothing to come back for
		}
	}
	if keepsTombstones && hasHorizon {
		p.noteHorizon(horizon)
	}
	return outcome, cleaned, err
}

func (p *Pass) noteLeftAlone(b batch.Batch) {
	if p.LeftAlone == nil {
		p.LeftAlone = new(b.LastOffset())
	}
}

// hasRemovedAllBefore reports whether no record is left that the tombstones of a batch supersede. Only the pass that
// has learned their keys can tell.
func (p *Pass) hasRemovedAllBefore(b batch.Batch) bool {
	return p.LeftAlone == nil && b.LastOffset() >= p.CompactedTo
}

// cleanMarker keeps a transaction marker until its time is over.
func (p *Pass) cleanMarker(b batch.Batch) (Outcome, batch.Batch, error) {
	horizon, hasHorizon := b.Horizon()
	if hasHorizon && p.Now >= horizon {
		return Empty, nil, nil
	}
	if hasHorizon {
		p.noteHorizon(horizon)
		return Same, nil, nil
	}

	var records []batch.Raw
	err := b.EachRaw(maxDecompressed, func(r batch.Raw) error {
		records = append(records, r)
		return nil
	})
	if err != nil || len(records) == 0 {
		return Same, nil, nil
	}
	horizon = p.horizonAfter(max(p.DeleteRetentionMs, minMarkerRetention))
	p.noteHorizon(horizon)
	return rewrite(b, records, horizon)
}

// keeps reports whether a record of data stays. One without a key can't be superseded.
func (p *Pass) keeps(b batch.Batch, r batch.Raw, areTombstonesOver bool) bool {
	if r.Key == nil {
		return true
	}
	if last, ok := p.Keys.last(r.Key); ok && last > b.BaseOffset()+int64(r.Delta) {
		return false
	}
	return r.Value != nil || !areTombstonesOver
}

func isTombstone(r batch.Raw) bool { return r.Key != nil && r.Value == nil }

// horizonAfter returns the time that is so many ms away, without an overflow.
func (p *Pass) horizonAfter(ms int64) int64 {
	horizon := max(p.Now+ms, 1)
	if horizon < p.Now {
		return math.MaxInt64
	}
	return horizon
}

func (p *Pass) noteHorizon(horizon int64) {
	if p.Horizon == 0 || horizon < p.Horizon {
		p.Horizon = horizon
	}
}

// rewrite returns a batch with the given records of b. horizon is the time at which its tombstones or its
// marker may go, 0 if it needs none or has one already.
func rewrite(b batch.Batch, records []batch.Raw, horizon int64) (Outcome, batch.Batch, error) {
	w := b.Rewrite(horizon)
	for _, r := range records {
		w.Keep(r)
	}
	out, err := w.Batch()
	if len(out) > max(maxGrowth*len(b), harmlessSize) {
		return Same, nil, nil
	}
	return Changed, out, err
}
