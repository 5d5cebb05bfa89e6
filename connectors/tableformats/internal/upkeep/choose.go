package upkeep

import (
	"cmp"
	"slices"

	"github.com/apache/iceberg-go"

	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
)

const (
	minFilesToMerge = 4

	// A partition is crowded if it has so many small data files and delete files. A commit adds two, so a query meets at most 16
	// even if one more commit comes before the compaction has ended.
	crowdedFiles = 13

	// In a crowded partition, the files below this weight are always merged. A request for one costs more than its bytes.
	tinyBytes = 512 << 10

	// A file is rewritten when this share of its rows is deleted, or in a delete file no longer needed.
	maxWaste = 0.2

	// A position delete costs a query several times as much as a row, so a scan of a large table would take twice its time before
	// maxWaste is reached. Each compaction therefore also rewrites the file with the most deleted rows, if those are so many and
	// such a share of it. One file at a time bounds the extra work, and spreads it out when all files fill with deletes at one rate.
	minEarlyDeletes = 50_000
	minEarlyWaste   = 0.04

	// Files are rewritten when so many files of equality deletes apply to them.
	maxEqualityDeletes = 4
)

// MayBeCrowded reports whether a table has enough files for a crowded partition. totals may be nil.
func MayBeCrowded(totals *tables.Totals) bool {
	return totals != nil && totals.DataFiles+totals.DeleteFiles >= crowdedFiles
}

// crowdedPartitions returns the keys of the partitions that are crowded.
func crowdedPartitions(contents *tables.Contents, targetSize int64) map[string]bool {
	counts, isCrowded := map[string]int{}, map[string]bool{}
	for _, f := range contents.All() {
		if f.ContentType() != iceberg.EntryContentData || tables.Weight(f.FileSizeBytes(), f.Count()) < targetSize/2 {
			if counts[f.PartitionKey]++; counts[f.PartitionKey] == crowdedFiles {
				isCrowded[f.PartitionKey] = true
			}
		}
	}
	return isCrowded
}

// candidate is a file that may be rewritten.
type candidate struct {
	*tables.File
	size  int64 // the tables.Weight of what a copy would hold
	isDue bool  // it is worth rewriting even alone
}

func newCandidate(f *tables.File, liveRows uint64) candidate {
	share := float64(liveRows) / float64(max(f.Count(), 1))
	size := tables.Weight(int64(share*float64(f.FileSizeBytes())), int64(liveRows))
	return candidate{File: f, size: size, isDue: share <= 1-maxWaste}
}

// mostDeleted returns the data file that is rewritten before it is due, or nil. Deletion vectors cost too little for that.
func mostDeleted(contents *tables.Contents) (chosen *tables.File) {
	most := uint64(minEarlyDeletes - 1)
	for _, f := range contents.Data {
		deleted := contents.Deleted(f).GetCardinality()
		if deleted > most && float64(deleted) >= minEarlyWaste*float64(f.Count()) && contents.VectorOf(f) == nil {
			chosen, most = f, deleted
		}
	}
	return chosen
}

// choose returns the files of one partition that are worth rewriting, smallest first.
//
// A small file is merged only with others that together have at least half its size. So a row is copied a few times on its
// way into a large file, and not each time that a tiny file joins it.
func (c *compactor) choose(files []candidate) []candidate {
	if len(files) == 0 {
		return nil
	}
	isCrowded, minFiles := c.isCrowded[files[0].PartitionKey], minFilesToMerge
	if isCrowded {
		minFiles = 2
	}
	if c.urgency == Quick {
		files = slices.DeleteFunc(files, func(f candidate) bool { return tables.Weight(f.FileSizeBytes(), f.Count()) >= tinyBytes })
	}
	slices.SortFunc(files, func(a, b candidate) int { return cmp.Compare(a.size, b.size) })

	var count int // of the smallest files, which are merged
	var total int64
	for i, f := range files {
		if f.size < c.targetSize/2 && (f.size <= 2*total || isCrowded && f.size < tinyBytes) {
			count = i + 1
		}
		total += f.size
	}
	if count < minFiles && !slices.ContainsFunc(files, func(f candidate) bool { return f.isDue }) {
		return nil
	}

	chosen := slices.Clone(files[:count])
	for _, f := range files[count:] {
		if f.isDue {
			chosen = append(chosen, f)
		}
	}
	return chosen
}

// group divides files into groups, each of which becomes one file of at most about the target size.
func group(files []candidate, targetSize int64) (groups [][]*tables.File) {
	var size int64
	for _, f := range files {
		if groups == nil || size+f.size > targetSize {
			groups, size = append(groups, nil), 0
		}
		groups[len(groups)-1] = append(groups[len(groups)-1], f.File)
		size += f.size
	}
	return groups
}
