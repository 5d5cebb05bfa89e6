package mqtt

import (
	"context"
	"math"
	"slices"

	"github.com/penstockio/penstock/broker/internal/mqtt/packet"
	"github.com/penstockio/penstock/internal/brokerinfo/mqttfilter"
)

// resend sends again what was in flight when the last connection ended, and reports whether that is all done.
func (t *turn) resend() bool {
	c, se := t.conn, t.conn.session
	for i := 0; se.unsent > 0 && t.hasRoom(); i++ {
		f := &se.flights[i]
		if f.isSent {
			continue
		}

		if !f.isReleased {
			m, isKnown := t.messageOfFlight(se.flights[i:])
			if !isKnown || m != nil && !t.fits(m) {
				return false
			}
			if m != nil && t.rights.mayGet(m) && t.appendPublish(m, t.optionsOfFlight(f, m), f) {
				f.isSent, se.unsent = true, se.unsent-1
				continue
			}
		}
		if t.hasWorked = true; f.qos == 1 {
			c.server.endFlight(se, i)
			i--
			continue
		}

		// The client may have the identifier, even if the message can't be sent any more.
		t.takeBuffer()
		t.out, t.mustStore = packet.AppendAck(t.out, c.version, packet.TypePubRel, f.packetID, packet.Success), true
		f.isReleased, f.isSent, se.unsent = true, true, se.unsent-1
	}
	return se.unsent == 0
}

// messageOfFlight is messageOf for flights.
func (t *turn) messageOfFlight(flights []flight) (*message, bool) {
	s, first := t.conn.server, flights[0]
	if first.retained == "" {
		var links []link
		for _, f := range flights {
			if f.retained == "" && !f.isReleased {
				links = append(links, f.link)
			}
		}
		return t.messageOf(links)
	}

	m, isLoaded := t.loaded[-first.number]
	if !isLoaded {
		t.readLater(nil, func(context.Context) error {
			job := &retainedJob{subscription: &subscription{filter: first.retained}, through: math.MaxInt64}
			page, err := s.readRetained(job, "", 1, loadBytes)
			if t.loaded = map[int64]*message{-first.number: nil}; err != nil || len(page.messages) == 0 {
				return err
			}
			// If it was replaced, the successor takes its place, unless that comes through the feed.
			if m := page.messages[0]; m.number == first.number || m.qos == 0 {
				t.loaded[-first.number] = m
			}
			return nil
		})
	}
	return m, isLoaded
}

func (t *turn) optionsOfFlight(f *flight, m *message) delivery {
	m.filters = t.conn.server.filters.match(m.name)
	d, _ := t.optionsOf(m, math.MaxInt64)
	d.qos, d.isRetained = f.qos, d.isRetained || f.retained != ""
	return d
}

// sendRetained sends the retained messages for new subscriptions, and reports whether that is all done.
func (t *turn) sendRetained() bool {
	s, se := t.conn.server, t.conn.session
	if page := t.page; page != nil && len(se.jobs) > 0 && page.job == se.jobs[0] {
		t.sendPage(page)
	}
	if len(se.jobs) == 0 {
		return true
	}

	if job, free := se.jobs[0], t.freeWindow(); t.load == nil && t.isWorthReading(math.MaxInt) {
		var stored *commit
		if job.from == "" { // the index must have all that were retained before the subscription
			stored = s.store(nil)
		}
		from := job.from
		t.readLater(stored, func(context.Context) (err error) {
			t.page, err = s.readRetained(job, from, free, loadBytes)
			return err
		})
	}
	return false
}

func (t *turn) sendPage(page *retainedPage) {
	se, sub := t.conn.session, page.job.subscription
	t.hasWorked = true
	t.conn.server.noteProgress(se, nil)
	for _, m := range page.messages {
		if page.job.from = m.name; !t.hasRoom() || !t.fits(m) {
			return
		}
		d := delivery{qos: min(m.qos, sub.options.QoS()), isRetained: true, isStored: true}
		d.addIdentifier(sub)
		t.deliver(m, d, nil)
	}
	if page.job.from = page.next; page.next == "" {
		se.jobs = slices.Delete(se.jobs, 0, 1)
	}
}

func (t *turn) mayShare(m *membership) bool {
	if m.rights != t.rights {
		m.rights, m.mayRead = t.rights, t.rights.mayShare(t.conn.server.config.TopicMap, m.filter)
	}
	return m.mayRead
}

func (t *turn) takeFromGroup(member *membership) {
	if !t.mayShare(member) {
		return
	}

	g := member.group
	for len(g.returned) > 0 && t.hasRoom() {
		m, isKnown := t.messageOf(g.returned)
		if !isKnown || !t.offer(m, member) {
			return
		}
		g.returned = g.returned[1:]
	}
	t.takeFrom(&g.feed, member)
}

// takeFrom takes messages from the feed of the session, or from that of a group in which it is a member.
func (t *turn) takeFrom(f *feed, member *membership) {
	s := t.conn.server
	if !t.hasRoom() {
		return
	}
	s.goLive(f)

	most := maxLookedAt
	if member != nil && f.cursor >= f.gapEnd { // it leaves their parts to the others that are idle
		most = min(most, member.group.fairShare())
	}
	for ; most > 0 && t.hasRoom(); most-- {
		switch {
		case len(f.links) > 0:
			if m, isKnown := t.messageOf(f.links); !isKnown || !t.offer(m, member) {
				return
			}
			f.popLink()
		case f.cursor < f.gapEnd:
			t.readLinksLater(f)
			return
		case len(f.queue) == 0 || !t.offer(f.queue[0], member):
			return
		default:
			f.cursor = f.queue[0].number
			s.popQueue(f)
		}
	}
}

func (t *turn) readLinksLater(f *feed) {
	if t.load != nil {
		return
	}
	s := t.conn.server
	lists, through := f.wantedLists(), f.gapEnd

	var stored *commit
	if through > s.indexedNumber {
		stored = s.store(nil)
	}
	t.readLater(stored, func(context.Context) error {
		links, end, err := s.State.readLinks(lists, through, linksAtOnce)
		if err == nil {
			s.mu.Lock()
			s.indexedNumber = max(s.indexedNumber, through)
			f.addLinks(links, end)
			s.mu.Unlock()
		}
		return err
	})
}

// offer deals with the next message of a feed, which may be nil. It reports false if that has to wait.
func (t *turn) offer(m *message, member *membership) bool {
	c := t.conn
	var d delivery
	var g *group
	isWanted := false
	switch {
	case member != nil:
		if g = member.group; m != nil && mqttfilter.Covers(member.filter, m.name) {
			d.add(member.subscription, m)
			isWanted = true
		}
	case m != nil:
		d, isWanted = t.optionsOf(m, m.number)
		isWanted = isWanted && (d.qos > 0 || m.number > c.since)
	}
	if isWanted && !t.fits(m) {
		return false
	}

	if isWanted {
		t.deliver(m, d, g)
	}
	if !t.hasWorked || g != nil {
		c.server.noteProgress(c.session, g)
	}
	t.hasWorked = true
	return true
}
