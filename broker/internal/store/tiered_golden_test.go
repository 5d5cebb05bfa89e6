package store

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/internal/test/memorystore"
)

const tieredGoldenFile = "testdata/tiered-v1.zip"

// TestTheGoldenBucketAndItsEvictedSegmentsAreRead starts on a stored data directory with its bucket, and restores from the
// bucket alone. Record another archive only for a new version of the format, and keep this one.
func TestTheGoldenBucketAndItsEvictedSegmentsAreRead(t *testing.T) {
	if _, err := os.Stat(tieredGoldenFile); err != nil && *update {
		writeTieredGolden(t)
	}
	archive, err := zip.OpenReader(tieredGoldenFile)
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()

	n := (&tieredNode{t: t, model: &model{}}).fork(newBucketOf(t, archive))
	for _, f := range archive.File {
		if strings.HasPrefix(f.Name, "data/") {
			content, err := fs.ReadFile(archive, f.Name)
			n.must(err)
			n.must(disk.WriteAtomic(n.disk(), "/"+f.Name, content))
		}
	}
	restored := n.restoreFrom(n.bucket.Clone())
	n.start()
	n.upload()

	if len(n.evicted()) == 0 || len(restored.store.dir.ColdLog.EvictedSegments()) == 0 {
		t.Error("the archive lacks evicted segments")
	}
	for _, s := range []*Store{n.store, restored.store} {
		for i := range tieredGoldenBatches {
			q, offset, value := tieredGoldenBatch(i)
			if got := values(t, s, q, offset)[0]; got != fmt.Sprint(offset, "=", value) {
				t.Fatalf("batch %d is %.20q", i, got)
			}
		}
	}
}

func newBucketOf(t *testing.T, archive *zip.ReadCloser) *memorystore.Store {
	bucket := &memorystore.Store{}
	for _, f := range archive.File {
		if name, isObject := strings.CutPrefix(f.Name, "bucket/"); isObject {
			content, err := fs.ReadFile(archive, f.Name)
			if err == nil {
				err = bucket.Create(t.Context(), name, [][]byte{content})
			}
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	return bucket
}

const tieredGoldenBatches = 40

// tieredGoldenBatch returns where a batch of the archive is, and the value of its record. Queue 2 has no remote storage.
func tieredGoldenBatch(i int) (q queue.ID, offset int64, value string) {
	value = strings.Repeat(fmt.Sprintf("%02d", i), 5000)
	if i%4 == 3 {
		return 2, int64(i / 4), value
	}
	return 1, int64(i - i/4), value
}

func writeTieredGolden(t *testing.T) {
	n := newTieredNode(t)
	open(t, n.store, forever, 1, 2)
	n.remote[1] = keepNothing
	for i := range tieredGoldenBatches {
		q, _, value := tieredGoldenBatch(i)
		put(t, n.store, q, newBatch(t, 1, value))
		n.upload()
	}
	n.settle()
	stop(t, n.store)

	var content bytes.Buffer
	archive := zip.NewWriter(&content)
	n.addObjects(archive)
	for _, dir := range []string{"/data", "/data/log", "/data/log/cold"} {
		names, _ := n.disk().List(dir)
		for _, name := range names {
			if b, err := disk.ReadFile(n.disk(), filepath.Join(dir, name), 1<<20); err == nil && name != "place" {
				n.addFile(archive, filepath.Join(dir[1:], name), b)
			}
		}
	}
	n.must(archive.Close())
	n.must(os.WriteFile(tieredGoldenFile, content.Bytes(), 0o644))
}

func (n *tieredNode) addFile(archive *zip.Writer, name string, b []byte) {
	w, err := archive.Create(name)
	n.must(err)
	_, err = w.Write(b)
	n.must(err)
}

func (n *tieredNode) addObjects(archive *zip.Writer) {
	sizes, err := n.bucket.List(n.t.Context())
	n.must(err)
	for _, name := range slices.Sorted(maps.Keys(sizes)) {
		b := make([]byte, sizes[name])
		n.must(n.bucket.ReadAt(n.t.Context(), name, b, 0))
		n.addFile(archive, "bucket/"+name, b)
	}
}
