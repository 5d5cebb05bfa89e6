package remoting

import (
	"errors"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/penstockio/penstock/broker/internal/message"
	"github.com/penstockio/penstock/broker/internal/parked"
	"github.com/penstockio/penstock/broker/internal/remoting/wire"
	"github.com/penstockio/penstock/broker/internal/trace"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
)

const (
	maxProducerGroupBytes = 255

	// maxFirstCheck limits how long a producer may ask not to be checked.
	maxFirstCheck = 24 * time.Hour
)

// transactionID returns the id by which a producer decides on a message. It has the topic, which most clients do not
// name.
func transactionID(handle parked.Handle, t *topic.Topic) string { return handle.String() + t.Name }

// sendTransactional stores a message until its transaction ends. As in RocketMQ, such a message can't be delayed.
func (s *Server) sendTransactional(o *outgoing, m *message.Classic, producerGroup string) error {
	if m.ProducerGroup = m.Property(message.HeaderProducerGroup); m.ProducerGroup == "" {
		m.ProducerGroup = producerGroup
	}
	if err := s.producers.add(o.request, m.ProducerGroup); err != nil { // its first heartbeat may be far away
		return err
	}
	if err := o.add(m); err != nil {
		return err
	}
	if err := s.Keys.Include(o.to.topic); err != nil {
		return err
	}

	seconds, _ := strconv.ParseUint(m.Property("CHECK_IMMUNITY_TIME_IN_SECONDS"), 10, 32) // 0: the default
	how := parked.Request{
		FirstCheck: min(time.Duration(seconds)*time.Second, maxFirstCheck),
		Sender:     parked.SenderOf(o.conn.remote),
	}
	return o.later(func() error {
		handle, err := o.park(how)
		if err != nil {
			return err
		}

		fields := o.result(noOffset)
		fields["transactionId"] = transactionID(handle, o.to.topic)
		return o.succeed(fields)
	})
}

// endTransaction commits or rolls back a message, whether the producer says so by itself or because it was asked.
func (s *Server) endTransaction(r *request) error {
	outcome, id := r.number("commitOrRollback"), r.Fields["transactionId"]
	handle, err := parked.ParseHandle(id[:min(len(id), parked.HandleLength)])
	if err != nil {
		return refuse(wire.SystemError, "%.100q is no transaction id of this broker", id)
	}
	t, err := r.topic(id[parked.HandleLength:], access.Write)
	if err != nil {
		return err
	}

	var decision parked.State
	switch outcome {
	case wire.TransactionCommit:
		decision = parked.Committed
	case wire.TransactionRollback:
		decision = parked.RolledBack
	default: // the producer does not know yet, and will be asked again
		return r.succeed(nil)
	}

	return r.later(func() error {
		isNew, err := s.Parked.Decide(t, handle, decision)
		if errors.Is(err, parked.ErrUnknown) || errors.Is(err, parked.ErrConflict) {
			return refuse(wire.SystemError, "transaction %s of topic %s: %v", handle, t.Name, err)
		}
		if err != nil {
			return err
		}

		if isNew {
			e := r.event(trace.KindOf(decision))
			e.Handle = handle.String()
			s.Traces.Note(t, e)
		}
		return r.succeed(nil)
	})
}

// producerGroups asks the connected producers for the outcome of transactions. It implements [parked.Producers], and is safe
// for concurrent use.
type producerGroups struct {
	server *Server

	mu      sync.Mutex
	byGroup map[string]map[*connection]producer
	groups  map[*connection]map[string]struct{}
}

// producer is a connection's membership in a producer group.
type producer struct {
	user  *login
	owner string // for whom its memory counts
}

// producerCost is the memory of a producer.
const producerCost = 512

// add notes that the sender of a request is a producer of a group.
func (p *producerGroups) add(r *request, group string) error {
	if group == "" || len(group) > maxProducerGroupBytes {
		return refuse(wire.MessageIllegal, "a producer group needs a name of 1 to %d bytes", maxProducerGroupBytes)
	}
	p.mu.Lock()
	defer p.mu.Unlock()

	known, isKnown := p.byGroup[group][r.conn]
	if !isKnown {
		if known.owner = r.user.owner(); !p.server.stateBytes.take(known.owner, producerCost) {
			return p.server.refuseState()
		}
		group = strings.Clone(group) // it may be a part of a message's properties
		if p.byGroup[group] == nil {
			p.byGroup[group] = map[*connection]producer{}
		}
		if p.groups[r.conn] == nil {
			p.groups[r.conn] = map[string]struct{}{}
		}
		p.groups[r.conn][group] = struct{}{}
	}
	known.user = r.user
	p.byGroup[group][r.conn] = known
	return nil
}

