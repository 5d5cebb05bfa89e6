package rocketmq

import (
	"errors"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/penstockio/penstock/broker/internal/parked"
	"github.com/penstockio/penstock/internal/access"
)

// sendDelayed stores a message with a delivery time. It has passed all checks but those of encodeBatch and of that time.
// One whose time has come is published at once, and gets no recall handle.
func (s *Server) sendDelayed(c *caller, m *outgoing) (*v2.SendResultEntry, error) {
	deliverAt := m.SystemProperties.DeliveryTimestamp.AsTime().UnixMilli()
	if deliverAt <= time.Now().UnixMilli() {
		entries := make([]*v2.SendResultEntry, 1)
		err := s.appendMessages(c, []outgoing{*m}, entries)
		return entries[0], err
	}

	entry, handle, err := s.park(m, parked.Request{DeliverAt: deliverAt})
	if err != nil {
		return nil, err
	}
	entry.RecallHandle = handle.String() + entry.MessageId // a repeated recall needs the id when the message is gone
	return entry, nil
}

// park stores a message that consumers don't see yet, and returns its entry of the response.
func (s *Server) park(m *outgoing, r parked.Request) (_ *v2.SendResultEntry, _ parked.Handle, err error) {
	r.Partition = m.partition
	if r.Batch, err = encodeBatch(nil, m.topic, m.record); err != nil {
		return nil, parked.Handle{}, err
	}

	handles, err := s.Parked.Park(m.topic, r)
	switch {
	case errors.Is(err, parked.ErrLimit):
		return nil, parked.Handle{}, refuse(v2.Code_TOO_MANY_REQUESTS, "%v", err)
	case errors.Is(err, parked.ErrTooDistant):
		return nil, parked.Handle{}, refuse(v2.Code_ILLEGAL_DELIVERY_TIME, "%v", err)
	case err != nil:
		return nil, parked.Handle{}, err
	}

	s.Meter.CountProduced(m.topic.Name, 1, len(r.Batch))
	return &v2.SendResultEntry{Status: statusOK, MessageId: m.SystemProperties.MessageId, Offset: -1}, handles[0], nil
}

// recallMessage drops a delayed message that is not published yet.
func (s *Server) recallMessage(c *caller, req *v2.RecallMessageRequest) (*v2.RecallMessageResponse, error) {
	t, err := c.topic(req.Topic, access.Write)
	if err != nil {
		return nil, err
	}
	end := min(len(req.RecallHandle), parked.HandleLength)
	handle, err := parked.ParseHandle(req.RecallHandle[:end])
	if err != nil {
		return nil, refuse(v2.Code_INVALID_RECEIPT_HANDLE, "%.100q is no recall handle", req.RecallHandle)
	}

	err = c.decide(t, handle, parked.Recalled)
	switch {
	case errors.Is(err, parked.ErrUnknown): // the clients for Python and Node.js take MESSAGE_NOT_FOUND for a success
		return nil, refuse(v2.Code_NOT_FOUND, "no such message waits in topic %s: it may have been delivered", t.Name)
	case errors.Is(err, parked.ErrConflict):
		return nil, refuse(v2.Code_INVALID_RECEIPT_HANDLE, "the handle is that of a transactional message")
	case err != nil:
		return nil, err
	}
	return &v2.RecallMessageResponse{MessageId: req.RecallHandle[end:]}, nil
}
