package lake

import (
	"context"
	"fmt"
	"slices"

	"github.com/penstockio/penstock/connectors/lake/internal/store"
)

// replay is a published file whose records come again, because their offsets were not committed.
type replay struct {
	*publishedFile
	skippedRows int
}

// replays are the files of a slot whose records come again. There are several if one has filled in what another has skipped.
type replays []*replay

// skip reports whether one of the files holds the record with an offset, and forgets those that end before it.
func (all *replays) skip(offset int64) (bool, error) {
	*all = slices.DeleteFunc(*all, func(r *replay) bool { return offset > r.last })
	for _, r := range slices.Backward(*all) {
		if isHeld, err := r.skip(offset); isHeld || err != nil {
			return isHeld, err
		}
	}
	return false, nil
}

// arePending reports whether records of the files can still come, if next is the offset of the next record.
func (all *replays) arePending(next int64) bool {
	return slices.ContainsFunc(*all, func(r *replay) bool { return next <= r.last })
}

// skip reports whether the file holds the record of its slot with an offset. It must be called once for each record.
func (r *replay) skip(offset int64) (bool, error) {
	if r.offsets != nil {
		_, isFound := slices.BinarySearch(r.offsets, offset)
		return isFound, nil
	}

	// The file has all records of its slot from the first offset to the last, unless the configuration has changed.
	if r.skippedRows == r.rows {
		return false, fmt.Errorf("the file %s holds %d records with offsets from %d to %d, but now more come for it. "+
			"It was written with other transforms or another format, or a record was skipped: move the file away, or write to another location",
			r.path, r.rows, r.first, r.last)
	}
	r.skippedRows++
	return true, nil
}

// isPublished reports whether a published file holds the record of a slot with an offset. If the slot's file has no rows
// yet, the record would be its first: then the file gets its name, and the store is asked for that name.
func (t *task) isPublished(ctx context.Context, s *slot, offset int64) (bool, error) {
	isPublished, err := s.replays.skip(offset)
	if isPublished || err != nil || s.file.rows > 0 {
		return isPublished, err
	}

	f := s.file
	f.name = t.namer.name(f.origin, s.key, offset)
	earlier, err := f.findEarlier(ctx, t.store, f.parts[0])
	if err != nil {
		return false, err
	}
	if earlier == nil {
		if f.laterStarts, err = s.partition.findLaterStarts(ctx, t.store, f.name); err != nil {
			return false, err
		}
		return false, f.adoptSideFiles(ctx, t.store)
	}

	t.Host.Log().Info("records come again that a published file holds; they are left out",
		"file", earlier.path, "first", earlier.first, "last", earlier.last)
	t.warnOfOtherConnector(f.contents, earlier.contents)
	s.replays = append(s.replays, &replay{publishedFile: earlier})
	return s.replays.skip(offset)
}

// findEarlier returns the published file that has the name of a part and records of the same origin, or nil. If the name
// is taken by a file of another topic or another history, it adds the history to f's name and looks again.
func (f *file) findEarlier(ctx context.Context, s store.Store, p *part) (*publishedFile, error) {
	for {
		other, err := lookUp(ctx, s, f.pathOf(p), p.format.name)
		if err != nil || other == nil || other.hasOriginOf(f.contents) {
			return other, err
		}
		if !f.addHistoryToName(other) {
			return nil, nil
		}
	}
}

// adoptSideFiles makes the file end where its side files do, if an earlier run has published those and was then killed.
func (f *file) adoptSideFiles(ctx context.Context, s store.Store) error {
	f.endOffset = -1
	if len(f.parts) == 1 {
		return nil
	}

	earlier, err := f.findEarlier(ctx, s, f.parts[len(f.parts)-1]) // it is published first
	if earlier != nil {
		f.endOffset = earlier.last
	}
	return err
}
