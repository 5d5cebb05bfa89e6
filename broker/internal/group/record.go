package group

import (
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/statemachine"
	"github.com/penstockio/penstock/broker/internal/store"
)

const recordVersion = 1

// classicGroupType is the type of all groups so far. Those of Kafka's newer protocol (KIP-848) would have another.
const classicGroupType = "classic"

// The fields of a group's record, as docs/internals/formats/metadata.md describes them. Field 3 was never used.
const (
	fieldGroupID           protowire.Number = 1
	fieldGroupType         protowire.Number = 2
	fieldGroupProtocolType protowire.Number = 4
	fieldGroupGeneration   protowire.Number = 5
	fieldGroupProtocol     protowire.Number = 6
	fieldGroupLeaderID     protowire.Number = 7
	fieldGroupEmptySince   protowire.Number = 8
	fieldGroupMember       protowire.Number = 9
	fieldGroupIsDeleted    protowire.Number = 10
)

// The fields of a member.
const (
	fieldMemberID               protowire.Number = 1
	fieldMemberInstanceID       protowire.Number = 2
	fieldMemberClientID         protowire.Number = 3
	fieldMemberClientHost       protowire.Number = 4
	fieldMemberRebalanceTimeout protowire.Number = 5
	fieldMemberSessionTimeout   protowire.Number = 6
	fieldMemberProtocol         protowire.Number = 7
	fieldMemberAssignment       protowire.Number = 8
	fieldMemberIsInProcess      protowire.Number = 9
)

// The fields of a protocol.
const (
	fieldProtocolName     protowire.Number = 1
	fieldProtocolMetadata protowire.Number = 2
)

// appendRecord appends the state of the group. The caller holds the group's lock.
func (g *group) appendRecord() *store.PendingAppend {
	g.isRecorded = true
	payload := g.encode()
	g.coordinator.writeRates.count(g.lastJoiner, len(payload))
	return g.appendPayload(payload)
}

// appendDeletion appends a record that deletes the group. The caller holds the group's lock.
func (g *group) appendDeletion() *store.PendingAppend {
	g.isRecorded = false
	return g.appendPayload(g.encodeDeletion())
}

func (g *group) appendPayload(payload []byte) *store.PendingAppend {
	return g.coordinator.store.Append(store.Durable, store.Entry{Kind: commitlog.KindGroup, Payload: payload})
}

// encode returns the payload of a commitlog.KindGroup frame.
func (g *group) encode() []byte {
	b := statemachine.AppendString([]byte{recordVersion}, fieldGroupID, g.id)
	b = statemachine.AppendString(b, fieldGroupType, classicGroupType)
	b = statemachine.AppendString(b, fieldGroupProtocolType, g.protocolType)
	b = statemachine.AppendNumberUnlessZero(b, fieldGroupGeneration, uint64(uint32(g.generation)))
	b = statemachine.AppendString(b, fieldGroupProtocol, g.protocol)
	b = statemachine.AppendString(b, fieldGroupLeaderID, g.leaderID)
	b = statemachine.AppendNumberUnlessZero(b, fieldGroupEmptySince, uint64(g.emptySinceMs))
	for _, m := range g.membersInOrder() {
		b = statemachine.AppendBytes(b, fieldGroupMember, m.encode())
	}
	return append(b, g.unknownFields...)
}

// encodeDeletion returns the payload of a commitlog.KindGroup frame that deletes the group.
func (g *group) encodeDeletion() []byte {
	b := statemachine.AppendString([]byte{recordVersion}, fieldGroupID, g.id)
	return statemachine.AppendBool(b, fieldGroupIsDeleted, true)
}

func (m *member) encode() []byte {
	b := statemachine.AppendString(nil, fieldMemberID, m.id)
	b = statemachine.AppendString(b, fieldMemberInstanceID, m.instanceID)
	b = statemachine.AppendString(b, fieldMemberClientID, m.clientID)
	b = statemachine.AppendString(b, fieldMemberClientHost, m.clientHost)
	b = statemachine.AppendNumberUnlessZero(b, fieldMemberRebalanceTimeout, uint64(m.rebalanceTimeout.Milliseconds()))
	b = statemachine.AppendNumberUnlessZero(b, fieldMemberSessionTimeout, uint64(m.sessionTimeout.Milliseconds()))
	for _, p := range m.protocols {
		b = statemachine.AppendBytes(b, fieldMemberProtocol, p.encode())
	}
	b = statemachine.AppendBytes(b, fieldMemberAssignment, m.assignment)
	return statemachine.AppendBool(b, fieldMemberIsInProcess, m.isInProcess)
}

