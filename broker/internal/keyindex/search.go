package keyindex

import (
	"context"
	"errors"
	"math"
	"slices"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/records"
)

// Query selects records of a queue.
type Query struct {
	Queue queue.ID
	Term  Term

	Before           int64 // an offset
	MinTime, MaxTime int64 // Unix ms, both inclusive
}

// All returns the query for all records with a term.
func All(q queue.ID, t Term) Query {
	return Query{Queue: q, Term: t, Before: math.MaxInt64, MinTime: math.MinInt64, MaxTime: math.MaxInt64}
}

// Search calls f for the indexed records that match, from the highest offset down, until f returns false. It leaves out
// those of transactions that are not committed. A record is valid only during the call.
func (x *Index) Search(ctx context.Context, q Query, f func(offset int64, r *batch.Raw) bool) error {
	bounds, err := x.store.Bounds(q.Queue)
	if err != nil {
		return nil //nolint:nilerr // a queue that does not exist has no records
	}
	it, err := x.chunks(q.Queue, bounds.LogStart)
	if err != nil {
		return err
	}

	hash := q.Term.hash()
	var h blockHeader
	for ok := it.Last(); ok; ok = it.SeekLT(chunkKey(q.Queue, h.end, 0)) {
		if h, err = decodeChunk(it.Value(), nil); err != nil || ctx.Err() != nil {
			break
		}
		isOutside := h.first >= q.Before || h.maxTime < q.MinTime || h.minTime > q.MaxTime
		if isOutside {
			continue
		}
		if !it.SeekGE(chunkKey(q.Queue, h.end, hash)) {
			break // Close says why
		}

		var offsets []int64
		_, err = decodeChunk(it.Value(), func(p posting) {
			if p.hash == hash && p.offset < q.Before && p.offset >= bounds.LogStart {
				offsets = append(offsets, p.offset)
			}
		})
		wantsMore := err == nil
		for wantsMore && len(offsets) > 0 {
			offsets, wantsMore, err = x.readLastBatch(ctx, q, offsets, f)
		}
		if !wantsMore {
			break
		}
	}
	return errors.Join(err, it.Close(), ctx.Err())
}

// readLastBatch passes f the matching records in the batch that has the last of some sorted offsets. It returns the offsets
// before that batch.
func (x *Index) readLastBatch(
	ctx context.Context, q Query, offsets []int64, f func(int64, *batch.Raw) bool,
) (earlier []int64, wantsMore bool, err error) {
	last := offsets[len(offsets)-1]
	base, wantsMore := last, true
	err = records.WithBatch(ctx, x.store, q.Queue, last, func(b batch.Batch) error {
		base = min(b.BaseOffset(), last)

		var matches []batch.Raw
		err := b.EachRaw(records.MaxDecompressed, func(r batch.Raw) error {
			_, isCandidate := slices.BinarySearch(offsets, b.BaseOffset()+int64(r.Delta))
			if isCandidate && r.Time >= q.MinTime && r.Time <= q.MaxTime && q.Term.isIn(&r) {
				matches = append(matches, r)
			}
			return nil
		})
		for i := len(matches) - 1; i >= 0 && wantsMore; i-- {
			wantsMore = f(b.BaseOffset()+int64(matches[i].Delta), &matches[i])
		}
		return err
	})

	end, _ := slices.BinarySearch(offsets, base)
	return offsets[:end], wantsMore && err == nil, err
}
