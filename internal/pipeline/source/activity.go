package source

import (
	"context"
	"hash/fnv"

	"github.com/penstockio/penstock/internal/pipeline/calls"
	"github.com/penstockio/penstock/internal/pipeline/calls/cutovers"
)

// readActivity handles [cutovers.ReadActivity].
func (s *scanSession) readActivity(ctx context.Context, _ calls.None) (cutovers.Activity, error) {
	e := s.engine

	// Open transactions come first, so that one which commits meanwhile is seen by the second step.
	open, err := onTask(ctx, e, atOnce, func(context.Context, Log) (*sourceTable, error) { return e.findOpenWrite() })
	if err != nil {
		return cutovers.Activity{}, err
	}

	return onTask(ctx, e, atEndOfLog, func(context.Context, Log) (cutovers.Activity, error) {
		activity := e.changes.activity
		activity.Schema = e.streams.hashSchema()
		if open != nil {
			activity.OpenTable = open.Name
		}
		return cutovers.Activity{Activity: activity}, nil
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

// findOpenWrite returns a captured table that an open transaction has written, or nil.
func (e *Engine) findOpenWrite() (*sourceTable, error) {
	written, err := e.db.FindOpenWrites()
	for _, name := range written {
		if t := e.Tables.find(name, 0); t != nil && t.stream != nil {
			return t, err
		}
	}
	return nil, err
}
