package repair

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/store/snapshot"
)

// Report holds the findings of Verify.
type Report struct {
	Log     commitlog.Report
	ColdLog commitlog.Report

	// SnapshotPosition is the log position that the newest whole snapshot describes, -1 without one.
	SnapshotPosition int64

	// Problems has a line for each damaged place in the logs, and one if segments are missing that no snapshot makes up
	// for.
	Problems []string

	// IndexDamage is an *index.DamageError if the index is damaged. That is no problem: the next start builds it again.
	IndexDamage error
}

// Verify reads everything that a stopped broker's data directory holds, and changes nothing.
func Verify(ctx context.Context, path string, o datadir.Options, logger *slog.Logger) (r Report, err error) {
	dir, err := datadir.OpenExisting(path, o, logger)
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, dir.Close()) }()

	if r, err = VerifyLogs(ctx, dir.Log, dir.ColdLog); err != nil {
		return r, err
	}

	o = dir.Options()
	r.IndexDamage = index.VerifyFiles(ctx, o.IndexFS, dir.IndexPath())
	if r.IndexDamage != nil && !index.IsDamage(r.IndexDamage) {
		return r, fmt.Errorf("verifying the index: %w", r.IndexDamage)
	}
	return r, nil
}

// VerifyLogs reads a main log and its cold log, which must not be open for writing.
func VerifyLogs(ctx context.Context, main, cold *commitlog.Log) (r Report, err error) {
	r.SnapshotPosition = -1
	var newest newestSnapshot
	if r.Log, err = main.Verify(ctx, newest.see); err != nil {
		return r, fmt.Errorf("verifying the log: %w", err)
	}
	if newest.found != nil {
		r.SnapshotPosition = newest.found.Position
	}
	if r.ColdLog, err = cold.Verify(ctx, nil); err != nil {
		return r, fmt.Errorf("verifying the cold log: %w", err)
	}

	r.addProblems(main.First())
	return r, nil
}

// addProblems adds a line for each problem. logStart is the position at which the main log begins.
func (r *Report) addProblems(logStart int64) {
	for _, log := range []*commitlog.Report{&r.Log, &r.ColdLog} {
		for _, damage := range log.Damage {
			r.Problems = append(r.Problems, damage.String())
		}
	}

	completeFrom := logStart // no segment is missing after this position
	for _, gap := range r.Log.Gaps {
		completeFrom = max(completeFrom, gap[1])
	}
	if completeFrom > 0 && r.SnapshotPosition < completeFrom {
		r.Problems = append(r.Problems, fmt.Sprintf(
			"log segments before position %d are missing, and no whole snapshot after them says what they held",
			completeFrom))
	}
}

// newestSnapshot finds the newest whole snapshot among frames.
type newestSnapshot struct {
	scanner snapshot.Scanner
	found   *snapshot.Snapshot
}

func (n *newestSnapshot) see(f commitlog.Frame) {
	if complete, err := n.scanner.Add(f); err == nil && complete != nil {
		n.found = complete
	}
}

// MarkRestored begins a new leader epoch in a stopped broker's data directory. It is for data that went back to an
// earlier state in a way that leaves no trace, such as a snapshot of the whole disk.
func MarkRestored(path string, o datadir.Options, logger *slog.Logger) (err error) {
	dir, err := datadir.OpenExisting(path, o, logger)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, dir.Close()) }()

	dir.BeginLeaderEpoch()
	return dir.SaveMeta()
}
