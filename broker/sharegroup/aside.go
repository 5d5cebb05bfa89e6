package sharegroup

import (
	"maps"
	"slices"
)

// A lane whose members are slow must not hold up the others, and its backlog must not take memory. So what waits for it
// beyond lookAhead is set aside: it becomes a delayed message whose time is asideTime plus the id of the lane. That time
// never comes, and the index has the messages of each lane side by side, in their order.
const asideTime = 1 << 62

func (r reference) isSetAside() bool { return r.time >= asideTime }
func (r reference) lane() laneID     { return laneID(r.time - asideTime) }

// asideList describes the messages of a partition that are set aside for one lane.
type asideList struct {
	count int64
	from  int64 // none has a lower offset. A search begins here, and so need not pass the keys that were deleted
}

func (c *change) setAside(r run, lane laneID) {
	for offset := r.first; offset <= r.last; offset++ {
		c.delay(reference{offset: offset, time: asideTime + int64(lane), deliveries: r.deliveries})
	}
}

// loadAside finds out what is set aside, unless the partition knows it.
func (p *partition) loadAside() error {
	if p.knowsAside {
		return nil
	}

	p.aside = nil
	if p.delayed > 0 {
		err := p.scanReferences(keyKindDue, func(r reference) bool {
			p.countAside(r, 1)
			return true
		}, asideTime)
		if err != nil {
			return err
		}
	}
	p.knowsAside = true
	return nil
}

// countAside adds a reference to the list of its lane if it is set aside, or takes it away if sign is -1.
func (p *partition) countAside(r reference, sign int64) {
	if !r.isSetAside() {
		return
	}
	list, exists := p.aside[r.lane()]
	if list.count += sign; list.count == 0 {
		remove(&p.aside, r.lane())
		return
	}
	if !exists || r.offset < list.from {
		list.from = r.offset
	}
	put(&p.aside, r.lane(), list)
}

// noteAside brings the lists up to date with a record that was appended.
func (p *partition) noteAside(r *record) {
	if p.knowsAside = p.knowsAside && !r.isCleared; !p.knowsAside {
		return
	}
	for _, m := range r.removedDelays {
		p.countAside(m, -1)
	}
	for _, m := range r.addedDelays {
		p.countAside(m, 1)
	}
}

// takeAside makes messages available that were set aside and go to the member's lane now, as many as it wants beyond those
// that are available to it anyway.
func (a *acquisition) takeAside() error {
	p := a.partition
	if err := p.loadAside(); err != nil || len(p.aside) == 0 {
		return err
	}

	s := a.selection
	if s == nil { // the topic no longer has lanes
		s = new(selection)
	}
	wanted := a.wanted()
	for _, r := range a.rest {
		p.labels.each(r.first, r.last, func(l labelledRange) {
			if !r.isAcquired() && l.key == noKey && s.isForLane(l.lane, a.lane) {
				wanted -= l.last - l.first + 1
			}
		})
	}

	for _, lane := range slices.Sorted(maps.Keys(p.aside)) {
		if wanted <= 0 || !s.isForLane(lane, a.lane) {
			continue
		}
		found, err := p.firstAside(lane, wanted)
		if err != nil {
			return err
		}
		a.makeAvailable(found)
		wanted -= int64(len(found))
	}
	return nil
}

// firstAside returns up to so many of the messages that are set aside for a lane.
func (p *partition) firstAside(lane laneID, most int64) (found []reference, err error) {
	list := p.aside[lane]
	err = p.scanReferences(keyKindDue, func(r reference) bool {
		if r.lane() == lane {
			found = append(found, r)
		}
		return r.lane() == lane && int64(len(found)) < min(most, list.count)
	}, asideTime+int64(lane), list.from)

	if len(found) > 0 {
		list.from = found[0].offset
		p.aside[lane] = list
	}
	return found, err
}

// dropAsideBelow drops the messages below an offset that are set aside, and returns how many they were.
func (p *partition) dropAsideBelow(offset int64) (dropped int64, err error) {
	if err := p.loadAside(); err != nil {
		return 0, err
	}

	for _, lane := range slices.Collect(maps.Keys(p.aside)) {
		for p.aside[lane].count > 0 {
			found, err := p.firstAside(lane, maxAtOnce)
			if err != nil {
				return dropped, err
			}
			if found = slices.DeleteFunc(found, func(r reference) bool { return r.offset >= offset }); len(found) == 0 {
				break
			}

			c := p.beginChange()
			c.removeDelays(found...)
			if err := c.commit(); err != nil {
				return dropped, err
			}
			dropped += int64(len(found))
		}
	}
	return dropped, nil
}
