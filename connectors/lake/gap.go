package lake

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/connectors/lake/internal/store"
)

// Published files have a gap between them if records were skipped, or if a file was removed. When the offsets are set
// back, the file that fills the gap must end where the next published one begins. The names in the store tell where that
// may be.

// maxListings bounds the listings that a partition remembers.
const maxListings = 1024

// findLaterStarts returns the offsets in the names that may follow a name in the store, in ascending order. The store is
// asked once for each folder, since the files that the task adds begin before the records that are still to come.
func (p *partition) findLaterStarts(ctx context.Context, s store.Store, name fileName) ([]int64, error) {
	prefix := name.beforeOffset
	if starts, isKnown := p.laterStarts[prefix]; isKnown {
		return starts, nil
	}

	// Greater numbers come later in the order of names only if this one is padded.
	after := ""
	if digits := fmt.Sprintf("%0*d", name.offsetDigits, name.first); digits[0] == '0' {
		after = prefix + digits
	}

	var starts []int64
	err := s.List(ctx, prefix, after, func(path string) {
		if start, ok := leadingNumber(strings.TrimPrefix(path, prefix)); ok && start > name.first {
			starts = append(starts, start)
		}
	})
	if err != nil {
		return nil, fmt.Errorf("listing the files %s*: %w", prefix, err)
	}
	slices.Sort(starts)

	if p.laterStarts == nil || len(p.laterStarts) >= maxListings {
		p.laterStarts = map[string][]int64{}
	}
	p.laterStarts[prefix] = starts
	return starts, nil
}

// leadingNumber returns the number with which a text begins.
func leadingNumber(text string) (int64, bool) {
	rest := strings.TrimLeft(text, "0123456789")
	number, err := strconv.ParseInt(text[:len(text)-len(rest)], 10, 64)
	return number, err == nil
}

// reachesPublished reports whether a slot has an open file with rows, and a published file begins with its next record.
func (t *task) reachesPublished(ctx context.Context, s *slot, offset int64) (bool, error) {
	f := s.file
	if f == nil || f.rows == 0 {
		return false, nil
	}
	if _, isListed := slices.BinarySearch(f.laterStarts, offset); !isListed {
		return false, nil
	}

	// The listed name may belong to another format, or to another history of the topic.
	next := &file{contents: f.contents, name: t.namer.name(f.origin, s.key, offset)}
	published, err := next.findEarlier(ctx, t.store, f.parts[0])
	return published != nil, err
}
