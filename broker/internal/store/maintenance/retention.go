package maintenance

import (
	"context"
	"errors"
	"fmt"

	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store/batches"
)

// LogStartMove deletes the records of a queue below an offset.
type LogStartMove struct {
	Queue    queue.ID
	LogStart int64
	Limit    RetentionLimit // that was exceeded
}

// RetentionLimit is a limit of a queue's policy.
type RetentionLimit int

// The limits.
const (
	RetentionTime RetentionLimit = iota + 1
	RetentionBytes
)

const (
	// maxMovesAtOnce bounds how many log starts are moved with one append.
	maxMovesAtOnce = 256
	// MaxBatchesAtOnce bounds how many batches of a queue are deleted with one record: everything else waits while it
	// is applied.
	MaxBatchesAtOnce = 4096
	// queuesPerIterator is how many queues are looked at with one iterator of the index.
	queuesPerIterator = 1024
)

// retention moves the log starts of queues past what their policies keep no longer: whole batches, oldest first. Each
// decision is in the log, so that it is made only once.
type retention struct{ *common }

func (r *retention) run(ctx context.Context) error {
	now := r.clock.now()
	var moves []LogStartMove
	var errs []error // of single queues, which must not keep the others from giving space back
	it := r.Batches.Iterator()
	defer it.CloseQuietly()
	for i, q := range r.Queues.Select(mayExpire) {
		if err := ctx.Err(); err != nil {
			return err
		}
		if i%queuesPerIterator == 0 {
			it.CloseQuietly()
		}

		for hasMore := true; hasMore; {
			move, more, err := r.findExpired(&it, q, now)
			if err != nil {
				it.CloseQuietly()
				errs = append(errs, fmt.Errorf("looking for what queue %d keeps no longer: %w", q, err))
				break
			}
			hasMore = more
			if move.LogStart > 0 {
				moves = append(moves, move)
			}
			if len(moves) >= maxMovesAtOnce || hasMore {
				it.CloseQuietly()
				if err := r.apply(moves); err != nil {
					return err
				}
				moves = moves[:0]
			}
		}
	}
	return errors.Join(append(errs, r.apply(moves))...)
}

// mayExpire reports whether a queue has records, and a limit that they can exceed.
func mayExpire(_ queue.ID, s *queue.State, p *queue.Policy) bool {
	exceedsSize := p.RetentionBytes >= 0 && s.Bytes > p.RetentionBytes
	return p.Delete && s.LogStart < s.HighWatermark && (p.RetentionMs >= 0 || exceedsSize)
}

func (r *retention) apply(moves []LogStartMove) error {
	if len(moves) == 0 {
		return nil
	}
	if err := r.Live.MoveLogStarts(moves); err != nil {
		return err
	}
	r.metrics.retentionMoves.Add(float64(len(moves)))
	return nil
}

// findExpired returns how far a queue's log start has to move, LogStart 0 for not at all. hasMore is true if it has to
// move further after that.
func (r *retention) findExpired(it *batches.Iterator, q queue.ID, now int64) (move LogStartMove, hasMore bool, err error) {
	state, policy, ok := r.Queues.Get(q)
	if !ok || state.IsDropping() || !policy.Delete || state.LogStart >= state.HighWatermark {
		return move, false, nil
	}
	hasTimeLimit := policy.RetentionMs >= 0 && now-policy.RetentionMs >= 0
	exceedsSize := policy.RetentionBytes >= 0 && state.Bytes > policy.RetentionBytes
	if !hasTimeLimit && !exceedsSize {
		return move, false, nil
	}
	_, lastStable, ok := r.Queues.GetWithLastStable(q)
	if !ok {
		return move, false, nil // dropped meanwhile
	}

	heldFrom, err := r.Live.HeldFrom(q)
	if err != nil {
		return move, false, err
	}

	if exceedsSize {
		it.CloseQuietly() // an older view of the index may not fit the queue's size
	}
	bytesLeft := state.Bytes
	count := 0
	ok, err = it.Seek(q, state.LogStart)
	for ; ok && err == nil && it.Entry.Last < lastStable; ok, err = it.Next() { // open transactions don't expire
		limit, err := r.exceededLimit(q, &it.Entry, policy, bytesLeft, now)
		if err != nil {
			return move, false, err
		}
		if isHeld := limit == RetentionTime && it.Entry.Last >= heldFrom; limit == 0 || isHeld {
			break
		}
		if count == MaxBatchesAtOnce {
			hasMore = true
			break
		}

		count++
		bytesLeft -= int64(it.Entry.Size)
		move = LogStartMove{Queue: q, LogStart: it.Entry.Last + 1, Limit: limit}
	}
	return move, hasMore, err
}

// exceededLimit returns the limit because of which the first batch of a queue is to be deleted, 0 if it is to be kept.
// queueBytes is the size of the queue with this batch. At least retention.bytes stay without it.
func (r *retention) exceededLimit(
	q queue.ID, first *index.Entry, p queue.Policy, queueBytes, now int64,
) (RetentionLimit, error) {
	if p.RetentionBytes >= 0 && queueBytes-int64(first.Size) >= p.RetentionBytes {
		return RetentionBytes, nil
	}
	if p.RetentionMs < 0 || now < p.RetentionMs {
		return 0, nil
	}

	at, err := r.batchTime(q, first, now)
	if err != nil || at >= now-p.RetentionMs {
		return 0, err
	}
	return RetentionTime, nil
}
