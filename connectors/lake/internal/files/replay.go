package files

import (
	"context"
	"fmt"
	"slices"

	"github.com/penstockio/penstock/connectors/lake/internal/paths"
)

// replay is a published file whose records come again, because their offsets were not committed.
type replay struct {
	*Published
	skippedRows int
}

// Replays are the files of a slot whose records come again. There are several if one has filled in what another has skipped.
type Replays []*replay

// Add adds a file.
func (all *Replays) Add(file *Published) { *all = append(*all, &replay{Published: file}) }

// Skip reports whether one of the files holds the record with an offset, and forgets those that end before it.
func (all *Replays) Skip(offset int64) (bool, error) {
	*all = slices.DeleteFunc(*all, func(r *replay) bool { return offset > r.Last })
	for _, r := range slices.Backward(*all) {
		if isHeld, err := r.skip(offset); isHeld || err != nil {
			return isHeld, err
		}
	}
	return false, nil
}

// ArePending reports whether records of the files can still come, if next is the offset of the next record.
func (all *Replays) ArePending(next int64) bool {
	return slices.ContainsFunc(*all, func(r *replay) bool { return next <= r.Last })
}

// skip reports whether the file holds the record of its slot with an offset. It must be called once for each record.
func (r *replay) skip(offset int64) (bool, error) {
	if r.Offsets != nil {
		_, isFound := slices.BinarySearch(r.Offsets, offset)
		return isFound, nil
	}

	// The file has all records of its slot from the first offset to the last, unless the configuration has changed.
	if r.skippedRows == r.Rows {
		return false, fmt.Errorf("the file %s holds %d records with offsets from %d to %d, but now more come for it. "+
			"It was written with other transforms or another format, or a record was skipped: move the file away, or write to another location",
			r.Path, r.Rows, r.First, r.Last)
	}
	r.skippedRows++
	return true, nil
}

// Begin gives a file without rows its name. It returns the published file that has the name and records of the same origin. If
// there is none, it finds out where the file has to end.
func (f *File) Begin(ctx context.Context, name paths.Name, listings *Listings) (earlier *Published, err error) {
	f.Name = name
	if earlier, err = f.findEarlier(ctx, f.parts[0]); earlier != nil || err != nil {
		return earlier, err
	}

	if f.laterStarts, err = listings.laterStarts(ctx, f.store, f.Name); err != nil {
		return nil, err
	}
	return nil, f.adoptSideFiles(ctx)
}

// MustEndWith reports whether the file must take no record after an offset, because its side files end there.
func (f *File) MustEndWith(offset int64) bool { return f.endOffset >= 0 && offset >= f.endOffset }

// findEarlier returns the published file that has the name of a part and records of the same origin, or nil. If the name
// is taken by a file of another topic or another history, it adds the history to f's name and looks again.
func (f *File) findEarlier(ctx context.Context, p *part) (*Published, error) {
	for {
		other, err := LookUp(ctx, f.store, f.pathOf(p), p.format.Name)
		if err != nil || other == nil || other.hasOriginOf(f.Contents) {
			return other, err
		}
		if !f.addHistoryToName(other) {
			return nil, nil
		}
	}
}

// adoptSideFiles makes the file end where its side files do, if an earlier run has published those and was then killed.
func (f *File) adoptSideFiles(ctx context.Context) error {
	f.endOffset = -1
	if len(f.parts) == 1 {
		return nil
	}

	earlier, err := f.findEarlier(ctx, f.parts[len(f.parts)-1]) // it is published first
	if earlier != nil {
		f.endOffset = earlier.Last
	}
	return err
}
