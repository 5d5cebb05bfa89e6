package mqtt

import (
	"cmp"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/penstockio/penstock/broker/internal/mqtt/packet"
)

// sessionID identifies a session: the client id, a zero byte, and the user. So no user can take over the session of another.
type sessionID string

func newSessionID(clientID, user string) sessionID { return sessionID(clientID + "\x00" + user) }

func (id sessionID) parts() (clientID, user string) {
	clientID, user, _ = strings.Cut(string(id), "\x00")
	return clientID, user
}

// sessionNumber stands for a session in keys. It is random, and not 0.
type sessionNumber uint64

func (n sessionNumber) key(of byte) key { return keyOf(keySession).number(uint64(n)).byte(of) }

// sessionRecord is what is stored of a session that outlasts its connection, or has a will.
type sessionRecord struct {
	number sessionNumber
	expiry int64 // in ms after the end of its connection
	leftAt int64 // in Unix ms; 0 while its client is connected

	will      *packet.Publish
	willDelay int64 // in ms
	notBefore int64 // in Unix ms: until then nothing happens, so that the client can come back after a restart
}

// due returns when the will is published, or else when the session ends. It is 0 while the client is connected.
func (r *sessionRecord) due() int64 {
	switch {
	case r.leftAt == 0:
		return 0
	case r.will != nil:
		return max(r.leftAt+min(r.willDelay, r.expiry), r.notBefore)
	}
	return r.leftAt + r.expiry
}

func clientKey(id sessionID) key         { return keyOf(keyClient).text(string(id)) }
func dueKey(due int64, id sessionID) key { return keyOf(keyDue).number(uint64(due)).text(string(id)) }

func (r *sessionRecord) encode() value {
	v := value{}.numbers(int64(r.number), r.expiry, r.leftAt)
	if w := r.will; w != nil {
		v = v.numbers(r.willDelay, r.notBefore, int64(w.QoS), flag(w.IsRetained))
		v = v.bytes([]byte(w.Topic)).bytes(w.Properties).bytes(w.Payload)
	}
	return v
}

func decodeSessionRecord(stored []byte) (*sessionRecord, error) {
	v := valueReader{rest: stored}
	r := &sessionRecord{number: sessionNumber(v.number()), expiry: v.number(), leftAt: v.number()}
	if len(v.rest) > 0 {
		r.willDelay, r.notBefore = v.number(), v.number()
		r.will = &packet.Publish{QoS: byte(v.number()), IsRetained: v.number() != 0}
		r.will.Topic, r.will.Properties, r.will.Payload = string(v.bytes()), v.bytes(), v.bytes()
	}
	return r, v.err
}

// loadRecord returns the record of a session, or nil if there is none.
func (s *State) loadRecord(id sessionID) (*sessionRecord, error) {
	stored, err := s.get(clientKey(id))
	if stored == nil {
		return nil, err
	}
	return decodeSessionRecord(stored)
}

// replaceRecord adds the changes from one record of a session to another. Each may be nil. The caller holds the server's lock.
func (s *Server) replaceRecord(id sessionID, old, changed *sessionRecord, c *changes) {
	if old != nil {
		c.delete(dueKey(old.due(), id))
		s.storedSessions--
	}
	if changed == nil {
		if old != nil {
			c.delete(clientKey(id))
		}
		return
	}

	c.set(clientKey(id), changed.encode())
	c.set(dueKey(changed.due(), id), nil)
	s.storedSessions++
	if due := changed.due(); due > 0 {
		s.firstDue = min(s.firstDue, due)
	}
}

// flight is a message of QoS 1 or 2 that the client has not completed.
type flight struct {
	link
	retained   string // the name, if it is a retained message. Then its link has only the number
	packetID   uint16
	qos        byte
	isReleased bool // the client has sent PUBREC
	isSent     bool // on this connection

	group *group // to which it belongs; nil: to the session
}

