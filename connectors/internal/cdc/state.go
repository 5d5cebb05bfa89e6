package cdc

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
)

// SnapshotState is the part of an offset that is about snapshots and signals. The jobs are fields of the offset. The rest
// is meant for the JSON that a connector stores under the key penstock.
type SnapshotState struct {
	ConsistentJobs  Jobs `json:"-"` // of the first snapshot, and of blocking ones
	IncrementalJobs Jobs `json:"-"`

	Signals  SignalCursor  `json:"signals"`
	IsPaused bool          `json:"paused,omitzero"` // the incremental snapshot
	Reloads  []reloadCount `json:"reloads,omitempty"`
}

// NewSnapshotState returns the state of a connector that starts for the first time.
func NewSnapshotState() SnapshotState {
	return SnapshotState{Signals: NewSignalCursor()}
}

// IsInFirstSnapshot reports whether the first snapshot has begun and is not finished.
func (s *SnapshotState) IsInFirstSnapshot() bool {
	return len(s.ConsistentJobs) > 0 && s.ConsistentJobs[0].SignalID == ""
}

// newTables returns the jobs that a connector has queued by itself.
func (s *SnapshotState) newTables() Jobs {
	all := slices.Concat(s.ConsistentJobs, s.IncrementalJobs)
	return slices.DeleteFunc(all, func(job Job) bool { return job.SignalID != NewTableSignal })
}

// OffsetFields returns the names and values of the offset's fields for the snapshots.
func (s *SnapshotState) OffsetFields() []any {
	pairs := s.reloadFields()
	if s.IsInFirstSnapshot() {
		pairs = append(pairs, "snapshot", "INITIAL")
	}
	if len(s.ConsistentJobs) > 0 {
		pairs = append(pairs, "penstock_snapshot", s.ConsistentJobs.Encode())
	}
	if len(s.IncrementalJobs) > 0 {
		pairs = append(pairs, "penstock_incremental", s.IncrementalJobs.Encode())
	}
	return pairs
}

// ReadJobs reads the jobs from the fields of an offset.
func (s *SnapshotState) ReadJobs(fields OffsetFields) (err error) {
	if s.ConsistentJobs, err = DecodeJobs(fields.Text("penstock_snapshot")); err != nil {
		return err
	}
	s.IncrementalJobs, err = DecodeJobs(fields.Text("penstock_incremental"))
	return err
}

// These are the results of a job, as notifications name them.
const (
	JobSucceeded = "SUCCEEDED"
	JobFailed    = "SQL_EXCEPTION"
)

// FinishIncrementalJob removes the first job of the incremental snapshot, and adds the notifications for that.
func (s *SnapshotState) FinishIncrementalJob(out *Writer, result string) {
	job := s.IncrementalJobs[0]
	s.IncrementalJobs = s.IncrementalJobs[1:]
	if result == JobSucceeded {
		s.countForReload(reloadCount{Signal: job.SignalID, Sent: 1})
	}

	out.notifyOfIncremental(job.SignalID, "TABLE_SCAN_COMPLETED", scanDetails(job, result))
	if len(s.IncrementalJobs) == 0 {
		out.notifyOfIncremental(job.SignalID, "COMPLETED", nil)
	}
}

// scanDetails returns the details of the notification for a finished job.
func scanDetails(job Job, result string) map[string]string {
	return map[string]string{
		"scanned_collection": job.Table.String(),
		"total_rows_scanned": strconv.FormatInt(job.Rows, 10),
		"status":             result,
	}
}

// SortJobs orders tables by their sizes if the user has asked for that, and else as table.include.list names them.
func (s *Settings) SortJobs(jobs Jobs, estimateRows func(TableID) (int64, error)) error {
	rank := map[TableID]int64{}
	for _, job := range jobs {
		if s.SnapshotOrder == "disabled" {
			rank[job.Table] = int64(s.RankInIncludeList(job.Table))
			continue
		}

		rows, err := estimateRows(job.Table)
		if err != nil {
			return err
		}
		if rank[job.Table] = rows; s.SnapshotOrder == "descending" {
			rank[job.Table] = -rows
		}
	}

	slices.SortStableFunc(jobs, func(a, b Job) int { return cmp.Compare(rank[a.Table], rank[b.Table]) })
	return nil
}

// OffsetFields are the fields of an offset.
type OffsetFields map[string]any

// Text returns a field of any type as text, or "" if it is missing.
func (f OffsetFields) Text(name string) string {
	if f[name] == nil {
		return ""
	}
	return fmt.Sprint(f[name])
}

// Number returns a field as a number, or 0 if it is none.
func (f OffsetFields) Number(name string) int64 {
	n, _ := strconv.ParseInt(f.Text(name), 10, 64)
	return n
}

// UnfinishedSnapshots reports whether Debezium has written the offset during its first snapshot, and whether during one
// that a signal has started.
func (f OffsetFields) UnfinishedSnapshots() (first, bySignal bool) {
	snapshot := f.Text("snapshot")
	first = (snapshot == "true" || snapshot == "INITIAL") && f.Text("snapshot_completed") != "true"
	bySignal = snapshot == "BLOCKING" && f.Text("snapshot_completed") != "true" || f.Text("incremental_snapshot_collections") != ""
	return first, bySignal
}
