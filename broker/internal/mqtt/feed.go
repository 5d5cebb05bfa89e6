package mqtt

import (
	"slices"
	"strings"

	"github.com/penstockio/penstock/broker/internal/mqtt/packet"
)

const (
	// maxQueueBytes limits the messages in the live queue of one feed.
	maxQueueBytes = 4 << 20

	// entryBytes is what a message takes in each live queue, which grows by doubling.
	entryBytes = 16

	linksAtOnce = 1024

	sharePrefix = "$share/"
)

// subscription is a subscription of a session, or the one of a group.
type subscription struct {
	text       string // as the client has sent it
	filter     string // the same, or its end if it is shared
	id         filterID
	options    packet.Options
	identifier uint32
	since      int64 // it gets the messages with higher numbers

	place int // among the feeds of its filter
}

// newSubscription returns the subscription with a text, and false if that is not valid.
func newSubscription(text string) (*subscription, bool) {
	sub, isValid := &subscription{text: text, filter: text}, true
	if rest, isShared := strings.CutPrefix(text, sharePrefix); isShared {
		var name string
		name, sub.filter, _ = strings.Cut(rest, "/")
		isValid = isName(name)
	}
	sub.id = idOf(sub.filter)
	return sub, isValid && isFilter(sub.filter)
}

func (sub *subscription) isShared() bool { return len(sub.text) > len(sub.filter) }

// feed is the messages of some filters, in the order of their numbers. The server's lock guards it.
//
//	taken        links, and further ones in the index        queue
//	──────── cursor ──────────────────────────────── gapEnd ─────────► Server.number
type feed struct {
	subscriptions map[filterID]*subscription
	wake          func() // tells whoever takes from it that there is news

	cursor int64
	gapEnd int64

	links        []link // the first of the gap
	linksThrough int64  // there are no others up to this number

	isLive     bool // the queue has all messages after the gap
	queue      []*message
	queueBytes int
	lastOffer  int64
}

// position returns the number up to which the feed has nothing left.
func (f *feed) position(s *Server) int64 {
	if f.isLive && f.cursor >= f.gapEnd && len(f.queue) == 0 {
		return s.number
	}
	return f.cursor
}

// offer puts a message into the live queue of a feed, and reports whether the feed has to be woken. If there is no room, the
// feed drops its whole queue. It reads those messages by their links when it is ready for them.
func (s *Server) offer(f *feed, m *message) bool {
	if !f.isLive || f.lastOffer == m.number { // it has several filters that match
		return false
	}
	f.lastOffer = m.number

	isFirst, size := len(f.queue) == 0, m.size()
	if isFirst && f.cursor >= f.gapEnd {
		f.cursor = m.number - 1
	}
	if f.queueBytes+size > maxQueueBytes || s.liveBytes > s.config.Memory/liveShare {
		f.isLive = false // so that its position stays before this message
		s.dropQueue(f)
		s.metrics.overflows.Inc()
		return true
	}

	if m.users++; m.users == 1 {
		m.detach()
		s.liveBytes += int64(size)
	}
	f.queue, f.queueBytes = append(f.queue, m), f.queueBytes+size
	s.liveBytes += entryBytes
	return isFirst
}

// popQueue removes the first message of the live queue.
func (s *Server) popQueue(f *feed) {
	m := f.queue[0]
	if f.queue[0], f.queue = nil, f.queue[1:]; len(f.queue) == 0 {
		f.queue = nil
	}

	size := m.size()
	f.queueBytes -= size
	s.liveBytes -= entryBytes
	if m.users--; m.users == 0 {
		s.liveBytes -= int64(size)
	}
}

// dropQueue makes a feed get no more messages from the dispatcher.
func (s *Server) dropQueue(f *feed) {
	f.cursor = f.position(s)
	for len(f.queue) > 0 {
		s.popQueue(f)
	}
	f.isLive = false
}

// goLive makes a feed get the messages that are dispatched from now on. Those before are its gap.
func (s *Server) goLive(f *feed) {
	if !f.isLive {
		f.isLive, f.gapEnd = true, s.number
	}
	if len(f.subscriptions) == 0 {
		f.cursor, f.links = max(f.cursor, f.gapEnd), nil
	}
}

// wantedLists returns the lists of the feed's filters, from its cursor on.
func (f *feed) wantedLists() []wantedList {
	lists := make([]wantedList, 0, len(f.subscriptions))
	for id, sub := range f.subscriptions {
		lists = append(lists, wantedList{id, max(f.cursor, sub.since)})
	}
	return lists
}

// addLinks gives the feed the links that were read from its cursor on. Another member of its group may have been first.
func (f *feed) addLinks(links []link, through int64) {
	if through > f.linksThrough && through > f.cursor {
		f.links = slices.DeleteFunc(links, func(l link) bool { return l.number <= f.cursor })
		f.linksThrough = through
		f.skipToLinks()
	}
}

// popLink moves the cursor past the first link.
func (f *feed) popLink() {
	f.cursor, f.links = f.links[0].number, f.links[1:]
	f.skipToLinks()
}

func (f *feed) skipToLinks() {
	if len(f.links) == 0 {
		f.cursor, f.links = max(f.cursor, f.linksThrough), nil
	}
}
