package repair

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store/batches"
)

// Result lists the changes that Repair has made.
type Result struct {
	Log     []commitlog.Mended
	ColdLog []commitlog.Mended
	Filled  []LogRange // positions of the main log whose segment file was missing; they hold padding now
	Lost    []LostRange
	History uint32 // the number of the new history of the log, 0 if there was nothing to repair

	// Topics has the metadata records of topics that were known before the repair, the newest of each topic last.
	Topics [][]byte
	// KnowsAllTopics is false if what was taken out may have had a record that the index had not seen.
	KnowsAllTopics bool
}

// LogRange is a stretch of log positions.
type LogRange struct {
	From, To int64 // To is exclusive
}

// LostRange is a range of a queue's offsets whose records are gone.
type LostRange struct {
	Queue    queue.ID
	From, To int64 // To is exclusive
}

// Repair makes the damaged log of a stopped broker usable: what can't be read is taken out, and its bytes are kept
// aside. The index is deleted, and built again by the next start.
func Repair(ctx context.Context, path string, o datadir.Options, logger *slog.Logger) (r Result, err error) {
	dir, err := datadir.OpenExisting(path, o, logger)
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, dir.Close()) }()

	knownEnds, err := indexedEnds(dir)
	if err != nil {
		logger.Warn("the index can't tell which offsets were given; those at the end of a queue may be given again",
			"error", err)
	}

	if err := r.mendLogs(ctx, dir); err != nil {
		return r, err
	}
	acceptsLoss, err := mayHaveLostSegments(dir)
	if err != nil {
		return r, err
	}
	end := endOf(dir.Log)
	isMended := len(r.Log)+len(r.ColdLog)+len(r.Filled) > 0
	isNewLoss := acceptsLoss && dir.Meta.AcceptedLossEnd != end
	if !isMended && !isNewLoss {
		return r, nil
	}

	if err := r.findLostRanges(ctx, dir, knownEnds); err != nil {
		return r, err
	}

	if err := r.askOldIndex(ctx, dir); err != nil {
		logger.Warn("the index can't tell what the topics were like, nor whether partitions have lost their first records",
			"error", err)
	}

	// The new history comes first: an index of the old one is not used any more, whatever happens to its files.
	dir.BeginHistory()
	dir.Meta.AcceptedLossEnd = end
	r.History = dir.Meta.History
	if err := dir.SaveMeta(); err != nil {
		return r, err
	}
	return r, dir.RemoveIndex()
}

// mendLogs replaces damaged stretches of both logs by padding, and missing ones of the main log.
func (r *Result) mendLogs(ctx context.Context, dir *datadir.Dir) (err error) {
	epoch := commitlog.EpochRecord{Node: dir.Meta.NodeUUID, History: dir.Meta.History + 1}
	if r.Log, err = dir.Log.Repair(ctx, epoch); err != nil {
		return fmt.Errorf("repairing the log: %w", err)
	}
	if r.ColdLog, err = dir.ColdLog.Repair(ctx, epoch); err != nil {
		return fmt.Errorf("repairing the cold log: %w", err)
	}
	r.Filled, err = fillGaps(ctx, dir.Log)
	return err
}

// fillGaps puts padding where segments are missing, unless a later snapshot says what they held.
func fillGaps(ctx context.Context, log *commitlog.Log) (filled []LogRange, err error) {
	var newest newestSnapshot
	report, err := log.Verify(ctx, newest.see)
	if err != nil {
		return nil, err
	}
	snapshotPosition := int64(0)
	if newest.found != nil {
		snapshotPosition = newest.found.Position
	}

	for _, gap := range report.Gaps {
		from, to := gap[0], gap[1]
		if snapshotPosition >= to {
			continue
		}
		if err := log.Fill(from, to, log.EpochAt(to)); err != nil {
			return filled, err
		}
		filled = append(filled, LogRange{from, to})
	}
	return filled, nil
}

// endOf returns the position at which the last segment of a log ends.
func endOf(log *commitlog.Log) int64 {
	segments := log.Segments()
	if len(segments) == 0 {
		return 0
	}
	return segments[len(segments)-1].End
}

// mayHaveLostSegments reports whether segments are missing and nobody can tell whether they were deleted or lost: only
// a complete index knows.
func mayHaveLostSegments(dir *datadir.Dir) (bool, error) {
	if len(missingRanges(dir.Log))+len(missingRanges(dir.ColdLog)) == 0 {
		return false, nil
	}

	db, err := index.Open(dir.IndexOptions())
	if err != nil {
		return true, nil //nolint:nilerr // whatever is wrong with it, it is built again
	}
	_, err = db.Get(index.CheckpointKey())
	if errors.Is(err, index.ErrNotFound) || index.IsDamage(err) {
		return true, db.Abandon()
	}
	return false, errors.Join(err, db.Abandon())
}

// indexedEnds returns the next offset of each queue as the index has it.
func indexedEnds(dir *datadir.Dir) (map[queue.ID]int64, error) {
	db, err := index.Open(dir.IndexOptions())
	if err != nil {
		return nil, err
	}

	ends := map[queue.ID]int64{}
	reader := batches.Reader{Index: db}
	err = reader.EachHead(func(q queue.ID, head *index.Head, _ []index.Entry) error {
		ends[q] = head.Next
		return nil
	})
	return ends, errors.Join(err, db.Abandon())
}
