package upkeep

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/RoaringBitmap/roaring/v2"
	"github.com/apache/iceberg-go"

	"github.com/penstockio/penstock/connectors/iceberg/internal/rows"
	"github.com/penstockio/penstock/connectors/iceberg/internal/tables"
)

// Compaction says what a compaction has done.
type Compaction struct {
	RemovedFiles, AddedFiles int
	WrittenBytes             int64
}

// Compact merges small files, and rewrites files with many deleted rows. It begins no further file when it has read
// maxBytes of data files.
func Compact(ctx context.Context, t *tables.Table, maxBytes int64) (Compaction, error) {
	contents, err := t.Contents(ctx, nil)
	if err != nil {
		return Compaction{}, err
	}

	c := &compactor{
		start:      t,
		contents:   contents,
		tx:         t.Begin(),
		targetSize: t.TargetFileSize(),
	}
	defer c.tx.End()

	for _, files := range c.groups() {
		if maxBytes <= 0 {
			break
		}
		if err := c.copyRows(ctx, files); err != nil {
			return Compaction{}, err
		}
		for _, f := range files {
			maxBytes -= f.FileSizeBytes()
		}
	}

	var result Compaction
	err = c.tx.Commit(ctx, func(t *tables.Table) (*tables.Change, error) {
		change, err := c.plan(ctx, t)
		result = resultOf(change)
		return change, err
	})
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
	start      *tables.Table
	contents   *tables.Contents // the newest that were read
	tx         *tables.Transaction
	targetSize int64
	copies     []fileCopy
}

// fileCopy is a new data file with the rows of others.
type fileCopy struct {
	file    iceberg.DataFile // nil if no row was left
	sources []source
}

type source struct {
	*tables.File
	deleted *roaring.Bitmap // the rows that were not copied
	start   uint32          // where its rows begin in the copy
}

// groups returns the data files to rewrite.
func (c *compactor) groups() (groups [][]*tables.File) {
	byPartition := map[string][]candidate{}
	for _, f := range c.contents.Data {
		file := newCandidate(f, uint64(f.Count())-c.contents.Deleted(f).GetCardinality())
		file.isDue = file.isDue || len(equalityDeletesOf(c.contents, f)) >= maxEqualityDeletes

		key := tables.PartitionOf(f).Key()
		byPartition[key] = append(byPartition[key], file)
	}

	for _, files := range byPartition {
		groups = append(groups, group(choose(files, c.targetSize), c.targetSize)...)
	}
	return groups
}

// errStopped ends the reading of a file whose rows are no longer wanted.
var errStopped = errors.New("stopped")

// copyRows writes the rows of files that are not deleted into a new one.
func (c *compactor) copyRows(ctx context.Context, files []*tables.File) (err error) {
	// Rows stay in the order in which they came, which keeps the bounds of row groups narrow.
	slices.SortStableFunc(files, func(a, b *tables.File) int { return int(a.Sequence - b.Sequence) })

	var result fileCopy
	var count uint32
	for _, f := range files {
		deleted, err := deletedRows(ctx, c.start, c.contents, f)
		if err != nil {
			return err
		}
		result.sources = append(result.sources, source{f, deleted, count})
		count += uint32(uint64(f.Count()) - deleted.CardinalityInRange(0, uint64(f.Count())))
	}

	layout := copyLayout(c.start)
	liveRows := func(yield func(rows.Row, error) bool) {
		for _, s := range result.sources {
			complete := lineageOf(c.start, s.File)
			err := c.start.Read(ctx, s, layout, func(position uint32, row rows.Row) error {
				if s.deleted.Contains(position) || yield(complete(position, row), nil) {
					return nil
				}
				return errStopped
			})
			if err != nil {
				if !errors.Is(err, errStopped) {
					yield(nil, err)
				}
				return
			}
		}
	}

	if count > 0 {
		result.file, err = c.tx.Keep(c.start.Write(tables.NewFile{
			Content:   iceberg.EntryContentData,
			Partition: tables.PartitionOf(files[0]),
			Layout:    layout,
			Rows:      liveRows,
		}))
	}
	c.copies = append(c.copies, result)
	return err
}

// plan returns the change that puts the copies in the place of their sources, and tidies up the delete files.
func (c *compactor) plan(ctx context.Context, t *tables.Table) (_ *tables.Change, err error) {
	isSameTable := t.Metadata().TableUUID() == c.start.Metadata().TableUUID()
	if !isSameTable || !t.HasAncestor(c.start.HeadID()) {
		return nil, nil // it was rolled back or replaced
	}
	if c.contents, err = t.Contents(ctx, c.contents); err != nil {
		return nil, err
	}

	p := &planner{
		contents:   c.contents,
		change:     &tables.Change{SnapshotID: tables.NewSnapshotID(), Rewrites: c.start.Head()},
		isRemoved:  map[string]bool{},
		partitions: map[string]*partitionDeletes{},
	}
	for _, copied := range c.copies {
		p.replace(copied)
	}
	p.removeEqualityDeletes()

	if t.HasVectors() {
		var files []iceberg.DataFile
		files, err = c.tx.WriteVectors(ctx, t, p.replaceByVectors())
		p.change.Added = append(p.change.Added, files...)
	} else {
		p.mergePositionDeletes(c.targetSize)
		err = c.writePositions(t, p)
	}

	if err != nil || len(p.change.Removed) == 0 {
		return nil, err
	}
	return p.change, nil
}

