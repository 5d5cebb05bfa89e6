package files

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/connectors/lake/internal/paths"
	"github.com/penstockio/penstock/connectors/lake/internal/store"
)

// Published files have a gap between them if records were skipped, or if a file was removed. When the offsets are set
// back, the file that fills the gap must end where the next published one begins. The names in the store tell where that
// may be.

// maxListings bounds the listings that a partition remembers.
const maxListings = 1024

// Listings remembers the offsets in the names of one topic partition's published files. The zero value is ready.
type Listings struct {
	starts map[string][]int64 // by the part of a name before its offset
}

// laterStarts returns the offsets in the names that may follow a name in the store, in ascending order. The store is
// asked once for each folder, since the files that the task adds begin before the records that are still to come.
func (l *Listings) laterStarts(ctx context.Context, s store.Store, name paths.Name) ([]int64, error) {
	prefix := name.BeforeOffset
	if starts, isKnown := l.starts[prefix]; isKnown {
		return starts, nil
	}

	// Greater numbers come later in the order of names only if this one is padded.
	after := ""
	if digits := fmt.Sprintf("%0*d", name.OffsetDigits, name.First); digits[0] == '0' {
		after = prefix + digits
	}

	var starts []int64
	err := s.List(ctx, prefix, after, func(path string) {
		if start, ok := leadingNumber(strings.TrimPrefix(path, prefix)); ok && start > name.First {
			starts = append(starts, start)
		}
	})
	if err != nil {
		return nil, fmt.Errorf("listing the files %s*: %w", prefix, err)
	}
	slices.Sort(starts)

	if l.starts == nil || len(l.starts) >= maxListings {
		l.starts = map[string][]int64{}
	}
	l.starts[prefix] = starts
	return starts, nil
}

// leadingNumber returns the number with which a text begins.
func leadingNumber(text string) (int64, bool) {
	rest := strings.TrimLeft(text, "0123456789")
	number, err := strconv.ParseInt(text[:len(text)-len(rest)], 10, 64)
	return number, err == nil
}

// ReachesPublished reports whether the file has rows, and a published file begins with the record at an offset.
func (f *File) ReachesPublished(ctx context.Context, offset int64) (bool, error) {
	if _, isListed := slices.BinarySearch(f.laterStarts, offset); !isListed || f.Rows == 0 {
		return false, nil
	}

	// The listed name may belong to another format, or to another history of the topic.
	next := &File{Contents: f.Contents, Name: f.Name.At(offset), store: f.store}
	published, err := next.findEarlier(ctx, f.parts[0])
	return published != nil, err
}
