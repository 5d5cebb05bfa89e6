package sharegroup

import (
	"fmt"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
)

// The types of acknowledgements, with the numbers of Kafka's protocol.
const (
	AckGap     int8 = iota // there is no record at the offset
	AckAccept              // the message is done
	AckRelease             // it should be delivered again
	AckReject              // it can never be done
	AckRenew               // the member needs more time
)

// Acknowledgement acknowledges a range of offsets.
type Acknowledgement struct {
	First, Last int64
	Types       []int8 // one for all offsets, or one for each
}

// checkAcknowledgements returns an error if acknowledgements make no sense, whatever the member holds.
func checkAcknowledgements(acks []Acknowledgement, mayRenew bool) error {
	end := int64(0)
	for _, a := range acks {
		var problem string
		switch {
		case a.First > a.Last || a.Last == math.MaxInt64:
			problem = "that is no range"
		case a.First < end:
			problem = "ranges must ascend from 0, and must not overlap"
		case len(a.Types) != 1 && int64(len(a.Types)) != a.Last-a.First+1:
			problem = fmt.Sprintf("it has %d types, and needs one, or one for each offset", len(a.Types))
		}
		for _, t := range a.Types {
			if t < AckGap || t > AckRenew {
				problem = fmt.Sprintf("there is no type %d", t)
			} else if t == AckRenew && !mayRenew {
				problem = "a request that renews locks must say so"
			}
		}

		if problem != "" {
			return fmt.Errorf("acknowledging offsets %d to %d: %s: %w", a.First, a.Last, problem, kerr.InvalidRequest)
		}
		end = a.Last + 1
	}
	return nil
}

// acknowledge applies the checked acknowledgements of a member: all of them, or none.
func (p *partition) acknowledge(member string, acks []Acknowledgement) error {
	bounds, err := p.group.coordinator.store.Bounds(p.queue)
	if err != nil {
		return err
	}

	c := p.beginChange()
	for _, a := range acks {
		for first, types := a.First, a.Types; len(types) > 0; {
			same := 1
			for same < len(types) && types[same] == types[0] {
				same++
			}
			last := first + int64(same) - 1
			if same == len(types) {
				last = a.Last
			}

			if err := c.acknowledge(run{first: first, last: last, holder: member}, types[0], bounds.LogStart); err != nil {
				return err
			}
			first, types = last+1, types[same:]
		}
	}

	if err := p.group.checkMemory(int64(len(c.runs)+len(c.rest)-len(p.runs)) * runCost); err != nil {
		return err
	}
	return c.commit()
}

// acknowledge applies one type of acknowledgement to messages which their holder claims to have.
func (c *change) acknowledge(claimed run, ackType int8, logStart int64) error {
	g := c.partition.group
	if claimed.last >= c.next {
		return fmt.Errorf("acknowledging offset %d: it was never delivered: %w", claimed.last, kerr.InvalidRecordState)
	}
	if ackType == AckRenew && !g.settings.allowsRenewal {
		return fmt.Errorf("group %q has share.renew.acknowledge.enable=false: %w", g.id, kerr.InvalidRecordState)
	}

	for offset := claimed.first; offset <= claimed.last; {
		c.keepBelow(offset)
		if c.rest.beginsBelow(offset+1) && c.rest[0].holder == claimed.holder {
			r := c.rest.takeFirst(claimed.last)
			c.settle(r, ackType)
			offset = r.last + 1
			continue
		}

		if offset >= logStart {
			return fmt.Errorf("acknowledging offset %d: the member does not hold it. Its lock may have expired, "+
				"and then it is delivered again: %w", offset, kerr.InvalidRecordState)
		}
		offset = logStart // what was deleted meanwhile is not the member's fault
	}
	return nil
}

// settle applies an acknowledgement to acquired messages.
func (c *change) settle(r run, ackType int8) {
	g := c.partition.group
	switch ackType {
	case AckGap:
		c.mustBeWritten = true
	case AckAccept:
		c.mustBeWritten = true
		c.outcomes[outcomeAccepted] += r.count()
		c.note(EventAccepted, r)
	case AckRelease:
		c.release(r, Released)
		c.outcomes[outcomeReleased] += r.count()
	case AckReject:
		c.giveUp(r, Rejected)
		c.outcomes[outcomeRejected] += r.count()
	case AckRenew:
		r.deadline = g.coordinator.uptime() + g.settings.lockDuration
		c.runs.add(r)
	}
}
