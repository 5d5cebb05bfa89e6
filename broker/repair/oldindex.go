package repair

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store/relocation"
)

// askOldIndex adds what only the index from before the repair knows: the topics, and which batches were taken out.
func (r *Result) askOldIndex(ctx context.Context, dir *datadir.Dir) (err error) {
	db, err := index.Open(dir.IndexOptions())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Abandon()) }()

	value, err := db.Get(index.CheckpointKey())
	if err != nil {
		return err
	}
	checkpoint, err := index.DecodeCheckpoint(value)
	if err != nil {
		return err
	}
	if checkpoint.History != dir.Meta.History || checkpoint.LogUUID != dir.Meta.LogUUID {
		return errors.New("it belongs to other data")
	}
	return errors.Join(r.addLostBatches(db), r.findTopics(ctx, dir.Log, db, checkpoint.Position))
}

// addLostBatches adds the batches that were in what is taken out of the main log. The log itself shows no gap for the first
// ones of a queue.
func (r *Result) addLostBatches(db *index.DB) error {
	var lost []relocation.OffsetRange
	for _, l := range r.Lost {
		lost = append(lost, relocation.OffsetRange{Queue: l.Queue, First: l.From, Last: l.To - 1})
	}

	takenOut := r.takenOut()
	it, err := db.Iter(index.PrefixRange(index.PrefixBatch))
	if err != nil {
		return err
	}
	for ok := it.First(); ok; ok = it.Next() {
		q, last := index.BatchLast(it.Key())
		e, err := index.DecodeEntry(last, it.Value())
		if err != nil {
			return errors.Join(err, it.Close())
		}
		hasBatch := func(out LogRange) bool { return out.From <= e.Position && e.Position < out.To }
		if e.Store == index.StoreMain && slices.ContainsFunc(takenOut, hasBatch) {
			lost = append(lost, relocation.OffsetRange{Queue: queue.ID(q), First: e.Base, Last: e.Last})
		}
	}

	r.Lost = nil
	for _, l := range relocation.Union(lost) {
		r.Lost = append(r.Lost, LostRange{l.Queue, l.First, l.Last + 1})
	}
	return it.Close()
}

// findTopics notes the metadata records of topics that the index has, and then those of the mended log from the position
// on which the index has not seen.
func (r *Result) findTopics(ctx context.Context, log *commitlog.Log, db *index.DB, unseen int64) error {
	const recordKind = 'n' // see docs/internals/formats/index.md
	it, err := db.Iter([]byte{byte(index.PrefixTopic), recordKind}, []byte{byte(index.PrefixTopic), recordKind + 1})
	if err != nil {
		return err
	}
	var records [][]byte
	for ok := it.First(); ok; ok = it.Next() {
		records = append(records, bytes.Clone(it.Value()))
	}
	if err := it.Close(); err != nil {
		return err
	}

	report, err := log.Verify(ctx, func(f commitlog.Frame) {
		if f.Kind == commitlog.KindTopic && f.Position >= unseen {
			records = append(records, bytes.Clone(f.Payload))
		}
	})
	if err != nil {
		return err
	}
	if log.First() > unseen || slices.ContainsFunc(report.Gaps, func(gap [2]int64) bool { return gap[1] > unseen }) {
		return errors.New("segments that it has not seen are gone")
	}

	r.Topics = records
	r.KnowsAllTopics = !slices.ContainsFunc(r.takenOut(), func(out LogRange) bool { return out.To > unseen })
	return nil
}
