package deadletter

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Discard marks dead letters as dealt with, and returns an outcome for each. They stay in their topic.
func (q *Queue) Discard(ctx context.Context, ids []ID, isDryRun bool) ([]Outcome, error) {
	ids = slices.Compact(slices.SortedFunc(slices.Values(ids), ID.compare))
	results := map[ID]Result{}
	err := q.scanIDs(ctx, ids, func(letter Letter, _ *kgo.Record) {
		switch {
		case letter.IsReplayed:
			results[letter.ID] = ReplayedBefore
		case isDryRun:
			results[letter.ID] = WouldDiscard
		default:
			results[letter.ID] = Discarded
			q.discarded.add(letter.ID)
		}
	})
	if err == nil && !isDryRun {
		err = q.discarded.store(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("discarding dead letters: %w", err)
	}

	outcomes := make([]Outcome, len(ids))
	for i, id := range ids {
		outcomes[i] = Outcome{ID: id, Result: cmp.Or(results[id], Failed)}
		if outcomes[i].Result == Failed {
			outcomes[i].Err = ErrNotFound
		}
	}
	return outcomes, nil
}