func (p *producerGroups) remove(c *connection, group string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.removeLocked(c, group)
}

func (p *producerGroups) removeAll(c *connection) {
	p.mu.Lock()
	defer p.mu.Unlock()

	for group := range p.groups[c] {
		p.removeLocked(c, group)
	}
	delete(p.groups, c)
}

func (p *producerGroups) removeLocked(c *connection, group string) {
	known, isKnown := p.byGroup[group][c]
	if !isKnown {
		return
	}

	p.server.stateBytes.giveBack(known.owner, producerCost)
	delete(p.groups[c], group)
	if delete(p.byGroup[group], c); len(p.byGroup[group]) == 0 {
		delete(p.byGroup, group)
	}
}

// mayDecide reports whether the producer may decide the transactions of a topic. A check shows it the message.
func (p producer) mayDecide(t *topic.Topic) bool {
	return p.user.IsAllowed(access.Write, access.Topic, t.Name)
}

// CanAsk implements [parked.Producers].
func (p *producerGroups) CanAsk(t *topic.Topic) bool {
	if checkPermission(t, access.Write) != nil || p.server.pools.responses.isOverdrawn() {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()

	for c, groups := range p.groups { // it is called for each message, and one connection can name thousands of groups
		if len(groups) > 0 && c.lastLogin.Load().IsAllowed(access.Write, access.Topic, t.Name) {
			return true
		}
	}
	return false
}

// Ask implements [parked.Producers]. Only the message's own producer group is asked.
func (p *producerGroups) Ask(m *parked.Message) bool {
	c, user := p.choose(m)
	if c == nil {
		return false
	}

	id := transactionID(m.Handle, m.Topic)
	messageID, _ := m.Record.Header(message.HeaderID)
	fields := wire.Fields{
		"topic":                clientTopicName(m.Topic.Name),
		"bname":                brokerName,
		"transactionId":        id,
		"msgId":                string(messageID),
		"tranStateTableOffset": decimal(noOffset),
		"commitLogOffset":      decimal(noPosition),
	}
	if !c.outbox.notify(wire.CheckTransaction, fields, encodeForCheck(c, m, id)) {
		return false
	}

	p.server.Traces.Note(m.Topic, trace.Event{
		Kind:    trace.Checked,
		Handle:  m.Handle.String(),
		Client:  user.clientID,
		User:    user.User,
		Address: c.remote,
		Attempt: m.Checks + 1,
	})
	return true
}

// encodeForCheck returns the message as a producer gets it with a check. It repeats the id of the transaction, because
// the client for Go, up to version 2.1.2, loses the one in the fields of the request.
func encodeForCheck(c *connection, m *parked.Message, id string) []byte {
	to, e := partition{topic: m.Topic, index: m.Partition}, newEncoder(c, clientTopicName(m.Topic.Name))
	e.view.Read(&m.Record, placeOf(to, noOffset))
	e.view.AddProperty(message.PropertyTransactionID, id)
	e.view.AddProperty(message.PropertyChecks, decimal(int64(m.Checks)+1))
	return e.appendViewed(nil, to, noOffset, &m.Record)
}

// choose returns the producer to ask about a message, or nil. The sender gets the first check and every second one
// after it. The others go to any producer of the group, so that a sender which hangs does not use them all up.
func (p *producerGroups) choose(m *parked.Message) (chosen *connection, user *login) {
	group, _ := m.Record.Header(message.HeaderProducerGroup)
	p.mu.Lock()
	defer p.mu.Unlock()

	for c, candidate := range p.byGroup[string(group)] {
		if !candidate.mayDecide(m.Topic) {
			continue
		}
		chosen, user = c, candidate.user
		if isSender := parked.SenderOf(c.remote) == m.Sender; isSender == (m.Checks%2 == 0) {
			break
		}
	}
	return chosen, user
}
