package rocketmq

import (
	"slices"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/penstockio/penstock/broker/internal/message"
	"github.com/penstockio/penstock/broker/internal/parked"
	"github.com/penstockio/penstock/broker/internal/trace"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
)

const (
	// producersMaxAge is for how long the list of producers is used, since it takes a pass over all sessions.
	producersMaxAge = 250 * time.Millisecond

	// maxQueuedCheckBytes limits the messages that wait to be sent to producers. One more may exceed it.
	maxQueuedCheckBytes = 16 << 20
)

// producerSessions asks the connected producers for the outcome of transactions. It implements [parked.Producers].
type producerSessions struct {
	server *Server

	byTopic  map[string][]producer
	listedAt time.Time
	turn     int

	queuedBytes map[*session]int // of the checks since each session's queue was last seen empty
}

// producer is a session that sends to a topic.
type producer struct {
	*session
	topic  *v2.Resource // as the client names it
	sender parked.Sender
}

// of returns the producers of a topic.
func (p *producerSessions) of(t *topic.Topic) []producer {
	if time.Since(p.listedAt) < producersMaxAge {
		return p.byTopic[t.Name]
	}

	p.byTopic, p.listedAt = map[string][]producer{}, time.Now()
	for _, se := range p.server.sessions.list() {
		names := caller{namespace: se.namespace}
		for _, r := range se.producedTopics() {
			if name, err := names.topicName(r); err == nil {
				p.byTopic[name] = append(p.byTopic[name], producer{se, r, parked.SenderOf(se.clientID)})
			}
		}
	}
	return p.byTopic[t.Name]
}

// queuedCommands returns how many commands wait for the client, and -1 if it has no telemetry stream.
func (se *session) queuedCommands() int {
	se.mu.Lock()
	defer se.mu.Unlock()
	if se.telemetry == nil {
		return -1
	}
	return len(se.telemetry.commands)
}

// canBeAsked reports whether the producer has room for a check, and may decide it. A check shows it the message.
func (p producer) canBeAsked(t *topic.Topic) bool {
	queued := p.queuedCommands()
	return queued >= 0 && queued < maxQueuedCommands && p.ctx.Err() == nil && p.isAllowed(access.Write, access.Topic, t.Name)
}

// CanAsk implements [parked.Producers].
func (p *producerSessions) CanAsk(t *topic.Topic) bool {
	total := 0
	for se, bytes := range p.queuedBytes {
		if se.queuedCommands() <= 0 {
			delete(p.queuedBytes, se)
		} else {
			total += bytes
		}
	}
	if total >= maxQueuedCheckBytes || !isWritable(t) {
		return false
	}
	return slices.ContainsFunc(p.of(t), func(candidate producer) bool { return candidate.canBeAsked(t) })
}

// Ask implements [parked.Producers]. The sender gets the first check and every second one after it. The others go to the
// producers in turn, so that a sender which hangs does not use them all up.
func (p *producerSessions) Ask(m *parked.Message) bool {
	candidates := p.of(m.Topic)
	_, isOfClassicProducer := m.Record.Header(message.HeaderProducerGroup) // only that group knows the outcome
	if len(candidates) == 0 || isOfClassicProducer {
		return false
	}

	first := slices.IndexFunc(candidates, func(candidate producer) bool { return candidate.sender == m.Sender })
	if first < 0 || m.Checks%2 == 1 {
		p.turn++
		first = p.turn
	}
	for i := range candidates {
		if candidate := candidates[(first+i)%len(candidates)]; candidate.canBeAsked(m.Topic) {
			return p.send(candidate, m)
		}
	}
	return false
}

func (p *producerSessions) send(to producer, m *parked.Message) bool {
	raw := m.Record.Clone()
	record, err := raw.Record()
	if err != nil {
		return false
	}

	place := message.Place{Topic: to.topic, TopicID: m.Topic.ID, Partition: m.Partition, Offset: -1, StoreTime: record.Time}
	isSent := to.sendCommand(&v2.TelemetryCommand{Status: statusOK, Command: &v2.TelemetryCommand_RecoverOrphanedTransactionCommand{
		RecoverOrphanedTransactionCommand: &v2.RecoverOrphanedTransactionCommand{
			Message:       message.FromRecord(record, place),
			TransactionId: m.Handle.String(),
		},
	}})
	if !isSent {
		return false
	}

	p.server.Traces.Note(m.Topic, trace.Event{
		Kind:    trace.Checked,
		Handle:  m.Handle.String(),
		Client:  to.clientID,
		User:    to.user,
		Address: to.host,
		Attempt: m.Checks + 1,
	})
	if p.queuedBytes == nil {
		p.queuedBytes = map[*session]int{}
	}
	p.queuedBytes[to.session] += raw.Size()
	return true
}
