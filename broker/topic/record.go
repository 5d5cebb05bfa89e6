package topic

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/statemachine"
)

// ID is the UUID of a topic. A topic that is deleted and created again has another one.
type ID [16]byte

func (id ID) String() string {
	return fmt.Sprintf("%x-%x-%x-%x-%x", id[0:4], id[4:6], id[6:8], id[8:10], id[10:])
}

// Record is the metadata record of a topic: its whole state.
type Record struct {
	ID                 ID
	Namespace          string // always empty so far
	Name               string
	PartitionRanges    []PartitionRange
	ReadablePartitions int32 // how many partitions clients see; the others are closed for reading
	WritablePartitions int32 // how many of those take records
	Settings           map[string]string
	CreateTimeMs       int64
	IsDeleted          bool

	unknownFields []byte // fields that a later version has written, kept as they are
}

// PartitionRange is a generation of a topic's partitions: those that were created together. Their queues have consecutive
// ids.
type PartitionRange struct {
	FirstPartition int32
	Count          int32
	FirstQueue     queue.ID
	LeaderEpoch    int32 // always 0 so far
}

const recordVersion = 1

// The fields of a topic's record, as docs/internals/formats/metadata.md describes them.
const (
	fieldID                 protowire.Number = 1
	fieldNamespace          protowire.Number = 2
	fieldName               protowire.Number = 3
	fieldPartitionRange     protowire.Number = 4
	fieldReadablePartitions protowire.Number = 5
	fieldWritablePartitions protowire.Number = 6
	fieldSetting            protowire.Number = 7
	fieldCreateTime         protowire.Number = 8
	fieldIsDeleted          protowire.Number = 9
)

// The fields of a partition range.
const (
	fieldRangeFirstPartition protowire.Number = 1
	fieldRangeCount          protowire.Number = 2
	fieldRangeFirstQueue     protowire.Number = 3
	fieldRangeLeaderEpoch    protowire.Number = 4
)

// The fields of a setting.
const (
	fieldSettingName  protowire.Number = 1
	fieldSettingValue protowire.Number = 2
)

// encode returns the payload of a commitlog.KindTopic frame.
func (r *Record) encode() []byte {
	b := []byte{recordVersion}
	b = statemachine.AppendBytes(b, fieldID, r.ID[:])
	b = statemachine.AppendString(b, fieldNamespace, r.Namespace)
	b = statemachine.AppendString(b, fieldName, r.Name)
	for _, partitions := range r.PartitionRanges {
		b = statemachine.AppendBytes(b, fieldPartitionRange, partitions.encode())
	}
	b = statemachine.AppendNumberUnlessZero(b, fieldReadablePartitions, uint64(r.ReadablePartitions))
	b = statemachine.AppendNumberUnlessZero(b, fieldWritablePartitions, uint64(r.WritablePartitions))
	for _, name := range slices.Sorted(maps.Keys(r.Settings)) {
		b = statemachine.AppendBytes(b, fieldSetting, encodeSetting(name, r.Settings[name]))
	}
	b = statemachine.AppendNumberUnlessZero(b, fieldCreateTime, uint64(r.CreateTimeMs))
	b = statemachine.AppendBool(b, fieldIsDeleted, r.IsDeleted)
	return append(b, r.unknownFields...)
}

func (r PartitionRange) encode() []byte {
	b := statemachine.AppendNumberUnlessZero(nil, fieldRangeFirstPartition, uint64(r.FirstPartition))
	b = statemachine.AppendNumberUnlessZero(b, fieldRangeCount, uint64(r.Count))
	b = statemachine.AppendNumberUnlessZero(b, fieldRangeFirstQueue, uint64(r.FirstQueue))
	return statemachine.AppendNumberUnlessZero(b, fieldRangeLeaderEpoch, uint64(r.LeaderEpoch))
}

func encodeSetting(name, value string) []byte {
	b := statemachine.AppendBytes(nil, fieldSettingName, []byte(name))
	return statemachine.AppendBytes(b, fieldSettingValue, []byte(value))
}

// decodeRecord reads the payload of a commitlog.KindTopic frame. The record shares no memory with it.
func decodeRecord(payload []byte) (*Record, error) {
	r := &Record{Settings: map[string]string{}}
	err := statemachine.DecodeRecord(payload, recordVersion, r.decodeField)
	if err == nil && (r.Name == "" || r.ID == (ID{})) {
		err = errors.New("no name or no id")
	}
	if err != nil {
		return nil, fmt.Errorf("decoding a topic record: %w", err)
	}
	return r, nil
}

func (r *Record) decodeField(f statemachine.Field) error {
	switch f.Number {
	case fieldID:
		if len(f.Bytes) != len(r.ID) {
			return fmt.Errorf("a topic id of %d bytes", len(f.Bytes))
		}
		copy(r.ID[:], f.Bytes)
	case fieldNamespace:
		r.Namespace = string(f.Bytes)
	case fieldName:
		r.Name = string(f.Bytes)
	case fieldPartitionRange:
		partitions, err := decodePartitionRange(f.Bytes)
		r.PartitionRanges = append(r.PartitionRanges, partitions)
		return err
	case fieldReadablePartitions:
		r.ReadablePartitions = int32(f.Value)
	case fieldWritablePartitions:
		r.WritablePartitions = int32(f.Value)
	case fieldSetting:
		name, value, err := decodeSetting(f.Bytes)
		r.Settings[name] = value
		return err
	case fieldCreateTime:
		r.CreateTimeMs = int64(f.Value)
	case fieldIsDeleted:
		r.IsDeleted = f.Value != 0
	default:
		r.unknownFields = append(r.unknownFields, f.Raw...)
	}
	return nil
}

func decodePartitionRange(message []byte) (r PartitionRange, err error) {
	err = statemachine.EachField(message, func(f statemachine.Field) error {
		switch f.Number {
		case fieldRangeFirstPartition:
			r.FirstPartition = int32(f.Value)
		case fieldRangeCount:
			r.Count = int32(f.Value)
		case fieldRangeFirstQueue:
			r.FirstQueue = queue.ID(f.Value)
		case fieldRangeLeaderEpoch:
			r.LeaderEpoch = int32(f.Value)
		}
		return nil
	})
	if err == nil && (r.FirstPartition < 0 || r.Count < 0) {
		err = fmt.Errorf("a range of %d partitions from %d", r.Count, r.FirstPartition)
	}
	return r, err
}

func decodeSetting(message []byte) (name, value string, err error) {
	err = statemachine.EachField(message, func(f statemachine.Field) error {
		switch f.Number {
		case fieldSettingName:
			name = string(f.Bytes)
		case fieldSettingValue:
			value = string(f.Bytes)
		}
		return nil
	})
	return name, value, err
}
