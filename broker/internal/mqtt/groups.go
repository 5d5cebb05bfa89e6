package mqtt

import (
	"cmp"
	"container/list"
	"maps"
	"slices"
)

// group is the sessions that have the same shared subscription. They take from one feed, each when it has room. The server's
// lock guards it.
//
// A message of QoS 1 stays the group's until it is acknowledged, and goes to another member if its connection ends. One of QoS 2
// becomes the member's.
type group struct {
	feed
	subscription *subscription

	stored  int       // members whose subscriptions are stored, connected or not
	online  int       // members that are connected
	waiting list.List // of the *membership that have found nothing, the longest waiting first
	woken   int       // members that were woken, and have not looked yet

	lent     map[int64]link // by their numbers
	returned []link         // sorted
}

// membership is a shared subscription of a connected session.
type membership struct {
	*subscription
	group   *group
	conn    *conn
	place   *list.Element // among those that wait
	isWoken bool
	mayRead bool
	rights  *rights // by which that was decided
}

func groupKey(text string) key { return keyOf(keyGroup).text(text) }

// groupOf returns the group of a shared subscription. A new one begins now.
func (s *Server) groupOf(sub *subscription) *group {
	g := s.groups[sub.text]
	if g == nil {
		g = &group{subscription: &subscription{text: sub.text, filter: sub.filter, id: sub.id}}
		g.cursor, g.wake = s.number, g.wakeOne
		s.groups[sub.text] = g
		s.filters.addFeed(&g.feed, g.subscription)
	}
	return g
}

// wakeOne wakes the member that has waited longest. If it leaves something, it wakes the next one.
func (g *group) wakeOne() {
	if first := g.waiting.Front(); first != nil {
		m := first.Value.(*membership)
		m.stopWaiting()
		m.isWoken = true
		g.woken++
		m.conn.kick()
	}
}

func (m *membership) stopWaiting() {
	if m.place != nil {
		m.group.waiting.Remove(m.place)
		m.place = nil
	}
	if m.isWoken {
		m.isWoken = false
		m.group.woken--
	}
}

// fairShare returns how many messages of the live queue a member should take now. Each that was woken gets one at least.
func (g *group) fairShare() int {
	idle := 1 + g.waiting.Len() + g.woken
	return min((len(g.queue)+idle-1)/idle, len(g.queue)-g.woken)
}

func (g *group) hasMore() bool {
	return !g.isLive || g.cursor < g.gapEnd || len(g.queue)+len(g.returned) > 0
}

// join makes a connected session a member.
func (s *Server) join(se *session, sub *subscription) {
	g := s.groupOf(sub)
	g.online++
	se.memberships = append(se.memberships, &membership{subscription: sub, group: g, conn: se.conn})
}

// leave ends the membership of a connected session.
func (s *Server) leave(m *membership) {
	g := m.group
	m.stopWaiting()
	if g.online--; g.online == 0 {
		s.dropQueue(&g.feed)
	}
	if g.hasMore() {
		g.wakeOne()
	}
	s.removeIfEmpty(g)
}

// countStored adds a stored subscription, or takes it away if sign is -1. A group is stored as long as it has any.
func (s *Server) countStored(sub *subscription, sign int32, c *changes) {
	s.filters.countStored(sub.filter, sign)
	if !sub.isShared() {
		return
	}

	g := s.groupOf(sub)
	switch g.stored += int(sign); {
	case g.stored == 0:
		c.delete(groupKey(sub.text))
		s.removeIfEmpty(g)
	case g.stored == 1 && sign > 0:
		s.addGroupProgress(g, c)
	}
}

func (s *Server) removeIfEmpty(g *group) {
	if g.stored+g.online == 0 {
		s.filters.removeFeed(&g.feed, g.subscription)
		delete(s.groups, g.subscription.text)
	}
}

// giveBack returns a message that was lent to a member.
func (g *group) giveBack(l link) {
	delete(g.lent, l.number)
	i, _ := slices.BinarySearchFunc(g.returned, l, compareLinks)
	g.returned = slices.Insert(g.returned, i, l)
	g.wakeOne()
}

func compareLinks(a, b link) int { return cmp.Compare(a.number, b.number) }

// addGroupProgress adds the change that stores how far a group is, unless it is not stored.
func (s *Server) addGroupProgress(g *group, c *changes) {
	if delete(s.changedGroups, g); g.stored == 0 {
		return
	}
	v := value{}.numbers(g.position(s))
	for _, l := range slices.Concat(g.returned, slices.Collect(maps.Values(g.lent))) {
		v = v.link(l)
	}
	c.set(groupKey(g.subscription.text), v)
}

// loadProgress reads what addGroupProgress has stored. What was lent then is returned.
func (g *group) loadProgress(stored []byte) error {
	r := valueReader{rest: stored}
	for g.cursor = r.number(); len(r.rest) > 0; {
		g.returned = append(g.returned, r.link())
	}
	slices.SortFunc(g.returned, compareLinks)
	return r.err
}
