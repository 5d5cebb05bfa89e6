package amqp

import (
	"cmp"
	"context"
	"time"

	"github.com/penstockio/penstock/broker/internal/amqp/wire"
	"github.com/penstockio/penstock/internal/access"
)

var errNoMemory = wire.ResourceError.Errorf("other large messages take all memory: try again, or raise amqp.memory.bytes")

// publication is a message whose frames are arriving.
type publication struct {
	message
	isMandatory bool
	began       time.Time
	bodySize    int // set by the content header

	// Its memory comes either from the connection's allowance or from the server's.
	allowed, reserved int64
}

// deadline returns when the next frame is due. A client that sends too slowly must not keep its memory.
func (p *publication) deadline() time.Time {
	return p.began.Add(readTimeout + time.Duration(len(p.Body)/minBodyRate)*time.Second)
}

// extendDeadlines extends the deadlines of arriving messages by a period in which the server did not read from the client.
func (c *conn) extendDeadlines(by time.Duration) {
	for _, p := range c.arriving {
		p.began = p.began.Add(by)
	}
}

func (ch *channel) beginPublish(in *wire.Decoder) error {
	var isImmediate bool
	p := &publication{message: message{exchange: readName(in), routingKey: in.ShortString()}, began: time.Now()}
	in.Bits(&p.isMandatory, &isImmediate)
	if isImmediate {
		return wire.NotImplemented.Errorf("immediate=true")
	}

	a := ch.exchangeAt(p.exchange)
	if err := cmp.Or(in.End(), ch.conn.require(access.Write, a)); err != nil {
		return err
	}

	switch e := ch.topology.find(a); {
	case e == nil:
		return a.notFound()
	case e.isInternal:
		return wire.AccessRefused.Errorf("cannot publish to internal %s", a)
	}

	ch.conn.arriving[ch] = p
	return nil
}

// endPublish frees the memory of the channel's arriving message, if there is one.
func (ch *channel) endPublish() {
	c := ch.conn
	if p := c.arriving[ch]; p != nil {
		delete(c.arriving, ch)
		c.arrivingBytes -= p.allowed
		if p.reserved > 0 {
			c.server.incoming.Release(p.reserved)
		}
	}
}

// readContent adds a frame to a message, and publishes the message when it is complete.
func (ch *channel) readContent(p *publication, f wire.Frame) error {
	switch hasHeader := p.Properties != nil; {
	case !hasHeader && f.Type == wire.FrameHeader:
		if err := ch.conn.readHeader(p, f.Payload); err != nil {
			return err
		}
	case !hasHeader || f.Type != wire.FrameBody:
		return wire.UnexpectedFrame.Errorf("expected the content of basic.publish")
	case len(p.Body)+len(f.Payload) > p.bodySize:
		return wire.FrameError.Errorf("the body is longer than its header says")
	default:
		p.Body = append(p.Body, f.Payload...)
	}

	if len(p.Body) < p.bodySize {
		return nil
	}

	size, err := p.Size(), ch.publish(p)
	ch.endPublish()
	ch.conn.pay(access.ProducerByteRate, float64(size))
	return err
}

func (c *conn) readHeader(p *publication, payload []byte) error {
	s := c.server
	size, properties, err := wire.DecodeHeader(payload)
	if err != nil {
		return err
	}
	if limit := s.config.MaxMessageBytes; size > uint64(limit) {
		return wire.PreconditionFailed.Errorf("message size %d is larger than message.max.bytes, which is %d", size, limit)
	}

	if memory := int64(size) + int64(len(payload)); c.arrivingBytes+memory <= connectionAllowance {
		p.allowed = memory
		c.arrivingBytes += memory
	} else if err := c.reserve(p, min(memory, s.config.memoryShare())); err != nil {
		return err
	}

	p.Properties, p.Body, p.bodySize = properties, make([]byte, 0, size), int(size)
	return nil
}

// reserve waits for the server's memory for large messages.
func (c *conn) reserve(p *publication, memory int64) error {
	c.appender.flush()
	began := time.Now()
	ctx, cancel := context.WithTimeout(c.ctx, memoryTimeout)
	defer cancel()
	if c.server.incoming.Acquire(ctx, memory) != nil {
		return errNoMemory
	}

	p.reserved = memory
	c.extendDeadlines(time.Since(began))
	return nil
}

func (ch *channel) publish(p *publication) error {
	c, s, m := ch.conn, ch.conn.server, &p.message
	keys, err := ch.prepare(m)
	if err != nil {
		return err
	}
	s.metrics.published.Inc()

	queues := ch.topology.route(ch.exchangeAt(m.exchange), keys, m.decoded.Headers)
	isRouted := len(queues) > 0
	if requester := ch.replyConsumer(m.routingKey); requester != nil && m.exchange == "" {
		isRouted = requester.offerReply(m) || isRouted
	}

	if !isRouted {
		s.metrics.unroutable.Inc()
	}
	if !isRouted && p.isMandatory {
		if !s.canSend(m.Size()) {
			return errNoMemory
		}
		c.out.send(ch.number, wire.Begin(wire.BasicReturn).Short(uint16(wire.NoRoute)).ShortString(wire.NoRoute.String()).
			ShortString(m.exchange).ShortString(m.routingKey), m.Content)
	}

	if ch.isConfirming {
		ch.published++
	}
	return c.appender.add(m, queues, confirm{channel: ch.number, tag: ch.published})
}

// prepare checks the properties of a message, changes those that consumers see differently, and returns its routing keys.
func (ch *channel) prepare(m *message) (keys []string, err error) {
	if m.decoded, err = wire.DecodeProperties(m.Properties); err != nil {
		return nil, err
	}
	ps, keys := &m.decoded, m.routingKeys()
	wantsDirectReply := ps.Get(wire.ReplyTo) == replyQueue

	switch _, hasTTL := m.ttl(); {
	case ps.Has(wire.Expiration) && !hasTTL:
		return nil, wire.PreconditionFailed.Errorf("invalid expiration '%s': want milliseconds", ps.Get(wire.Expiration))
	case ps.Has(wire.UserID) && ps.Get(wire.UserID) != ch.conn.loginName:
		return nil, wire.PreconditionFailed.Errorf("user_id property set to '%s' but authenticated user was '%s'",
			ps.Get(wire.UserID), ch.conn.loginName)
	case len(keys) > maxRoutingKeys:
		return nil, wire.PreconditionFailed.Errorf("a message may have %d routing keys, with CC and BCC", maxRoutingKeys)
	case wantsDirectReply && ch.replyAddress == "":
		return nil, wire.PreconditionFailed.Errorf("fast reply consumer does not exist")
	case wantsDirectReply:
		ps.Set(wire.ReplyTo, ch.replyAddress)
	}

	if wantsDirectReply || ps.Headers["BCC"].Exists() {
		delete(ps.Headers, "BCC")
		m.encodeProperties()
	}
	return keys, nil
}
