package group

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/store"
)

// Listing is a group as ListGroups shows it.
type Listing struct {
	ID           string
	ProtocolType string
	State        State
	Members      int
}

// List returns the groups that are in one of the states, or all groups if there are no states. They are sorted by id.
func (c *Coordinator) List(states []string) []Listing {
	wanted := map[string]bool{}
	for _, state := range states {
		wanted[strings.ToLower(state)] = true
	}

	var listings []Listing
	for _, g := range c.allGroups() {
		g.mu.Lock()
		l := Listing{ID: g.id, ProtocolType: g.protocolType, State: g.state, Members: len(g.members)}
		if g.occupants != nil {
			l.ProtocolType, l.State, l.Members = consumerProtocolType, Stable, g.occupants.Count()
		}
		g.mu.Unlock()

		isWanted := len(states) == 0 || wanted[strings.ToLower(string(l.State))]
		if isWanted && l.State != Dead {
			listings = append(listings, l)
		}
	}
	return listings
}

// Exists reports whether there is a group with an id.
func (c *Coordinator) Exists(id string) bool {
	g := c.lockGroup(id)
	if g != nil {
		g.mu.Unlock()
	}
	return g != nil
}

// Description is a group as DescribeGroups shows it.
type Description struct {
	ID           string
	ProtocolType string
	Protocol     string // set if the group is Stable
	State        State
	Generation   int32
	Members      []MemberDescription
}

// MemberDescription is a member as DescribeGroups shows it.
type MemberDescription struct {
	ID         string
	InstanceID string
	ClientID   string
	Host       string
	Metadata   []byte // empty unless the group is Stable
	Assignment []byte
}

// Describe returns the description of a group, and false if there is none.
func (c *Coordinator) Describe(id string) (Description, bool) {
	g := c.lockGroup(id)
	if g == nil {
		return Description{ID: id, State: Dead}, false
	}
	defer g.mu.Unlock()

	d := Description{
		ID:           id,
		ProtocolType: g.protocolType,
		State:        g.state,
		Generation:   g.generation,
	}
	if g.occupants != nil {
		d.ProtocolType, d.Protocol, d.State = consumerProtocolType, selfAssignedProtocol, Stable
		d.Members = g.occupants.Describe()
		return d, true
	}

	if g.state == Stable {
		d.Protocol = g.protocol
	}
	for _, m := range g.membersInOrder() {
		d.Members = append(d.Members, g.describeMember(m))
	}
	return d, true
}

func (g *group) describeMember(m *member) MemberDescription {
	d := MemberDescription{
		ID:         m.id,
		InstanceID: m.instanceID,
		ClientID:   m.clientID,
		Host:       m.clientHost,
		Metadata:   []byte{},
		Assignment: []byte{},
	}
	if m.assignment != nil {
		d.Assignment = m.assignment
	}
	if g.state == Stable {
		d.Metadata = m.metadata(g.protocol)
	}
	return d
}

// Delete deletes a group that has no members, and its offsets.
func (c *Coordinator) Delete(id string) error {
	if id == "" {
		return kerr.InvalidGroupID
	}
	g := c.lockGroup(id)
	if g == nil {
		return fmt.Errorf("deleting group %q: %w", id, kerr.GroupIDNotFound)
	}
	if err := g.checkDeletion(); err != nil {
		g.mu.Unlock()
		return fmt.Errorf("deleting group %q: %w", id, err)
	}

	pending := c.store.Append(store.Durable, g.deletion()...)
	c.removeGroup(g)
	g.mu.Unlock()

	if err := pending.Wait(); err != nil {
		c.restoreGroup(g)
		return fmt.Errorf("deleting group %q: %w", id, err)
	}
	return nil
}

func (g *group) checkDeletion() error {
	if len(g.pendingOffsets) > 0 {
		return fmt.Errorf("a transaction that is still open commits offsets to it: %w", kerr.NonEmptyGroup)
	}
	if g.occupants != nil {
		return fmt.Errorf("it has %d members: %w", g.occupants.Count(), kerr.NonEmptyGroup)
	}
	if len(g.members) > 0 || g.state != Empty {
		return fmt.Errorf("it has %d members: %w", len(g.members), kerr.NonEmptyGroup)
	}
	return nil
}

// deletion returns the records that delete the group and its offsets. They also delete the offsets of unfinished
// commits, which are in the log before these records and would otherwise come back after a restart.
func (g *group) deletion() []store.Entry {
	r := offsetRecord{groupID: g.id, producerID: noProducer}
	for t, partitions := range g.offsets {
		for partition := range partitions {
			r.offsets = append(r.offsets, deletedOffset(t, partition))
		}
	}
	for _, offsets := range g.unfinishedCommits {
		for _, o := range offsets {
			r.offsets = append(r.offsets, deletedOffset(o.Topic, o.Partition))
		}
	}

	entries := []store.Entry{{Kind: commitlog.KindGroup, Payload: g.encodeDeletion()}}
	if len(r.offsets) > 0 {
		entries = append(entries, store.Entry{Kind: commitlog.KindOffset, Payload: r.encode()})
	}
	return entries
}
