package txn

import (
	"errors"
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/statemachine"
	"github.com/penstockio/penstock/broker/topic"
)

const (
	recordVersion = 1

	// continuationVersion is the version of a continuation: see Record.isContinuation. It has the same fields, but a
	// program that knows only recordVersion must not take it for the whole state.
	continuationVersion = 2
)

// Producer identifies a transactional producer, as it does itself in its requests.
type Producer struct {
	TransactionalID string
	ProducerID      int64 // -1 if it has none yet
	Epoch           int16
}

// Partition is a partition in a transaction, with the queue that holds it.
type Partition struct {
	Topic     topic.ID
	Partition int32
	Queue     queue.ID
}

// Record is the metadata record of a transactional id: its whole state.
type Record struct {
	Producer // the current holder

	// PreviousProducerID is the producer id before this one, whose epochs are used up, or -1.
	PreviousProducerID int64

	// PreviousEpoch is the epoch that the holder had when it asked for its current one, or -1. If the answer was lost,
	// the holder asks again with PreviousEpoch, and gets the same answer.
	PreviousEpoch int16

	TimeoutMs    int32
	State        State
	UpdateTimeMs int64

	// These describe the open transaction, and are empty without one.
	StartTimeMs int64
	Partitions  []Partition
	Groups      []string // consumer groups whose offsets it commits

	// isContinuation is set in a record that lists only the partitions and groups which it adds to those of the records
	// before it. Such records are only in the log and in the index.
	isContinuation bool

	isDeleted     bool
	unknownFields []byte // fields that a later version has written, kept as they are
}

// The fields of a transactional id's record, as docs/internals/formats/metadata.md describes them.
const (
	fieldTransactionalID    protowire.Number = 1
	fieldProducerID         protowire.Number = 2
	fieldEpoch              protowire.Number = 3
	fieldPreviousEpoch      protowire.Number = 4 // holds the value plus one, so that a missing field means -1
	fieldTimeout            protowire.Number = 5
	fieldState              protowire.Number = 6
	fieldPartition          protowire.Number = 7
	fieldGroup              protowire.Number = 8
	fieldStartTime          protowire.Number = 9
	fieldUpdateTime         protowire.Number = 10
	fieldPreviousProducerID protowire.Number = 11 // holds the value plus one, so that a missing field means -1
	fieldIsDeleted          protowire.Number = 12
)

// The fields of a partition.
const (
	fieldPartitionTopic  protowire.Number = 1
	fieldPartitionNumber protowire.Number = 2
	fieldPartitionQueue  protowire.Number = 3
)

// isLarge reports whether a transaction has too many partitions and groups to write them again with each change.
func (r *Record) isLarge() bool {
	const maxRepeatedBytes, partitionBytes = 2 << 10, 28

	size := len(r.Partitions) * partitionBytes
	for _, g := range r.Groups {
		size += len(g)
	}
	return size > maxRepeatedBytes
}

// changeTo returns the record to write when an open transaction goes on as next, which has at least its partitions and
// groups. For a large transaction that is a continuation.
func (r *Record) changeTo(next Record) *Record {
	if r.isLarge() {
		next.isContinuation = true
		next.Partitions, next.Groups = next.Partitions[len(r.Partitions):], next.Groups[len(r.Groups):]
	}
	return &next
}

// continuedBy returns the whole state after a continuation.
func (r *Record) continuedBy(next Record) Record {
	next.isContinuation = false
	next.Partitions, next.Groups = append(r.Partitions, next.Partitions...), append(r.Groups, next.Groups...)
	return next
}

func (r *Record) version() byte {
	if r.isContinuation {
		return continuationVersion
	}
	return recordVersion
}

// encode returns the payload of a commitlog.KindTxn frame.
func (r *Record) encode() []byte {
	b := statemachine.AppendString([]byte{r.version()}, fieldTransactionalID, r.TransactionalID)
	if r.isDeleted {
		return statemachine.AppendBool(b, fieldIsDeleted, true)
	}

	b = statemachine.AppendNumberUnlessZero(b, fieldProducerID, uint64(r.ProducerID))
	b = statemachine.AppendNumberUnlessZero(b, fieldEpoch, uint64(r.Epoch))
	b = statemachine.AppendNumberUnlessZero(b, fieldPreviousEpoch, uint64(r.PreviousEpoch+1))
	b = statemachine.AppendNumberUnlessZero(b, fieldTimeout, uint64(r.TimeoutMs))
	b = statemachine.AppendNumberUnlessZero(b, fieldState, uint64(r.State))
	var message []byte // reused for every partition
	for i := range r.Partitions {
		message = r.Partitions[i].appendTo(message[:0])
		b = statemachine.AppendBytes(b, fieldPartition, message)
	}
	for _, g := range r.Groups {
		b = statemachine.AppendBytes(b, fieldGroup, []byte(g))
	}
	b = statemachine.AppendNumberUnlessZero(b, fieldStartTime, uint64(r.StartTimeMs))
	b = statemachine.AppendNumberUnlessZero(b, fieldUpdateTime, uint64(r.UpdateTimeMs))
	b = statemachine.AppendNumberUnlessZero(b, fieldPreviousProducerID, uint64(r.PreviousProducerID+1))
	return append(b, r.unknownFields...)
}

