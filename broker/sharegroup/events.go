package sharegroup

import "github.com/penstockio/penstock/broker/topic"

// EventKind says what has happened to messages.
type EventKind uint8

// The kinds of events.
const (
	EventDelivered EventKind = iota + 1
	EventAccepted
	EventReleased  // by their holder, to be delivered again
	EventAbandoned // their lock has expired, or their holder has left
	EventGivenUp   // they are dead letters now, if the group keeps any
)

// Event is something that has happened to a range of messages in one group.
type Event struct {
	Kind                EventKind
	Group, Member, Lane string
	ID                  PartitionID
	First, Last         int64
	Deliveries          int16
}

// observer is what Observe was called with.
type observer struct {
	isWanted func(topic.ID) bool
	notify   func(Event)
}

// Observe makes the coordinator call f for each event in a topic for which isWanted returns true. Both functions are called
// with a group locked, and must not block. An event may not be durable yet. Call Observe before Start.
func (c *Coordinator) Observe(isWanted func(topic.ID) bool, f func(Event)) {
	c.observer = &observer{isWanted, f}
}

// note remembers an event, which is reported if the change takes effect.
func (c *change) note(kind EventKind, r run) {
	g := c.partition.group
	if o := g.coordinator.observer; o == nil || !o.isWanted(c.id.Topic) {
		return
	}

	event := Event{Kind: kind, Group: g.id, Member: r.holder, ID: c.id, First: r.first, Last: r.last, Deliveries: r.deliveries}
	if m := g.members[r.holder]; m != nil {
		event.Lane = m.Lane
	} else if s := g.sessions[r.holder]; s != nil {
		event.Lane = s.lane
	}
	c.events = append(c.events, event)
}
