package cdc

import (
	"slices"
	"strings"
)

// A worker that reloads a sink from a snapshot must know when all rows are in their topics, and that no table was given
// up. It reads that from the offset, which is only stored after the rows before it.

// reloadSignalPrefix begins the ids of the signals that a worker sends for a reload.
const reloadSignalPrefix = "reload-"

// maxReloadCounts is how many of the last reloads an offset remembers.
const maxReloadCounts = 16

// reloadCount counts the tables that a signal has asked for, and those of them that were sent completely.
type reloadCount struct {
	Signal string `json:"signal"`
	Asked  int    `json:"asked,omitempty"`
	Sent   int    `json:"tables"`
}

// countForReload adds to the counts of a signal, if it belongs to a reload.
func (s *SnapshotState) countForReload(added reloadCount) {
	if !strings.HasPrefix(added.Signal, reloadSignalPrefix) {
		return
	}

	var others []reloadCount // new memory, because copies of the offset share the old
	for _, count := range s.Reloads {
		if count.Signal == added.Signal {
			added.Asked += count.Asked
			added.Sent += count.Sent
		} else {
			others = append(others, count)
		}
	}
	s.Reloads = append(others[max(len(others)+1-maxReloadCounts, 0):], added)
}

// reloadFields returns the names and values of the offset's fields for the reloads that have no job left.
func (s *SnapshotState) reloadFields() (pairs []any) {
	for _, count := range s.Reloads {
		if slices.ContainsFunc(s.IncrementalJobs, func(job Job) bool { return job.SignalID == count.Signal }) {
			continue
		}

		pairs = append(pairs, "penstock_loaded:"+count.Signal, int64(count.Sent))
		if count.Sent < count.Asked {
			pairs = append(pairs, "penstock_missed:"+count.Signal, int64(count.Asked-count.Sent))
		}
	}
	return pairs
}
