package tableread

import (
	"cmp"
	"errors"
	"strconv"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/internal/pipeline/load"
)

// pageOrder is the [load.Range.Order] of ranges of pages.
const pageOrder = "pages"

// usualRangeBytes is the size of a range that fits into a copier's memory.
const usualRangeBytes = 8 << 20

var errDivisible = errors.New("several readers should read the table")

// findEnd returns the end of the range, which it has to find unless another copier has had the range before.
func (r *rangeRead) findEnd(scans []sourcedb.RangeScan) (start load.Start, err error) {
	request, within, scan := r.request, r.request.Range, scans[0]
	_, isHeap := scan.Scan.(sourcedb.HeapScan)
	if within.Order != "" && within.Order != scan.Order && (within.Order != pageOrder || !isHeap) {
		return start, sourcedb.ErrOtherOrder
	}

	start.Last, start.Order = within.Last, cmp.Or(within.Order, scan.Order)
	if within.Member == load.AllMembers && request.MayShare {
		return start, checkUndivided(scans, request)
	}
	if !request.IsOpenEnded || within.Member == load.AllMembers {
		return start, nil
	}

	usualRows := scan.Rows * max(request.Stretch, 1)
	mostRows := usualRows
	if request.IsWide && scan.HasIntegerKey { // that also shows that no user has set the size
		mostRows *= load.WideRangeFactor
	}

	const maxDocuments = 20_000 // they are larger than their roots
	start.Rows = max(min(cmp.Or(request.MaxRows, usualRows), mostRows), 1)
	if r.document != nil {
		start.Rows = min(start.Rows, maxDocuments)
	} else if isCut, err := r.cutHeap(scan, &start); isCut || err != nil {
		return start, err
	}

	bounds := BoundFinder{Scan: scan.Scan, ChunkRows: start.Rows, HasIntegerKey: scan.HasIntegerKey, shortcuts: request.Hint}
	start.Last, err = bounds.Next(within.After)
	start.Hint = bounds.shortcuts
	return start, err
}

// checkUndivided returns errDivisible if a table without a key has more than one usual range of pages.
func checkUndivided(scans []sourcedb.RangeScan, request *load.ReadRequest) error {
	var bytes int64
	for _, scan := range scans {
		heapScan, isHeap := scan.Scan.(sourcedb.HeapScan)
		if !isHeap {
			return nil
		}
		heap, err := heapScan.Measure()
		if err != nil || !hasPagesFor(heap, request) {
			return err
		}
		bytes += heap.Bytes
	}

	if bytes > usualRangeBytes {
		return errDivisible
	}
	return nil
}

// cutHeap finds the end of a range without counting rows in the order of the key. It reports false if that is the better way.
func (r *rangeRead) cutHeap(scan sourcedb.RangeScan, start *load.Start) (isCut bool, _ error) {
	request, within := r.request, r.request.Range
	needsPages := request.Snapshot.Name != "" || within.Order == pageOrder
	hasOwnKey := scan.Order != "" // only a single range can check the key that a rule names
	heapScan, isHeap := scan.Scan.(sourcedb.HeapScan)
	if !isHeap || !needsPages && (request.Large.Readers == 0 || !hasOwnKey) {
		return false, nil
	}

	mayUsePages := within.After == nil && !request.Offer.PrefersKeyOrder
	switch heap, err := heapScan.Measure(); {
	case err != nil:
		return false, err
	case needsPages, heap.IsFrozen && hasPagesFor(heap, request) && heap.Bytes > usualRangeBytes && mayUsePages:
		start.Order, start.Last = pageOrder, pageAfter(heap, within.After, start.Rows, usualRangeBytes*int64(max(request.Stretch, 1)))
		return true, nil
	case heap.Bytes <= usualRangeBytes:
		return heap.Bytes > 0 && within.After == nil && request.RowsPerSecond == 0, nil
	}

	sample, err := heapScan.SampleKeys(within.After)
	if err != nil || len(sample.Keys) == 0 {
		return false, err
	}
	parts := request.Large.Parts(sample.Rows, sample.Bytes)
	if parts > len(sample.Keys) { // such ranges have too few rows to share pages
		return false, nil
	}

	if start.IsLarge, start.Rows = true, int(sample.Rows)/parts; parts > 1 {
		start.Last = sample.Keys[len(sample.Keys)/parts-1]
	}
	return true, nil
}

func hasPagesFor(h sourcedb.Heap, request *load.ReadRequest) bool {
	return h.Pages > 0 && (!h.HasLargePages || request.RowsPerSecond == 0)
}

// pageAfter returns the end of a range of pages that has about so many rows and bytes at most, or nil if that is the rest of the table.
func pageAfter(h sourcedb.Heap, after []string, rows int, bytes int64) []string {
	var first int64
	if len(after) > 0 {
		first, _ = strconv.ParseInt(after[0], 10, 64) // this function has made it
	}

	pages := min(h.Pages*int64(rows)/max(h.Rows, 1), h.Pages*bytes/max(h.Bytes, 1))
	if end := first + max(pages, 1); end < h.Pages {
		return []string{strconv.FormatInt(end, 10)}
	}
	return nil
}
