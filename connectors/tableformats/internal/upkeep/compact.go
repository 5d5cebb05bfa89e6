package upkeep

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/RoaringBitmap/roaring/v2"
	"github.com/apache/iceberg-go"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
)

// Compaction says what a compaction has done.
type Compaction struct {
	RemovedFiles, AddedFiles int
	WrittenBytes             int64
	IsUnfinished             bool // it has left files for the next one
}

// maxMovedRows bounds the rows whose new positions a compaction has to remember, at four bytes each.
const maxMovedRows = 16 << 20

// IsUrgent reports whether a run with the urgency [Urgent] has work to do.
func IsUrgent(ctx context.Context, t *tables.Table) (bool, error) {
	c, err := newCompactor(ctx, t, Urgent)
	return err == nil && (len(c.groups()) > 0 || c.hasDeletesToMerge()), err
}

// Compact merges small files, and rewrites files with many deleted rows or with an earlier layout. It begins no further file
// when it has read o.MaxBytes of data files.
func Compact(ctx context.Context, t *tables.Table, o Options) (Compaction, error) {
	c, err := newCompactor(ctx, t, o.Urgency)
	if err != nil {
		return Compaction{}, err
	}
	defer c.tx.End()

	groups := c.groups()
	if len(groups) == 0 && o.Urgency != Routine && !c.hasDeletesToMerge() {
		return Compaction{}, nil
	}
	isUnfinished, err := c.copyGroups(ctx, groups, o.MaxBytes)
	if err != nil {
		return Compaction{}, err
	}

	var result Compaction
	err = c.tx.Commit(ctx, func(t *tables.Table) (*tables.Change, error) {
		change, err := c.plan(ctx, t)
		result = resultOf(change)
		return change, err
	})
	result.IsUnfinished = isUnfinished || c.hasRepartitioned // whose small files are yet to be merged
	return result, err
}

func resultOf(change *tables.Change) (result Compaction) {
	if change == nil {
		return result
	}

	for _, f := range change.Added {
		result.WrittenBytes += tables.SizeOf(f)
	}
	result.RemovedFiles, result.AddedFiles = len(change.Removed), len(change.Added)
	return result
}

type compactor struct {
	start       *tables.Table
	contents    *tables.Contents // the newest that were read
	tx          *tables.Transaction
	targetSize  int64
	urgency     Urgency
	isMisplaced func(iceberg.DataFile) bool
	isCrowded   map[string]bool // by the keys of partitions, at the start
	copies      []fileCopy
	erased      tables.Positions // rows that are not copied although they are not deleted

	hasRepartitioned bool
}

func newCompactor(ctx context.Context, t *tables.Table, urgency Urgency) (*compactor, error) {
	contents, err := t.Contents(ctx)
	if err != nil {
		return nil, err
	}

	return &compactor{
		start:       t,
		contents:    contents,
		tx:          t.Begin(),
		targetSize:  t.TargetFileSize(),
		urgency:     urgency,
		isMisplaced: t.Misplaced(),
		isCrowded:   crowdedPartitions(contents, t.TargetFileSize()),
		erased:      tables.Positions{},
	}, nil
}

// fileCopy is new data files with the rows of others.
type fileCopy struct {
	files   []iceberg.DataFile // none if no row was left
	sources []source

	// moved has for each row in the order of the sources how many rows of the files come before it. Nil: the order has stayed.
	moved []uint32
}

// placeOf returns where the row is that had so many rows before it in the sources.
func (c fileCopy) placeOf(ordinal uint32) (_ iceberg.DataFile, position uint32) {
	if position = ordinal; c.moved != nil {
		position = c.moved[ordinal]
	}

	files := c.files
	for ; int64(position) >= files[0].Count(); files = files[1:] {
		position -= uint32(files[0].Count())
	}
	return files[0], position
}

type source struct {
	*tables.File
	deleted *roaring.Bitmap // the rows that were not copied
	start   uint32          // how many rows of earlier sources were copied
}

// isOutOfPlace reports whether a file is to be moved into the table's present layout. Equality deletes apply only within a
// partition, so no row is moved while the table has any.
func (c *compactor) isOutOfPlace(f *tables.File) bool {
	return len(c.contents.EqualityDeletes) == 0 && c.isMisplaced(f)
}

// groups returns the data files to rewrite.
func (c *compactor) groups() (groups [][]*tables.File) {
	byPartition, early := map[string][]candidate{}, mostDeleted(c.contents)
	isUrgent := maps.Clone(c.isCrowded) // by partition
	for _, f := range c.contents.Data {
		deleted := c.contents.Deleted(f).GetCardinality()
		file := newCandidate(f, uint64(f.Count())-deleted)
		if f == early || c.isOutOfPlace(f) || file.isDue && deleted >= minEarlyDeletes {
			file.isDue, isUrgent[f.PartitionKey] = true, true
		}

		file.isDue = file.isDue || len(equalityDeletesOf(c.contents, f)) >= maxEqualityDeletes
		byPartition[f.PartitionKey] = append(byPartition[f.PartitionKey], file)
	}

	for key, files := range byPartition {
		if c.urgency == Routine || isUrgent[key] {
			groups = append(groups, group(c.choose(files), c.targetSize)...)
		}
	}
	return groups
}

