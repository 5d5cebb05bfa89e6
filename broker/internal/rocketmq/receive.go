package rocketmq

import (
	"context"
	"errors"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/penstockio/penstock/broker/internal/message"
	"github.com/penstockio/penstock/broker/internal/selector"
	"github.com/penstockio/penstock/broker/sharegroup"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
)

// RocketMQ's limits of a receive.
const (
	maxReceivedMessages = 32
	minInvisibleTime    = 10 * time.Second
	maxRenewedTime      = 3 * time.Hour // for which a push consumer that is alive holds a message
	maxPollTime         = 20 * time.Second
)

// maxReceivedBytes is the size of messages at which a response takes no further one.
const maxReceivedBytes = 1 << 20

// receiveMessage waits until there are messages for the caller, in any partition of the topic, and sends them.
func (s *Server) receiveMessage(c *caller, req *v2.ReceiveMessageRequest) (v2.Code, error) {
	request, err := c.newReceive(req)
	if err != nil {
		return 0, err
	}
	if attemptID, mayBeLost := c.conn.unconfirmed.take(c, req); mayBeLost {
		s.metrics.lostResponses.Inc()
		s.ShareGroups.NoteTimeout(request.Consumer, attemptID)
	}
	if err := c.checkQuota(access.ConsumerByteRate); err != nil {
		return 0, err
	}
	leave, err := s.receives.admit(c, request)
	if err != nil {
		return 0, err
	}
	defer leave()

	waiting, stopWaiting := context.WithTimeout(s.draining, c.pollTime(req))
	defer stopWaiting()
	for {
		messages, memory, err := s.awaitMessages(c, waiting, request)
		switch {
		case errors.Is(err, errTopicChanged):
			if request, err = c.newReceive(req); err != nil {
				return 0, err
			}
		case err != nil && !errors.Is(err, sharegroup.ErrLeft):
			return 0, groupError(err)
		case len(messages) == 0:
			c.sendNothing()
			return v2.Code_MESSAGE_NOT_FOUND, nil
		default:
			return s.deliver(c, req, request, messages, memory), nil
		}
	}
}

// newReceive checks a request, and returns it as share groups take it.
func (c *caller) newReceive(req *v2.ReceiveMessageRequest) (*sharegroup.Receive, error) {
	consumer, t, err := c.consumerOf(req.Group, req.GetMessageQueue().GetTopic())
	if err != nil {
		return nil, err
	}
	r := &sharegroup.Receive{
		Consumer:     consumer,
		Messages:     int(min(req.BatchSize, maxReceivedMessages)),
		Bytes:        maxReceivedBytes,
		LockDuration: req.InvisibleDuration.AsDuration(),
		AttemptID:    req.GetAttemptId(),
		FilterText:   req.FilterExpression.GetExpression(),
		OrderHeader:  message.HeaderGroup,
		IsFIFO:       isFIFO(t),
	}

	if req.AutoRenew {
		r.LockDuration, r.IsTied, r.IsOnePerKey = maxRenewedTime, true, !c.worksInOrder()
	} else if err := checkInvisibleTime(r.LockDuration, minInvisibleTime); err != nil {
		return nil, err
	}
	if r.Messages <= 0 {
		return nil, refuse(v2.Code_BAD_REQUEST, "the batch size must be at least 1")
	}

	if req.FilterExpression.GetType() == v2.FilterType_SQL {
		r.Filter, err = selector.SQL(r.FilterText)
	} else {
		r.Filter, err = selector.Tags(message.HeaderTag, r.FilterText)
	}
	if err != nil {
		return nil, refuse(v2.Code_ILLEGAL_FILTER_EXPRESSION, "the filter is not valid: %v", err)
	}

	r.Subscription, err = c.server.subscribe(consumer, t)
	return r, err
}

func checkInvisibleTime(d, least time.Duration) error {
	if d < least || d > sharegroup.MaxLockDuration {
		return refuse(v2.Code_ILLEGAL_INVISIBLE_TIME, "the invisible duration is %v, and must be from %v to %v",
			d, least, sharegroup.MaxLockDuration)
	}
	return nil
}

// pollTime returns how long a receive may wait. Clients that name no time have added their request timeout to the deadline.
func (c *caller) pollTime(req *v2.ReceiveMessageRequest) time.Duration {
	const margin = 100 * time.Millisecond // for the response to arrive

	poll, reserve := maxPollTime, margin
	if req.LongPollingTimeout != nil {
		poll = min(poll, req.LongPollingTimeout.AsDuration())
	} else if se := c.server.sessions.of(c); se != nil {
		reserve = max(reserve, se.clientSettings().GetRequestTimeout().AsDuration()/2)
	}
	if deadline, ok := c.ctx.Deadline(); ok {
		poll = min(poll, time.Until(deadline)-reserve)
	}
	return poll
}

// errTopicChanged says that a receive has to be checked again.
var errTopicChanged = errors.New("the topic or the right to read it has changed")

