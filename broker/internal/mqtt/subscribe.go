package mqtt

import (
	"context"
	"log/slog"
	"slices"

	"github.com/penstockio/penstock/broker/internal/mqtt/packet"
	"github.com/penstockio/penstock/internal/wait"
)

// changeSubscriptions handles a SUBSCRIBE or an UNSUBSCRIBE. It is answered when the change is durable.
func (c *conn) changeSubscriptions(kind packet.Type, encoded []byte) error {
	s := c.server
	request, err := packet.DecodeSubscribe(encoded, c.version, maxFiltersOfPacket)
	if err != nil {
		return err
	}
	if c.session.isPersistent && s.journal.problem() != nil {
		return errBusy
	}

	var reasons []packet.Reason
	var stored *commit
	if kind == packet.TypeUnsubscribe {
		reasons, stored = c.unsubscribe(request.Filters)
	} else if reasons, stored, err = c.subscribe(&request); err != nil {
		return err
	}
	if stored != nil && !c.awaitCommit(stored) {
		return errBusy
	}

	c.sendControl(func(b []byte) []byte {
		c.isSubscribing = false
		return packet.AppendSubAck(b, c.version, kind+1, request.PacketID, reasons)
	})
	return nil
}

var errBusy = packet.Errorf(packet.ServerBusy, "the broker can't store sessions now; its log says why")

// awaitCommit waits until a commit is done. It reports false if the connection ends first, or if that takes too long.
func (c *conn) awaitCommit(stored *commit) bool {
	if wait.IsClosed(stored.done) {
		return true
	}

	ctx, cancel := context.WithTimeout(context.Background(), c.server.config.StallTimeout)
	defer cancel()
	select {
	case <-stored.done:
		return true
	case <-c.ended:
	case <-ctx.Done():
	}
	return false
}

// subscribe adds subscriptions. They get no message that was acknowledged before, or that this client has sent before.
func (c *conn) subscribe(request *packet.Subscribe) (reasons []packet.Reason, stored *commit, err error) {
	s, se := c.server, c.session
	reasons = make([]packet.Reason, len(request.Filters))
	accepted := make([]*subscription, len(request.Filters))
	for i, f := range request.Filters {
		switch sub, isValid := newSubscription(f.Text); {
		case !isValid:
			reasons[i] = packet.FilterInvalid
		case sub.isShared() && f.Options.IsNoLocal():
			return nil, nil, packet.Errorf(packet.ProtocolError, "a shared subscription can't have No Local")
		case !c.maySubscribe(sub):
			reasons[i] = packet.NotAuthorized
			s.refusalLog.Log(s.log, slog.LevelWarn, "refusing a subscription: its filter is outside mqtt.topic.map, or no ACL allows "+
				"to read it and all its topics", "client", c.clientID, "user", c.user.User, "filter", f.Text)
		default:
			sub.options, sub.identifier, accepted[i] = f.Options, request.Identifier, sub
		}
	}
	if c.lastCommit != nil && !c.awaitCommit(c.lastCommit) {
		return nil, nil, errBusy
	}
	s.sources.awaitDispatch(c.ended)

	s.mu.Lock()
	defer s.mu.Unlock()
	var all changes
	for i, sub := range accepted {
		if sub != nil {
			reasons[i] = s.addSubscription(se, sub, &all)
		}
		if reasons[i].IsFailure() {
			s.metrics.Refuse(reasons[i].String())
		}
	}

	c.isSubscribing = true
	if s.addProgress(se, &all); len(all) > 0 {
		stored = s.store(all)
	}
	return reasons, stored, nil
}

// addSubscription adds a subscription to a session, or replaces the options of the one with its text.
func (s *Server) addSubscription(se *session, sub *subscription, c *changes) packet.Reason {
	existing := se.all[sub.text]
	isNew := existing == nil
	switch {
	case !isNew:
		existing.options, existing.identifier = sub.options, sub.identifier
		sub = existing
		se.conn.namesSender = se.conn.namesSender || sub.options.IsNoLocal()
	case !sub.isShared() && se.subscriptions[sub.id] != nil: // another filter has the same hash
		return packet.Unspecified
	case !s.hasRoomFor(se, sub):
		return packet.QuotaExceeded
	default:
		sub.since = s.number
		put(&se.all, sub.text, sub)
		se.textBytes += len(sub.text)
		if s.activate(se, sub); se.isPersistent {
			s.countStored(sub, 1, c)
		}
	}
	if se.isPersistent {
		se.storeSubscription(sub, c)
	}

	if !sub.isShared() && sub.options.WantsRetained(isNew) && len(s.retained.byName) > 0 {
		se.dropJobsOf(sub)
		se.jobs = append(se.jobs, &retainedJob{subscription: sub, through: s.number})
	}
	return packet.Reason(sub.options.QoS())
}

func (se *session) dropJobsOf(sub *subscription) {
	se.jobs = slices.DeleteFunc(se.jobs, func(job *retainedJob) bool { return job.subscription == sub })
}

func (s *Server) hasRoomFor(se *session, sub *subscription) bool {
	switch {
	case len(se.all) >= s.config.MaxSubscriptions || se.textBytes+len(sub.text) > maxSubscriptionText:
		return false
	case len(se.shapes) >= maxShapesOfSession && shapeOf(sub.filter) != 0 && se.shapes[shapeOf(sub.filter)] == 0:
		return false
	case !s.filters.has(sub.id) && s.filters.size() >= s.config.MaxFilters:
		return false
	case sub.isShared() && s.groups[sub.text] == nil && len(s.groups) >= maxGroups:
		return false
	}
	return s.hasClientMemory(int64(se.textBytes) + int64(len(se.all)+1)*subscriptionOverhead)
}

// hasClientMemory reports whether a client may take more for aliases or subscriptions, of which it would then have so many bytes.
// One that has little always may, since the number of connections limits that.
func (s *Server) hasClientMemory(own int64) bool {
	const little = 4 << 10
	return own <= little || s.clientBytes <= s.config.Memory/clientShare
}

func (c *conn) unsubscribe(filters []packet.Filter) (reasons []packet.Reason, stored *commit) {
	s, se := c.server, c.session
	s.mu.Lock()
	defer s.mu.Unlock()

	var all changes
	reasons = make([]packet.Reason, len(filters))
	for i, f := range filters {
		sub := se.all[f.Text]
		if sub == nil {
			reasons[i] = packet.NoSubscriptionExisted
			continue
		}
		if s.deactivate(se, sub); se.isPersistent {
			s.unstoreSubscription(se, sub, &all)
		}
		se.dropJobsOf(sub)
		delete(se.all, sub.text)
		se.textBytes -= len(sub.text)
	}

	if len(all) > 0 {
		stored = s.store(all)
	}
	return reasons, stored
}
