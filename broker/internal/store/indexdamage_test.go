package store

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/broker/internal/index"
)

// indexedRecords is how many records each of the two queues has, one in a batch: enough for several levels of
// blocks in the index.
const indexedRecords = 2000

// onDisk returns options that keep the index in one file until the store is closed, so that no compaction of Pebble
// takes that away.
func onDisk() Options {
	o := memOptions(nil, nil)
	o.Directory.Disk, o.Directory.IndexFS = disk.OS{}, vfs.Default
	o.Directory.MemTableBytes = 16 << 20
	return o
}

// indexedDirectory makes a data directory whose index is one file, and returns the name of that file.
func indexedDirectory(t *testing.T) (dir, indexFile string) {
	t.Helper()
	dir = t.TempDir()
	s := start(t, dir, onDisk())
	open(t, s, forever, 1, 2)
	var last *PendingAppend
	for i := range int64(indexedRecords) {
		last = s.Append(Durable, batchEntry(1, newBatch(t, i, "x")), batchEntry(2, newBatch(t, i, "y")))
	}
	if err := last.Wait(); err != nil {
		t.Fatal(err)
	}
	dumpIndex(t, s) // writes the deferred heads; otherwise a start would read the entries into the cache
	stop(t, s)

	files, err := filepath.Glob(filepath.Join(dir, "index", "*.sst"))
	if err != nil || len(files) != 1 {
		t.Fatalf("the index has the files %v: %v", files, err)
	}
	return dir, filepath.Base(files[0])
}

// flipBit changes one bit of a file in its place, as a failing disk does.
func flipBit(t *testing.T, name string, offset int64) {
	t.Helper()
	f, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	b := make([]byte, 1)
	if _, err := f.ReadAt(b, offset); err != nil {
		t.Fatal(err)
	}
	b[0] ^= 0x04
	if _, err := f.WriteAt(b, offset); err != nil {
		t.Fatal(err)
	}
}

// countRecords reads both queues to their ends, or to the first error.
func countRecords(t *testing.T, s *Store) (count int64, err error) {
	t.Helper()
	for _, q := range []ID{1, 2} {
		for next := int64(0); next < indexedRecords; {
			result, err := s.Read(t.Context(), 1<<20, Cursor{Queue: q, Offset: next, MaxBytes: 1 << 20})
			if err != nil {
				return count, err
			}
			part := result.Parts[0]
			if part.Err != nil {
				return count, part.Err
			}
			if len(part.Batches) == 0 {
				return count, fmt.Errorf("queue %d ends at %d without an error", q, next)
			}
			for _, b := range splitBatches(part.Batches) {
				if b.BaseOffset() != next {
					return count, fmt.Errorf("queue %d goes on at %d, not at %d", q, b.BaseOffset(), next)
				}
				next = b.LastOffset() + 1
				count++
			}
			result.Release()
		}
	}
	return count, nil
}

// offsetsToDamage returns offsets all over a file, more of them near its end, where the blocks are that lead to the
// others.
func offsetsToDamage(fileSize int64) (offsets []int64) {
	const footer = 53 // some of its bits have no meaning
	for i := range int64(4) {
		offsets = append(offsets, i*fileSize/4, fileSize-footer-1-i*i*100)
	}
	return append(offsets, fileSize-1)
}

func TestFilesOfAnInterruptedFlushAreNoDamage(t *testing.T) {
	dir, indexFile := indexedDirectory(t)
	dir = filepath.Join(dir, "index")
	content, err := os.ReadFile(filepath.Join(dir, indexFile))
	if err != nil {
		t.Fatal(err)
	}
	verifyWith := func(name string, content []byte) error {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
		return index.VerifyFiles(t.Context(), vfs.Default, dir)
	}

	if err := errors.Join(verifyWith("000998.sst", nil), verifyWith("000999.sst", content[:len(content)/2])); err != nil {
		t.Error(err)
	}
	if err := verifyWith(indexFile, content[:len(content)/2]); !index.IsDamage(err) {
		t.Errorf("with half of a file that is in use, the error is %v", err)
	}
}

// TestFlippedBitsInTheIndex: wherever a bit is flipped, reads return what is right or an error. Health names
// the file, the scrubber finds what nobody reads, and the next start mends it.
func TestFlippedBitsInTheIndex(t *testing.T) {
	origin, indexFile := indexedDirectory(t)
	info, err := os.Stat(filepath.Join(origin, "index", indexFile))
	if err != nil {
		t.Fatal(err)
	}

	failedReads := 0
	for _, offset := range offsetsToDamage(info.Size()) {
		dir := t.TempDir()
		if err := os.CopyFS(dir, os.DirFS(origin)); err != nil {
			t.Fatal(err)
		}
		s := start(t, dir, onDisk())
		flipBit(t, filepath.Join(dir, "index", indexFile), offset)

		count, err := countRecords(t, s)
		if err == nil && count != 2*indexedRecords {
			t.Errorf("bit at %d: read %d records without an error", offset, count)
		}
		if err != nil {
			failedReads++
			if !isDamage(s.Health(), indexFile) {
				t.Errorf("bit at %d: reads return %v, but health is %v", offset, err, s.Health())
			}
		}
		if err := s.maintenance.Scrub(t.Context()); err != nil {
			t.Fatal(err)
		}
		if !isDamage(s.Health(), indexFile) {
			t.Errorf("bit at %d: after scrubbing health is %v", offset, s.Health())
		}
		stop(t, s)

		s = start(t, dir, onDisk())
		if count, err := countRecords(t, s); count != 2*indexedRecords || err != nil || s.Health() != nil {
			t.Errorf("bit at %d: after a restart there are %d records, then %v; health is %v",
				offset, count, err, s.Health())
		}
		stop(t, s)
	}
	if failedReads == 0 {
		t.Error("no read met the damage")
	}
}
