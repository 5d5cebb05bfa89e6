package sink

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// WriteGroup implements [load.GroupWriter]. The session encodes each range as usual, but a rangeCollector takes the place of
// the target's writer. The collected rows of all ranges then go to the target in one call.
func (s *rangeSession) WriteGroup(ctx context.Context, ranges []load.WholeRange) ([]load.GroupResult, error) {
	results := make([]load.GroupResult, len(ranges))
	if !s.calls.canGroup() {
		return results, nil
	}

	names := make([]replica.Name, len(ranges))
	for i, r := range ranges {
		names[i] = r.Table.Name
	}
	s.catalog.prefetch(ctx, names)
	defer s.catalog.forgetPrefetched()

	// The inspection has failed. No range gets a receipt, so the copier writes each in the usual way and meets the error there.
	if len(s.catalog.prefetched) == 0 {
		return results, nil
	}

	var group []*replica.Call
	collected := make([]rangeCollector, len(ranges))
	for i, r := range ranges {
		if err := s.collect(ctx, r, &collected[i]); err == nil && collected[i].receipt.LacksOriginals {
			results[i].Receipt = &collected[i].receipt
		} else if err == nil {
			group = append(group, &collected[i].Call)
		} else if failure, isFailure := errors.AsType[*load.Failure](err); isFailure {
			results[i].IsBehind = failure.Kind == load.TargetBehind
		}
	}
	for calls := range slices.Chunk(group, replica.MaxGroupTables) {
		if err := s.calls.runGroup(ctx, calls); err != nil {
			return nil, err
		}
	}

	for i := range collected {
		if c := &collected[i]; c.IsDone && c.Err == nil {
			results[i].Receipt = &c.receipt
		}
	}
	return results, nil
}

func (s *rangeSession) collect(ctx context.Context, r load.WholeRange, into *rangeCollector) error {
	defer s.Discard()
	err := s.open(ctx, r.Table, func(_ context.Context, l *replica.Load) (replica.RangeWriter, error) {
		into.Call = replica.Call{Kind: replica.CallRange, Step: &replica.Step{Table: l.Table}, Load: l, Range: r.Number}
		return into, nil
	})

	for i := 0; i < len(r.Pieces) && err == nil; i++ {
		err = s.Add(ctx, r.Number, r.Pieces[i])
	}
	if err == nil {
		_, err = s.EndRange(ctx, load.RangeEnd{Number: r.Number})
	}
	if err == nil {
		into.receipt, err = s.Commit(ctx)
	}
	return err
}

// rangeCollector is a [replica.RangeWriter] that keeps the rows of one range in a call.
type rangeCollector struct {
	replica.Call
	receipt streamformat.Receipt
}

func (c *rangeCollector) Add(_ context.Context, _ int64, b *replica.Batch) error {
	kept := *b
	kept.Rows = make([][]byte, len(b.Rows))
	for i, row := range b.Rows {
		kept.Rows[i] = bytes.Clone(row)
	}
	c.Batches = append(c.Batches, &kept)
	return nil
}

func (*rangeCollector) EndRange(context.Context, int64) (bool, error) { return false, nil }
func (*rangeCollector) Commit(context.Context) ([]byte, error)        { return nil, nil }
func (*rangeCollector) Close()                                        {}
