package files

import (
	"context"
	"math"
	"slices"
	"strconv"

	"github.com/penstockio/penstock/connect-api/filereader"
	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// The engine divides a table without a key by its pages, within a snapshot that all readers share. For files, the snapshot is
// the list of their versions, and a page is a piece of a large file or a run of small files. Each page becomes one range, so the
// numbers of the ranges follow the order of the rows.

// segment is some records of a file.
type segment struct {
	file    inboxFile
	from    filereader.Position
	records int64
	until   int64 // see [filereader.Options.Until]
}

// allRecords makes a segment end with its file.
const allRecords = math.MaxInt64

func wholeFiles(files []inboxFile) (segments []segment) {
	for _, f := range files {
		segments = append(segments, segment{file: f, records: allRecords})
	}
	return segments
}

// pages returns the segments of each page. It returns none if one could have too many rows for a range.
func (t *table) pages() (pages [][]segment) {
	const fullRows = 500_000
	var bytes, rows int64 // of the last page

	for _, f := range t.files {
		pieces := t.profiles[f.version()].pieces
		if len(pieces) == 0 {
			pieces = []filereader.Piece{{Records: f.Size}} // they are not counted, and hardly take less than a byte
		}

		for i, p := range pieces {
			if len(pages) == 0 || i > 0 || bytes >= filereader.PieceBytes || rows >= fullRows {
				pages, bytes, rows = append(pages, nil), 0, 0
			}
			if bytes, rows = bytes+f.Size, rows+p.Records; rows > maxRangeRows {
				return nil
			}

			s := segment{file: f, from: p.From, records: allRecords}
			switch {
			case i == len(pieces)-1:
			case t.profiles[f.version()].profile.IsGuess():
				s.until = pieces[i+1].From.Offset
			default:
				s.records = p.Records
			}
			pages[len(pages)-1] = append(pages[len(pages)-1], s)
		}
	}
	return pages
}

// EstimateRows implements [cdc.Catalog].
func (t *tables) EstimateRows(id sourcedb.TableID) (rows int64, _ error) {
	if table := t.byID[id]; table != nil {
		for _, profile := range table.profiles {
			for _, p := range profile.pieces {
				rows += p.Records
			}
		}
	}
	return rows, nil
}

// PrepareSnapshot implements [sourcedb.SnapshotSharer].
func (t *tables) PrepareSnapshot([]uint32) sourcedb.ShareFunc {
	place := t.Place()
	return func(context.Context) (string, sourcedb.Place, error) { return snapshotAt(place), place, nil }
}

func snapshotAt(p sourcedb.Place) string { return strconv.FormatUint(p.Offset, 10) }

// BeginIn implements [sourcedb.SnapshotImporter]. A list of files from another moment may have other pages, except in a copy.
func (s *rangeSession) BeginIn(_ context.Context, snapshot string, _ sourcedb.RangeScan) error {
	if snapshot != snapshotAt(s.place) && s.settings.Copy == "" {
		return sourcedb.ErrSnapshotLost
	}
	return nil
}

// Measure implements [sourcedb.HeapScan]. Outside a copy, a table with a key has ranges of names, which outlast a restart.
func (s rangeScan) Measure() (sourcedb.Heap, error) {
	pages := int64(len(s.pages))
	if pages < 2 {
		return sourcedb.Heap{}, nil
	}
	return sourcedb.Heap{Pages: pages, Bytes: pages * filereader.PieceBytes, IsFrozen: s.settings.Copy != "", HasLargePages: true}, nil
}

// SampleKeys implements [sourcedb.HeapScan].
func (rangeScan) SampleKeys([]string) (sourcedb.KeySample, error) { return sourcedb.KeySample{}, nil }

// segmentsIn returns what a range has.
func (s rangeScan) segmentsIn(c sourcedb.Chunk) []segment {
	if c.Kind != sourcedb.PageRange || c.After == nil && c.Last == nil {
		return wholeFiles(s.filesIn(c))
	}

	first, end := 0, len(s.pages)
	if c.After != nil {
		first, _ = strconv.Atoi(c.After[0]) // the engine has made them from the number of pages
	}
	if c.Last != nil {
		end, _ = strconv.Atoi(c.Last[0])
	}
	return slices.Concat(s.pages[first:end]...)
}