// awaitMessages returns messages and the memory that is reserved for them, or none when waiting ends. It looks at least once.
func (s *Server) awaitMessages(
	c *caller, waiting context.Context, request *sharegroup.Receive,
) ([]sharegroup.Message, *responseReservation, error) {
	receiver, err := s.ShareGroups.BeginReceive(request)
	if err != nil {
		return nil, nil, err
	}
	defer receiver.Close()

	for c.ctx.Err() == nil { // a client that is gone would only use up a delivery
		t := request.Topic
		mayRead := c.IsAllowed(access.Read, access.Group, request.Group) && c.IsAllowed(access.Read, access.Topic, t.Name)
		if !mayRead || c.isDeniedLane(request.Group, t) || s.Topics.Get(t.Name) != t {
			return nil, nil, errTopicChanged
		}

		memory, err := s.responses.reserve(c, int64(request.Bytes+t.Config.MaxMessageBytes))
		if err != nil {
			return nil, nil, err
		}
		messages, err := receiver.Try()
		if messages = s.removeExhausted(c, request, messages); len(messages) > 0 {
			return messages, memory, nil
		}
		memory.release()
		if err != nil || waiting.Err() != nil {
			return nil, nil, err
		}

		select {
		case <-receiver.Changed():
		case <-waiting.Done():
			if s.draining.Err() != nil {
				return nil, nil, nil
			}
		case <-c.ctx.Done():
		}
	}
	return nil, nil, nil
}

// removeExhausted makes dead letters of the messages that have had all their deliveries, and returns the others.
func (s *Server) removeExhausted(c *caller, request *sharegroup.Receive, messages []sharegroup.Message) []sharegroup.Message {
	var exhausted []sharegroup.Message
	others := messages[:0]
	for _, m := range messages {
		if m.IsExhausted {
			exhausted = append(exhausted, m)
		} else {
			others = append(others, m)
		}
	}

	// They may have to be done before later ones of their message groups go out.
	if err := s.giveUp(c, request.Consumer, request.Topic, sharegroup.LockExpired, exhausted...); err != nil {
		s.handBack(request, append(others, exhausted...))
		c.pause(refusalDelay)
		return nil
	}
	return others
}

// handBack makes messages available again that have not reached their consumer. If that fails, their locks expire.
func (s *Server) handBack(request *sharegroup.Receive, messages []sharegroup.Message) {
	settlements := make([]sharegroup.Settlement, len(messages))
	for i, m := range messages {
		settlements[i] = sharegroup.Settlement{Receipt: m.Receipt, Verb: sharegroup.HandBack}
	}
	s.ShareGroups.Settle(request.Consumer, request.Topic, settlements)
}

// deliver sends the status, the messages and the time. Clients drop all messages of a stream that breaks.
func (s *Server) deliver(
	c *caller, req *v2.ReceiveMessageRequest, request *sharegroup.Receive, messages []sharegroup.Message, memory *responseReservation,
) v2.Code {
	size := 0
	for i := range messages {
		size += messages[i].Record.Size()
	}
	const overheadOfMessage = 512
	memory.beginSending(int64(size + len(messages)*overheadOfMessage))
	c.chargeQuota(access.ConsumerByteRate, float64(size))

	if request.IsTied {
		c.conn.holders.add(request.Consumer)
		c.conn.unconfirmed.add(c, req)
	}
	invisible := durationpb.New(request.LockDuration)
	err := c.send(&v2.ReceiveMessageResponse{Content: &v2.ReceiveMessageResponse_Status{Status: statusOK}})
	for i := 0; i < len(messages) && err == nil; i++ {
		m := toMessage(&messages[i], request.Topic, req.MessageQueue.Topic)
		m.SystemProperties.InvisibleDuration = invisible
		err = c.send(&v2.ReceiveMessageResponse{Content: &v2.ReceiveMessageResponse_Message{Message: m}})
	}
	if err == nil {
		err = c.sendLast(deliveryTime(), memory)
	}

	if err != nil {
		memory.release()
		s.handBack(request, messages)
		return v2.Code_PROXY_TIMEOUT
	}
	s.Meter.CountFetched(request.Topic.Name, size)
	return v2.Code_OK
}

func placeOf(m *sharegroup.Message, t *topic.Topic) message.Place {
	return message.Place{TopicID: t.ID, IsFIFOTopic: isFIFO(t), Partition: m.Partition, Offset: m.Offset, StoreTime: m.Record.Time}
}

func toMessage(m *sharegroup.Message, t *topic.Topic, name *v2.Resource) *v2.Message {
	record, _ := m.Record.Record() // its headers were checked when it was produced
	place := placeOf(m, t)
	place.Topic = name

	converted := message.FromRecord(record, place)
	converted.SystemProperties.ReceiptHandle = &m.Receipt
	converted.SystemProperties.DeliveryAttempt = new(int32(m.Deliveries))
	return converted
}

var statusNothingNew = &v2.Status{Code: v2.Code_MESSAGE_NOT_FOUND, Message: "no new message"}

// sendNothing says that there is no message. It does not matter if the client is gone.
func (c *caller) sendNothing() {
	if c.send(&v2.ReceiveMessageResponse{Content: &v2.ReceiveMessageResponse_Status{Status: statusNothingNew}}) == nil {
		_ = c.send(deliveryTime())
	}
}
