package bucketlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"time"

	"github.com/penstockio/penstock/broker/internal/statemachine"
)

// ends are positions of the main log and the cold log, by commitlog.StoreMain and commitlog.StoreCold.
type ends [2]int64

// commit is the record at the end of each object.
type commit struct {
	id     objectID
	writer string // the token of its claim

	// A commit changes the packs of its parent. A full one has all packs in added, and the content of the file "meta".
	parent  objectID
	isFull  bool
	meta    []byte
	added   []*pack
	removed []objectID

	// After a complete commit the packs are both logs as they were at a time. It is final if the broker has stopped then.
	isComplete bool
	isFinal    bool
	time       time.Time
}

const commitVersion = 1

const (
	fieldID       = 1
	fieldWriter   = 2
	fieldParent   = 3
	fieldMeta     = 4
	fieldAdded    = 5
	fieldRemoved  = 6
	fieldComplete = 7
	fieldFinal    = 8
	fieldTime     = 9

	fieldCompressed = 10 // it follows fieldAdded
)

// An object ends with the size of its commit, the checksum of the commit, and objectMagic.
const (
	footerSize  = 16
	objectMagic = "PSTKTIER"
)

// encode returns the commit with the footer.
func (c *commit) encode() []byte {
	var added, compressed, removed []byte
	for i, p := range c.added {
		added = p.appendTo(added)
		if p.compressedSize > 0 {
			compressed = appendNumbers(compressed, int64(i), p.compressedSize)
		}
	}
	for _, id := range c.removed {
		removed = id.appendTo(removed)
	}

	b := statemachine.AppendBytes([]byte{commitVersion}, fieldID, c.id.appendTo(nil))
	b = statemachine.AppendString(b, fieldWriter, c.writer)
	b = statemachine.AppendBytes(b, fieldParent, c.parent.appendTo(nil))
	if c.isFull {
		b = statemachine.AppendBytes(b, fieldMeta, c.meta)
	}
	b = statemachine.AppendBytes(b, fieldAdded, added)
	b = statemachine.AppendBytes(b, fieldRemoved, removed)
	b = statemachine.AppendBool(b, fieldComplete, c.isComplete)
	b = statemachine.AppendBool(b, fieldFinal, c.isFinal)
	b = statemachine.AppendNumber(b, fieldTime, uint64(c.time.UnixMilli()))
	if compressed != nil {
		b = statemachine.AppendBytes(b, fieldCompressed, compressed)
	}

	size, checksum := len(b), crc32.Checksum(b, castagnoli)
	b = binary.BigEndian.AppendUint32(b, uint32(size))
	b = binary.BigEndian.AppendUint32(b, checksum)
	return append(b, objectMagic...)
}

// errDamaged is about an object that is missing, or does not hold what was written.
var errDamaged = errors.New("it is damaged or missing")

// encodedSize returns the size of the commit and the footer with which some bytes end, and 0 if they end with no footer.
func encodedSize(tail []byte) int64 {
	if len(tail) < footerSize || string(tail[len(tail)-len(objectMagic):]) != objectMagic {
		return 0
	}
	return footerSize + int64(binary.BigEndian.Uint32(tail[len(tail)-footerSize:]))
}

// decodeCommit decodes the commit with which some bytes end.
func decodeCommit(tail []byte) (*commit, error) {
	size := encodedSize(tail)
	if size == 0 || size > int64(len(tail)) {
		return nil, errDamaged
	}
	record, footer := tail[int64(len(tail))-size:len(tail)-footerSize], tail[len(tail)-footerSize:]
	if crc32.Checksum(record, castagnoli) != binary.BigEndian.Uint32(footer[4:]) {
		return nil, errDamaged
	}

	c := &commit{}
	if err := statemachine.DecodeRecord(record, commitVersion, c.decodeField); err != nil {
		return nil, fmt.Errorf("decoding its commit: %w", err)
	}
	return c, nil
}

func (c *commit) decodeField(f statemachine.Field) error {
	r := numberReader{rest: f.Bytes}
	switch f.Number {
	case fieldID:
		c.id = r.objectID()
	case fieldWriter:
		c.writer = string(f.Bytes)
	case fieldParent:
		c.parent = r.objectID()
	case fieldMeta:
		c.isFull, c.meta = true, f.Bytes
	case fieldAdded:
		for len(r.rest) > 0 && !r.isInvalid {
			c.added = append(c.added, r.pack())
		}
	case fieldCompressed:
		for len(r.rest) > 0 && !r.isInvalid {
			i := r.next(math.MaxInt32)
			r.isInvalid = r.isInvalid || i >= int64(len(c.added))
			if !r.isInvalid {
				c.added[i].compressedSize = r.next(c.added[i].size())
			}
		}
	case fieldRemoved:
		for len(r.rest) > 0 && !r.isInvalid {
			c.removed = append(c.removed, r.objectID())
		}
	case fieldComplete:
		c.isComplete = f.Value != 0
	case fieldFinal:
		c.isFinal = f.Value != 0
	case fieldTime:
		c.time = time.UnixMilli(int64(f.Value))
	}

	if r.isInvalid {
		return fmt.Errorf("field %d makes no sense", f.Number)
	}
	return nil
}

func (id objectID) appendTo(b []byte) []byte { return appendNumbers(b, int64(id.epoch), id.sequence) }

func appendNumbers(b []byte, numbers ...int64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, uint64(n))
	}
	return b
}

// maxPosition bounds positions and sequence numbers, so that sums of them don't overflow.
const maxPosition = 1 << 62

// numberReader reads what appendNumbers wrote. It remembers whether a number was missing or too large.
type numberReader struct {
	rest      []byte
	isInvalid bool
}

func (r *numberReader) next(limit int64) int64 {
	n, size := binary.Uvarint(r.rest)
	if size <= 0 || n > uint64(limit) {
		r.isInvalid = true
		return 0
	}
	r.rest = r.rest[size:]
	return int64(n)
}

func (r *numberReader) objectID() objectID {
	return objectID{epoch: uint32(r.next(math.MaxUint32)), sequence: r.next(maxPosition)}
}
