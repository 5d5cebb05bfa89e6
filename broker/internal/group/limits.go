package group

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Members and offsets stay in memory, and come back at every start. Therefore members have the limits below, and
// Config.MaxMemory limits the members and offsets of all groups together. What is there when the broker starts stays,
// even if it is above the limits: only growth is refused.
const (
	maxNameLength  = 1024     // of the names of groups, instances, protocols and protocol types
	maxMemberBytes = 4 << 20  // of one member, without its assignment. It names each of its topics three times
	maxGroupBytes  = 16 << 20 // of all members of a group together, with their assignments

	// maxRepeatedNameBytes limits the length of a group's name times the number of its offsets. The index has the name
	// with each offset, and one record can change all of them.
	maxRepeatedNameBytes = 16 << 20
)

// The memory that each thing takes, besides the strings and bytes that clients send.
const (
	groupCost         = 1 << 10
	memberCost        = 1 << 10
	pendingMemberCost = 512
	offsetCost        = 128

	ordinaryNameLength = 100 // offsetCost includes a group's name up to this length
)

// ErrLimit is wrapped by errors about groups that are too large. Most responses have no room for a message, so the
// client does not learn which limit it was. Callers should log it.
var ErrLimit = errors.New("a limit of consumer groups is reached")

func checkGroupName(id string) error {
	if id == "" {
		return kerr.InvalidGroupID
	}
	if len(id) > maxNameLength {
		return fmt.Errorf("%w: a group's name has %d bytes, the limit is %d: %w",
			ErrLimit, len(id), maxNameLength, kerr.InvalidGroupID)
	}
	return nil
}

// check returns an error if the request or the member that it describes is above a limit.
func (r *JoinRequest) check() error {
	if err := checkGroupName(r.Group); err != nil {
		return err
	}

	const maxProtocols = 64 // they are compared with those of all members while the group is locked
	if len(r.Protocols) > maxProtocols {
		return fmt.Errorf("%w: a member of group %q names %d protocols, the limit is %d: %w",
			ErrLimit, r.Group, len(r.Protocols), maxProtocols, kerr.InvalidRequest)
	}

	longestName := max(len(r.InstanceID), len(r.ProtocolType))
	for _, p := range r.Protocols {
		longestName = max(longestName, len(p.Name))
	}
	if longestName > maxNameLength {
		return fmt.Errorf("%w: a member of group %q uses a name of %d bytes, the limit is %d: %w",
			ErrLimit, r.Group, longestName, maxNameLength, kerr.InvalidRequest)
	}

	if size := r.memory(); size > maxMemberBytes {
		return fmt.Errorf("%w: a member of group %q describes itself with %d bytes, the limit is %d: %w",
			ErrLimit, r.Group, size, maxMemberBytes, kerr.InvalidRequest)
	}
	return nil
}

// memory estimates how many bytes the member takes that the request describes. The client id counts three times:
// once for itself, once as part of the member id, and once more to be safe.
func (r *JoinRequest) memory() int64 {
	const protocolCost = 40 // of the struct, also if it is empty

	n := int64(memberCost + len(r.InstanceID) + 3*len(r.Client.ID) + len(r.ProtocolType))
	for _, p := range r.Protocols {
		n += int64(protocolCost + len(p.Name) + len(p.Metadata))
	}
	return n
}

// memory returns how many bytes the member takes.
func (m *member) memory() int64 { return m.memoryWithoutAssignment() + int64(len(m.assignment)) }

func (m *member) memoryWithoutAssignment() int64 {
	r := JoinRequest{
		InstanceID:   m.instanceID,
		ProtocolType: m.protocolType,
		Protocols:    m.protocols,
		Client:       Client{ID: m.clientID},
	}
	return r.memory()
}

// memory returns how many bytes an offset takes.
func (o OffsetAndMetadata) memory() int64 { return int64(offsetCost + len(o.Metadata)) }

// nameCost returns what a long name of a group adds to each of its offsets. The index repeats the name, and the end of
// a transaction or of a group writes all offsets at once.
func nameCost(groupID string) int64 { return int64(max(len(groupID)-ordinaryNameLength, 0)) }

