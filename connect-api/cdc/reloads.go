package cdc

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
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
		if slices.ContainsFunc(s.IncrementalJobs, func(job sourcedb.Job) bool { return job.SignalID == count.Signal }) {
			continue
		}

		pairs = append(pairs, "penstock_loaded:"+count.Signal, int64(count.Sent))
		if count.Sent < count.Asked {
			pairs = append(pairs, "penstock_missed:"+count.Signal, int64(count.Asked-count.Sent))
		}
	}
	return pairs
}

// CheckReload answers the question that the worker asks with [Config.ReloadTables] before it starts a reload. It returns an
// error unless an incremental snapshot can read all those tables. A source that is asked so need not validate anything else.
func (s *Settings) CheckReload(captured []sourcedb.TableID, hasKey func(sourcedb.TableID) (bool, error)) error {
	asked := signal{Channel: "rest"}
	if err := json.Unmarshal([]byte(s.ReloadTables), &asked.Data.Tables); err != nil {
		return fmt.Errorf("reading reload.tables: %w", err)
	}
	jobs, err := asked.jobs(captured, s.namespace)
	if err != nil {
		return connectapi.ConfigErrorf("table.include.list", "%w. Name the topics of the other tables", err)
	}

	var keyless Jobs
	for _, job := range jobs {
		if isKeyed, err := hasKey(job.Table); err != nil {
			return err
		} else if !isKeyed {
			keyless = append(keyless, job)
		}
	}
	if len(keyless) == 0 {
		return nil
	}
	return connectapi.ConfigErrorf("message.key.columns", "a reload needs a key in each table, and these have none: %.500s. Name "+
		"the topics of the other tables, or give these a key with message.key.columns. To replace the rows of such a table in "+
		"all sinks, run %s --replace", keyless.Names(), SnapshotCommand(s.ConnectorName(), keyless[0].Table.String()))
}
