package group

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/topic"
)

// State is the state of a group, as Kafka's tools show it. The package's documentation has the transitions.
type State string

// The states of a group.
const (
	Empty               State = "Empty"               // it has no members, but may have offsets
	PreparingRebalance  State = "PreparingRebalance"  // it waits for its members to join
	CompletingRebalance State = "CompletingRebalance" // its members have joined and wait for their assignments
	Stable              State = "Stable"              // its members have their assignments
	Dead                State = "Dead"                // it was removed from the coordinator
)

// Protocol is one way of assigning work that a member supports, with the metadata that the leader needs for it.
type Protocol struct {
	Name     string
	Metadata []byte
}

// group is one consumer group.
type group struct {
	coordinator *Coordinator
	id          string

	mu           sync.Mutex // guards everything below
	state        State
	emptySinceMs int64 // when the group last became empty, or was created; in Unix ms
	generation   int32
	protocolType string
	protocol     string // that the members of this generation use
	leaderID     string

	members        map[string]*member
	joinOrder      []string               // the ids of the members, in the order in which they joined
	staticMembers  map[string]string      // the ids of the static members, by their group.instance.id
	pendingMembers map[string]*groupTimer // ids given with MEMBER_ID_REQUIRED that have not joined yet
	occupants      Occupants              // nil unless self-assigned consumers have the group; see selfassigned.go

	rebalanceTimer      groupTimer    // ends the wait for members to join, or to sync
	initialDelay        *initialDelay // set while the first rebalance of an empty group is delayed
	isStoringAssignment bool          // in CompletingRebalance: the leader's assignments are not durable yet

	offsets           partitionMap[committedOffset]
	pendingOffsets    map[int64]partitionMap[OffsetAndMetadata] // those of open transactions, by producer id
	unfinishedCommits map[uint64][]PartitionOffset              // appended but not visible yet, by commit sequence

	isRecorded bool // the log has a metadata record of the group
	wasUsed    bool // the group has had members, pending members or committed offsets; pending offsets do not count
	// unknownFields are the fields of the metadata record that a later version has written. They are kept as they are.
	// Unknown fields of members are lost.
	unknownFields []byte

	owner        string // the user for whom its memory counts; see shares.go
	lastJoiner   string // the user for whom its records count; see writerate.go
	memberMemory int64  // bytes that members take
	offsetMemory int64  // bytes that offsets take, pending ones too
}

func newGroup(c *Coordinator, id string) *group {
	return &group{
		coordinator:       c,
		id:                id,
		state:             Empty,
		emptySinceMs:      time.Now().UnixMilli(),
		members:           map[string]*member{},
		staticMembers:     map[string]string{},
		pendingMembers:    map[string]*groupTimer{},
		offsets:           partitionMap[committedOffset]{},
		pendingOffsets:    map[int64]partitionMap[OffsetAndMetadata]{},
		unfinishedCommits: map[uint64][]PartitionOffset{},
	}
}

// lockUnlessDead locks the group. If it was removed before the lock was taken, lockUnlessDead returns false, and the
// caller looks for another group with the same id.
func (g *group) lockUnlessDead() bool {
	g.mu.Lock()
	if g.state == Dead {
		g.mu.Unlock()
		return false
	}
	return true
}

// removeIfUnusedAndUnlock removes the group if it has never been used, and unlocks it in any case. An unused group was
// created by lockOrCreateGroup for a request that was then refused. A group that has become empty stays until
// expireOffsets removes it, as in Kafka.
func (g *group) removeIfUnusedAndUnlock() {
	defer g.mu.Unlock()
	if g.wasUsed || g.isRecorded || g.state != Empty || g.occupants != nil {
		return
	}
	if len(g.members) == 0 && len(g.pendingMembers) == 0 && !g.hasOffsets() && len(g.unfinishedCommits) == 0 {
		g.coordinator.removeGroup(g)
	}
}

func (g *group) hasOffsets() bool { return len(g.offsets) > 0 || len(g.pendingOffsets) > 0 }

// membersInOrder returns the members in the order in which they joined.
func (g *group) membersInOrder() []*member {
	members := make([]*member, 0, len(g.joinOrder))
	for _, id := range g.joinOrder {
		members = append(members, g.members[id])
	}
	return members
}