func (p *Partition) appendTo(b []byte) []byte {
	b = statemachine.AppendBytes(b, fieldPartitionTopic, p.Topic[:])
	b = statemachine.AppendNumberUnlessZero(b, fieldPartitionNumber, uint64(p.Partition))
	return statemachine.AppendNumberUnlessZero(b, fieldPartitionQueue, uint64(p.Queue))
}

// decodeRecord reads the payload of a commitlog.KindTxn frame.
func decodeRecord(payload []byte) (*Record, error) {
	r := &Record{PreviousEpoch: -1, PreviousProducerID: -1}
	r.isContinuation = len(payload) > 0 && payload[0] == continuationVersion
	err := statemachine.DecodeRecord(payload, r.version(), r.decodeField)
	if err == nil {
		err = r.check()
	}
	if err != nil {
		return nil, fmt.Errorf("decoding a transactional id: %w", err)
	}
	return r, nil
}

func (r *Record) check() error {
	if r.TransactionalID == "" {
		return errors.New("no id")
	}
	if !r.isDeleted && (r.ProducerID < 0 || r.Epoch < 0) {
		return fmt.Errorf("invalid producer id %d or epoch %d", r.ProducerID, r.Epoch)
	}
	return nil
}

func (r *Record) decodeField(f statemachine.Field) error {
	switch f.Number {
	case fieldTransactionalID:
		r.TransactionalID = string(f.Bytes)
	case fieldProducerID:
		r.ProducerID = int64(f.Value)
	case fieldEpoch:
		r.Epoch = int16(f.Value)
	case fieldPreviousEpoch:
		r.PreviousEpoch = int16(f.Value) - 1
	case fieldTimeout:
		r.TimeoutMs = int32(f.Value)
	case fieldState:
		if f.Value >= uint64(len(stateNames)) {
			return fmt.Errorf("state %d, which this program does not know", f.Value)
		}
		r.State = State(f.Value)
	case fieldPartition:
		p, err := decodePartition(f.Bytes)
		r.Partitions = append(r.Partitions, p)
		return err
	case fieldGroup:
		r.Groups = append(r.Groups, string(f.Bytes))
	case fieldStartTime:
		r.StartTimeMs = int64(f.Value)
	case fieldUpdateTime:
		r.UpdateTimeMs = int64(f.Value)
	case fieldPreviousProducerID:
		r.PreviousProducerID = int64(f.Value) - 1
	case fieldIsDeleted:
		r.isDeleted = f.Value != 0
	default:
		r.unknownFields = append(r.unknownFields, f.Raw...)
	}
	return nil
}

func decodePartition(message []byte) (p Partition, err error) {
	err = statemachine.EachField(message, func(f statemachine.Field) error {
		switch f.Number {
		case fieldPartitionTopic:
			if len(f.Bytes) != len(p.Topic) {
				return fmt.Errorf("a topic id of %d bytes", len(f.Bytes))
			}
			copy(p.Topic[:], f.Bytes)
		case fieldPartitionNumber:
			p.Partition = int32(f.Value)
		case fieldPartitionQueue:
			p.Queue = queue.ID(f.Value)
		}
		return nil
	})
	return p, err
}

// fieldReservedUntil is the only field of a reservation of producer ids.
const fieldReservedUntil protowire.Number = 1

// encodeReservation returns the payload of a commitlog.KindProducer frame: producer ids below reservedUntil
// are reserved.
func encodeReservation(reservedUntil int64) []byte {
	return statemachine.AppendNumberUnlessZero([]byte{recordVersion}, fieldReservedUntil, uint64(reservedUntil))
}

func decodeReservation(payload []byte) (reservedUntil int64, err error) {
	err = statemachine.DecodeRecord(payload, recordVersion, func(f statemachine.Field) error {
		if f.Number == fieldReservedUntil {
			reservedUntil = int64(f.Value)
		}
		return nil
	})
	if err == nil && reservedUntil <= 0 {
		err = fmt.Errorf("the block ends at %d", reservedUntil)
	}
	if err != nil {
		return 0, fmt.Errorf("decoding a block of producer ids: %w", err)
	}
	return reservedUntil, nil
}
