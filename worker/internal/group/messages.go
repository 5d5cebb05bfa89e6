package group

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/penstockio/penstock/worker/internal/assign"
)

// The messages of Kafka Connect's group protocol (ConnectProtocol and IncrementalCooperativeConnectProtocol)
// consist of big-endian numbers, and of strings and arrays with their length in front:
//
//	metadata:   int16 version, string URL, int64 config offset, nullable bytes assignment, array of string key ids
//	assignment: int16 version, int16 error, string leader, string URL of the leader, int64 config offset,
//	            array of assigned units, nullable array of revoked units, int32 delay in ms, int64 stable offset
//	units:      string connector, array of int32 tasks
//
// Task -1 is the connector itself. The assignment in the metadata has the units that the member runs.
//
// Java's protocol has no stable offset, and its decoder does not read that far. 0 is not written. If the stable
// offset is missing, the config offset is taken for it. Nor does Java's protocol have the ids of the keys for secrets. An
// empty array is not written.
const (
	versionCompatible int16 = 1
	versionSessioned  int16 = 2
)

// errorConfigMismatch in an assignment means that the leader could not read the config topic as far as a member
// has. Every member then reads it to its end and joins again. 0 means that there is no error.
const errorConfigMismatch int16 = 1

// metadataMessage is what a member says about itself when it joins.
type metadataMessage struct {
	URL          string
	ConfigOffset int64
	Running      []assign.Unit
	KeyIDs       []string // see Config
}

// assignmentMessage is what the leader assigns to a member.
type assignmentMessage struct {
	Error        int16
	Leader       string
	LeaderURL    string
	ConfigOffset int64
	Assigned     []assign.Unit
	Revoked      []assign.Unit
	DelayMs      int32
	StableOffset int64 // see Assignment
}

const nullLength = 0xffffffff

func (m metadataMessage) encode(version int16) []byte {
	b := binary.BigEndian.AppendUint16(nil, uint16(version))
	b = appendString(b, m.URL)
	b = binary.BigEndian.AppendUint64(b, uint64(m.ConfigOffset))
	if m.Running == nil {
		b = binary.BigEndian.AppendUint32(b, nullLength)
	} else {
		running := assignmentMessage{ConfigOffset: m.ConfigOffset, Assigned: m.Running}.encode(version)
		b = append(binary.BigEndian.AppendUint32(b, uint32(len(running))), running...)
	}

	if len(m.KeyIDs) > 0 {
		b = binary.BigEndian.AppendUint32(b, uint32(len(m.KeyIDs)))
		for _, id := range m.KeyIDs {
			b = appendString(b, id)
		}
	}
	return b
}

func (a assignmentMessage) encode(version int16) []byte {
	b := binary.BigEndian.AppendUint16(nil, uint16(version))
	b = binary.BigEndian.AppendUint16(b, uint16(a.Error))
	b = appendString(b, a.Leader)
	b = appendString(b, a.LeaderURL)
	b = binary.BigEndian.AppendUint64(b, uint64(a.ConfigOffset))

	b = appendUnits(b, a.Assigned)
	if a.Revoked == nil {
		b = binary.BigEndian.AppendUint32(b, nullLength)
	} else {
		b = appendUnits(b, a.Revoked)
	}

	b = binary.BigEndian.AppendUint32(b, uint32(a.DelayMs))
	if a.StableOffset > 0 {
		b = binary.BigEndian.AppendUint64(b, uint64(a.StableOffset))
	}
	return b
}

func appendString(b []byte, s string) []byte {
	b = binary.BigEndian.AppendUint16(b, uint16(len(s)))
	return append(b, s...)
}

// appendUnits encodes units in their order, by which the leader sees what a member got last. Neighbouring
// units of one connector share an element, so a connector may appear more than once. Java's decoder accepts
// that.
func appendUnits(b []byte, units []assign.Unit) []byte {
	lengthAt := len(b)
	b = binary.BigEndian.AppendUint32(b, 0)

	elements := 0
	for len(units) > 0 {
		n := 1
		for n < len(units) && units[n].Connector == units[0].Connector {
			n++
		}

		b = appendString(b, units[0].Connector)
		b = binary.BigEndian.AppendUint32(b, uint32(n))
		for _, unit := range units[:n] {
			b = binary.BigEndian.AppendUint32(b, uint32(unit.Task))
		}
		units = units[n:]
		elements++
	}

	binary.BigEndian.PutUint32(b[lengthAt:], uint32(elements))
	return b
}

func decodeMetadata(b []byte) (metadataMessage, error) {
	r := &reader{rest: b}
	version := r.int16()
	m := metadataMessage{URL: r.string(), ConfigOffset: r.int64()}

	if version >= versionCompatible {
		if n := int(r.int32()); n > 0 && r.err == nil {
			running := r.take(n)
			if r.err == nil {
				assigned, err := decodeAssignment(running)
				if err != nil {
					return m, err
				}
				m.Running = assigned.Assigned
			}
		}
	}

	if len(r.rest) > 0 {
		for n := r.int32(); n > 0 && r.err == nil; n-- {
			m.KeyIDs = append(m.KeyIDs, r.string())
		}
	}

	if r.err != nil {
		return m, fmt.Errorf("decoding a member's metadata of %d bytes: %w", len(b), r.err)
	}
	return m, nil
}

func decodeAssignment(b []byte) (assignmentMessage, error) {
	if len(b) == 0 {
		return assignmentMessage{}, nil
	}

	r := &reader{rest: b}
	version := r.int16()
	a := assignmentMessage{
		Error:        r.int16(),
		Leader:       r.string(),
		LeaderURL:    r.string(),
		ConfigOffset: r.int64(),
		Assigned:     r.units(),
	}
	if version >= versionCompatible {
		a.Revoked = r.units()
		a.DelayMs = r.int32()
	}
	a.StableOffset = a.ConfigOffset
	if len(r.rest) >= 8 {
		a.StableOffset = r.int64()
	}

	if r.err != nil {
		return a, fmt.Errorf("decoding an assignment of %d bytes: %w", len(b), r.err)
	}
	return a, nil
}

var errTooShort = errors.New("it ends too early")

// reader decodes a message. After the first error it returns zeros.
type reader struct {
	rest []byte
	err  error
}

// take returns the next n bytes. After an error it returns at most 8 bytes, which is enough for any number.
func (r *reader) take(n int) []byte {
	if r.err == nil && (n < 0 || n > len(r.rest)) {
		r.err = errTooShort
	}
	if r.err != nil {
		return make([]byte, max(0, min(n, 8)))
	}

	taken := r.rest[:n]
	r.rest = r.rest[n:]
	return taken
}

func (r *reader) int16() int16 { return int16(binary.BigEndian.Uint16(r.take(2))) }
func (r *reader) int32() int32 { return int32(binary.BigEndian.Uint32(r.take(4))) }
func (r *reader) int64() int64 { return int64(binary.BigEndian.Uint64(r.take(8))) }

func (r *reader) string() string {
	n := int(r.int16())
	if n < 0 {
		return ""
	}
	text := r.take(n)
	if r.err != nil {
		return ""
	}
	return string(text)
}

func (r *reader) units() []assign.Unit {
	elements := int(r.int32())
	if elements < 0 {
		return nil
	}

	units := []assign.Unit{}
	for range elements {
		connector := r.string()
		tasks := int(r.int32())
		for range tasks {
			task := r.int32()
			if r.err != nil {
				return units // whatever the lengths say, there is no more than this
			}
			units = append(units, assign.Unit{Connector: connector, Task: task})
		}
		if r.err != nil {
			return units
		}
	}
	return units
}
