package cdc

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/internal/pipeline/source"
)

// SnapshotState is the part of an offset that is about snapshots and signals. The driver and the source both change its
// jobs, from the driver's goroutine.
type SnapshotState struct {
	ConsistentJobs  Jobs `json:"-"` // of the first snapshot, and of blocking ones
	IncrementalJobs Jobs `json:"-"`

	signalState
}

// signalState is what signals have left behind. It is stored as JSON.
type signalState struct {
	Signals  signalCursor  `json:"signals"`
	IsPaused bool          `json:"paused,omitzero"` // the incremental snapshot
	Reloads  []reloadCount `json:"reloads,omitempty"`
	Replica  source.State  `json:"replica,omitzero"`
}

// NewSnapshotState returns the state of a connector that starts for the first time.
func NewSnapshotState() SnapshotState {
	return SnapshotState{signalState: signalState{Signals: newSignalCursor()}}
}

// Cleared returns the state for a task that begins again with a first snapshot. Signals that were handled stay so,
// and table streams keep their state.
func (s *SnapshotState) Cleared() SnapshotState {
	cleared := SnapshotState{signalState: signalState{Signals: s.Signals, Replica: s.Replica}}
	for _, job := range s.ConsistentJobs {
		if job.Load.Topic != "" {
			cleared.ConsistentJobs = append(cleared.ConsistentJobs, job)
		}
	}
	return cleared
}

// NoteMoved is for an offset that a user has moved. It no longer tells the worker which tables were sent completely.
func (s *SnapshotState) NoteMoved() {
	s.Reloads = nil
	s.noteGap()
}

// noteGap makes a task that has sent table streams load all tables when it sends them again.
func (s *SnapshotState) noteGap() {
	s.Replica.HasGap = s.Replica.Tables != ""
}

// IsInFirstSnapshot reports whether the first snapshot has begun and is not finished.
func (s *SnapshotState) IsInFirstSnapshot() bool {
	return len(s.ConsistentJobs) > 0 && s.ConsistentJobs[0].SignalID == ""
}

// newTables returns the jobs that a connector has queued by itself.
func (s *SnapshotState) newTables() Jobs {
	all := slices.Concat(s.ConsistentJobs, s.IncrementalJobs)
	return slices.DeleteFunc(all, func(job sourcedb.Job) bool { return job.SignalID != sourcedb.NewTableSignal })
}

// Encode returns an offset with the state, and with the source's own fields, which are given as to [connectapi.NewOffset].
// The names snapshot and those that begin with penstock are taken.
//
// extension is stored as JSON in the field penstock. It is nil, or a struct that embeds the state and adds members.
func (s *SnapshotState) Encode(extension any, namesAndValues ...any) connectapi.Offset {
	if extension == nil {
		extension = s
	}
	text, err := json.Marshal(extension)
	if err != nil {
		panic(fmt.Sprintf("cdc: the extension of an offset can't be stored: %v", err))
	}

	pairs := slices.Concat(namesAndValues, s.reloadFields(), []any{"penstock", string(text)})
	if s.IsInFirstSnapshot() {
		pairs = append(pairs, "snapshot", "INITIAL")
	}
	if len(s.ConsistentJobs) > 0 {
		pairs = append(pairs, "penstock_snapshot", s.ConsistentJobs.encode())
	}
	if len(s.IncrementalJobs) > 0 {
		pairs = append(pairs, "penstock_incremental", s.IncrementalJobs.encode())
	}
	return connectapi.NewOffset(pairs...)
}

// Decode is the reverse of Encode. extension is nil, or points to the struct that embeds the state. An offset that Encode
// has not made, such as an empty one, leaves the state as it is.
func (s *SnapshotState) Decode(offset connectapi.Offset, extension any) error {
	if offset == "" {
		return nil
	}
	fields, err := offset.Fields()
	if err != nil || fields["penstock"] == nil {
		return err
	}
	text := func(name string) string {
		if fields[name] == nil {
			return ""
		}
		return fmt.Sprint(fields[name])
	}

	if extension == nil {
		extension = s
	}
	if err := json.Unmarshal([]byte(text("penstock")), extension); err != nil {
		return err
	}
	if s.ConsistentJobs, err = decodeJobs(text("penstock_snapshot")); err != nil {
		return err
	}
	s.IncrementalJobs, err = decodeJobs(text("penstock_incremental"))
	return err
}

// These are the results of a job, as notifications name them.
const (
	jobSucceeded = "SUCCEEDED"
	jobFailed    = "SQL_EXCEPTION"
)

// scanDetails returns the details of the notification for a finished job.
func scanDetails(job sourcedb.Job, result string) map[string]string {
	return map[string]string{
		"scanned_collection": job.Table.String(),
		"total_rows_scanned": strconv.FormatInt(job.Rows, 10),
		"status":             result,
	}
}
