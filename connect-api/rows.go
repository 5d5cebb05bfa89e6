package connectapi

import (
	"fmt"
	"math"
	"time"
)

// MinRowSize is the fewest bytes that a row takes: one each for its size, route, time, offset, key, value and the number
// of its headers.
const MinRowSize = 7

// RawRow is a row of a batch that was received. Its key, value and headers are not decoded, and refer to the
// memory of the batch (I5). Rows of all routes arrive like this, whether or not [Route.Raw] is set.
type RawRow struct {
	Route   *Route
	RouteID uint32
	Millis  int64 // time of the record in milliseconds since 1970, or NoTime
	Offset  int64 // of the consumed record; 0 from a source
	Key     Value
	Value   Value
	Headers Headers
}

// Time returns the time of the record, or the zero time if it has none.
func (r *RawRow) Time() time.Time {
	return fromTimestamp(r.Millis)
}

// Rows iterates over the encoded rows of a batch.
type Rows struct {
	r             Reader
	baseTime      int64
	directory     *Directory
	count         int // rows so far
	expectedCount int // see Expect
	hasExpected   bool
}

// NewRows returns an iterator over encoded rows. baseTime is [Batch.Base]. The directory must have the routes
// and schemas of all rows.
func NewRows(encoded []byte, baseTime int64, directory *Directory) Rows {
	return Rows{r: NewReader(encoded), baseTime: baseTime, directory: directory}
}

// Expect makes it an error if there are more or fewer than count rows.
func (w *Rows) Expect(count int) {
	w.expectedCount, w.hasExpected = count, true
}

// Err returns what is wrong with the rows. It is called when Next has returned false.
func (w *Rows) Err() error {
	return w.r.err
}

// Next reads the next row into row, and returns false at the end or after an error. For speed, row should be
// the same variable for all rows. It caches the last route by its id, so it must not be reused with another directory.
func (w *Rows) Next(row *RawRow) bool {
	if w.r.err != nil {
		return false
	}
	if w.r.Len() == 0 || w.hasExpected && w.count == w.expectedCount {
		w.checkCount()
		return false
	}
	if err := w.read(row); err != nil {
		w.r.err = &ValueError{Problem: fmt.Sprintf("row %d of the batch: %s", w.count, err)}
		return false
	}
	w.count++
	return true
}

// checkCount is called when there are no more rows, or as many as expected.
func (w *Rows) checkCount() {
	switch {
	case !w.hasExpected:
	case w.count < w.expectedCount:
		w.r.err = &ValueError{Problem: fmt.Sprintf("the batch holds %d rows and says it has %d", w.count, w.expectedCount)}
	case w.r.Len() > 0:
		w.r.err = &ValueError{Problem: fmt.Sprintf("the batch says it has %d rows and holds more", w.expectedCount)}
	}
}

func (w *Rows) read(row *RawRow) error {
	r := Reader{buf: w.r.row()}
	if w.r.err != nil {
		return w.r.err
	}

	routeID, timeDelta, offset := r.Uvarint(), r.Int(), r.Uvarint()
	if routeID != uint64(row.RouteID) || row.Route == nil { // often it is that of the last row
		if routeID > math.MaxUint32 {
			return fmt.Errorf("%d is not a valid id of a route", routeID)
		}
		row.RouteID, row.Route = uint32(routeID), w.directory.Route(uint32(routeID))
	}
	if r.err == nil && row.Route == nil {
		return fmt.Errorf("route %d was never announced", routeID)
	}
	row.Millis, row.Offset = max(w.baseTime+timeDelta, NoTime), int64(offset)

	key, value := r.Blob(), r.Blob()
	if r.err != nil {
		return r.err
	}
	row.Key, row.Value = Value{row.Route.Key, key}, Value{row.Route.Value, value}
	return w.readHeaders(&r, row)
}

// readHeaders checks the headers, so that Headers.All can't fail later.
func (w *Rows) readHeaders(r *Reader, row *RawRow) error {
	count := r.Uvarint()
	row.Headers = Headers{}
	if r.err != nil {
		return r.err
	}
	if count == 0 && r.Len() == 0 { // the usual case
		return nil
	}
	const minHeaderSize = 3
	if count > uint64(r.Len()/minHeaderSize) {
		return fmt.Errorf("%d headers in %d bytes", count, r.Len())
	}

	encoded := r.Rest()
	for range count {
		name, schemaID := r.Blob(), r.Uvarint()
		r.Blob() // the value
		if r.err != nil {
			return r.err
		}
		if name == nil {
			return fmt.Errorf("a header without a name")
		}
		if _, isKnown := w.directory.Schema(uint32(schemaID)); !isKnown || schemaID > math.MaxUint32 {
			return fmt.Errorf("schema %d was never announced", schemaID)
		}
	}
	if r.Len() > 0 {
		return fmt.Errorf("%d bytes after the headers", r.Len())
	}
	row.Headers = Headers{int(count), encoded, w.directory}
	return nil
}
