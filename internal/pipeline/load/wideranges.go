package load

// Native rows cost little more than their copies, while the work for a range grows with the columns: each side describes the table
// again, and stores a state that lists them. So a table with wide native rows gets longer ranges. Like a large range, such a
// range does not fit into its copier, and its transaction in the source waits for the targets.

// WideRangeFactor is how many times longer than usual a range with [ReadRequest.IsWide] may be.
const WideRangeFactor = 4

const minWideRowBytes = 512

// isWide reports whether the ranges that follow a read should be longer than usual.
func (r Report) isWide() bool {
	return r.Format == InNative && r.Bytes > r.Rows*minWideRowBytes
}
