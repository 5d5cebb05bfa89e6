package batch

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// Builder makes a batch out of records. It is for batches that the broker itself writes, and for tests. The
// zero value is ready to use.
type Builder struct {
	Codec         Codec
	Transactional bool
	Control       bool

	producer *producer // nil: the producer is not idempotent

	records, scratch  []byte
	count             int32
	baseTime, maxTime int64
}

type producer struct {
	id            int64
	epoch         int16
	firstSequence int32
}

// Producer sets the idempotent producer of the batch, and the sequence number of the first record.
func (bd *Builder) Producer(id int64, epoch int16, firstSequence int32) *Builder {
	bd.producer = &producer{id, epoch, firstSequence}
	return bd
}

// Add appends a record.
func (bd *Builder) Add(r Record) *Builder {
	if bd.count == 0 {
		bd.baseTime, bd.maxTime = r.Time, r.Time
	}
	bd.maxTime = max(bd.maxTime, r.Time)

	record := make([]byte, 1, 32+len(r.Key)+len(r.Value)) // one byte of attributes
	record = binary.AppendVarint(record, r.Time-bd.baseTime)
	record = binary.AppendVarint(record, int64(bd.count))
	record = appendBytes(record, r.Key)
	record = appendBytes(record, r.Value)
	record = binary.AppendVarint(record, int64(len(r.Headers)))
	for _, h := range r.Headers {
		record = binary.AppendVarint(record, int64(len(h.Key)))
		record = append(record, h.Key...)
		record = appendBytes(record, h.Value)
	}

	bd.records = binary.AppendVarint(bd.records, int64(len(record)))
	bd.records = append(bd.records, record...)
	bd.count++
	return bd
}

// AddRaw appends a record of another batch, with the timestamp r.Time.
func (bd *Builder) AddRaw(r Raw) *Builder {
	if bd.count == 0 {
		bd.baseTime, bd.maxTime = r.Time, r.Time
	}
	bd.maxTime = max(bd.maxTime, r.Time)

	bd.scratch = append(bd.scratch[:0], 0) // the attributes
	bd.scratch = binary.AppendVarint(bd.scratch, r.Time-bd.baseTime)
	bd.scratch = binary.AppendVarint(bd.scratch, int64(bd.count))
	bd.scratch = appendBytes(appendBytes(bd.scratch, r.Key), r.Value)
	bd.scratch = append(bd.scratch, r.headers...)

	bd.records = appendBytes(bd.records, bd.scratch)
	bd.count++
	return bd
}

// appendBytes appends the length of b and its bytes, or -1 for nil.
func appendBytes(to, b []byte) []byte {
	if b == nil {
		return binary.AppendVarint(to, -1)
	}
	to = binary.AppendVarint(to, int64(len(b)))
	return append(to, b...)
}

// Build returns the batch with base offset 0 and leader epoch -1. It fails if no record was added.
func (bd *Builder) Build() (Batch, error) {
	if bd.count == 0 {
		return nil, errors.New("building a record batch: it has no records")
	}
	records, err := compress(bd.Codec, bd.records)
	if err != nil {
		return nil, fmt.Errorf("building a record batch: %w", err)
	}

	attributes := int16(bd.Codec)
	if bd.Transactional {
		attributes |= TxnBit
	}
	if bd.Control {
		attributes |= ControlBit
	}
	p := bd.producer
	if p == nil {
		p = &producer{id: -1, epoch: -1, firstSequence: -1}
	}

	b := make(Batch, HeaderSize, HeaderSize+len(records))
	binary.BigEndian.PutUint32(b[offsetLength:], uint32(HeaderSize-lengthStart+len(records)))
	b.SetLeaderEpoch(-1)
	b[offsetMagic] = supportedMagic
	binary.BigEndian.PutUint16(b[offsetAttributes:], uint16(attributes))
	binary.BigEndian.PutUint32(b[offsetLastDelta:], uint32(bd.count-1))
	binary.BigEndian.PutUint64(b[offsetBaseTime:], uint64(bd.baseTime))
	binary.BigEndian.PutUint64(b[offsetMaxTime:], uint64(bd.maxTime))
	binary.BigEndian.PutUint64(b[offsetProducerID:], uint64(p.id))
	binary.BigEndian.PutUint16(b[offsetProducerEpoch:], uint16(p.epoch))
	binary.BigEndian.PutUint32(b[offsetBaseSequence:], uint32(p.firstSequence))
	binary.BigEndian.PutUint32(b[offsetCount:], uint32(bd.count))
	b = append(b, records...)
	binary.BigEndian.PutUint32(b[offsetCRC:], b.SumCRC())
	return b, nil
}
