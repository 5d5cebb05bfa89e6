package upkeep

import (
	"context"
	"maps"
	"slices"

	"github.com/RoaringBitmap/roaring/v2"
	"github.com/apache/iceberg-go"

	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
)

// plan returns the change that puts the copies in the place of their sources, and tidies up the delete files.
func (c *compactor) plan(ctx context.Context, t *tables.Table) (_ *tables.Change, err error) {
	isSameTable := t.Metadata().TableUUID() == c.start.Metadata().TableUUID()
	if !isSameTable || !t.HasAncestor(c.start.HeadID()) {
		return nil, nil // it was rolled back or replaced
	}
	if t.Properties()[tables.PurgeProperty] != c.start.Properties()[tables.PurgeProperty] {
		return nil, nil // the copies were removed as orphans
	}
	if c.contents, err = t.Contents(ctx); err != nil {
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
		c.mergePositionDeletes(p)
		err = c.writePositions(t, p)
	}

	if err != nil || len(p.change.Removed) == 0 {
		return nil, err
	}
	return p.change, nil
}

// writePositions writes the planned files of position deletes.
func (c *compactor) writePositions(t *tables.Table, p *planner) error {
	var planned []tables.NewFile
	for _, deletes := range p.partitions {
		if len(deletes.positions) > 0 {
			planned = append(planned, tables.PositionsFile(deletes.partition, deletes.positions))
		}
	}

	files, err := c.tx.WriteAll(t, planned)
	p.change.Added = append(p.change.Added, files...)
	return err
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
func (c *compactor) mergePositionDeletes(p *planner) {
	isChanged := maps.Clone(c.isCrowded) // by partition
	for _, f := range p.change.Removed {
		isChanged[f.PartitionKey] = true
	}

	for _, f := range p.contents.PositionDeletes {
		if c.urgency != Routine && !isChanged[f.PartitionKey] {
			continue
		}

		var live uint64
		for _, positions := range p.livePositions(f) {
			live += positions.GetCardinality()
		}
		deletes := p.deletesBeside(f)
		deletes.files = append(deletes.files, newCandidate(f, live))
	}

	for _, deletes := range p.partitions {
		for _, f := range c.choose(deletes.files) {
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