// writePositions writes the planned files of position deletes.
func (c *compactor) writePositions(t *tables.Table, p *planner) error {
	for _, deletes := range p.partitions {
		if len(deletes.positions) == 0 {
			continue
		}
		file, err := c.tx.Keep(t.WritePositions(deletes.partition, deletes.positions))
		if err != nil {
			return err
		}
		p.change.Added = append(p.change.Added, file)
	}
	return nil
}

// planner puts the change of a compaction together.
type planner struct {
	contents   *tables.Contents
	change     *tables.Change
	isRemoved  map[string]bool // data files, by path
	partitions map[string]*partitionDeletes
}

// partitionDeletes are the position deletes of one partition.
type partitionDeletes struct {
	partition tables.Partition
	files     []candidate      // that it has
	positions tables.Positions // for its new delete file
}

func (p *planner) deletesBeside(f *tables.File) *partitionDeletes {
	partition := tables.PartitionOf(f)
	key := partition.Key()
	if p.partitions[key] == nil {
		p.partitions[key] = &partitionDeletes{partition: partition, positions: tables.Positions{}}
	}
	return p.partitions[key]
}

// replace puts a copy in the place of its sources, unless one of them has left the table.
func (p *planner) replace(copied fileCopy) {
	if slices.ContainsFunc(copied.sources, func(s source) bool { return p.contents.Data[s.FilePath()] == nil }) {
		return
	}
	if copied.file != nil {
		p.change.Added = append(p.change.Added, copied.file)
	}

	for _, s := range copied.sources {
		present := p.contents.Data[s.FilePath()]
		p.change.Removed, p.isRemoved[s.FilePath()] = append(p.change.Removed, present), true

		deletedMeanwhile := roaring.AndNot(p.contents.Deleted(present), s.deleted)
		if deletedMeanwhile.IsEmpty() || copied.file == nil {
			continue
		}
		inCopy := p.deletesBeside(present).positions.In(copied.file.FilePath())
		for position := range roaring.Values(deletedMeanwhile) {
			if int64(position) < s.Count() {
				inCopy.Add(s.start + position - uint32(s.deleted.Rank(position)))
			}
		}
	}
}

// removeEqualityDeletes removes the files of equality deletes that apply to no data file any more.
func (p *planner) removeEqualityDeletes() {
	isNeeded := map[*tables.File]bool{}
	for path, data := range p.contents.Data {
		if !p.isRemoved[path] {
			for _, deletes := range equalityDeletesOf(p.contents, data) {
				isNeeded[deletes] = true
			}
		}
	}

	for _, deletes := range p.contents.EqualityDeletes {
		mayApplyToCopies := deletes.Sequence > p.change.Rewrites.SequenceNumber
		if !isNeeded[deletes] && !mayApplyToCopies {
			p.change.Removed = append(p.change.Removed, deletes)
		}
	}
}

// mergePositionDeletes removes small and outdated files of position deletes, and keeps the positions that still count.
func (p *planner) mergePositionDeletes(targetSize int64) {
	for _, f := range p.contents.PositionDeletes {
		var live uint64
		for _, positions := range p.livePositions(f) {
			live += positions.GetCardinality()
		}

		deletes := p.deletesBeside(f)
		deletes.files = append(deletes.files, newCandidate(f, live))
	}

	for _, deletes := range p.partitions {
		for _, f := range choose(deletes.files, targetSize) {
			p.change.Removed = append(p.change.Removed, f.File)
			for path, positions := range p.livePositions(f.File) {
				deletes.positions.In(path).Or(positions)
			}
		}
	}
}

// replaceByVectors returns the deletion vectors to write: those of the copies, and those that replace the position deletes
// from before an upgrade of the table. It removes these, and the vectors whose data files are gone.
func (p *planner) replaceByVectors() (vectors []tables.Vector) {
	inCopies := tables.Positions{}
	for _, deletes := range p.partitions {
		maps.Copy(inCopies, deletes.positions)
	}
	for _, copied := range p.change.Added {
		if positions := inCopies[copied.FilePath()]; positions != nil {
			vectors = append(vectors, tables.Vector{Of: copied, Positions: positions})
		}
	}

	for path, data := range p.contents.Data {
		if deleted := p.contents.Deleted(data); !p.isRemoved[path] && !deleted.IsEmpty() && p.contents.VectorOf(data) == nil {
			vectors = append(vectors, tables.Vector{Of: data, Positions: deleted})
		}
	}

	for _, f := range p.contents.PositionDeletes {
		if !tables.IsVector(f) || len(p.livePositions(f)) == 0 {
			p.change.Removed = append(p.change.Removed, f)
		}
	}
	return vectors
}

// livePositions returns the positions of a delete file that are in data files which stay.
func (p *planner) livePositions(deletes *tables.File) tables.Positions {
	live := tables.Positions{}
	for path, positions := range deletes.Positions {
		if p.contents.Applies(deletes, path) && !p.isRemoved[path] {
			live[path] = positions
		}
	}
	return live
}
