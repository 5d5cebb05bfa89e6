package wire

import (
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
)

// EncodeProduced returns the message that says where rows were written.
func EncodeProduced(rows []connectapi.ProducedRow) *connectpb.Produced {
	m := &connectpb.Produced{
		Topic:     make([]uint32, len(rows)),
		Partition: make([]int32, len(rows)),
		Offset:    make([]int64, len(rows)),
		Timestamp: make([]int64, len(rows)),
	}

	numbers := map[string]uint32{"": 0}
	for i, row := range rows {
		number, isKnown := numbers[row.Topic]
		if !isKnown {
			m.Topics = append(m.Topics, row.Topic)
			number = uint32(len(m.Topics))
			numbers[row.Topic] = number
		}
		m.Topic[i], m.Partition[i], m.Offset[i], m.Timestamp[i] = number, row.Partition, row.Offset, row.Millis
	}
	return m
}

// DecodeProduced returns the rows of a message. The worker is trusted, so nothing is checked.
func DecodeProduced(m *connectpb.Produced) []connectapi.ProducedRow {
	topics := append([]string{""}, m.Topics...)
	rows := make([]connectapi.ProducedRow, len(m.Topic))
	for i, number := range m.Topic {
		rows[i] = connectapi.ProducedRow{
			Topic:     topics[number],
			Partition: m.Partition[i],
			Offset:    m.Offset[i],
			Millis:    m.Timestamp[i],
		}
	}
	return rows
}
