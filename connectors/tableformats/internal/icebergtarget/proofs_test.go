package icebergtarget_test

import (
	"errors"
	"os"
	"testing"
	"time"

	"github.com/apache/iceberg-go/table"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/upkeep"
)

// commitAsAnotherEngine adds a snapshot that has the same rows and no stamp, as after a compaction by Spark.
func (p *partitioned) commitAsAnotherEngine() {
	loaded := p.load()
	s := *loaded.Head()
	s.SnapshotID, s.ParentSnapshotID, s.SequenceNumber = tables.NewSnapshotID(), new(s.SnapshotID), loaded.Metadata().LastSequenceNumber()+1
	s.TimestampMs, s.Summary = time.Now().UnixMilli(), &table.Summary{Operation: table.OpReplace}
	must(p.t, loaded.Update(p.t.Context(), []table.Update{
		table.NewAddSnapshotUpdate(&s), table.NewSetSnapshotRefUpdate("main", s.SnapshotID, table.BranchRef, 0, 0, 0),
	}))
}

// expireAsAnotherEngine removes all snapshots but the present one.
func (p *partitioned) expireAsAnotherEngine() {
	loaded := p.load()
	var ids []int64
	for _, s := range loaded.Metadata().Snapshots() {
		if s.SnapshotID != loaded.HeadID() {
			ids = append(ids, s.SnapshotID)
		}
	}
	must(p.t, loaded.Update(p.t.Context(), []table.Update{table.NewRemoveSnapshotsUpdate(ids, false)}))
}

func (p *partitioned) removeEarlierMetadata() {
	for file := range p.load().Metadata().PreviousFiles() {
		must(p.t, os.RemoveAll(tables.LocalFolder(file.MetadataFile)))
	}
}

func TestATableNeedsProofOfItsLastCommit(t *testing.T) {
	for name, c := range map[string]struct {
		isRolledBack, keepsMetadata bool
		want                        error
	}{
		"a rollback that the earlier metadata shows":   {true, true, replica.ErrNeedsLoad},
		"a compaction that the earlier metadata shows": {false, true, nil},
		"a rollback without a trace":                   {true, false, replica.ErrMayLackChanges},
		"a compaction without a trace":                 {false, false, replica.ErrMayLackChanges},
	} {
		t.Run(name, func(t *testing.T) {
			options := inFolder(t)
			p := newPartitioned(t, options, "", tableWith())
			first := p.load().HeadID()
			must(t, p.write(p.table, 2))
			if c.isRolledBack {
				change(t, p.load(), func(tx *table.Transaction) error { return tx.RollbackToSnapshot(first) })
			}
			p.commitAsAnotherEngine()
			p.commitAsAnotherEngine()
			p.expireAsAnotherEngine()
			if !c.keepsMetadata {
				p.removeEarlierMetadata()
			}

			p = reopen(p, options)
			_, state, err := p.target.Inspect(t.Context(), p.table.Name)
			must(t, err)
			err = p.write(p.table, 3)

			if !errors.Is(err, c.want) || state.IsDamaged != (c.want != nil) {
				t.Fatalf("the table is damaged: %t, and a write gives %v, want %v", state.IsDamaged, err, c.want)
			}
			must(t, p.write(p.table)) // which stores the need for a resync
			must(t, p.write(p.table, 4))
		})
	}
}

func TestOwnMaintenanceKeepsTheProofOfTheLastCommit(t *testing.T) {
	options := inFolder(t)
	p := newPartitioned(t, options, "", tableWith())
	must(t, p.load().Alter(t.Context(), nil, map[string]string{table.MaxSnapshotAgeMsKey: "0"}))
	p.commitAsAnotherEngine()
	time.Sleep(2 * time.Millisecond) // snapshots expire by the millisecond

	count, err := upkeep.ExpireSnapshots(t.Context(), p.load())
	must(t, err)
	p.removeEarlierMetadata()

	if err := reopen(p, options).write(p.table, 2); err != nil || count == 0 {
		t.Errorf("after %d snapshots have expired, a write gives %v", count, err)
	}
}
