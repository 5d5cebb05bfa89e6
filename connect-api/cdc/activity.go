package cdc

import (
	"context"
	"hash/fnv"

	"github.com/penstockio/penstock/connect-api/tablescan"
)

// WriteFinder is a [Database] that can see the transactions which have not committed yet. A cutover would lose their changes.
type WriteFinder interface {
	// FindOpenWrites returns the tables that such transactions have written, captured or not. It returns none if the database does
	// not show them to the user.
	FindOpenWrites() ([]TableID, error)
}

// noteActivity counts a change of a table, which may be nil.
func (r *Replicator) noteActivity(t *sourceTable) {
	if t != nil && t.stream != nil {
		r.activity.Changes++
		r.activity.LastTable = t.Name
	}
}

// readActivity answers [tablescan.OpActivity].
func (s *scanSession) readActivity(ctx context.Context) (*tablescan.Activity, error) {
	r := s.replicator

	// Open transactions come first, so that one which commits meanwhile is seen by the second step.
	open, err := onDriver(ctx, r, atOnce, func(context.Context, Stream) (*sourceTable, error) { return r.findOpenWrite() })
	if err != nil {
		return nil, err
	}

	return onDriver(ctx, r, atEndOfLog, func(context.Context, Stream) (*tablescan.Activity, error) {
		activity := r.activity
		activity.Schema = r.hashSchema()
		if open != nil {
			activity.OpenTable = open.Name
		}
		return &activity, nil
	})
}

// hashSchema returns a hash that changes when a table is created, dropped or altered.
func (r *Replicator) hashSchema() uint64 {
	hash := fnv.New64a()
	for _, s := range r.sortedStreams() {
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
func (r *Replicator) findOpenWrite() (*sourceTable, error) {
	finder, canFind := r.driver.db.(WriteFinder)
	if !canFind {
		return nil, nil
	}

	written, err := finder.FindOpenWrites()
	for _, id := range written {
		if t := r.find(id, 0); t != nil && t.stream != nil {
			return t, err
		}
	}
	return nil, err
}
