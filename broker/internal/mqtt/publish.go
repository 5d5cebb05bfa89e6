package mqtt

import (
	"log/slog"
	"net"
	"slices"
	"unsafe"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/mqtt/packet"
	"github.com/penstockio/penstock/broker/internal/partitioner"
	"github.com/penstockio/penstock/internal/brokerinfo/producers"
)

// publish handles a PUBLISH. It is acknowledged when its record is durable.
func (c *conn) publish(encoded []byte) error {
	s := c.server
	p, err := packet.DecodePublish(encoded, c.version, c.lastTopic)
	if err != nil {
		return err
	}
	if err := c.resolveAlias(&p); err != nil {
		return err
	}
	if refusal := checkMessage(&p); refusal != nil {
		return refusal
	}
	c.lastTopic = p.Topic

	var a answer
	if p.QoS > 0 {
		a = answer{conn: c, kind: packet.TypePubAck + packet.Type(p.QoS-1), packetID: p.PacketID}
		isRepeated, err := c.expectAnswer(a)
		if err != nil {
			return err
		}
		if isRepeated {
			return c.answerInOrder(a, nil)
		}
	}

	refusal := c.store(&p, a)
	if refusal == nil {
		return nil
	}
	s.metrics.count(outcomeRefused, 1)
	if route := s.config.TopicMap.find(p.Topic); route >= 0 {
		s.Producers.Note(c.producer(), producers.Write{Topic: s.config.TopicMap[route].Topic, Err: refusal})
	}
	return c.refusePublish(a, refusal)
}

func (c *conn) producer() producers.Client {
	return producers.Client{ID: c.clientID, User: c.user.User, Protocol: "mqtt"}
}

// resolveAlias gives a packet the topic of its alias, or the alias its topic.
func (c *conn) resolveAlias(p *packet.Publish) error {
	alias, exists := p.Properties.Find(packet.Alias)
	switch i := int(alias.Number) - 1; {
	case !exists && p.Topic == "" && c.version == packet.V5:
		return packet.Errorf(packet.ProtocolError, "the PUBLISH has neither a topic nor an alias")
	case !exists:
		return nil
	case i < 0 || i >= maxAliases:
		return packet.Errorf(packet.AliasInvalid, "a topic alias must be from 1 to %d", maxAliases)
	case p.Topic != "":
		return c.setAlias(i, p.Topic)
	case i >= len(c.aliases) || c.aliases[i] == "":
		return packet.Errorf(packet.ProtocolError, "topic alias %d has not been set", alias.Number)
	default:
		p.Topic = c.aliases[i]
		return nil
	}
}

func (c *conn) setAlias(i int, name string) error {
	s := c.server
	if i >= len(c.aliases) {
		c.aliases = append(c.aliases, make([]string, i+1-len(c.aliases))...)
	}
	growth := int64(len(name) - len(c.aliases[i]))
	if c.aliases[i] = name; growth == 0 {
		return nil
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.clientBytes += growth
	if c.aliasBytes += growth; growth > 0 && !s.hasClientMemory(c.aliasBytes) {
		return packet.Errorf(packet.QuotaExceeded, "the aliases and subscriptions of all clients take too much (mqtt.memory.bytes)")
	}
	return nil
}

// expectAnswer counts an answer that the client waits for, and reports whether its message has been received before.
func (c *conn) expectAnswer(a answer) (isRepeated bool, err error) {
	s, se := c.server, c.session
	s.mu.Lock()
	defer s.mu.Unlock()

	if a.kind == packet.TypePubAck {
		c.unacknowledged++
	} else if _, isRepeated = se.received[a.packetID]; !isRepeated {
		put(&se.received, a.packetID, struct{}{})
	}
	if c.version == packet.V5 && c.unacknowledged+len(se.received)-c.inherited > s.config.MaxInflight {
		if a.kind == packet.TypePubRec && !isRepeated {
			delete(se.received, a.packetID)
		}
		return false, packet.Errorf(packet.ReceiveMaximumExceeded,
			"the client has more than %d messages in flight", s.config.MaxInflight)
	}
	return isRepeated, nil
}

// store puts a message into the journal, and waits if that is full.
func (c *conn) store(p *packet.Publish, a answer) *packet.Error {
	s := c.server
	route, refusal := c.routeToPublish("PUBLISH", p.Topic)
	if refusal != nil {
		return refusal
	}

	var sender sessionNumber
	if c.namesSender {
		sender = c.session.number
	}
	publication, refusal := s.newPublication(p, route, c.headers[:0], sender)
	if refusal != nil {
		return refusal
	}
	if p.IsRetained && len(p.Payload) > 0 {
		if publication.reserved = s.reserveRetained(p); publication.reserved == nil {
			return packet.Errorf(packet.QuotaExceeded, "the retained messages take mqtt.retained.max.bytes")
		}
	}
	if publication.answer = a; p.QoS == 2 && c.session.isPersistent {
		publication.changes.set(c.session.number.key(ofReceived).packet(p.PacketID), nil)
	}

	publication.sender = c.producer()
	added, isFull, err := s.journal.publish(&publication)
	if c.headers = publication.record.Headers; cap(c.headers) > 4 {
		c.headers = nil
	}
	clear(c.headers) // they point into the buffer
	if err != nil {
		s.mu.Lock()
		s.retained.release(publication.reserved)
		s.mu.Unlock()
		return refusalOf(err)
	}
	if c.lastCommit = added; isFull {
		await(added.taken, s.stopped.Done())
	}
	return nil
}

// reserveRetained keeps room to retain a message. It returns what has to be released, or nil if there is no room.
func (s *Server) reserveRetained(p *packet.Publish) []uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()

	size := len(p.Properties) + len(p.Payload)
	if !s.retained.hasRoom(p.Topic, size, s.config.MaxRetainedBytes) {
		return nil
	}
	return []uint64{s.retained.reserve(p.Topic, size)}
}

