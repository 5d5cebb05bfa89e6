package source

import (
	"bytes"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// recordMemory is the memory for the records of one batch, which must live until the broker has acknowledged them.
// Allocating it anew would cost as much as converting them, so large batches use chunks that earlier ones have released.
// Small batches allocate what they need: thousands of them may wait for the broker at once.
//
// Only at-least-once tasks release chunks. Exactly-once tasks don't track when a batch is acknowledged.
type recordMemory struct {
	rowsLeft int // how many more records the batch may need

	freeRecords []recordSlot
	freeBytes   []byte

	recordChunks []*recordChunk
	byteChunks   []*byteChunk
}

// recordSlot is a record with room for the headers that name the schemas of its key and value.
type recordSlot struct {
	record  kgo.Record
	headers [2]kgo.RecordHeader
}

type (
	recordChunk [64]recordSlot
	byteChunk   [64 << 10]byte
)

// maxChunks bounds the chunks of either kind that a batch holds.
// The records of a batch can be far larger than its rows, for example with a schema in each.
const maxChunks = 512

var (
	recordChunks = sync.Pool{New: func() any { return new(recordChunk) }}
	byteChunks   = sync.Pool{New: func() any { return new(byteChunk) }}
)

// newRecord returns an empty record.
func (m *recordMemory) newRecord() *kgo.Record {
	const chunkSize = len(recordChunk{})
	switch {
	case len(m.freeRecords) > 0:
	case m.rowsLeft < chunkSize/2 || len(m.recordChunks) == maxChunks:
		m.freeRecords = make([]recordSlot, min(max(m.rowsLeft, 1), chunkSize))
	default:
		chunk := recordChunks.Get().(*recordChunk)
		m.recordChunks, m.freeRecords = append(m.recordChunks, chunk), chunk[:]
	}

	slot := &m.freeRecords[0]
	m.freeRecords, m.rowsLeft = m.freeRecords[1:], m.rowsLeft-1
	slot.record.Headers = slot.headers[:0]
	return &slot.record
}

// keep returns a copy of b that is valid until release. Nil stays nil, and empty stays empty.
func (m *recordMemory) keep(b []byte) []byte {
	const chunkSize = len(byteChunk{})
	if len(b) == 0 || len(b) > chunkSize/4 {
		return bytes.Clone(b)
	}

	if len(b) > len(m.freeBytes) {
		expected := len(b) * (max(m.rowsLeft, 0) + 1)
		if expected < chunkSize/4 || len(m.byteChunks) == maxChunks {
			m.freeBytes = make([]byte, min(expected, chunkSize))
		} else {
			chunk := byteChunks.Get().(*byteChunk)
			m.byteChunks, m.freeBytes = append(m.byteChunks, chunk), chunk[:]
		}
	}

	kept := m.freeBytes[:len(b):len(b)]
	m.freeBytes = m.freeBytes[copy(kept, b):]
	return kept
}

// release lets other batches use the memory. The producer must be done with all records. Without this call the
// memory is left to the garbage collector.
func (m *recordMemory) release() {
	for _, chunk := range m.recordChunks {
		clear(chunk[:])
		recordChunks.Put(chunk)
	}
	for _, chunk := range m.byteChunks {
		byteChunks.Put(chunk)
	}
	*m = recordMemory{}
}
