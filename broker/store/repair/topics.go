package repair

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/index"
	"github.com/penstockio/penstock/broker/store/datadir"
)

// findTopics notes the metadata records of topics that the index has, and then those of the mended log that it has not seen.
func (r *Result) findTopics(ctx context.Context, dir *datadir.Dir) error {
	records, checkpoint, err := indexedTopics(dir)
	if err != nil {
		return err
	}
	if checkpoint.History != dir.Meta.History || checkpoint.LogUUID != dir.Meta.LogUUID {
		return errors.New("it belongs to other data")
	}

	report, err := dir.Log.Verify(ctx, func(f commitlog.Frame) {
		if f.Kind == commitlog.KindTopic && f.Position >= checkpoint.Position {
			records = append(records, bytes.Clone(f.Payload))
		}
	})
	if err != nil {
		return err
	}
	for _, gap := range append(report.Gaps, [2]int64{0, dir.Log.First()}) {
		if gap[1] > checkpoint.Position {
			return errors.New("segments that it has not seen are gone")
		}
	}

	r.Topics = records
	r.KnowsAllTopics = !slices.ContainsFunc(r.takenOut(), func(lost LogRange) bool { return lost.To > checkpoint.Position })
	return nil
}

func indexedTopics(dir *datadir.Dir) (records [][]byte, checkpoint index.Checkpoint, err error) {
	db, err := index.Open(dir.IndexOptions())
	if err != nil {
		return nil, checkpoint, err
	}
	defer func() { err = errors.Join(err, db.Abandon()) }()

	value, err := db.Get(index.CheckpointKey())
	if err == nil {
		checkpoint, err = index.DecodeCheckpoint(value)
	}
	if err != nil {
		return nil, checkpoint, err
	}

	const recordKind = 'n' // see docs/formats/index.md
	it, err := db.Iter([]byte{byte(index.PrefixTopic), recordKind}, []byte{byte(index.PrefixTopic), recordKind + 1})
	if err != nil {
		return nil, checkpoint, err
	}
	for ok := it.First(); ok; ok = it.Next() {
		records = append(records, bytes.Clone(it.Value()))
	}
	return records, checkpoint, it.Close()
}
