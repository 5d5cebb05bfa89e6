package snapshot

import (
	"fmt"
	"hash/crc32"
	"io"

	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/statemachine"
)

// StateMachine writes and reads a part of the broker's state.
type StateMachine interface {
	// Version returns the version of what Snapshot writes.
	Version() uint8
	// Snapshot writes the state as of an index snapshot.
	Snapshot(at *index.Snapshot, w io.Writer) error
	// Restore reads what a Snapshot with this version wrote. It puts the keys into batches made by newBatch, which the
	// caller commits.
	Restore(version uint8, r io.Reader, newBatch func() *index.Batch) error
}

// optional is implemented by a state machine that gets no section while it has no state. So earlier versions, which don't
// know the machine, can read the snapshots of a broker that does not use it.
type optional interface {
	IsEmpty(at *index.Snapshot) (bool, error)
}

// Owner is a state machine with the prefix by which its section of a snapshot is found.
type Owner struct {
	Prefix index.Prefix
	StateMachine
}

// Header is the content of a begin frame.
type Header struct {
	ID       uint64
	Position int64  // the log position that the snapshot describes
	Epoch    uint32 // writer epoch there
	Time     int64  // time of the last frame before it
	Sections []Section
}

// Section names the part of the state that one state machine wrote.
type Section struct {
	Prefix  index.Prefix
	Version uint8
}

const recordVersion = 1

// Fields of the three kinds of frames.
const (
	fieldID = 1 // of all three

	fieldPosition = 2 // of the begin frame
	fieldEpoch    = 3
	fieldTime     = 4
	fieldSection  = 5 // repeated: 1 prefix, 2 version; in the order of the parts

	fieldPrefix = 2 // of a part
	fieldBytes  = 3

	fieldChecksum = 2 // of the end frame: CRC-32C over the bytes of all parts
	fieldSize     = 3 // how many bytes they are
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func (h *Header) encode() []byte {
	b := statemachine.AppendFixed64([]byte{recordVersion}, fieldID, h.ID)
	b = statemachine.AppendNumber(b, fieldPosition, uint64(h.Position))
	b = statemachine.AppendNumber(b, fieldEpoch, uint64(h.Epoch))
	b = statemachine.AppendNumber(b, fieldTime, uint64(h.Time))
	for _, s := range h.Sections {
		b = statemachine.AppendNumbers(b, fieldSection, uint64(s.Prefix), uint64(s.Version))
	}
	return b
}

// DecodeHeader decodes the payload of a begin frame.
func DecodeHeader(payload []byte) (Header, error) {
	var h Header
	err := statemachine.DecodeAnyRecord(payload, func(f statemachine.Field) error {
		switch f.Number {
		case fieldID:
			h.ID = f.Value
		case fieldPosition:
			h.Position = int64(f.Value)
		case fieldEpoch:
			h.Epoch = uint32(f.Value)
		case fieldTime:
			h.Time = int64(f.Value)
		case fieldSection:
			s, err := decodeSection(f.Bytes)
			h.Sections = append(h.Sections, s)
			return err
		}
		return nil
	})

	if err == nil && h.Position < 0 {
		err = fmt.Errorf("position %d makes no sense", h.Position)
	}
	if err != nil {
		return h, fmt.Errorf("decoding the begin of a snapshot: %w", err)
	}

	return h, nil
}

func decodeSection(message []byte) (s Section, err error) {
	err = statemachine.EachField(message, func(f statemachine.Field) error {
		switch f.Number {
		case 1:
			s.Prefix = index.Prefix(f.Value)
		case 2:
			s.Version = uint8(f.Value)
		}
		return nil
	})
	return s, err
}

// part is the content of a snapshot's frame between begin and end: some bytes of a section.
type part struct {
	id     uint64
	prefix index.Prefix
	data   []byte
}

func (p *part) encode() []byte {
	b := make([]byte, 0, 32+len(p.data))
	b = append(b, recordVersion)
	b = statemachine.AppendFixed64(b, fieldID, p.id)
	b = statemachine.AppendNumber(b, fieldPrefix, uint64(p.prefix))
	return statemachine.AppendBytes(b, fieldBytes, p.data)
}

func decodePart(payload []byte) (p part, err error) {
	err = statemachine.DecodeAnyRecord(payload, func(f statemachine.Field) error {
		switch f.Number {
		case fieldID:
			p.id = f.Value
		case fieldPrefix:
			p.prefix = index.Prefix(f.Value)
		case fieldBytes:
			p.data = f.Bytes
		}
		return nil
	})
	if err != nil {
		err = fmt.Errorf("decoding a part of a snapshot: %w", err)
	}
	return p, err
}

// End is the content of an end frame.
type End struct {
	ID       uint64
	Checksum uint32 // over the bytes of all parts
	Size     int64  // how many bytes they are
}

func (e *End) encode() []byte {
	b := statemachine.AppendFixed64([]byte{recordVersion}, fieldID, e.ID)
	b = statemachine.AppendNumber(b, fieldChecksum, uint64(e.Checksum))
	return statemachine.AppendNumber(b, fieldSize, uint64(e.Size))
}

// DecodeEnd decodes the payload of an end frame.
func DecodeEnd(payload []byte) (e End, err error) {
	err = statemachine.DecodeAnyRecord(payload, func(f statemachine.Field) error {
		switch f.Number {
		case fieldID:
			e.ID = f.Value
		case fieldChecksum:
			e.Checksum = uint32(f.Value)
		case fieldSize:
			e.Size = int64(f.Value)
		}
		return nil
	})
	if err != nil {
		err = fmt.Errorf("decoding the end of a snapshot: %w", err)
	}
	return e, err
}