func (p Protocol) encode() []byte {
	b := statemachine.AppendString(nil, fieldProtocolName, p.Name)
	return statemachine.AppendBytes(b, fieldProtocolMetadata, p.Metadata)
}

// decodeGroup reads the payload of a commitlog.KindGroup frame. The group belongs to no coordinator yet.
func decodeGroup(payload []byte) (g *group, isDeleted bool, err error) {
	g = newGroup(nil, "")
	g.emptySinceMs = 0
	err = statemachine.DecodeRecord(payload, recordVersion, func(f statemachine.Field) error {
		switch f.Number {
		case fieldGroupID:
			g.id = string(f.Bytes)
		case fieldGroupType:
			if t := string(f.Bytes); t != classicGroupType {
				return fmt.Errorf("a group of type %q, which this program does not know", t)
			}
		case fieldGroupProtocolType:
			g.protocolType = string(f.Bytes)
		case fieldGroupGeneration:
			g.generation = int32(f.Value)
		case fieldGroupProtocol:
			g.protocol = string(f.Bytes)
		case fieldGroupLeaderID:
			g.leaderID = string(f.Bytes)
		case fieldGroupEmptySince:
			g.emptySinceMs = int64(f.Value)
		case fieldGroupMember:
			return g.decodeMember(f.Bytes)
		case fieldGroupIsDeleted:
			isDeleted = f.Value != 0
		default:
			g.unknownFields = append(g.unknownFields, f.Raw...)
		}
		return nil
	})
	if err == nil && g.id == "" {
		err = errors.New("no group id")
	}
	if err != nil {
		return nil, false, fmt.Errorf("decoding a group record: %w", err)
	}

	g.isRecorded = true
	if len(g.members) > 0 {
		g.state = Stable
	}
	return g, isDeleted, nil
}

// decodeMember adds a member to the group. The group's protocol type must have been decoded already: encode writes it
// before the members.
func (g *group) decodeMember(message []byte) error {
	m := &member{protocolType: g.protocolType, assignment: []byte{}}
	err := statemachine.EachField(message, func(f statemachine.Field) error {
		switch f.Number {
		case fieldMemberID:
			m.id = string(f.Bytes)
		case fieldMemberInstanceID:
			m.instanceID = string(f.Bytes)
		case fieldMemberClientID:
			m.clientID = string(f.Bytes)
		case fieldMemberClientHost:
			m.clientHost = string(f.Bytes)
		case fieldMemberRebalanceTimeout:
			m.rebalanceTimeout = time.Duration(f.Value) * time.Millisecond
		case fieldMemberSessionTimeout:
			m.sessionTimeout = time.Duration(f.Value) * time.Millisecond
		case fieldMemberProtocol:
			p, err := decodeProtocol(f.Bytes)
			m.protocols = append(m.protocols, p)
			return err
		case fieldMemberAssignment:
			m.assignment = append([]byte{}, f.Bytes...)
		case fieldMemberIsInProcess:
			m.isInProcess = f.Value != 0
		}
		return nil
	})
	if err != nil {
		return err
	}

	if m.id == "" || g.members[m.id] != nil {
		return fmt.Errorf("a member has no id, or the same id as another one: %q", m.id)
	}

	g.insertMember(m)
	return nil
}

func decodeProtocol(message []byte) (Protocol, error) {
	p := Protocol{Metadata: []byte{}}
	err := statemachine.EachField(message, func(f statemachine.Field) error {
		switch f.Number {
		case fieldProtocolName:
			p.Name = string(f.Bytes)
		case fieldProtocolMetadata:
			p.Metadata = append([]byte{}, f.Bytes...)
		}
		return nil
	})
	return p, err
}
