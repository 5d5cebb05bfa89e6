package mqtt

import (
	"context"
	"slices"
	"time"

	"github.com/penstockio/penstock/broker/internal/mqtt/packet"
)

// turn collects what a connection sends with one write. It does that under the server's lock, so whatever it needs from the disk
// it leaves to a function that is called afterwards. The next turn has what that has loaded.
type turn struct {
	conn   *conn
	rights *rights
	now    int64

	out        []byte
	pooled     *[2 * turnBytes]byte
	properties packet.Properties
	sent       int
	hasWorked  bool
	mustStore  bool     // the progress of the session has to be durable first
	groups     []*group // and that of these
	stored     *commit

	load     func() error
	loaded   map[int64]*message // by their numbers; nil for those that are gone
	page     *retainedPage
	reserved int64 // for a large message
}

const (
	// loadBytes is about how much is read from the disk for one turn.
	loadBytes = turnBytes * 3 / 4

	// maxLookedAt limits the messages that a turn looks at.
	maxLookedAt = 4096
)

// fill collects packets, and reports whether the sender has to go on.
func (t *turn) fill(r *rights) bool {
	c, se := t.conn, t.conn.session
	*t = turn{conn: c, rights: r, now: now(), properties: t.properties, loaded: t.loaded, page: t.page, reserved: t.reserved}
	t.takeControl()
	for _, m := range se.memberships {
		m.stopWaiting()
	}

	if !c.isSubscribing && t.resend() && t.sendRetained() {
		for range 1 + len(se.memberships) {
			if c.nextFeed = (c.nextFeed + 1) % (1 + len(se.memberships)); c.nextFeed == 0 {
				t.takeFrom(&se.feed, nil)
			} else {
				t.takeFromGroup(se.memberships[c.nextFeed-1])
			}
		}
	}
	t.loaded, t.page = nil, nil
	t.storeProgress()

	hasWork := len(t.out) > 0 || t.load != nil || t.hasWorked
	for _, m := range se.memberships {
		if !hasWork && !c.isSubscribing && t.freeWindow() > 0 && t.mayShare(m) {
			m.place = m.group.waiting.PushBack(m)
		} else if m.group.hasMore() && m.group.woken == 0 {
			m.group.wakeOne()
		}
	}
	return hasWork
}

func (t *turn) takeControl() {
	c := t.conn
	if len(c.control)+len(c.releases) == 0 {
		return
	}
	t.takeBuffer()
	t.out, c.control = append(t.out, c.control...), nil
	if c.controlTaken != nil {
		c.controlTaken.set()
		c.controlTaken = nil
	}

	for _, id := range c.releases {
		t.out, t.mustStore = packet.AppendAck(t.out, c.version, packet.TypePubRel, id, packet.Success), true
	}
	c.releases = nil
}

func (t *turn) takeBuffer() {
	if t.pooled == nil {
		t.pooled = writeBuffers.Get().(*[2 * turnBytes]byte)
		t.out = t.pooled[:0]
	}
}

func (t *turn) dropBuffer() {
	if t.pooled != nil {
		writeBuffers.Put(t.pooled)
	}
	t.pooled, t.out = nil, nil
}

// storeProgress stores what has to be durable before the packets are sent (invariant 4).
func (t *turn) storeProgress() {
	s, se := t.conn.server, t.conn.session
	var all changes
	if t.mustStore {
		s.addProgress(se, &all)
	}
	for _, g := range t.groups {
		s.addGroupProgress(g, &all)
	}
	if len(all) > 0 {
		t.stored = s.store(all)
	}
}

func (t *turn) freeWindow() int {
	se := t.conn.session
	return t.conn.window - len(se.flights) + se.unsent
}

// hasRoom reports whether the turn can take a further message.
func (t *turn) hasRoom() bool { return t.freeWindow() > 0 && len(t.out) < turnBytes }

// fits reports whether a message can be added now. A large one needs memory of its own, which the turn then waits for.
func (t *turn) fits(m *message) bool {
	size := m.size()
	if size <= turnBytes || int64(size) <= t.reserved || t.reserved == t.conn.server.outgoing.size {
		return true
	}
	t.later(func(ctx context.Context) (err error) {
		t.reserved, err = t.conn.server.outgoing.reserve(ctx, size)
		return err
	})
	return false
}

// later has a function called after the write, unless the turn has one already.
func (t *turn) later(f func(context.Context) error) {
	if t.load != nil {
		return
	}
	c := t.conn // the goroutine may outlast the turn
	t.load = func() error {
		ctx, cancel := context.WithTimeout(context.Background(), 2*c.server.config.StallTimeout)
		defer cancel()
		go func() {
			select {
			case <-c.ended:
				cancel()
			case <-ctx.Done():
			}
		}()
		return f(ctx)
	}
}

// readLater is later for a function that reads from the disk. Only a few of those run at once. It waits for a commit first,
// unless that is nil.
func (t *turn) readLater(stored *commit, read func(context.Context) error) {
	s, reserved := t.conn.server, int(t.reserved)
	t.later(func(ctx context.Context) (err error) {
		if stored != nil && !await(stored.done, ctx.Done()) {
			return ctx.Err()
		}
		if t.reserved, err = s.outgoing.reserve(ctx, reserved); err != nil { // the message for which it was is read again
			return err
		}
		if err := s.readers.Acquire(ctx, 1); err != nil {
			return err
		}
		defer s.readers.Release(1)
		return read(ctx)
	})
}

// messageOf returns the message of the first link, which is nil if its record is gone. If it was not loaded, it reports false,
// and has it loaded with those of some further links.
func (t *turn) messageOf(links []link) (*message, bool) {
	s := t.conn.server
	if m, isLoaded := t.loaded[links[0].number]; isLoaded {
		if m == nil {
			s.metrics.count(outcomeDeleted, 1)
		} else {
			m.filters = s.filters.match(m.name)
		}
		return m, true
	}

	if free := t.freeWindow(); t.load == nil && t.isWorthReading(len(links)) {
		if len(t.conn.session.flights) == 0 && t.sent > 0 { // those of QoS 0 take no room
			free = linksAtOnce
		}
		links = slices.Clone(links[:min(len(links), free)])
		t.readLater(nil, func(ctx context.Context) (err error) {
			t.loaded, err = s.readMessages(ctx, links, loadBytes)
			return err
		})
	}
	return nil, false
}

// isWorthReading reports whether to read from the disk now, where so many messages wait. Acknowledgements come one by one, and
// a read for each would cost too much. So it waits for half of the window, but only for a moment, since a client may keep more.
func (t *turn) isWorthReading(waiting int) bool {
	const patience = 10 * time.Millisecond
	c, free := t.conn, t.freeWindow()
	if free > 0 && (c.hasWaitedForRoom || free >= min(waiting, c.window/2)) {
		c.hasWaitedForRoom = false
		return true
	}

	if free > 0 && !c.waitsForRoom {
		c.waitsForRoom = true
		time.AfterFunc(patience, func() {
			c.server.mu.Lock()
			defer c.server.mu.Unlock()
			c.waitsForRoom, c.hasWaitedForRoom = false, true
			c.kick()
		})
	}
	return false
}
