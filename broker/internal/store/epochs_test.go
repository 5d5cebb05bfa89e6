package store

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/penstockio/penstock/broker/disk"
)

// epochEnd is an answer of EndOfEpoch.
type epochEnd struct {
	epoch int32
	end   int64
}

func checkEndOfEpoch(t *testing.T, s *Store, epoch int32, want epochEnd) {
	t.Helper()
	largest, end, err := s.EndOfEpoch(1, epoch)
	if got := (epochEnd{largest, end}); err != nil || got != want {
		t.Errorf("asked for epoch %d, the answer is %+v, want %+v: %v", epoch, got, want, err)
	}
}

func TestEndOfEpoch(t *testing.T) {
	s := start(t, "/data", memOptions(disk.NewMem(), vfs.NewMem()))
	open(t, s, forever, 1)
	put(t, s, 1, newBatch(t, 1, "a", "b"))

	checkEndOfEpoch(t, s, 0, epochEnd{0, 2})
	checkEndOfEpoch(t, s, 1, epochEnd{-1, -1})
	checkEndOfEpoch(t, s, -1, epochEnd{-1, -1})
}

// TestRestoredBackupBeginsALeaderEpoch restores a copy of the data directory and goes on there: offsets are given
// again, under a new leader epoch that says where it began. Starts without a copy change nothing.
func TestRestoredBackupBeginsALeaderEpoch(t *testing.T) {
	dir := t.TempDir()
	data, backup := filepath.Join(dir, "data"), filepath.Join(dir, "backup")
	o := memOptions(nil, nil)
	o.Directory.Disk, o.Directory.IndexFS = disk.OS{}, nil

	s := start(t, data, o)
	open(t, s, forever, 1)
	put(t, s, 1, newBatch(t, 1, "a", "b"))
	stop(t, s)
	if err := os.CopyFS(backup, os.DirFS(data)); err != nil {
		t.Fatal(err)
	}

	s = start(t, data, o)
	put(t, s, 1, newBatch(t, 1, "lost"))
	checkEndOfEpoch(t, s, 0, epochEnd{0, 3})
	stop(t, s)

	s = start(t, backup, o)
	bounds, err := s.Bounds(1)
	if err != nil {
		t.Fatal(err)
	}
	restored := bounds.LeaderEpoch
	if restored < 1_000_000 {
		t.Fatalf("the leader epoch of a restored backup is %d", restored)
	}
	checkEndOfEpoch(t, s, 0, epochEnd{0, 2})
	put(t, s, 1, newBatch(t, 1, "new"))
	put(t, s, 1, newBatch(t, 1, "newer"))
	stop(t, s)

	s = start(t, backup, o) // the same directory, so this begins no epoch
	checkEndOfEpoch(t, s, 0, epochEnd{0, 2})
	checkEndOfEpoch(t, s, restored-1, epochEnd{0, 2})
	checkEndOfEpoch(t, s, restored, epochEnd{restored, 4})
	checkEndOfEpoch(t, s, restored+1, epochEnd{-1, -1})
}