// newPublication returns the record for a message with its partition. The record points into the packet, and the headers are
// appended to a list. The route may be -1.
func (s *Server) newPublication(
	p *packet.Publish, route int, headers []batch.Header, sender sessionNumber,
) (publication, *packet.Error) {
	if route < 0 {
		return publication{}, packet.Errorf(packet.NotAuthorized, "mqtt.topic.map has no topic for %.200q", p.Topic)
	}
	const recordOverhead = 32
	name := s.config.TopicMap[route].Topic
	t, size := s.Topics.Get(name), recordOverhead+len(p.Topic)+len(p.Properties)+len(p.Payload)
	switch {
	case t == nil:
		return publication{}, packet.Errorf(packet.ImplementationError, "topic %s was deleted: create it again", name)
	case t.WritablePartitions == 0:
		return publication{}, packet.Errorf(packet.ImplementationError, "topic %s is closed for writing", name)
	case size+batch.HeaderSize > t.Config.MaxMessageBytes:
		return publication{}, packet.Errorf(packet.QuotaExceeded, "the message is larger than max.message.bytes of topic %s", name)
	}

	at := now()
	record := batch.Record{
		Time:    at,
		Key:     unsafe.Slice(unsafe.StringData(p.Topic), len(p.Topic)), // it is only read
		Value:   p.Payload,
		Headers: appendHeaders(headers, p, at, sender),
	}
	q, _ := t.Queue(partitioner.Of(record.Key, t.WritablePartitions))
	return publication{topic: name, queue: q, record: record, size: size}, nil
}

// refusePublish tells a client that its message is not stored. Only version 5 can do that without ending the connection, and not
// for QoS 0.
func (c *conn) refusePublish(a answer, refusal *packet.Error) error {
	s := c.server
	if a.kind == packet.TypePubRec {
		s.mu.Lock()
		delete(c.session.received, a.packetID)
		s.mu.Unlock()
	}
	if c.version < packet.V5 {
		return refusal
	}

	s.refusalLog.Log(s.log, slog.LevelWarn, "refusing a message", "client", c.clientID, "error", refusal)
	s.metrics.Refuse(refusal.Reason.String())
	if a.reason = refusal.Reason; a.conn == nil {
		return nil
	}
	if s.journal.problem() != nil { // it would wait in the journal
		s.answer([]answer{a})
		return nil
	}
	return c.answerInOrder(a, nil)
}

// answerInOrder sends an answer after all earlier ones, and after some changes are durable.
func (c *conn) answerInOrder(a answer, all changes) error {
	j := c.server.journal
	if c.lastCommit = j.answer(a, all); !j.awaitRoom(c.ended) {
		return net.ErrClosed
	}
	return nil
}

// releaseReceived handles a PUBREL. It is answered when the identifier is gone for good, since the client may then use it again.
func (c *conn) releaseReceived(encoded []byte) error {
	s, se := c.server, c.session
	id, _, err := packet.DecodeAck(encoded, c.version)
	if err != nil {
		return err
	}

	a, all := answer{conn: c, kind: packet.TypePubComp, packetID: id}, changes(nil)
	s.mu.Lock()
	if _, exists := se.received[id]; !exists {
		a.reason = packet.PacketIDNotFound
	} else {
		put(&c.completing, id, struct{}{})
		if delete(se.received, id); se.isPersistent {
			all.delete(se.number.key(ofReceived).packet(id))
		}
	}
	s.mu.Unlock()
	return c.answerInOrder(a, all)
}

// answer queues the answers of a commit for their clients.
func (s *Server) answer(answers []answer) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, a := range answers {
		c := a.conn
		switch a.kind {
		case packet.TypePubAck:
			c.unacknowledged--
		case packet.TypePubComp:
			delete(c.completing, a.packetID)
		}

		var refusal *packet.Error
		_, isReceived := c.session.received[a.packetID]
		if !isReceived { // the PUBREL may have come right after a repeated PUBLISH
			_, isReceived = c.completing[a.packetID]
		}
		if a.part != nil && a.part.err != nil {
			refusal = refusalOf(a.part.err)
		} else if a.kind == packet.TypePubRec && a.part == nil && !a.reason.IsFailure() && !isReceived {
			refusal = packet.Errorf(packet.ImplementationError, "the first copy of the message was not stored")
		}
		if refusal != nil {
			if a.reason = refusal.Reason; a.kind == packet.TypePubRec {
				delete(c.session.received, a.packetID)
			}
			if c.version < packet.V5 {
				c.end(refusal)
				continue
			}
		}
		c.control = packet.AppendAck(c.control, c.version, a.kind, a.packetID, a.reason)
		c.kick()
	}
}

// answerRefused queues the answers for messages that were not stored, and returns the others.
func (s *Server) answerRefused(answers []answer) []answer {
	isRefused := func(a answer) bool { return a.part != nil && a.part.err != nil }
	s.answer(slices.DeleteFunc(slices.Clone(answers), func(a answer) bool { return !isRefused(a) }))
	return slices.DeleteFunc(answers, isRefused)
}
