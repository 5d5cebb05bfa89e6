package verify

import (
	"cmp"
	"slices"

	"github.com/penstockio/penstock/internal/pipeline/requests/reads"
)

// The digests give their suspects in the order of hashes. A lookup of such keys would read another page of the source for each
// key, and another block of a lake's index. So the suspects are sorted, as many at a time as fit into memory, and neighbors share
// their pages.

// maxSortedBytes limits the memory of the suspects that are sorted together.
const maxSortedBytes = 32 << 20

// forSuspects calls each with the suspects of a range, in groups that are sorted by key. If there is only one group, the range
// keeps it for the next call.
func (r *scannedRange) forSuspects(each func(suspect) error) error {
	if r.hasAllSuspects {
		return visitSorted(r.suspects, each)
	}

	const bytesPerSuspect = 40 // besides its key
	var group []suspect
	size, isOnlyGroup := 0, true
	err := findSuspects(r.source, r.target, func(s suspect) error {
		group = append(group, s)
		size += bytesPerSuspect + len(s.key)
		if size < maxSortedBytes {
			return nil
		}

		full := group
		group, size, isOnlyGroup = group[:0], 0, false
		return visitSorted(full, each)
	})
	if err != nil {
		return err
	}

	if isOnlyGroup {
		r.suspects, r.hasAllSuspects = group, true
	}
	return visitSorted(group, each)
}

// visitSorted sorts suspects in place, and calls each with them. The texts of a tuple begin with their lengths, so numbers without
// a sign are sorted by value.
func visitSorted(suspects []suspect, each func(suspect) error) error {
	slices.SortFunc(suspects, func(a, b suspect) int { return cmp.Compare(a.key, b.key) })
	for _, s := range suspects {
		if err := each(s); err != nil {
			return err
		}
	}
	return nil
}

// forBatches calls each with those suspects that are wanted, in batches that fit into a request.
func (r *scannedRange) forBatches(isWanted func(suspect) bool, each func([]suspect) error) error {
	var batch []suspect
	err := r.forSuspects(func(s suspect) error {
		if !isWanted(s) {
			return nil
		}
		if batch = append(batch, s); len(batch) < reads.MaxValues {
			return nil
		}
		defer func() { batch = nil }()
		return each(batch)
	})
	if err != nil || len(batch) == 0 {
		return err
	}
	return each(batch)
}

// isExtra reports whether only the scan of the target has found the key.
func (s suspect) isExtra() bool { return s.sourceRows == 0 }

func (s suspect) isInSource() bool { return !s.isExtra() }

func anySuspect(suspect) bool { return true }
