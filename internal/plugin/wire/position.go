package wire

import (
	"fmt"

	"github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
)

// EncodeMarks returns the messages of a batch's positions and transaction marks.
func EncodeMarks(marks []connectapi.Mark) []*connectpb.Position {
	if len(marks) == 0 {
		return nil
	}
	messages := make([]*connectpb.Position, len(marks))
	for i, mark := range marks {
		messages[i] = &connectpb.Position{
			Rows:        uint32(mark.RowsBefore),
			Partition:   string(mark.Partition),
			Offset:      encodeOffset(mark.Offset),
			AckOnly:     mark.AckOnly,
			Transaction: connectpb.Position_Mark(mark.Transaction),
		}
	}
	return messages
}

// encodeOffset returns nil for no offset.
func encodeOffset(offset connectapi.Offset) *string {
	if offset == "" {
		return nil
	}
	text := string(offset)
	return &text
}

// DecodeMarks returns the positions and transaction marks of a batch that has the given number of rows.
func DecodeMarks(messages []*connectpb.Position, rows uint32) ([]connectapi.Mark, error) {
	if len(messages) == 0 {
		return nil, nil
	}
	marks := make([]connectapi.Mark, len(messages))
	for i, m := range messages {
		if m.Rows > rows {
			return nil, fmt.Errorf("position %d comes after %d rows, but the batch has %d", i, m.Rows, rows)
		}
		if i > 0 && m.Rows < messages[i-1].Rows {
			return nil, fmt.Errorf("position %d comes after %d rows, but the one before it after %d",
				i, m.Rows, messages[i-1].Rows)
		}

		mark := connectapi.Mark{
			RowsBefore:  int(m.Rows),
			AckOnly:     m.AckOnly,
			Transaction: connectapi.Transaction(m.Transaction),
		}
		if m.Partition != "" {
			position, err := decodePosition(m)
			if err != nil {
				return nil, err
			}
			mark.Partition, mark.Offset = position.Partition, position.Offset
		}
		marks[i] = mark
	}
	return marks, nil
}

// EncodePositions returns the messages of positions that belong to no batch.
func EncodePositions(positions []connectapi.Position) []*connectpb.Position {
	messages := make([]*connectpb.Position, len(positions))
	for i, p := range positions {
		messages[i] = &connectpb.Position{Partition: string(p.Partition), Offset: encodeOffset(p.Offset)}
	}
	return messages
}

// DecodePositions returns positions that belong to no batch.
func DecodePositions(messages []*connectpb.Position) ([]connectapi.Position, error) {
	positions := make([]connectapi.Position, len(messages))
	for i, m := range messages {
		position, err := decodePosition(m)
		if err != nil {
			return nil, err
		}
		positions[i] = position
	}
	return positions, nil
}

// decodePosition returns the partition and offset of a message in canonical form.
func decodePosition(m *connectpb.Position) (connectapi.Position, error) {
	partition, err := connectapi.CanonicalPartition([]byte(m.Partition))
	if err != nil {
		return connectapi.Position{}, fmt.Errorf("reading a position's partition: %w", err)
	}
	offset, err := connectapi.CanonicalOffset([]byte(m.GetOffset()))
	if err != nil {
		return connectapi.Position{}, fmt.Errorf("reading a position's offset: %w", err)
	}
	return connectapi.Position{Partition: partition, Offset: offset}, nil
}

// EncodeOffsets returns the message of topic partitions and their offsets.
func EncodeOffsets(offsets connectapi.Offsets) *connectpb.Offsets {
	m := &connectpb.Offsets{Partitions: make([]*connectpb.PartitionOffset, 0, len(offsets))}
	for tp, offset := range offsets {
		m.Partitions = append(m.Partitions, &connectpb.PartitionOffset{
			Topic:     tp.Topic,
			Partition: tp.Partition,
			Offset:    offset,
		})
	}
	return m
}

// DecodeOffsets returns topic partitions and their offsets.
func DecodeOffsets(m *connectpb.Offsets) connectapi.Offsets {
	offsets := make(connectapi.Offsets, len(m.GetPartitions()))
	for _, p := range m.GetPartitions() {
		offsets[connectapi.TopicPartition{Topic: p.Topic, Partition: p.Partition}] = p.Offset
	}
	return offsets
}

// AppendNextOffsets appends the offsets that follow a batch, for its frame.
func AppendNextOffsets(dst []connectpb.NextOffset, offsets connectapi.Offsets) []connectpb.NextOffset {
	for tp, offset := range offsets {
		dst = append(dst, connectpb.NextOffset{Topic: tp.Topic, Partition: tp.Partition, Offset: offset})
	}
	return dst
}

// EncodePartitions returns the message of topic partitions without offsets.
func EncodePartitions(partitions []connectapi.TopicPartition) *connectpb.Offsets {
	m := &connectpb.Offsets{}
	for _, tp := range partitions {
		m.Partitions = append(m.Partitions, &connectpb.PartitionOffset{Topic: tp.Topic, Partition: tp.Partition})
	}
	return m
}

// DecodePartitions returns topic partitions whose offsets do not matter.
func DecodePartitions(m *connectpb.Offsets) []connectapi.TopicPartition {
	var partitions []connectapi.TopicPartition
	for _, p := range m.GetPartitions() {
		partitions = append(partitions, connectapi.TopicPartition{Topic: p.Topic, Partition: p.Partition})
	}
	return partitions
}
