package connectapi

import (
	"encoding/binary"
	"time"
)

// Batch collects the records that a source reads. A batch that [SourceTask.Read] gets is reused after Read
// has returned, so the task must not keep it. The worker also uses batches for the records that it sends to a plugin.
//
// [Batch.Begin] adds a row field by field and allocates nothing, and [Batch.Add] takes Go values. [Batch.Append]
// is for keys and values that are plain bytes, and [Batch.AppendEncoded] for those that are encoded already.
type Batch struct {
	rows        []byte // encoded
	count       int
	baseTime    int64 // see SetBase
	hasBaseTime bool  // SetBase was called
	marks       []Mark
	sizeLimit   int // see SetLimit
	catalog     *Catalog
	row         Row // the one row that is being written; reused

	// Routes of Append:
	byteRoutes    map[string]*Route // by topic
	lastByteRoute *Route            // often the next row has the same topic
}

// NewBatch returns an empty batch. Connectors need it only in their tests.
func NewBatch(c *Catalog) *Batch {
	b := &Batch{catalog: c, byteRoutes: map[string]*Route{}}
	b.row.batch = b
	return b
}

// Len returns the number of rows.
func (b *Batch) Len() int {
	return b.count
}

// Size returns the size of the rows in bytes.
func (b *Batch) Size() int {
	return len(b.rows)
}

// Full reports whether the batch is as large as it should be. A task that has more data should return from Read then.
func (b *Batch) Full() bool {
	return b.sizeLimit > 0 && len(b.rows) >= b.sizeLimit
}

// Begin starts a new row with the time of the record, or the zero time if it has none. The caller writes the
// row's Key and Value, and then calls [Row.End]. A row that was not ended is discarded.
func (b *Batch) Begin(r *Route, recordTime time.Time) *Row {
	row := &b.row
	row.route, row.timestamp = r, toTimestamp(recordTime)
	row.Key.Reset(r.Key)
	row.Value.Reset(r.Value)
	row.headers, row.headerCount, row.err = row.headers[:0], 0, nil
	return row
}

// Add adds a row whose key and value are Go values, see [Append]. Nil is null. If one does not fit its
// schema, Add returns a [ValueError], and the batch stays as it was (I4).
func (b *Batch) Add(r *Route, key, value any) error {
	row := b.Begin(r, time.Time{})
	row.Key.Any(key)
	row.Value.Any(value)
	return row.End()
}

// Append adds a row whose key and value are bytes. Nil is null.
func (b *Batch) Append(topic string, key, value []byte) {
	r := b.lastByteRoute
	if r == nil || r.Topic != topic {
		r = b.byteRoutes[topic]
		if r == nil {
			r = NewRoute(topic, OptionalBytesSchema, OptionalBytesSchema)
			b.byteRoutes[topic] = r
		}
		b.lastByteRoute = r
	}
	b.AppendEncoded(r, NoTime, key, value, Headers{})
}

// AppendEncoded adds a row whose key and value are already encoded with the schemas of the route, as by
// [Append]. Nil is null. The timestamp is in milliseconds since 1970, or [NoTime].
func (b *Batch) AppendEncoded(r *Route, timestamp int64, key, value []byte, headers Headers) {
	b.AppendConsumed(r, timestamp, 0, key, value, headers)
}

// Position adds a position: the task can resume at this offset of a source partition when all rows before it are
// durable. An empty offset makes the worker forget the partition.
func (b *Batch) Position(p Partition, o Offset) {
	b.marks = append(b.marks, Mark{RowsBefore: b.count, Partition: p, Offset: o})
}

// AckOnly is like Position, but the worker does not store the offset. It only passes it to [Acker.Ack] when
// all rows before it are durable. That is meant for sources which themselves remember what was acknowledged,
// such as message queues. Such a source repeats rows after a crash before Ack, so it can't be exactly-once.
func (b *Batch) AckOnly(p Partition, o Offset) {
	b.marks = append(b.marks, Mark{RowsBefore: b.count, Partition: p, Offset: o, AckOnly: true})
}

// BeginTransaction marks the start of a transaction in the source. With exactly.once.source.support=enabled and
// transaction.boundary=connector, the worker writes the transaction's records in one Kafka transaction. See
// [Source.TransactionBoundaries].
func (b *Batch) BeginTransaction() {
	b.markTransaction(BeginMark)
}

