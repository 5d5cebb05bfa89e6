package rows

import (
	"io"
	"math"
	"slices"
	"sync"

	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/file"
)

// groupReader reads the wanted columns of a row group at once. The library reads one column after the other, and in an object
// store each of those reads would wait for a request.
type groupReader struct {
	parquet.ReaderAtSeeker
	extents []extent // empty until plan

	mu      sync.Mutex
	fetched extent
	content []byte // of fetched
}

// extent is a part of a file.
type extent struct{ start, end int64 }

func (e extent) has(other extent) bool { return e.start <= other.start && other.end <= e.end }

// plan notes the row groups that are worth it: those of a moderate size, of which at least half is wanted.
func (r *groupReader) plan(f *file.Reader, leaves []int) error {
	const maxBytes = 32 << 20
	if len(leaves) < 2 {
		return nil
	}

	for i := range f.NumRowGroups() {
		group, all, wanted := f.MetaData().RowGroup(i), extent{math.MaxInt64, 0}, int64(0)
		for _, leaf := range leaves {
			chunk, err := group.ColumnChunk(leaf)
			if err != nil {
				return err
			}

			start := chunk.DataPageOffset()
			if chunk.HasDictionaryPage() && chunk.DictionaryPageOffset() > 0 {
				start = min(start, chunk.DictionaryPageOffset())
			}
			all = extent{min(all.start, start), max(all.end, start+chunk.TotalCompressedSize())}
			wanted += chunk.TotalCompressedSize()
		}

		if size := all.end - all.start; all.start >= 0 && size > 0 && size <= maxBytes && size <= 2*wanted {
			r.extents = append(r.extents, all)
		}
	}
	return nil
}

// ReadAt implements [io.ReaderAt].
func (r *groupReader) ReadAt(p []byte, offset int64) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()

	wanted := extent{offset, offset + int64(len(p))}
	if !r.fetched.has(wanted) {
		i := slices.IndexFunc(r.extents, func(e extent) bool { return e.has(wanted) })
		if i < 0 {
			return r.ReaderAtSeeker.ReadAt(p, offset)
		}
		if err := r.fetch(r.extents[i]); err != nil {
			return 0, err
		}
		r.extents = r.extents[i+1:] // so that a column which lags behind the others fetches no group again
	}
	return copy(p, r.content[offset-r.fetched.start:]), nil
}

func (r *groupReader) fetch(e extent) error {
	size := int(e.end - e.start)
	r.fetched, r.content = extent{}, slices.Grow(r.content[:0], size)[:size]
	if _, err := io.ReadFull(io.NewSectionReader(r.ReaderAtSeeker, e.start, int64(size)), r.content); err != nil {
		return err
	}
	r.fetched = e
	return nil
}
