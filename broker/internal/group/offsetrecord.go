package group

import (
	"errors"
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/statemachine"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
)

// offsetRecord is the metadata record of committed offsets.
type offsetRecord struct {
	groupID    string
	timeMs     int64
	offsets    []PartitionOffset
	producerID int64              // of the transaction in which the offsets are committed, or noProducer
	outcome    transactionOutcome // of that transaction
}

// noProducer is the producer id of offsets that belong to no transaction.
const noProducer = -1

// transactionOutcome says how a transaction has ended, if it has. The numbers are stored in the log.
type transactionOutcome uint8

const (
	noOutcome            transactionOutcome = 0 // the transaction is still open, or there is none (noProducer)
	transactionCommitted transactionOutcome = 1
	transactionAborted   transactionOutcome = 2
)

// The fields of committed offsets, as docs/internals/formats/metadata.md describes them.
const (
	fieldCommitGroupID    protowire.Number = 1
	fieldCommitTime       protowire.Number = 2
	fieldCommitOffset     protowire.Number = 3
	fieldCommitProducerID protowire.Number = 4 // holds the value plus one, so that a missing field means -1
	fieldCommitOutcome    protowire.Number = 5
)

// The fields of the offset of one partition.
const (
	fieldOffsetTopic       protowire.Number = 1
	fieldOffsetPartition   protowire.Number = 2
	fieldOffsetOffset      protowire.Number = 3
	fieldOffsetLeaderEpoch protowire.Number = 4 // holds the value plus one, so that a missing field means -1
	fieldOffsetMetadata    protowire.Number = 5
	fieldOffsetIsDeleted   protowire.Number = 6
)

// appendOffsets appends a record of the group's offsets. The caller holds the group's lock.
func (g *group) appendOffsets(r *offsetRecord) *store.PendingAppend {
	return g.coordinator.store.Append(store.Durable, store.Entry{Kind: commitlog.KindOffset, Payload: r.encode()})
}

// encode returns the payload of a commitlog.KindOffset frame.
func (r *offsetRecord) encode() []byte {
	b := statemachine.AppendString([]byte{recordVersion}, fieldCommitGroupID, r.groupID)
	b = statemachine.AppendNumberUnlessZero(b, fieldCommitTime, uint64(r.timeMs))
	b = statemachine.AppendNumberUnlessZero(b, fieldCommitProducerID, uint64(r.producerID+1))
	b = statemachine.AppendNumberUnlessZero(b, fieldCommitOutcome, uint64(r.outcome))

	var message []byte // reused for every offset
	for i := range r.offsets {
		message = r.offsets[i].appendTo(message[:0])
		b = statemachine.AppendBytes(b, fieldCommitOffset, message)
	}
	return b
}

func (o *PartitionOffset) appendTo(b []byte) []byte {
	b = statemachine.AppendBytes(b, fieldOffsetTopic, o.Topic[:])
	b = statemachine.AppendNumberUnlessZero(b, fieldOffsetPartition, uint64(o.Partition))
	b = statemachine.AppendNumberUnlessZero(b, fieldOffsetOffset, uint64(o.Offset))
	b = statemachine.AppendNumberUnlessZero(b, fieldOffsetLeaderEpoch, uint64(o.LeaderEpoch+1))
	b = statemachine.AppendString(b, fieldOffsetMetadata, o.Metadata)
	return statemachine.AppendBool(b, fieldOffsetIsDeleted, o.isDeleted)
}

// decodeOffsetRecord reads the payload of a commitlog.KindOffset frame.
func decodeOffsetRecord(payload []byte) (offsetRecord, error) {
	r := offsetRecord{producerID: noProducer}
	err := statemachine.DecodeRecord(payload, recordVersion, func(f statemachine.Field) error {
		switch f.Number {
		case fieldCommitGroupID:
			r.groupID = string(f.Bytes)
		case fieldCommitTime:
			r.timeMs = int64(f.Value)
		case fieldCommitOffset:
			o, err := decodePartitionOffset(f.Bytes)
			r.offsets = append(r.offsets, o)
			return err
		case fieldCommitProducerID:
			r.producerID = int64(f.Value) - 1
		case fieldCommitOutcome:
			if f.Value > uint64(transactionAborted) {
				return fmt.Errorf("a transaction has ended with outcome %d, which this program does not know", f.Value)
			}
			r.outcome = transactionOutcome(f.Value)
		}
		return nil
	})

	if err == nil {
		err = r.check()
	}
	if err != nil {
		return offsetRecord{}, fmt.Errorf("decoding committed offsets: %w", err)
	}

	return r, nil
}

func (r *offsetRecord) check() error {
	if r.groupID == "" {
		return errors.New("no group id")
	}
	if r.producerID < noProducer || r.producerID == noProducer && r.outcome != noOutcome {
		return fmt.Errorf("a transaction with outcome %d has the invalid producer id %d", r.outcome, r.producerID)
	}
	return nil
}

func decodePartitionOffset(message []byte) (PartitionOffset, error) {
	var o PartitionOffset
	o.LeaderEpoch = -1

	err := statemachine.EachField(message, func(f statemachine.Field) error {
		switch f.Number {
		case fieldOffsetTopic:
			if len(f.Bytes) != len(topic.ID{}) {
				return fmt.Errorf("a topic id of %d bytes", len(f.Bytes))
			}
			copy(o.Topic[:], f.Bytes)
		case fieldOffsetPartition:
			o.Partition = int32(f.Value)
		case fieldOffsetOffset:
			o.Offset = int64(f.Value)
		case fieldOffsetLeaderEpoch:
			o.LeaderEpoch = int32(f.Value) - 1
		case fieldOffsetMetadata:
			o.Metadata = string(f.Bytes)
		case fieldOffsetIsDeleted:
			o.isDeleted = f.Value != 0
		}
		return nil
	})
	return o, err
}
