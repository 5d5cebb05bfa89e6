package keyhash

import (
	"encoding/binary"
	"encoding/json"
	"errors"

	"github.com/cockroachdb/pebble/v2"
)

// version 1 lacks the records of loads, so it opens as it is.
const version = 2

// The first byte of each key in Pebble.
const (
	headerKey   = "h"
	tablePrefix = "t" // then the table's name
	rowPrefix   = "r" // then the table's number, and the row's key
	readPrefix  = "l" // see readsOf
	spoolPrefix = "s" // see spoolOf
)

type header struct {
	Version  int    `json:"version"`
	ID       string `json:"id"`
	Sequence int64  `json:"sequence"`
}

type tableRecord struct {
	Number    int64           `json:"number"`
	Slots     uint64          `json:"slots"`    // that were given out
	Sequence  int64           `json:"sequence"` // of its last change
	HasDoubts bool            `json:"doubts,omitempty"`
	Note      json.RawMessage `json:"note,omitempty"`
	Loads     loadsRecord     `json:"loads,omitzero"`

	isIndexed bool // its spool is known to be empty
}

// loadsRecord describes the recent loads of a table. Its times are sequence numbers.
type loadsRecord struct {
	Filling   int             `json:"filling,omitempty"` // the number of all receivers, until one has the whole table
	EmptiedAt int64           `json:"emptied_at,omitempty"`
	Begun     map[int64]int64 `json:"begun"` // when each generation began
	Batches   int64           `json:"batches,omitempty"`
	Ended     []Load          `json:"ended,omitempty"` // those that are not settled
	EndedAt   int64           `json:"ended_at,omitempty"`
}

// readRecord is stored for a complete read of a range.
type readRecord struct {
	Receivers []string        `json:"receivers"`
	Summary   json.RawMessage `json:"summary,omitempty"`
}

// readsOf returns a key or a prefix, for the numbers of a table, a generation, a range, a read and a batch.
func readsOf(numbers ...int64) []byte {
	key := []byte(readPrefix)
	for _, n := range numbers {
		key = binary.BigEndian.AppendUint64(key, uint64(n))
	}
	return key
}

func rowsOf(number int64) []byte {
	return binary.BigEndian.AppendUint64([]byte(rowPrefix), uint64(number))
}

func (t *tableRecord) bounds() *pebble.IterOptions {
	return &pebble.IterOptions{LowerBound: rowsOf(t.Number), UpperBound: rowsOf(t.Number + 1)}
}

type rowState byte

const (
	present rowState = iota
	removed
	inDoubt
)

// entry is what is stored for a key. Its slot is a small number of its own, by which a pass remembers that it has seen the key.
// So a pass writes nothing for a row that has not changed.
type entry struct {
	state    rowState
	hash     uint64
	slot     uint64
	sequence int64
}

func (e entry) append(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint64(append(dst, byte(e.state)), e.hash)
	return binary.AppendUvarint(binary.AppendUvarint(dst, e.slot), uint64(e.sequence))
}

var errMalformed = errors.New("a stored hash is malformed")

func decodeEntry(data []byte) (entry, error) {
	const fixedBytes = 9
	if len(data) < fixedBytes {
		return entry{}, errMalformed
	}

	slot, n := binary.Uvarint(data[fixedBytes:])
	sequence, m := binary.Uvarint(data[fixedBytes+max(n, 0):])
	if n <= 0 || m <= 0 {
		return entry{}, errMalformed
	}
	return entry{rowState(data[0]), binary.BigEndian.Uint64(data[1:]), slot, int64(sequence)}, nil
}