// findMember returns the member that sent a request. Static members are checked by their group.instance.id,
// too (KIP-345).
func (g *group) findMember(memberID, instanceID string) (*member, error) {
	if instanceID != "" {
		id, exists := g.staticMembers[instanceID]
		if !exists {
			return nil, kerr.UnknownMemberID
		}
		if id != memberID {
			return nil, kerr.FencedInstanceID
		}
	}

	m := g.members[memberID]
	if m == nil {
		return nil, kerr.UnknownMemberID
	}
	return m, nil
}

// addMember adds a member that joins. The first one leads the group and determines its protocol type.
func (g *group) addMember(m *member) {
	if len(g.members) == 0 {
		g.protocolType = m.protocolType
	}
	g.leaderID = cmp.Or(g.leaderID, m.id)
	g.insertMember(m)
}

func (g *group) insertMember(m *member) {
	g.wasUsed = true
	g.members[m.id] = m
	g.joinOrder = append(g.joinOrder, m.id)
	if m.instanceID != "" {
		g.staticMembers[m.instanceID] = m.id
	}
	g.countMemory(m)
}

// removeMember removes a member, and answers its waiting requests with reason. If it was the leader, the member that
// has been in the group for the longest time becomes the leader.
func (g *group) removeMember(m *member, reason error) {
	m.refuse(reason)
	g.uncountMemory(m)

	delete(g.members, m.id)
	g.joinOrder = slices.DeleteFunc(g.joinOrder, func(id string) bool { return id == m.id })
	if m.instanceID != "" && g.staticMembers[m.instanceID] == m.id {
		delete(g.staticMembers, m.instanceID)
	}

	if g.leaderID == m.id {
		g.leaderID = ""
		if len(g.joinOrder) > 0 {
			g.leaderID = g.joinOrder[0]
		}
	}
}

// supportsProtocols reports whether a member with these protocols can join the group: there must be a protocol that all
// members support.
func (g *group) supportsProtocols(protocolType string, protocols []Protocol) bool {
	if protocolType == "" || len(protocols) == 0 {
		return false
	}
	if len(g.members) == 0 {
		return true
	}
	return protocolType == g.protocolType && slices.ContainsFunc(protocols, func(p Protocol) bool {
		return g.allSupport(p.Name)
	})
}

func (g *group) allSupport(protocol string) bool {
	for _, m := range g.members {
		if !m.supports(protocol) {
			return false
		}
	}
	return true
}

// selectProtocol returns the protocol that most members prefer, among those that all members support. If several
// protocols have the most votes, the member that joined first decides.
func (g *group) selectProtocol() string {
	supporters := map[string]int{}
	for _, m := range g.members {
		for i, p := range m.protocols {
			isRepeated := slices.ContainsFunc(m.protocols[:i], func(o Protocol) bool { return o.Name == p.Name })
			if !isRepeated {
				supporters[p.Name]++
			}
		}
	}

	votes := map[string]int{}
	for _, m := range g.members {
		for _, p := range m.protocols {
			if supporters[p.Name] == len(g.members) {
				votes[p.Name]++
				break
			}
		}
	}

	selected := ""
	for _, m := range g.membersInOrder() {
		for _, p := range m.protocols {
			if votes[p.Name] > votes[selected] {
				selected = p.Name
			}
		}
	}
	return selected
}

// resumeAfterRestart starts the timers of a group that was read from the log. It removes members that joined from
// inside the broker's process, because they ended with that process.
func (g *group) resumeAfterRestart() {
	removed := 0
	for _, m := range g.membersInOrder() {
		if m.isInProcess {
			g.removeMember(m, kerr.UnknownMemberID)
			removed++
		}
	}

	for _, m := range g.members {
		g.restartSession(m)
	}
	switch {
	case removed == 0:
	case len(g.members) == 0:
		g.generation++
		g.becomeEmpty()
	default:
		g.prepareRebalance("members ended with the broker's earlier process")
	}
}

// close stops the timers, and answers the requests that wait.
func (g *group) close() {
	g.rebalanceTimer.stop()
	for _, t := range g.pendingMembers {
		t.stop()
	}
	for _, m := range g.members {
		m.refuse(kerr.CoordinatorNotAvailable)
	}
}

// deletedTopics returns the topics for which the group has offsets although they no longer exist.
func (g *group) deletedTopics() []topic.ID {
	var deleted []topic.ID
	addDeleted := func(id topic.ID) {
		if _, exists := g.coordinator.topicName(id); !exists {
			deleted = append(deleted, id)
		}
	}

	for id := range g.offsets {
		addDeleted(id)
	}
	for _, offsets := range g.pendingOffsets {
		for id := range offsets {
			addDeleted(id)
		}
	}
	return deleted
}
