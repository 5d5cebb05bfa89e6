package verify

import (
	"encoding/base64"
	"encoding/binary"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// encodeDone returns the text for comparisons.Progress.Done. docs/internals/formats/table-scan.md describes it.
func encodeDone(done tablestream.Values) string {
	data, previous := []byte{doneVersion}, int64(0)
	for _, span := range done.Spans {
		for _, n := range span {
			data, previous = binary.AppendVarint(data, n-previous), n
		}
	}
	return base64.RawURLEncoding.EncodeToString(data)
}

const doneVersion = 1

// decodeDone returns no keys for a text that it can't read, so that the comparison begins again.
func decodeDone(text string) (none tablestream.Values) {
	data, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || len(data) == 0 || data[0] != doneVersion {
		return none
	}

	var spans []tablestream.Span
	var previous int64
	for data = data[1:]; len(data) > 0; {
		var span tablestream.Span
		for i := range span {
			step, size := binary.Varint(data)
			if size <= 0 {
				return none
			}
			previous += step
			span[i], data = previous, data[size:]
		}
		spans = append(spans, span)
	}
	return tablestream.ValuesIn(spans...)
}

const (
	// maxDifferingShare is the share of the rows beyond which a load is faster than their repair.
	maxDifferingShare = 0.2

	// fewDifferences can be repaired at no noticeable cost, even if they are all rows of a table.
	fewDifferences = 10
)

func isTooMany(differing, rows int64) bool {
	return differing > fewDifferences && float64(differing) > maxDifferingShare*float64(rows)
}

// estimate judges by the ranges so far whether a table should rather be loaded.
type estimate struct {
	rangeRows    int64
	expectedRows int64 // 0: unknown

	// These count the source's rows. Otherwise the first range could outweigh all others, since it has all the old rows that the
	// source has deleted.
	rows, differing int64

	postponed                           int64 // ranges
	postponedDiffering, postponedExcess int64 // their rows that differ, and those by which the target has more
}

func (e *estimate) add(r *scannedRange, differing int64) {
	share := min(float64(differing)/float64(max(r.rows(), 1)), 1)
	e.rows, e.differing = e.rows+r.source.rows, e.differing+int64(share*float64(r.source.rows))
}

func (e *estimate) postpone(r *scannedRange, differing int64) {
	e.postponed++
	e.postponedDiffering += differing
	e.postponedExcess += r.rows() - r.source.rows
}

// isTooMuch reports whether too many rows differ, even if some ranges have met the only places where any do.
func (e *estimate) isTooMuch() bool {
	const unluckyRanges, rowsPerSampledRow = 3, 100
	return e.rows >= e.expectedRows/rowsPerSampledRow && isTooMany(e.differing-unluckyRanges*e.rangeRows, e.rows)
}

// isRestTooMuch reports whether the postponed ranges alone need too many repairs, once all ranges were seen.
func (e *estimate) isRestTooMuch() bool {
	return isTooMany(e.postponedDiffering, e.rows+e.postponedExcess)
}
