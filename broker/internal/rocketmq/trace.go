package rocketmq

import (
	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/penstockio/penstock/broker/internal/parked"
	"github.com/penstockio/penstock/broker/internal/trace"
	"github.com/penstockio/penstock/broker/topic"
)

// event returns an event of which the caller is the cause.
func (c *caller) event(kind trace.Kind) trace.Event {
	return trace.Event{Kind: kind, Client: c.clientID, User: c.User, Address: c.host()}
}

// traceSent records who has sent the messages of a request, if their topic is traced.
func (c *caller) traceSent(messages []outgoing, entries []*v2.SendResultEntry) {
	t := messages[0].topic
	if !t.Config.IsTraced {
		return
	}

	for i, entry := range entries {
		e := c.event(trace.Sent)
		e.MessageID = entry.MessageId
		switch {
		case entry.TransactionId != "":
			e.Handle = entry.TransactionId
		case entry.RecallHandle != "":
			e.Handle = entry.RecallHandle[:parked.HandleLength]
		default:
			e.Partition, e.First, e.Last = messages[i].partition, entry.Offset, entry.Offset
		}
		c.server.Traces.Note(t, e)
	}
}

// decide decides on a parked message, and records who has done so.
func (c *caller) decide(t *topic.Topic, handle parked.Handle, decision parked.State) error {
	isNew, err := c.server.Parked.Decide(t, handle, decision)
	if isNew && t.Config.IsTraced {
		e := c.event(trace.KindOf(decision))
		e.Handle = handle.String()
		c.server.Traces.Note(t, e)
	}
	return err
}