// session is a session in memory. The server's lock guards it.
type session struct {
	feed
	id           sessionID
	number       sessionNumber
	expiry       int64 // in ms
	isPersistent bool  // its subscriptions and its progress are stored
	hasRecord    bool
	conn         *conn

	all           map[string]*subscription // by their texts, with the shared ones
	shapes        map[shape]int32          // of those with wildcards, while it is connected
	textBytes     int
	memberships   []*membership
	jobs          []*retainedJob
	hasStoredJobs bool

	flights   []flight // in the order in which they were sent first
	unsent    int      // of them
	lastID    uint16
	hasLapped bool                // see nextPacketID
	received  map[uint16]struct{} // the identifiers of the client's QoS 2 messages, until it releases them
}

func newSession(id sessionID) *session {
	return &session{id: id, number: sessionNumber(rand.Uint64N(math.MaxInt64) + 1), feed: feed{cursor: math.MaxInt64}}
}

// loadSession reads what a session has besides its record.
func (s *State) loadSession(id sessionID, r *sessionRecord) (*session, error) {
	se := &session{id: id, number: r.number, expiry: r.expiry, hasRecord: true}
	se.cursor = math.MaxInt64 // unless it has a progress

	const kindAt = keyStart + 8
	var jobs valueReader
	err := s.scanAll(keyOf(keySession).number(uint64(r.number)), func(k key, stored []byte) error {
		se.isPersistent = true
		v := valueReader{rest: stored}
		switch rest := k[kindAt+1:]; k[kindAt] {
		case ofProgress:
			se.decodeProgress(&v)
		case ofJobs:
			jobs.rest = slices.Clone(stored)
		case ofReceived:
			put(&se.received, uint16(rest[0])<<8|uint16(rest[1]), struct{}{})
		case ofSubscription:
			sub, _ := newSubscription(string(rest))
			sub.options, sub.identifier, sub.since = packet.Options(v.number()), uint32(v.number()), v.number()
			put(&se.all, sub.text, sub)
			se.textBytes += len(sub.text)
		}
		return v.err
	})

	se.decodeJobs(&jobs)
	return se, cmp.Or(err, jobs.err)
}

// addProgress adds the change that stores how far a session is, unless it is not persistent.
func (s *Server) addProgress(se *session, c *changes) {
	if delete(s.changedSessions, se); !se.isPersistent {
		return
	}
	v := value{}.numbers(se.position(s))
	for _, f := range se.flights {
		if f.group == nil {
			v = v.numbers(int64(f.packetID), int64(f.qos), flag(f.isReleased)).link(f.link).bytes([]byte(f.retained))
		}
	}
	c.set(se.number.key(ofProgress), v)
	se.storeJobs(c)
}

func (se *session) decodeProgress(v *valueReader) {
	for se.cursor = v.number(); len(v.rest) > 0; se.unsent++ {
		f := flight{packetID: uint16(v.number()), qos: byte(v.number()), isReleased: v.number() != 0}
		f.link, f.retained = v.link(), string(v.bytes())
		se.flights, se.lastID, se.hasLapped = append(se.flights, f), f.packetID, true
	}
}

// noteProgress makes sure that the progress of a session, or of a group if that is not nil, is stored soon.
func (s *Server) noteProgress(se *session, g *group) {
	if g != nil && g.stored > 0 {
		s.changedGroups[g] = struct{}{}
	} else if g == nil && se.isPersistent {
		s.changedSessions[se] = struct{}{}
	}
}

func (se *session) subscriberKey(sub *subscription) key {
	return keyOf(keySubscriber).number(uint64(sub.id)).number(uint64(se.number)).text(strings.TrimSuffix(sub.text, sub.filter))
}

func (se *session) storeSubscription(sub *subscription, c *changes) {
	c.set(se.number.key(ofSubscription).text(sub.text), value{}.numbers(int64(sub.options), int64(sub.identifier), sub.since))
	c.set(se.subscriberKey(sub), []byte(sub.text))
}

