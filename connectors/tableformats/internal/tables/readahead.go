package tables

import (
	"io"
	"iter"

	iceio "github.com/apache/iceberg-go/io"
	"golang.org/x/sync/errgroup"

	"github.com/penstockio/penstock/internal/objstore/traffic"
)

// forEach calls do for many items at once, and returns the first error. It is for calls that mostly wait for a request.
func forEach[T any](items []T, do func(i int, item T) error) error {
	if len(items) == 1 {
		return do(0, items[0])
	}

	var group errgroup.Group
	group.SetLimit(traffic.MaxInFlight)
	for i, item := range items {
		group.Go(func() error { return do(i, item) })
	}
	return group.Wait()
}

// cachedFS returns the file system for reads that need not show whether a file still exists.
func (t *Table) cachedFS() iceio.IO {
	if inBucket, isInBucket := t.fs.(bucketFS); isInBucket {
		inBucket.readsCache = true
		return inBucket
	}
	return t.fs
}

// maxReadAheadBytes leaves room in the cache for several tables that read ahead.
const maxReadAheadBytes = maxFileBytes / 16

// ReadAhead returns some files in their order. It fetches the small ones in groups before they are due, so that [Table.Read] finds
// them in the cache.
func (t *Table) ReadAhead(files []*File) iter.Seq[*File] {
	return func(yield func(*File) bool) {
		fetched := 0
		for i, f := range files {
			if i == fetched {
				fetched += t.FetchFirst(files[i:])
			}
			if !yield(f) {
				return
			}
		}
	}
}

// FetchFirst puts the first of some files into the cache, as far as they are small, and returns how many it has dealt with.
func (t *Table) FetchFirst(files []*File) (count int) {
	if !t.IsInBucket() {
		return len(files)
	}

	var lacking []*File
	var bytes int64
	for _, f := range files {
		if bytes += min(f.FileSizeBytes(), headBytes); bytes > maxReadAheadBytes {
			break
		}
		count++
		if _, isCached := t.catalog.files.Get(f.FilePath()); !isCached && f.FileSizeBytes() <= headBytes {
			lacking = append(lacking, f)
		}
	}

	_ = forEach(lacking, func(_ int, f *File) error { // the read that follows reports an error
		file, err := t.fs.Open(t.ctx, f.FilePath())
		if err != nil {
			return err
		}
		defer func() { _ = file.Close() }()

		content := make([]byte, f.FileSizeBytes())
		if _, err = io.ReadFull(file, content); err == nil {
			t.catalog.files.Add(f.FilePath(), content, f.FileSizeBytes())
		}
		return err
	})
	return count
}
