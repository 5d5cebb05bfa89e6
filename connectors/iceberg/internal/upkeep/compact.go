package upkeep

import (
	"context"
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
	IsUnfinished             bool // it has left files for the next one
}

// maxMovedRows bounds the rows whose new positions a compaction has to remember, at four bytes each.
const maxMovedRows = 16 << 20

// Compact merges small files, and rewrites files with many deleted rows or with an earlier layout. It begins no further file
// when it has read maxBytes of data files.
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

	isUnfinished := false
	for _, files := range c.groups() {
		if isUnfinished = maxBytes <= 0 || c.movedRows >= maxMovedRows; isUnfinished {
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
	start      *tables.Table
	contents   *tables.Contents // the newest that were read
	tx         *tables.Transaction
	targetSize int64
	copies     []fileCopy
	erased     tables.Positions // rows that are not copied although they are not deleted

	movedRows        int
	hasRepartitioned bool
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
	return len(c.contents.EqualityDeletes) == 0 && c.start.IsOutOfPlace(f)
}

// groups returns the data files to rewrite.
func (c *compactor) groups() (groups [][]*tables.File) {
	byPartition, early := map[string][]candidate{}, mostDeleted(c.contents)
	for _, f := range c.contents.Data {
		file := newCandidate(f, uint64(f.Count())-c.contents.Deleted(f).GetCardinality())
		file.isDue = file.isDue || f == early || len(equalityDeletesOf(c.contents, f)) >= maxEqualityDeletes || c.isOutOfPlace(f)

		key := tables.PartitionOf(f).Key()
		byPartition[key] = append(byPartition[key], file)
	}

	for _, files := range byPartition {
		groups = append(groups, group(choose(files, c.targetSize), c.targetSize)...)
	}
	return groups
}

// copyRows writes the rows of files that are not deleted into new ones.
func (c *compactor) copyRows(ctx context.Context, files []*tables.File) error {
	// Unless the table has a sort order, rows stay in the order in which they came, which keeps the bounds of row groups narrow.
	slices.SortStableFunc(files, func(a, b *tables.File) int { return int(a.Sequence - b.Sequence) })

	var result fileCopy
	var count uint32
	for _, f := range files {
		deleted, err := deletedRows(ctx, c.start, c.contents, f)
		if err != nil {
			return err
		}
		if erased := c.erased[f.FilePath()]; erased != nil {
			deleted.Or(erased)
		}
		result.sources = append(result.sources, source{f, deleted, count})
		count += uint32(uint64(f.Count()) - deleted.CardinalityInRange(0, uint64(f.Count())))
	}

	layout := copyLayout(c.start)
	a, err := c.arrangerFor(files, layout)
	if err != nil {
		return err
	}
	defer a.Close()

	for _, s := range result.sources {
		complete := lineageOf(c.start, s.File)
		err := c.start.Read(ctx, s, layout, func(position uint32, row rows.Row) error {
			if s.deleted.Contains(position) {
				return nil
			}
			return a.Add(ctx, complete(position, row))
		})
		if err != nil {
			return err
		}
	}

	if a.Reorders() {
		written := uint32(0)
		result.moved, c.movedRows = make([]uint32, count), c.movedRows+int(count)
		a.OnRow = func(ordinal uint64) { result.moved[ordinal], written = written, written+1 }
	}
	result.files, err = c.tx.Finish(ctx, a)
	c.copies = append(c.copies, result)
	return err
}

// arrangerFor returns what writes the rows of some files of one partition.
func (c *compactor) arrangerFor(files []*tables.File, layout *rows.Layout) (*tables.Arranger, error) {
	spec := c.start.Spec()
	if int(files[0].SpecID()) != spec.ID() && c.isOutOfPlace(files[0]) {
		c.hasRepartitioned = true
		return c.start.NewArranger(spec, layout)
	}
	return c.start.NewArrangerIn(tables.PartitionOf(files[0]), layout), nil
}

// plan returns the change that puts the copies in the place of their sources, and tidies up the delete files.
func (c *compactor) plan(ctx context.Context, t *tables.Table) (_ *tables.Change, err error) {
	isSameTable := t.Metadata().TableUUID() == c.start.Metadata().TableUUID()
	if !isSameTable || !t.HasAncestor(c.start.HeadID()) {
		return nil, nil // it was rolled back or replaced
	}
	if t.Properties()[tables.PurgeProperty] != c.start.Properties()[tables.PurgeProperty] {
		return nil, nil // the copies were removed as orphans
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

func (p *planner) deletesBeside(f iceberg.DataFile) *partitionDeletes {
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
	p.change.Added = append(p.change.Added, copied.files...)

	for _, s := range copied.sources {
		present := p.contents.Data[s.FilePath()]
		p.change.Removed, p.isRemoved[s.FilePath()] = append(p.change.Removed, present), true

		for position := range roaring.Values(roaring.AndNot(p.contents.Deleted(present), s.deleted)) { // meanwhile
			if int64(position) < s.Count() {
				file, position := copied.placeOf(s.start + position - uint32(s.deleted.Rank(position)))
				p.deletesBeside(file).positions.In(file.FilePath()).Add(position)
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
