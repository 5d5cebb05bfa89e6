package group

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// newMemberJoinTimeout is how long the first JoinGroup request of a member may wait for others.
const newMemberJoinTimeout = 5 * time.Minute

// member is one member of a group, whose lock guards it.
type member struct {
	id               string
	instanceID       string // group.instance.id, of a static member
	clientID         string
	clientHost       string
	isInProcess      bool // it joined from inside the broker's process
	sessionTimeout   time.Duration
	rebalanceTimeout time.Duration
	protocolType     string
	protocols        []Protocol // in the order of preference
	assignment       []byte

	isNew        bool            // its first JoinGroup request was not answered yet
	joinReply    chan JoinResult // answers its JoinGroup request, nil if none waits
	syncReply    chan SyncResult // answers its SyncGroup request, nil if none waits
	hasSynced    bool            // it has asked for its assignment of this generation
	sessionTimer groupTimer

	countedMemory int64 // its part of group.memberMemory
}

func newMember(id string, r JoinRequest) *member {
	m := &member{
		id:           id,
		instanceID:   r.InstanceID,
		protocolType: r.ProtocolType,
	}
	m.update(r)
	return m
}

// update stores what a JoinGroup request says about the member.
func (m *member) update(r JoinRequest) {
	m.clientID = r.Client.ID
	m.clientHost = r.Client.Host
	m.isInProcess = r.Client.InProcess
	m.sessionTimeout = r.SessionTimeout
	m.rebalanceTimeout = r.RebalanceTimeout
	m.protocols = r.Protocols
}

// newMemberID returns the client id or the group.instance.id, followed by a random UUID, as in Kafka.
func newMemberID(clientID, instanceID string) string {
	var u [16]byte
	_, _ = rand.Read(u[:]) // crypto/rand.Read never fails
	u[6] = u[6]&0x0f | 0x40
	u[8] = u[8]&0x3f | 0x80

	name := cmp.Or(instanceID, clientID)
	return fmt.Sprintf("%s-%x-%x-%x-%x-%x", name, u[0:4], u[4:6], u[6:8], u[8:10], u[10:])
}

func (m *member) isAwaitingJoin() bool { return m.joinReply != nil }

func (m *member) isAwaitingSync() bool { return m.syncReply != nil }

func (m *member) supports(protocol string) bool {
	return slices.ContainsFunc(m.protocols, func(p Protocol) bool { return p.Name == protocol })
}

// metadata returns the metadata that the member has sent with a protocol, for the leader to read.
func (m *member) metadata(protocol string) []byte {
	for _, p := range m.protocols {
		if p.Name == protocol {
			return p.Metadata
		}
	}
	return []byte{}
}

// hasProtocols reports whether the member has exactly these protocols, in the same order and with the same metadata.
func (m *member) hasProtocols(protocols []Protocol) bool {
	return slices.EqualFunc(protocols, m.protocols, func(a, b Protocol) bool {
		return a.Name == b.Name && bytes.Equal(a.Metadata, b.Metadata)
	})
}

// awaitJoin returns a channel on which a JoinGroup request of the member gets its answer. If an earlier request still
// waits, the client has given it up, and it is answered with an error.
func (m *member) awaitJoin() <-chan JoinResult {
	m.answerJoin(JoinResult{Err: kerr.UnknownMemberID, MemberID: m.id})
	m.joinReply = make(chan JoinResult, 1)
	return m.joinReply
}

// answerJoin answers the member's JoinGroup request, if one waits.
func (m *member) answerJoin(r JoinResult) {
	if m.joinReply != nil {
		m.joinReply <- r
		m.joinReply = nil
		m.isNew = false
	}
}

// awaitSync returns a channel on which a SyncGroup request of the member gets its answer. If an earlier request still
// waits, the client has given it up, and it is answered with an error.
func (m *member) awaitSync() <-chan SyncResult {
	m.answerSync(SyncResult{Err: kerr.RebalanceInProgress})
	m.syncReply = make(chan SyncResult, 1)
	m.hasSynced = true
	return m.syncReply
}

// answerSync answers the member's SyncGroup request, if one waits.
func (m *member) answerSync(r SyncResult) {
	if m.syncReply != nil {
		m.syncReply <- r
		m.syncReply = nil
	}
}

// refuse answers the waiting requests of a member with an error, and stops its session timer.
func (m *member) refuse(reason error) {
	m.sessionTimer.stop()
	m.answerJoin(JoinResult{Err: reason, MemberID: m.id})
	m.answerSync(SyncResult{Err: reason})
}

// restartSession gives a member its full session timeout again.
func (g *group) restartSession(m *member) { g.startSession(m, m.sessionTimeout) }

// restartSessionUnlessWaiting is called when a member has sent a request. If another request of the member waits for
// other members, the session is restarted only when that request is answered.
func (g *group) restartSessionUnlessWaiting(m *member) {
	if !m.isAwaitingJoin() && !m.isAwaitingSync() {
		g.restartSession(m)
	}
}

func (g *group) startSession(m *member, timeout time.Duration) {
	g.startTimer(&m.sessionTimer, timeout, func() { g.expireMember(m) })
}

// expireMember is called when a member's session has ended. It removes the member, unless a request of it waits for
// other members: then the client waits, too, and sends no heartbeats. The first JoinGroup request of a new member may
// not wait longer than newMemberJoinTimeout, because its client may have given up and joined again as another member.
func (g *group) expireMember(m *member) {
	isWaiting := m.isAwaitingJoin() || m.isAwaitingSync()
	if isWaiting && !m.isNew {
		return
	}

	c := g.coordinator
	c.expiredMembersLog.Log(c.log, slog.LevelInfo, "member expired",
		"group", g.id, "member", m.id, "session", m.sessionTimeout)
	c.metrics.expired.Inc()
	g.removeMember(m, kerr.UnknownMemberID)
	g.rebalance("member " + m.id + " expired")
}

// addPendingMember remembers a member id that a client got with MEMBER_ID_REQUIRED. A rebalance waits until the client
// joins with this id, but not longer than the session timeout.
func (g *group) addPendingMember(id string, sessionTimeout time.Duration) {
	g.wasUsed = true
	t := &groupTimer{}
	g.pendingMembers[id] = t
	g.addMemberMemory(int64(pendingMemberCost + len(id)))
	g.startTimer(t, sessionTimeout, func() {
		g.removePendingMember(id)
		g.maybeCompleteJoin()
	})
}

// removePendingMember removes a pending member. It reports whether there was one with the id.
func (g *group) removePendingMember(id string) bool {
	t, exists := g.pendingMembers[id]
	if exists {
		t.stop()
		delete(g.pendingMembers, id)
		g.addMemberMemory(-int64(pendingMemberCost + len(id)))
	}
	return exists
}
