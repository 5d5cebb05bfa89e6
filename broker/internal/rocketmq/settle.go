package rocketmq

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/message"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/sharegroup"
	"github.com/penstockio/penstock/broker/topic"
)

// ackMessage accepts messages, each by itself, and answers when that is durable.
func (s *Server) ackMessage(c *caller, req *v2.AckMessageRequest) (*v2.AckMessageResponse, error) {
	consumer, t, err := c.consumerOf(req.Group, req.Topic)
	if err != nil {
		return nil, err
	}
	if len(req.Entries) == 0 || len(req.Entries) > maxMessagesOfSend {
		return nil, refuse(v2.Code_BAD_REQUEST, "the request must have 1 to %d entries", maxMessagesOfSend)
	}

	settlements := make([]sharegroup.Settlement, len(req.Entries))
	for i, entry := range req.Entries {
		settlements[i] = sharegroup.Settlement{Receipt: entry.ReceiptHandle, Verb: sharegroup.Accept}
	}
	s.ShareGroups.Settle(consumer, t, settlements)

	resp := &v2.AckMessageResponse{Entries: make([]*v2.AckMessageResultEntry, len(req.Entries))}
	for i, entry := range req.Entries {
		status := s.statusOf(groupError(settlements[i].Err))
		resp.Entries[i] = &v2.AckMessageResultEntry{MessageId: entry.MessageId, ReceiptHandle: entry.ReceiptHandle, Status: status}
		if i == 0 {
			resp.Status = status
		} else if status.Code != resp.Status.Code {
			resp.Status = statusMixed
		}
	}
	return resp, nil
}

var statusMixed = &v2.Status{Code: v2.Code_MULTIPLE_RESULTS, Message: "the entries have different results"}

// changeInvisibleDuration hides a message for a time from now on. That is also how a push consumer asks for a retry.
func (s *Server) changeInvisibleDuration(
	c *caller, req *v2.ChangeInvisibleDurationRequest,
) (*v2.ChangeInvisibleDurationResponse, error) {
	duration := req.InvisibleDuration.AsDuration()
	consumer, t, err := c.consumerOf(req.Group, req.Topic)
	if err = cmp.Or(err, checkInvisibleTime(duration, 0)); err == nil {
		settlements := []sharegroup.Settlement{{Receipt: req.ReceiptHandle, Verb: sharegroup.Hide, Duration: duration}}
		s.ShareGroups.Settle(consumer, t, settlements)
		err = groupError(settlements[0].Err)
	}

	// Clients replace their handle with this one whatever the status is.
	return &v2.ChangeInvisibleDurationResponse{Status: s.statusOf(err), ReceiptHandle: req.ReceiptHandle}, nil
}

func (s *Server) forwardMessageToDeadLetterQueue(
	c *caller, req *v2.ForwardMessageToDeadLetterQueueRequest,
) (*v2.ForwardMessageToDeadLetterQueueResponse, error) {
	consumer, t, err := c.consumerOf(req.Group, req.Topic)
	if err != nil {
		return nil, err
	}
	memory, err := s.responses.reserve(c, 2*int64(t.Config.MaxMessageBytes))
	if err != nil {
		return nil, err
	}
	defer memory.release()

	m, exists, err := s.ShareGroups.Lookup(c.ctx, consumer, t, req.ReceiptHandle)
	switch {
	case exists:
		err = s.giveUp(c, consumer, t, sharegroup.Rejected, m)
	case err == nil: // its record is gone
		settlements := []sharegroup.Settlement{{Receipt: req.ReceiptHandle, Verb: sharegroup.GiveUp, Reason: sharegroup.Rejected}}
		s.ShareGroups.Settle(consumer, t, settlements)
		err = settlements[0].Err
	}

	// The message is somebody else's now. Clients would repeat the request for ever after any status but OK.
	if errors.Is(err, sharegroup.ErrStaleReceipt) {
		err = nil
	}
	return &v2.ForwardMessageToDeadLetterQueueResponse{}, groupError(err)
}

// giveUp makes dead letters of messages, and in the same step appends copies to the group's topic of dead letters. If a copy
// is not possible, the group still has its reference to the message.
func (s *Server) giveUp(
	c *caller, consumer sharegroup.Consumer, t *topic.Topic, reason sharegroup.Reason, messages ...sharegroup.Message,
) (err error) {
	group, _ := sharegroup.GroupIn(t, consumer.Group)
	settlements := make([]sharegroup.Settlement, len(messages))
	for i := range messages {
		settlements[i] = sharegroup.Settlement{Receipt: messages[i].Receipt, Verb: sharegroup.GiveUp, Reason: reason}
		if t.Name == deadLetterPrefix+group { // the group would get the copy, too
			continue
		}
		if settlements[i].Copy, err = s.copyDeadLetter(c, group, t, &messages[i]); err != nil {
			s.failureLog.Log(s.log, slog.LevelWarn, "a dead letter is not copied to its topic: see penstock dlq list --group",
				"group", group, "error", err)
		}
	}

	s.ShareGroups.Settle(consumer, t, settlements)
	for _, settlement := range settlements {
		if settlement.Err != nil {
			return settlement.Err
		}
	}
	return nil
}

// copyDeadLetter returns the entry that appends a message to a group's topic of dead letters, with its origin in headers.
func (s *Server) copyDeadLetter(c *caller, group string, from *topic.Topic, m *sharegroup.Message) (*store.Entry, error) {
	to, err := s.deadLetterTopic(c, group)
	if err != nil {
		return nil, err
	}
	if err := s.Keys.Include(to); err != nil {
		return nil, err
	}
	record, err := m.Record.Record()
	if err != nil {
		return nil, err
	}

	record = message.AsDeadLetter(record, message.ID(record, placeOf(m, from)), from.Name, group)

	// The limit is that of the topic which has taken the message, with room for the new headers.
	const headerRoom = 2 << 10
	limit := min(max(to.Config.MaxMessageBytes, from.Config.MaxMessageBytes), math.MaxInt32-headerRoom) + headerRoom
	rules := batch.Rules{MaxBytes: limit, AppendTime: true, Compacted: to.Config.Compact}
	b, err := batch.Check(batch.Encode(nil, time.Now().UnixMilli(), record), rules)
	if err != nil {
		return nil, err
	}
	q, _ := to.Queue(0)
	return new(entryOf(q, b)), nil
}

// deadLetterTopic returns a group's topic of dead letters, which it creates if there is none.
func (s *Server) deadLetterTopic(c *caller, group string) (*topic.Topic, error) {
	name := deadLetterPrefix + group
	if t := s.Topics.Get(name); t != nil {
		return t, nil
	}

	ctx := context.WithoutCancel(c.ctx)
	if !c.IsUnrestricted() {
		ctx = topic.ForUser(ctx)
	}
	if err := c.RecordChange("create", "topic:"+name, nil, nil); err != nil {
		return nil, err
	}
	result := s.Topics.Create(ctx, []topic.Spec{{Name: name, Partitions: 1}}, topic.Apply)[0]
	if t := s.Topics.Get(name); t != nil { // another request may have been first
		return t, nil
	}
	return nil, fmt.Errorf("creating topic %s: %w", name, result.Err)
}
