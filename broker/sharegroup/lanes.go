package sharegroup

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/topic"
)

// LaneMark stands between the name of a group and that of a lane. In a topic with a lane header, the members of
// orders%lane%v2 are members of the group orders, in the lane v2.
const LaneMark = "%lane%"

const (
	// maxLanes limits the live lanes of a group, counted once for each of their topics.
	maxLanes = 1000

	// laneRestartGrace is how long the lanes that were alive before a start of the broker wait for their members.
	laneRestartGrace = 15 * time.Second
)

// laneID is the hash of a lane's name, in 60 bits.
type laneID int64

// baseline is the lane of messages and members that name none.
const baseline laneID = 0

func laneIDOf(name string) laneID {
	if name == "" {
		return baseline
	}
	return laneID(xxhash.Sum64String(name)>>4 | 1)
}

// laneKey identifies a lane in one of its topics.
type laneKey struct{ topic, name string }

func (k laneKey) compare(other laneKey) int {
	return cmp.Or(cmp.Compare(k.name, other.name), cmp.Compare(k.topic, other.topic))
}

// lane is a lane that is alive: it has members, or waits for them.
type lane struct {
	members int
	endsAt  time.Duration // if it has no members; see Coordinator.uptime
}

// splitLane returns the group and the lane that a name stands for in a topic with lanes.
func splitLane(name string) (group, lane string) {
	if group, lane, _ = strings.Cut(name, LaneMark); group == "" || lane == "" {
		return name, ""
	}
	return group, lane
}

// GroupIn returns the group and the lane that a name stands for in a topic.
func GroupIn(t *topic.Topic, name string) (group, lane string) {
	if t.Config.LaneHeader == "" {
		return name, ""
	}
	return splitLane(name)
}

// GroupOf returns the group and the lane that a member of Kafka's protocol is in, if it uses a name and subscribes to some
// topics. Without a topic that exists, the answer is where the member has joined.
func (c *Coordinator) GroupOf(name, member string, topics []string) (group, lane string, err error) {
	if group, lane = splitLane(name); lane == "" {
		return name, "", nil
	}

	var with, without string
	for _, topicName := range topics {
		if t := c.topics.Get(topicName); t != nil && t.Config.LaneHeader != "" {
			with = topicName
		} else if t != nil {
			without = topicName
		}
	}
	switch {
	case with != "" && without != "":
		return "", "", fmt.Errorf("%q names a lane in topic %q, and a group of its own in topic %q, which has no %s: set that, "+
			"or use two consumers: %w", name, with, without, topic.LaneHeader, kerr.InvalidRequest)
	case with != "", without == "" && c.isInLane(group, lane, member):
		return group, lane, nil
	}
	return name, "", nil
}

// isInLane reports whether a member has joined a lane, or has a session in it.
func (c *Coordinator) isInLane(group, lane, member string) bool {
	g := c.lockGroup(group)
	if g == nil {
		return false
	}
	defer g.unlock()

	m, s := g.members[member], g.sessions[member]
	return m != nil && m.Lane == lane || s != nil && s.lane == lane
}

// liveLanes returns the lanes of a topic whose messages do not go to the baseline now.
func (g *group) liveLanes(id topic.ID) (live []laneID) {
	t := g.coordinator.topics.GetByID(id)
	if t == nil || t.Config.LaneHeader == "" {
		return nil
	}
	for key := range g.lanes {
		if key.topic == t.Name {
			live = append(live, laneIDOf(key.name))
		}
	}
	return live
}

// checkLanes returns an error if the group has no room for a lane in some topics.
func (g *group) checkLanes(name string, topics []string) error {
	count := len(g.lanes)
	for _, t := range topics {
		if name != "" && g.lanes[laneKey{t, name}] == nil {
			count++
		}
	}
	if count > maxLanes {
		return fmt.Errorf("%w: group %q would have more than %d lanes, counted once for each topic: %w",
			ErrLimit, g.id, maxLanes, kerr.GroupMaxSizeReached)
	}
	return nil
}

// countLane adds a member to its lane, or takes it away if sign is -1. The caller then calls updateLanes.
func (g *group) countLane(m *Member, sign int) {
	if m.Lane == "" {
		return
	}
	for _, name := range m.Topics {
		key := laneKey{name, m.Lane}
		if g.lanes[key] == nil {
			put(&g.lanes, key, new(lane))
		}
		g.lanes[key].members += sign
		g.lanes[key].endsAt = g.coordinator.uptime() + g.settings.laneLinger
	}
}

// updateLanes ends the lanes whose time is over. If others are alive than before, it stores them, and lets all members
// look at their partitions again.
func (g *group) updateLanes() {
	now := g.coordinator.uptime()
	for key, l := range g.lanes {
		if l.members == 0 && l.endsAt <= now {
			remove(&g.lanes, key)
		} else if l.members == 0 {
			g.setTimerAt(l.endsAt)
		}
	}

	stored := g.storedGroup
	if stored.aliveLanes = slices.SortedFunc(maps.Keys(g.lanes), laneKey.compare); slices.Equal(stored.aliveLanes, g.aliveLanes) {
		return
	}
	_, err := g.append(&record{group: &stored})
	g.logFailure("storing the lanes", err)
	g.aliveLanes = stored.aliveLanes
	for _, p := range g.partitions {
		g.ready.add(p)
	}
}

// Lane describes a lane of a group.
type Lane struct {
	Name    string
	Members int   // 0: the lane waits for them, and then falls back to the baseline
	Waiting int64 // messages that the group has read and left to the lane
}

// Lanes returns the lanes of a group that are alive, sorted by name.
func (c *Coordinator) Lanes(id string) (lanes []Lane) {
	g := c.lockGroup(id)
	if g == nil {
		return nil
	}
	defer g.unlock()
	if g.expireMembers(); len(g.lanes) == 0 {
		return nil
	}

	members, waiting := map[string]int{}, map[laneID]int64{}
	for _, m := range g.members {
		members[m.Lane]++
	}
	for _, p := range g.partitions {
		p.countWaiting(waiting)
	}
	for _, key := range g.aliveLanes {
		lanes = append(lanes, Lane{key.name, members[key.name], waiting[laneIDOf(key.name)]})
	}
	return slices.Compact(lanes)
}

// countWaiting adds the messages of each lane that are available or set aside.
func (p *partition) countWaiting(waiting map[laneID]int64) {
	for _, r := range p.runs {
		if !r.isAcquired() {
			p.labels.each(r.first, r.last, func(l labelledRange) { waiting[l.lane] += l.last - l.first + 1 })
		}
	}
	p.group.logFailure("counting the messages of lanes", p.loadAside())
	for lane, list := range p.aside {
		waiting[lane] += list.count
	}
}