// hasDeletesToMerge reports whether the compaction is worth a commit even if it copies no row.
func (c *compactor) hasDeletesToMerge() bool {
	return !c.start.HasVectors() && slices.ContainsFunc(c.contents.PositionDeletes, func(f *tables.File) bool {
		return c.isCrowded[f.PartitionKey]
	})
}

// A copy takes memory for a row group of each side. So the process makes one large copy at a time, whichever table it is for.
// Small copies mostly wait for requests, and many overlap.
const (
	maxSmallCopies    = 16
	maxSmallCopyBytes = 2 << 20
)

var smallCopies, largeCopies = semaphore.NewWeighted(maxSmallCopies), semaphore.NewWeighted(1)

// copyGroups copies each group of files. It reports whether it has left some, since the compaction had grown too large.
func (c *compactor) copyGroups(ctx context.Context, groups [][]*tables.File, maxBytes int64) (isUnfinished bool, _ error) {
	copying, ctx := errgroup.WithContext(ctx)
	c.copies = make([]fileCopy, len(groups))
	reorders := len(c.start.SortFields()) > 0

	var movedRows int64
	for i, files := range groups {
		if isUnfinished = maxBytes <= 0 || movedRows >= maxMovedRows; isUnfinished {
			c.copies = c.copies[:i]
			break
		}

		var weight int64
		isRepartitioned := c.isRepartitioned(files)
		for _, f := range files {
			maxBytes, weight = maxBytes-f.FileSizeBytes(), weight+tables.Weight(f.FileSizeBytes(), f.Count())
			if reorders || isRepartitioned {
				movedRows += f.Count()
			}
		}
		c.hasRepartitioned = c.hasRepartitioned || isRepartitioned

		slots, copied := smallCopies, &c.copies[i]
		if weight > maxSmallCopyBytes {
			slots = largeCopies
		}
		if err := slots.Acquire(ctx, 1); err != nil {
			return false, cmp.Or(copying.Wait(), err)
		}
		copying.Go(func() (err error) {
			defer slots.Release(1)
			*copied, err = c.copyRows(ctx, files)
			return err
		})
	}
	return isUnfinished, copying.Wait()
}

// copyRows writes the rows of files that are not deleted into new ones.
func (c *compactor) copyRows(ctx context.Context, files []*tables.File) (result fileCopy, _ error) {
	// Unless the table has a sort order, rows stay in the order in which they came, which keeps the bounds of row groups narrow.
	slices.SortStableFunc(files, func(a, b *tables.File) int { return int(a.Sequence - b.Sequence) })

	var count uint32
	sources := map[*tables.File]source{}
	for _, f := range files {
		deleted, err := deletedRows(ctx, c.start, c.contents, f)
		if err != nil {
			return result, err
		}
		if erased := c.erased[f.FilePath()]; erased != nil {
			deleted.Or(erased)
		}
		sources[f] = source{f, deleted, count}
		result.sources = append(result.sources, sources[f])
		count += uint32(uint64(f.Count()) - deleted.CardinalityInRange(0, uint64(f.Count())))
	}

	layout := copyLayout(c.start)
	a, err := c.arrangerFor(files, layout)
	if err != nil {
		return result, err
	}
	defer a.Close()

	for f := range c.start.ReadAhead(files) {
		complete, deleted := lineageOf(c.start, f), sources[f].deleted
		err := c.start.Read(ctx, f, layout, func(position uint32, row rows.Row) error {
			if deleted.Contains(position) {
				return nil
			}
			return a.Add(ctx, complete(position, row))
		})
		if err != nil {
			return result, err
		}
	}

	if a.Reorders() {
		written := uint32(0)
		result.moved = make([]uint32, count)
		a.OnRow = func(ordinal uint64) { result.moved[ordinal], written = written, written+1 }
	}
	result.files, err = c.tx.Finish(ctx, a)
	return result, err
}

// isRepartitioned reports whether some files of one partition are moved into the partitions of another spec.
func (c *compactor) isRepartitioned(files []*tables.File) bool {
	return int(files[0].SpecID()) != c.start.Metadata().DefaultPartitionSpec() && c.isOutOfPlace(files[0])
}

// arrangerFor returns what writes the rows of some files of one partition.
func (c *compactor) arrangerFor(files []*tables.File, layout *rows.Layout) (*tables.Arranger, error) {
	if c.isRepartitioned(files) {
		return c.start.NewArranger(c.start.Spec(), layout)
	}
	return c.start.NewArrangerIn(tables.PartitionOf(files[0]), layout), nil
}
