package lake

import (
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
)

func TestFileInAGapEndsWhereAPublishedFileBegins(t *testing.T) {
	for name, c := range map[string]struct {
		keys []string
		want string // the names of the files, without their extensions
	}{
		"Parquet": {want: "t+0+0000000000 t+0+0000000002 t+0+0000000010 t+0+0000000012"},
		"JSON": {
			keys: []string{"format.class", "JsonFormat"},
			want: "t+0+0000000000 t+0+0000000002 t+0+0000000010 t+0+0000000012",
		},
		"no padding": {
			keys: []string{"file.name.template", "{{topic}}-{{partition}}-{{start_offset}}", "format.output.type", "jsonl"},
			want: "t-0-0 t-0-10 t-0-12 t-0-2",
		},
	} {
		check := func(t *testing.T, dir string) {
			var got []string
			for _, file := range names(t, dir) {
				stem, _, _ := strings.Cut(path.Base(file), ".")
				got = append(got, stem)
			}
			if !slices.Equal(got, strings.Fields(c.want)) {
				t.Errorf("the files are %v, want %s", got, c.want)
			}
			if name == "Parquet" {
				checkStrs(t, dir, 14)
			}
		}

		t.Run(name+" in a folder", func(t *testing.T) {
			dir := t.TempDir()
			fillGap(t, append([]string{"location", dir}, c.keys...))
			check(t, dir)
		})
		t.Run(name+" in a bucket", func(t *testing.T) {
			b := newBucket(t)
			check(t, b.download(t, fillGap(t, b.config(c.keys...))))
		})
	}
}

func TestRecordsThatFillInASkipAreNotWrittenTwice(t *testing.T) {
	dir := t.TempDir()
	skipping := slices.Concat(strs(0, 3), strs(4, 6), strs(7, 10))

	for _, records := range [][]rec{skipping, strs(0, 10), strs(0, 10), strs(0, 10)} {
		h := newHarness(t, "location", dir)
		h.assign("t", 0, 0)
		h.write(records...)
		h.commit(true)
	}

	wantNames(t, dir, "t/partition=0/t+0+0000000000.parquet", "t/partition=0/t+0+0000000003.parquet")
}

// fillGap skips the offsets from 2 to 9, and then reads the whole topic twice. It returns the last task.
func fillGap(t *testing.T, keys []string) (h *harness) {
	for _, run := range []struct{ from, to int64 }{{0, 2}, {10, 12}, {0, 14}, {0, 14}} {
		h = newHarness(t, keys...)
		h.assign("t", 0, run.from)
		h.write(strs(run.from, run.to)...)

		if got := durable(h.commit(true)); got != run.to {
			t.Fatalf("the offset to commit is %d, want %d", got, run.to)
		}
	}
	return h
}

func TestFileDoesNotEndAtAFileOfAnotherHistory(t *testing.T) {
	dir := t.TempDir()
	old := strs(2, 4)
	for i := range old {
		old[i].history = "old"
	}

	for _, records := range [][]rec{old, strs(0, 6)} {
		h := newHarness(t, "location", dir)
		h.write(records...)
		h.commit(true)
	}

	wantNames(t, dir, "t/partition=0/t+0+0000000000.parquet", "t/partition=0/t+0+0000000002.parquet")
}

func TestRemovedFolderGivesAWarning(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "lake")
	h := newHarness(t, "location", dir)
	h.write(schemaless(0, `{"n":0}`)...)
	h.commit(true)
	if strings.Contains(h.host.activity, "removed") {
		t.Fatalf("a new folder gives the status %q", h.host.activity)
	}

	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	h.write(schemaless(1, `{"n":1}`)...)
	h.commit(true)

	if !strings.Contains(h.host.activity, dir+" was removed") {
		t.Errorf("the status says %q", h.host.activity)
	}
}

func TestMissingFolderGivesAWarningIfOffsetsWereCommitted(t *testing.T) {
	for committed, isMissed := range map[int64]bool{-1: false, 5: true} {
		h := newHarness(t, "location", filepath.Join(t.TempDir(), "lake"))

		_, err := h.sink.Assigned(t.Context(), connectapi.Offsets{{Topic: "t"}: committed})

		if err != nil || strings.Contains(h.host.activity, "did not exist") != isMissed {
			t.Errorf("offset %d: the status says %q (%v)", committed, h.host.activity, err)
		}
	}
}
