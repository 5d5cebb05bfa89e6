package remoting

import (
	"cmp"
	"context"
	"time"

	"github.com/penstockio/penstock/broker/internal/remoting/wire"
	"github.com/penstockio/penstock/broker/internal/selector"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/internal/access"
)

const (
	// maxPollTime limits how long a pull waits. Consumers ask for 15 or 20 seconds.
	maxPollTime = time.Minute

	// A response takes no further message when it has this many, or this size.
	maxPulledMessages = 1024
	maxPulledBytes    = 256 << 10

	// A pull keeps its compiled filter while it waits. So it counts as one more pull for each so many bytes of that.
	filterBytesOfPull = 4 << 10
)

// pull is a request for the messages of a queue.
type pull struct {
	*request
	groupName string
	group     *consumerGroup // nil if it has no members, as after a restart of the broker
	topicName string         // as the client has it
	from      partition
	offset    int64

	filter      selector.Filter
	filterBytes int // of memory
	maxMessages int
	maxBytes    int
}

// pull returns the messages of a queue from an offset on. If there are none, it may wait for them.
func (s *Server) pull(r *request) (err error) {
	flags, commitOffset := r.number("sysFlag"), r.numberOr("commitOffset", -1)
	pollMs, version := r.numberOr("suspendTimeoutMillis", 0), r.numberOr("subVersion", 0)
	p := &pull{
		request:     r,
		topicName:   r.Fields["topic"],
		offset:      r.number("queueOffset"),
		maxMessages: int(min(max(r.number("maxMsgNums"), 1), maxPulledMessages)),
		maxBytes:    int(min(max(r.numberOr("maxMsgBytes", maxPulledBytes), 1), maxPulledBytes)),
	}
	if p.from, err = r.partition(access.Read); err != nil {
		return err
	}
	if p.groupName, err = r.group(r.Fields["consumerGroup"], access.Read); err != nil {
		return err
	}
	p.group = s.groups.get(p.groupName)

	if flags&wire.PullHasSubscription != 0 {
		p.filterBytes = filterCost(r.Fields["expressionType"], r.Fields["subscription"])
		p.filter, err = compileFilter(r.Fields["expressionType"], r.Fields["subscription"])
	} else {
		p.filter, err = p.subscribedFilter(version)
	}
	if err != nil {
		return err
	}

	owner, weight := r.user.owner(), 1+p.filterBytes/filterBytesOfPull
	if !s.pulls.take(owner, weight) {
		s.metrics.Refuse(refusedPulls)
		return refuse(wire.SystemBusy, "too many pulls are waiting (rocketmq.max.receives)")
	}
	if p.group != nil && p.group.notePull(r.conn, p.from) && flags&wire.PullCommits != 0 {
		p.commitInBackground(commitOffset)
	}
	if flags&wire.PullWaits == 0 {
		pollMs = 0
	}

	r.releaseFrame()
	deadline := time.Now().Add(time.Duration(min(pollMs, maxPollTime.Milliseconds())) * time.Millisecond)
	return r.later(func() error {
		defer s.pulls.giveBack(owner, weight)
		return p.serve(deadline)
	})
}

// subscribedFilter returns the filter of the consumer's last heartbeat, which must be at least of a version.
func (p *pull) subscribedFilter(version int64) (selector.Filter, error) {
	if m := p.group.memberOf(p.conn); m != nil {
		if known := m.subscriptions[p.from.topic.Name]; known != nil && known.version >= version {
			p.filterBytes = filterCost(known.Language, known.Expression)
			return known.filter()
		}
	}

	// Consumers check the tags again themselves, because RocketMQ compares only their hashes. So after a restart of the
	// broker they can go on at once, instead of after their next heartbeat. The client for Go says that it has tags
	// even if its filter is SQL92, which it does not check.
	if cmp.Or(p.Fields["expressionType"], languageTags) == languageTags && !p.isFromGo() {
		return nil, nil
	}
	return nil, refuse(wire.SubscriptionNotLatest, "no heartbeat has brought the consumer's filter yet")
}

// commitInBackground commits the offset that came with the pull. If that fails, so will the consumer's next own commit.
func (p *pull) commitInBackground(offset int64) {
	if wait, err := p.commit(p.groupName, p.from, offset); err == nil {
		p.conn.inFlight.Go(func() { _ = wait() })
	}
}

// serve responds when there is something to tell, or at the deadline.
func (p *pull) serve(deadline time.Time) error {
	if err := p.checkQuota(access.ConsumerByteRate); err != nil {
		return err
	}

	for {
		bounds, err := p.server.Store.Bounds(p.from.queue)
		if err != nil {
			return err
		}
		// A pull learns of a reset even if it is at the new offset, since its consumer may hold older messages.
		offset, wasReset, untilReset := p.group.takeReset(p.conn, p.from.queue)
		if !wasReset {
			offset = p.offset
		}
		if offset = min(max(offset, bounds.LogStart), bounds.HighWatermark); wasReset || offset != p.offset {
			return p.answer(wire.PullOffsetMoved, offset, bounds, nil)
		}

		if p.offset < bounds.LastStable && p.conn.ctx.Err() == nil {
			body, next, err := p.read()
			switch {
			case err != nil:
				return err
			case len(body) > 0:
				return p.answer(wire.Success, next, bounds, body)
			case next > p.offset: // the consumer commits past the messages that its filter has left out
				return p.answer(wire.PullRetryImmediately, next, bounds, nil)
			}
		}
		if !time.Now().Before(deadline) || p.conn.ctx.Err() != nil {
			return p.answer(wire.PullNotFound, p.offset, bounds, nil)
		}

		if err := p.await(deadline, untilReset); err != nil {
			return err
		}
	}
}

// await waits until the queue may have more. It returns an error if the sender may not read it any longer.
func (p *pull) await(deadline time.Time, untilReset context.Context) error {
	ctx, cancel := context.WithDeadline(p.conn.ctx, deadline)
	defer cancel()
	defer context.AfterFunc(untilReset, cancel)()

	p.setReserved(0)
	err := p.server.Store.Wait(ctx, 1, p.cursor())
	if err != nil && ctx.Err() == nil {
		return err
	}

	if _, err := p.topic(p.topicName, access.Read); err != nil {
		return err
	}
	return p.require(access.Read, access.Group, p.groupName)
}

// answer responds with the offset of the next pull. The body is from bodyBuffers, or nil.
func (p *pull) answer(code int, next int64, bounds store.Bounds, body []byte) error {
	if body != nil {
		p.chargeQuota(access.ConsumerByteRate, float64(len(body)))
		p.server.Meter.CountFetched(p.from.topic.Name, len(body))
	}

	p.respond(&wire.Frame{Code: code, Body: body, Fields: wire.Fields{
		"suggestWhichBrokerId": "0",
		"nextBeginOffset":      decimal(next),
		"minOffset":            decimal(bounds.LogStart),
		"maxOffset":            decimal(max(bounds.LastStable, next)),
	}}, body != nil)
	return nil
}