// CommitTransaction marks the end of a transaction.
func (b *Batch) CommitTransaction() {
	b.markTransaction(CommitMark)
}

// AbortTransaction marks the end of a transaction whose records must not become visible.
func (b *Batch) AbortTransaction() {
	b.markTransaction(AbortMark)
}

func (b *Batch) markTransaction(t Transaction) {
	b.marks = append(b.marks, Mark{RowsBefore: b.count, Transaction: t})
}

// The methods below are used by the packages serve and host, and not by connectors.

// AppendConsumed is like AppendEncoded, with the offset at which the record was consumed. The worker uses it
// for records that go to a sink, and for those of a topic that a source reads.
func (b *Batch) AppendConsumed(r *Route, timestamp, offset int64, key, value []byte, headers Headers) {
	if b.count == 0 && !b.hasBaseTime {
		b.baseTime = max(timestamp, 0)
	}
	routeID, timeDelta := b.catalog.Route(r), timestamp-b.baseTime
	size := uvarintSize(uint64(routeID)) + uvarintSize(zigzag(timeDelta)) + uvarintSize(uint64(offset)) +
		blobSize(key) + blobSize(value) + uvarintSize(uint64(headers.count)) + len(headers.encoded)

	// docs/internals/formats/plugin-protocol.md describes this format.
	rows := b.rows // a local variable is faster
	rows = binary.AppendUvarint(rows, uint64(size))
	rows = binary.AppendUvarint(rows, uint64(routeID))
	rows = AppendInt(rows, timeDelta)
	rows = binary.AppendUvarint(rows, uint64(offset))
	rows = AppendBlob(rows, key)
	rows = AppendBlob(rows, value)
	rows = binary.AppendUvarint(rows, uint64(headers.count))
	b.rows = append(rows, headers.encoded...)
	b.count++
}

// Reset removes all rows and marks.
func (b *Batch) Reset() {
	b.rows, b.count, b.marks = b.rows[:0], 0, b.marks[:0]
}

// SetLimit sets the size in bytes from which Full returns true. 0 is no limit.
func (b *Batch) SetLimit(bytes int) {
	b.sizeLimit = bytes
}

// SetBase sets the time, in milliseconds, to which the times of rows are relative. Otherwise it is the time
// of the first row. Only batches with the same base can be merged. The batch must be empty.
func (b *Batch) SetBase(timestamp int64) {
	b.baseTime, b.hasBaseTime = timestamp, true
}

// Base returns the time, in milliseconds, to which the times of rows are relative.
func (b *Batch) Base() int64 {
	return b.baseTime
}

// Encoded returns the encoded rows. They are valid until Reset.
func (b *Batch) Encoded() []byte {
	return b.rows
}

// Marks returns the positions and transaction marks in their order. They are valid until Reset.
func (b *Batch) Marks() []Mark {
	return b.marks
}

// Detach returns the encoded rows, which the caller owns from now on. The batch becomes empty, and uses
// newBuffer for the next rows.
func (b *Batch) Detach(newBuffer []byte) []byte {
	rows := b.rows
	b.rows = newBuffer[:0]
	b.Reset()
	return rows
}

// Merge moves everything from o to the end of b. Their rows must come from the same catalog. If their times have
// different bases, it does nothing and returns false.
func (b *Batch) Merge(o *Batch) bool {
	isEmpty := b.count == 0 && len(b.marks) == 0
	if isEmpty { // exchange the buffers, which is faster than copying
		b.rows, o.rows = o.rows, b.rows
		b.marks, o.marks = o.marks, b.marks
		b.baseTime, b.count = o.baseTime, o.count
		o.Reset()
		return true
	}

	if b.count > 0 && o.count > 0 && b.baseTime != o.baseTime {
		return false
	}
	if b.count == 0 {
		b.baseTime = o.baseTime
	}
	for _, mark := range o.marks {
		mark.RowsBefore += b.count
		b.marks = append(b.marks, mark)
	}
	b.rows = append(b.rows, o.rows...)
	b.count += o.count
	o.Reset()
	return true
}