func (s *Server) unstoreSubscription(se *session, sub *subscription, c *changes) {
	c.delete(se.number.key(ofSubscription).text(sub.text))
	c.delete(se.subscriberKey(sub))
	s.countStored(sub, -1, c)
}

// unstoreSession adds the changes that remove all that is stored of a session besides its record.
func (s *Server) unstoreSession(se *session, c *changes) {
	if !se.isPersistent {
		return
	}
	for _, sub := range se.all {
		s.unstoreSubscription(se, sub, c)
	}
	for id := range se.received {
		c.delete(se.number.key(ofReceived).packet(id))
	}
	c.delete(se.number.key(ofProgress))
	if se.hasStoredJobs {
		c.delete(se.number.key(ofJobs))
	}
	se.isPersistent = false
}

// subscriptionMemory returns about what a subscription of a connected session takes.
func subscriptionMemory(sub *subscription) int64 { return subscriptionOverhead + int64(len(sub.text)) }

const subscriptionOverhead = 300

// activate makes a connected session get the messages of a subscription.
func (s *Server) activate(se *session, sub *subscription) {
	s.clientBytes += subscriptionMemory(sub)
	if shape := shapeOf(sub.filter); shape != 0 {
		put(&se.shapes, shape, se.shapes[shape]+1)
	}
	if sub.options.IsNoLocal() {
		se.conn.namesSender = true
	}
	if sub.isShared() {
		s.join(se, sub)
	} else {
		s.filters.addFeed(&se.feed, sub)
	}
}

func (s *Server) deactivate(se *session, sub *subscription) {
	s.clientBytes -= subscriptionMemory(sub)
	if shape := shapeOf(sub.filter); shape != 0 {
		add(se.shapes, shape, -1)
	}
	if !sub.isShared() {
		s.filters.removeFeed(&se.feed, sub)
		return
	}
	i := slices.IndexFunc(se.memberships, func(m *membership) bool { return m.subscription == sub })
	s.leave(se.memberships[i])
	se.memberships = slices.Delete(se.memberships, i, i+1)
}

// attach gives a session to a connection.
func (s *Server) attach(se *session, c *conn) {
	se.conn, se.wake, c.session = c, c.kick, se
	se.cursor, c.since = min(se.cursor, s.number), s.number
	c.inherited = len(se.received)
	for _, sub := range se.all {
		s.activate(se, sub)
	}
	s.goLive(&se.feed)
}

// detach takes a session from its connection. The groups get back what they have lent to it.
func (s *Server) detach(se *session) {
	s.dropQueue(&se.feed)
	se.flights = slices.DeleteFunc(se.flights, func(f flight) bool {
		if f.group != nil {
			f.group.giveBack(f.link)
		}
		return f.group != nil
	})
	for _, sub := range se.all {
		s.deactivate(se, sub)
	}
}

// claim is the right to use a session (invariant 3).
type claim struct {
	conn  *conn // nil: the server has it for a moment
	ended latch
}

// claimSession waits until it has the claim of a session. It ends a connection that has it, for a reason. It reports false if stop
// was closed first.
func (s *Server) claimSession(id sessionID, c *conn, reason *packet.Error, stop <-chan struct{}) bool {
	for {
		s.mu.Lock()
		other := s.claims[id]
		if other == nil {
			s.claims[id] = &claim{conn: c, ended: make(latch)}
		}
		s.mu.Unlock()

		if other == nil {
			return true
		}
		if other.conn != nil {
			other.conn.end(reason)
		}
		if !await(other.ended, stop) {
			return false
		}
	}
}

// release ends claims when a commit is done, which may be nil.
func (s *Server) release(after *commit, ids ...sessionID) {
	if after != nil {
		await(after.done, s.stopped.Done())
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range ids {
		s.claims[id].ended.set()
		delete(s.claims, id)
	}
}

// sortedSubscriptions returns the subscriptions in the order of their texts.
func (se *session) sortedSubscriptions() []*subscription {
	return slices.SortedFunc(maps.Values(se.all), func(a, b *subscription) int { return cmp.Compare(a.text, b.text) })
}
