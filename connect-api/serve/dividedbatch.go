package serve

import (
	"github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
)

// dividedBatch is a batch that has too many bytes or marks for one message. The worker gets it as several batches, and
// each of these needs credit.
type dividedBatch struct {
	rest    queuedBatch // its marks count rows from the beginning of the whole batch
	cutRows int         // how many rows the earlier parts had
}

// cutPart removes the next part and returns it. The part has at most maxBytes, unless it is a single row.
func (d *dividedBatch) cutPart(maxBytes int) *queuedBatch {
	rest := &d.rest
	size, rowCount := d.measurePart(maxBytes)

	markCount := 0
	for markCount < min(len(rest.marks), connectpb.MaxPositions) && rest.marks[markCount].RowsBefore <= d.cutRows+rowCount {
		rest.marks[markCount].RowsBefore -= d.cutRows
		markCount++
	}

	part := &queuedBatch{
		schemas:  rest.schemas,
		routes:   rest.routes,
		rows:     *connectpb.Buffers.Get(size), // a copy, because the buffer of a message goes back to the pool
		rowCount: rowCount,
		baseTime: rest.baseTime,
		marks:    rest.marks[:markCount],
	}
	copy(part.rows, rest.rows)

	rest.schemas, rest.routes = nil, nil
	rest.rows, rest.marks = rest.rows[size:], rest.marks[markCount:]
	d.cutRows += rowCount
	part.hasNextPart = len(rest.rows) > 0 || len(rest.marks) > 0
	return part
}

// measurePart returns how many bytes and rows go into the next part. A row never overtakes a mark, so a part has no rows
// if the marks before them fill it.
func (d *dividedBatch) measurePart(maxBytes int) (size, rowCount int) {
	marks := d.rest.marks
	r := connectapi.NewReader(d.rest.rows)
	for r.Len() > 0 {
		r.SkipRow()
		isTooLong := rowCount > 0 && r.Offset() > maxBytes
		followsTooManyMarks := len(marks) > connectpb.MaxPositions &&
			marks[connectpb.MaxPositions].RowsBefore <= d.cutRows+rowCount
		if isTooLong || followsTooManyMarks {
			break
		}

		size = r.Offset()
		rowCount++
	}
	return size, rowCount
}
