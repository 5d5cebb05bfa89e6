package commitlog

import (
	"encoding/binary"
	"errors"
)

// Reason is why a log was opened for writing.
type Reason uint8

// The reasons in an epoch frame.
const (
	ReasonStart   Reason = 1
	ReasonPromote Reason = 2 // reserved
	ReasonRestore Reason = 3 // reserved
	ReasonRepair  Reason = 4
)

// EpochRecord is the payload of an epoch frame. Each start writes one before anything else is appended.
type EpochRecord struct {
	Epoch       uint32
	Previous    uint32
	PreviousEnd int64 // where the log ended when the epoch began; all of it was synced
	Node        [16]byte
	Reason      Reason
	History     uint32 // see datadir.Meta.History
}

const (
	epochRecordSize = 4 + 4 + 8 + 16 + 1 + 4
	epochVersion    = 1
)

// AppendTo appends the encoded record, with its version byte first.
func (e *EpochRecord) AppendTo(b []byte) []byte {
	b = append(b, epochVersion)
	b = binary.BigEndian.AppendUint32(b, e.Epoch)
	b = binary.BigEndian.AppendUint32(b, e.Previous)
	b = binary.BigEndian.AppendUint64(b, uint64(e.PreviousEnd))
	b = append(b, e.Node[:]...)
	b = append(b, byte(e.Reason))
	return binary.BigEndian.AppendUint32(b, e.History)
}

// DecodeEpoch decodes the payload of an epoch frame. It ignores bytes that a later version has added at the end.
func DecodeEpoch(b []byte) (EpochRecord, error) {
	if len(b) < 1+epochRecordSize || b[0] == 0 {
		return EpochRecord{}, errors.New("decoding an epoch frame: it is too short")
	}

	b = b[1:]
	e := EpochRecord{
		Epoch:       binary.BigEndian.Uint32(b),
		Previous:    binary.BigEndian.Uint32(b[4:]),
		PreviousEnd: int64(binary.BigEndian.Uint64(b[8:])),
		Reason:      Reason(b[32]),
		History:     binary.BigEndian.Uint32(b[33:]),
	}
	copy(e.Node[:], b[16:32])
	return e, nil
}

// syncedSize is the size of the payload of a synced frame: a position.
const syncedSize = 8

// statedSyncedPosition returns the position up to which the log was synced when a frame was written, or -1 if
// the frame does not say.
func statedSyncedPosition(h *frameHeader, payload []byte) int64 {
	switch {
	case h.kind == KindSynced && len(payload) == syncedSize:
		return int64(binary.BigEndian.Uint64(payload))
	case h.kind == KindEpoch:
		if e, err := DecodeEpoch(payload); err == nil {
			return e.PreviousEnd
		}
	}
	return -1
}