// IndexMemory returns how much more memory than usual it takes to write offsets of a group, because its name is long.
func IndexMemory(groupID string, offsets int) int64 {
	return 2 * min(int64(offsets)*nameCost(groupID), maxRepeatedNameBytes) // the key has the name, and so has the value
}

// memory returns how many bytes the group takes.
func (g *group) memory() int64 { return groupCost + int64(len(g.id)) + g.memberMemory + g.offsetMemory }

// countMemory updates the group's memory after a member was added or has changed.
func (g *group) countMemory(m *member) {
	n := m.memory()
	g.addMemberMemory(n - m.countedMemory)
	m.countedMemory = n
}

// uncountMemory updates the group's memory after a member was removed.
func (g *group) uncountMemory(m *member) {
	g.addMemberMemory(-m.countedMemory)
	m.countedMemory = 0
}

func (g *group) addMemberMemory(n int64) {
	g.memberMemory += n
	g.addCoordinatorMemory(n)
}

func (g *group) addOffsetMemory(n int64) {
	g.offsetMemory += n
	g.addCoordinatorMemory(n)
}

// addCoordinatorMemory changes the sum of all groups. A removed group does not count any more, though a commit that was
// under way may still change it. A group that is being decoded has no coordinator yet.
func (g *group) addCoordinatorMemory(n int64) {
	if g.coordinator != nil && g.state != Dead {
		g.coordinator.countMemory(g, n)
	}
}

// recountOffsetMemory sets offsetMemory to the memory of all offsets. It is needed after a start, when they were read
// from the index and the log.
func (g *group) recountOffsetMemory() {
	g.offsetMemory = 0
	for _, partitions := range g.offsets {
		for _, o := range partitions {
			g.offsetMemory += o.memory() + nameCost(g.id)
		}
	}
	for _, pending := range g.pendingOffsets {
		for _, partitions := range pending {
			for _, o := range partitions {
				g.offsetMemory += o.memory() + nameCost(g.id)
			}
		}
	}
}

// checkMemberMemory returns an error if there is no memory for members that take so many bytes more than now.
func (g *group) checkMemberMemory(added int64) error {
	if added <= 0 {
		return nil
	}
	if g.memberMemory+added > maxGroupBytes {
		return fmt.Errorf("%w: the members of group %q take %d bytes and would take %d more, above %d: %w",
			ErrLimit, g.id, g.memberMemory, added, maxGroupBytes, kerr.GroupMaxSizeReached)
	}
	return g.checkMemory(added, kerr.GroupMaxSizeReached)
}

// checkOffsetMemory returns an error if there is no memory for the offsets of a commit. current holds the group's
// committed offsets, or the pending ones of a transaction. A commit that takes no more memory than the offsets it
// replaces there is always possible. The commit names each partition once.
func checkOffsetMemory[O interface{ memory() int64 }](g *group, r CommitRequest, current partitionMap[O]) error {
	g.claim(r.User)

	var addedOffsets int
	var addedBytes int64
	for _, o := range r.Offsets {
		addedBytes += o.memory()
		if old, exists := current.get(o.Topic, o.Partition); exists {
			addedBytes -= old.memory()
		} else {
			addedOffsets++
			addedBytes += nameCost(g.id)
		}
	}

	if addedOffsets > 0 {
		if err := g.checkOffsetCount(current.count() + addedOffsets); err != nil {
			return err
		}
	}
	if addedBytes <= 0 {
		return nil
	}
	return g.checkMemory(addedBytes, kerr.InvalidCommitOffsetSize)
}

// checkOffsetCount returns an error if the group's name is too long for so many offsets.
func (g *group) checkOffsetCount(n int) error {
	if limit := maxRepeatedNameBytes / len(g.id); n > limit {
		return fmt.Errorf("%w: group %q would have %d offsets, and its name allows %d; give it a shorter one: %w",
			ErrLimit, g.id, n, limit, kerr.InvalidCommitOffsetSize)
	}
	return nil
}
