package store

import (
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/penstockio/penstock/broker/internal/statemachine"
)

// docs/internals/formats/metadata.md describes the store's own metadata records.
const recordVersion = 1

// queueOperation is the kind of change that a queue record makes.
type queueOperation uint64

const (
	queueOpened  queueOperation = 1 // the queue is new, or has a new policy
	queueDropped queueOperation = 2

	// Offsets below the next one were given, though nothing of them is left. It is only written after a repair.
	queueNextOffsetRaised queueOperation = 3
)

// queueRecord is the payload of a commitlog.KindQueue frame.
type queueRecord struct {
	operation  queueOperation
	policy     Policy // of queueOpened
	nextOffset int64  // of queueNextOffsetRaised
}

const (
	fieldOperation        protowire.Number = 1
	fieldLogAppendTime    protowire.Number = 2
	fieldRetentionMs      protowire.Number = 3
	fieldRetentionBytes   protowire.Number = 4
	fieldCompact          protowire.Number = 5
	fieldDelete           protowire.Number = 6
	fieldMinCompactionLag protowire.Number = 7
	fieldMaxCompactionLag protowire.Number = 8
	fieldDeleteRetention  protowire.Number = 9
	fieldMinDirty         protowire.Number = 10
	fieldNextOffset       protowire.Number = 11
)

func (r *queueRecord) encode() []byte {
	b := statemachine.AppendNumber([]byte{recordVersion}, fieldOperation, uint64(r.operation))
	switch r.operation {
	case queueOpened:
		p := &r.policy
		b = statemachine.AppendNumber(b, fieldLogAppendTime, protowire.EncodeBool(p.LogAppendTime))
		b = statemachine.AppendNumber(b, fieldRetentionMs, protowire.EncodeZigZag(p.RetentionMs))
		b = statemachine.AppendNumber(b, fieldRetentionBytes, protowire.EncodeZigZag(p.RetentionBytes))
		b = statemachine.AppendNumber(b, fieldCompact, protowire.EncodeBool(p.Compact))
		b = statemachine.AppendNumber(b, fieldDelete, protowire.EncodeBool(p.Delete))
		b = statemachine.AppendNumber(b, fieldMinCompactionLag, uint64(p.MinCompactionLagMs))
		b = statemachine.AppendNumber(b, fieldMaxCompactionLag, uint64(p.MaxCompactionLagMs))
		b = statemachine.AppendNumber(b, fieldDeleteRetention, uint64(p.DeleteRetentionMs))
		b = statemachine.AppendNumber(b, fieldMinDirty, uint64(p.MinDirtyPermille))
	case queueNextOffsetRaised:
		b = statemachine.AppendNumber(b, fieldNextOffset, uint64(r.nextOffset))
	}
	return b
}

func decodeQueueRecord(payload []byte) (r queueRecord, err error) {
	p := &r.policy
	err = walkRecord(payload, func(f statemachine.Field) {
		switch f.Number {
		case fieldOperation:
			r.operation = queueOperation(f.Value)
		case fieldLogAppendTime:
			p.LogAppendTime = f.Value != 0
		case fieldRetentionMs:
			p.RetentionMs = protowire.DecodeZigZag(f.Value)
		case fieldRetentionBytes:
			p.RetentionBytes = protowire.DecodeZigZag(f.Value)
		case fieldCompact:
			p.Compact = f.Value != 0
		case fieldDelete:
			p.Delete = f.Value != 0
		case fieldMinCompactionLag:
			p.MinCompactionLagMs = int64(f.Value)
		case fieldMaxCompactionLag:
			p.MaxCompactionLagMs = int64(f.Value)
		case fieldDeleteRetention:
			p.DeleteRetentionMs = int64(f.Value)
		case fieldMinDirty:
			p.MinDirtyPermille = int32(f.Value)
		case fieldNextOffset:
			r.nextOffset = int64(f.Value)
		}
	})
	return r, err
}

// logStartCause is why the first records of a queue were deleted.
type logStartCause uint64

const (
	causeDeleteRecords  logStartCause = 1
	causeRetentionTime  logStartCause = 2
	causeRetentionBytes logStartCause = 3
	causeTransit        logStartCause = 4
)

const (
	fieldNewLogStart protowire.Number = 1
	fieldCause       protowire.Number = 2
)

// encodeLogStart returns the payload of a commitlog.KindLogStart frame: records below an offset are deleted.
func encodeLogStart(logStart int64, cause logStartCause) []byte {
	b := statemachine.AppendNumber([]byte{recordVersion}, fieldNewLogStart, uint64(logStart))
	return statemachine.AppendNumber(b, fieldCause, uint64(cause))
}

func decodeLogStart(payload []byte) (logStart int64, err error) {
	err = walkRecord(payload, func(f statemachine.Field) {
		if f.Number == fieldNewLogStart {
			logStart = int64(f.Value)
		}
	})
	return logStart, err
}

// fieldExpiredProducer is repeated: the id of one producer each time.
const fieldExpiredProducer protowire.Number = 1

// encodeExpired returns the payload of a commitlog.KindExpired frame: a queue forgets these producers.
func encodeExpired(ids []int64) []byte {
	b := []byte{recordVersion}
	for _, id := range ids {
		b = statemachine.AppendNumber(b, fieldExpiredProducer, uint64(id))
	}
	return b
}

// maxExpiredRecordSize returns the most bytes that encodeExpired makes of so many ids: a tag and a varint for each.
func maxExpiredRecordSize(ids int) int { return 1 + ids*(1+10) }

func decodeExpired(payload []byte) (ids []int64, err error) {
	err = walkRecord(payload, func(f statemachine.Field) {
		if f.Number == fieldExpiredProducer {
			ids = append(ids, int64(f.Value))
		}
	})
	return ids, err
}

// walkRecord calls f for each field of a record. Fields of later versions are ignored.
func walkRecord(payload []byte, f func(statemachine.Field)) error {
	return statemachine.DecodeAnyRecord(payload, func(field statemachine.Field) error {
		f(field)
		return nil
	})
}
