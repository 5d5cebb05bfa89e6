package postgres

import (
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

// These are found by type assertions.
var (
	_ sourcedb.HeapScan = (*rangeScan)(nil)
	_ sourcedb.Narrower = (*rangeScan)(nil)
)

// measuredHeap is what a scan has found out about the pages of its table.
type measuredHeap struct {
	sourcedb.Heap
	stored server.Heap

	isSampled        bool
	needsLargeRanges bool // its keys are scattered, or an index finds the rows of its filter
}

// Dialect implements [sourcedb.Narrower].
func (*rangeScan) Dialect() string { return tablestream.PostgreSQL }

// Narrow implements [sourcedb.Narrower].
func (s *rangeScan) Narrow(condition string) error {
	s.prefilter, s.chunker = condition, s.chunker.Where(condition)
	return nil
}

// Measure implements [sourcedb.HeapScan]. A user who has set the size of chunks gets those, and so does a scope.
func (s *rangeScan) Measure() (sourcedb.Heap, error) {
	if s.session.settings.SnapshotChunkRows != 0 || s.bounds != "" {
		return sourcedb.Heap{}, nil
	}
	if s.heap == nil {
		heap, err := s.measure()
		if err != nil {
			return sourcedb.Heap{}, s.explainProbe(err)
		}
		s.heap = heap
	}
	return s.heap.Heap, nil
}

// Measure implements [sourcedb.HeapScan].
func (s *polledScan) Measure() (sourcedb.Heap, error) {
	heap, err := s.rangeScan.Measure()
	heap.IsFrozen = s.polled.snapshot != ""
	return heap, err
}

func (s *rangeScan) measure() (*measuredHeap, error) {
	stored, err := s.conn.MeasureHeap(s.table)
	heap := &measuredHeap{Heap: sourcedb.Heap{Rows: s.table.Rows, Bytes: stored.Bytes}, stored: stored}
	if canScanPages := s.conn.Version >= 14; canScanPages && stored.Bytes > 0 {
		heap.Pages = max(stored.LargestPages, 1)
	}
	if err != nil || stored.Bytes <= cdc.ChunkBytes {
		return heap, err
	}

	if heap.Rows, _, err = s.chunker.Unfiltered().Estimate(s.conn); err != nil || s.prefilter == "" {
		return heap, err
	}
	rows, usesIndex, err := s.chunker.Estimate(s.conn)
	if !usesIndex {
		return heap, err
	}

	// Few rows are read as one range without a time limit, so an estimate is not enough.
	rowBytes := max(heap.Bytes/max(heap.Rows, 1), 1)
	if few := cdc.ChunkBytes / rowBytes; rows <= few {
		rows, err = s.chunker.CountUpTo(s.conn, few+1)
	}
	heap.Heap = sourcedb.Heap{Rows: rows, Bytes: max(rowBytes*rows, 1)}
	heap.isSampled, heap.needsLargeRanges = true, true
	return heap, err
}

// SampleKeys implements [sourcedb.HeapScan]. Keys count as scattered if a read in their order would touch each page more than twice.
func (s *rangeScan) SampleKeys(after []string) (none sourcedb.KeySample, _ error) {
	heap := s.heap
	if heap.isSampled && !heap.needsLargeRanges {
		return none, nil
	}

	keys, share, err := s.chunker.SampleKeys(s.conn, heap.stored, after)
	if err == nil && !heap.isSampled && len(keys) > 0 {
		var jumps float64
		jumps, err = s.chunker.JumpsPerRow(s.conn, heap.stored, keys)
		heap.needsLargeRanges = jumps*float64(heap.Rows) > float64(heap.stored.Pages)
	}
	if heap.isSampled = true; err != nil || !heap.needsLargeRanges {
		return none, s.explainProbe(err)
	}

	rows := int64(float64(len(keys)) / share)
	return sourcedb.KeySample{Keys: keys, Rows: rows, Bytes: heap.Bytes / max(heap.Rows, 1) * rows}, nil
}

// readChunk runs the query of a chunk. Targets only prefer sorted rows, so after a sort for which the server had no room, this
// chunk and the later ones are read as they lie.
func (s *rangeScan) readChunk(c sourcedb.Chunk, query func(sourcedb.Chunk) error) error {
	if err := s.prepareFor(c); err != nil {
		return err
	}
	if c.Kind != sourcedb.SortedKeyRange {
		return s.explain(query(c))
	}

	if !s.lacksRoomToSort {
		if hadRoom, err := s.conn.TrySort(func() error { return query(c) }); hadRoom || err != nil {
			return s.explain(err)
		}
	}
	s.lacksRoomToSort, c.Kind = true, sourcedb.UnorderedKeyRange
	return s.explain(query(c))
}

// prepareFor is called in the transaction of a chunk, before its query.
func (s *rangeScan) prepareFor(c sourcedb.Chunk) error {
	hasCondition := c.After != nil || c.Last != nil || s.prefilter != ""
	if c.Kind == sourcedb.SortedKeyRange || c.Kind == sourcedb.UnorderedKeyRange && hasCondition {
		return s.conn.PreferPageOrder()
	}
	if c.Kind == sourcedb.KeyRange && s.heap != nil && s.heap.stored.HasTempFileLimit {
		return s.conn.AvoidSorts()
	}
	return nil
}
