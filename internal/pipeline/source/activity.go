package source

import (
	"context"
	"hash/fnv"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/internal/pipeline/requests"
	"github.com/penstockio/penstock/internal/pipeline/requests/cutovers"
)

// readActivity handles [cutovers.ReadActivity].
func (s *scanSession) readActivity(ctx context.Context, _ requests.None) (cutovers.Activity, error) {
	e := s.engine

	// Open transactions come first, so that one which commits meanwhile is seen by the second step.
	open, err := onTask(ctx, e, atOnce, func(ctx context.Context, _ Log) (cutovers.Activity, error) {
		return e.findOpenWrites(ctx)
	})
	if err != nil {
		return cutovers.Activity{}, err
	}

	return onTask(ctx, e, atEndOfLog, func(context.Context, Log) (cutovers.Activity, error) {
		found := open
		found.Activity = e.changes.activity
		found.Activity.Schema, found.Activity.OpenTable = e.streams.hashSchema(), open.Activity.OpenTable
		return found, nil
	})
}

// hashSchema returns a hash that changes when a table is created, dropped or altered.
func (set *Streams) hashSchema() uint64 {
	hash := fnv.New64a()
	for _, s := range set.sorted() {
		for _, t := range s.members {
			if t.IsGone {
				continue
			}
			hash.Write([]byte(t.Name.String() + "\x00" + s.digest))
			if t.structure.Structure != nil {
				hash.Write(t.structure.Encode())
			}
		}
	}
	return hash.Sum64()
}

// findOpenWrites returns an activity that has only what is known about open transactions.
func (e *Engine) findOpenWrites(ctx context.Context) (found cutovers.Activity, err error) {
	if found.WhyUnseen, err = e.db.WhyWritesAreUnseen(); found.WhyUnseen != "" || err != nil {
		return found, err
	}

	var written []sourcedb.TableID
	written, found.OpenTransaction, err = e.db.FindOpenWrites(ctx)
	for _, id := range written {
		if t := e.Tables.find(id.TableName(), 0); t != nil && t.stream != nil {
			found.Activity.OpenTable = t.Name
			break
		}
	}
	return found, err
}
