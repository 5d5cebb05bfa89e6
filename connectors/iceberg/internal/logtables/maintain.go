package logtables

import (
	"context"
	"time"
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

// maintain compacts and cleans a table that has just got a version.
func (t *Table) maintain(ctx context.Context, v *Version) error {
	if t.filesToRewrite(&v.Contents) != nil {
		if _, err := t.commit(ctx, func(e *Edit) error { return e.compact(ctx) }); err != nil {
			return err
		}
	}

	if now := time.Now(); now.After(t.cleanAt) {
		t.cleanAt = now.Add(cleanInterval)
		return t.Clean(ctx, now)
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
