package logtables

import (
	"context"
	"time"

	"github.com/penstockio/penstock/connect-api/replica"
)

// A compaction merges small files when there are enough of them. Sizes are those after compression. A file that is small only
// because it compresses well does not count, since merging could not make it larger. Nor does one with the rows of a full
// batch, or a task that is behind would write each row twice.
const (
	smallFileBytes  = 4 << 20
	smallFileRows   = 100_000
	minFilesToMerge = 10
	maxBytesToMerge = 64 << 20
)

// A cleaning lists folders, which costs as much as a commit or two. So it waits until the commits have left enough behind.
const (
	minCleanInterval = 5 * time.Minute
	maxCleanInterval = time.Hour
	commitsPerClean  = 30
)

// cleaning says when a table was cleaned last. The zero value makes its first commit clean it.
type cleaning struct {
	at      time.Time
	commits int // since then
}

// noteCommit reports whether a cleaning is due after a commit. If so, it counts as done.
func (c *cleaning) noteCommit(now time.Time) (isDue bool) {
	c.commits++
	age := now.Sub(c.at)
	if isDue = age >= maxCleanInterval || age >= minCleanInterval && c.commits >= commitsPerClean; isDue {
		*c = cleaning{at: now}
	}
	return isDue
}

// maintain compacts and cleans a table that has just got a version.
func (t *Table) maintain(ctx context.Context, v *Version) error {
	if t.filesToRewrite(&v.Contents) != nil {
		if _, err := t.commit(ctx, func(e *Edit) error { return e.compact(ctx) }); err != nil {
			return err
		}
		t.maintainedAt.Store(new(time.Now()))
	}

	if now := time.Now(); t.cleaning.noteCommit(now) {
		if err := t.Clean(ctx, now); err != nil {
			t.cleaning.commits = commitsPerClean // it is still needed
			return err
		}
		t.maintainedAt.Store(new(time.Now()))
	}
	return nil
}

// filesToRewrite returns the files for the next compaction, or nil.
func (t *Table) filesToRewrite(c *Contents) map[string]*File {
	if unsorted := t.filesToSort(c); unsorted != nil {
		return unsorted
	}
	return filesToMerge(c)
}

// filesToMerge returns the files that are worth a compaction, or nil.
func filesToMerge(c *Contents) map[string]*File {
	small, size := map[string]*File{}, int64(0)
	for path, f := range c.Files {
		isSmall := f.Size < smallFileBytes && f.RowBytes < maxFileBytes/4 && f.Rows < smallFileRows
		if isSmall && size < maxBytesToMerge {
			small[path], size = f, size+f.Size
		}
	}
	if len(small) < minFilesToMerge {
		return nil
	}
	return small
}

func (e *Edit) compact(ctx context.Context) error {
	files := e.table.filesToRewrite(&e.Contents)
	if files == nil {
		return ErrUnchanged
	}

	e.Op = Compact
	for path := range files {
		delete(e.Files, path)
	}
	return e.Copy(ctx, &e.Contents, e.table, files, e.withOrigin(e.Columns))
}

// describeFiles returns nil if there is no table. Each deletion vector counts as a delete file.
func describeFiles(v *Version) *replica.Maintenance {
	if !v.Exists() {
		return nil
	}

	m := &replica.Maintenance{DataFiles: int64(len(v.Files))}
	for _, f := range v.Files {
		m.Rows += f.Rows
		if f.Deleted != nil {
			m.DeleteFiles++
			m.DeletedRows += int64(f.deletedRows())
		}
	}
	return m
}

// Maintenance describes the files that a table had when it was loaded or committed last. It may be called at any time.
func (w *Warehouse) Maintenance(folder string) (_ replica.Maintenance, isKnown bool) {
	t, isCached := w.tables.Peek(folder)
	if !isCached {
		return replica.Maintenance{}, false
	}
	files := t.files.Load()
	if files == nil {
		return replica.Maintenance{}, false
	}

	m := *files
	if at := t.maintainedAt.Load(); at != nil {
		m.MaintainedAt = *at
	}
	return m, true
}
