package rocketmq

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/message"
	"github.com/penstockio/penstock/broker/internal/partitioner"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/brokerinfo/producers"
)

// maxMessagesOfSend limits the messages of one request.
const maxMessagesOfSend = 4096

// outgoing is a message that has passed the checks, and is not stored yet.
type outgoing struct {
	*v2.Message
	topic     *topic.Topic
	partition int32
	record    batch.Record
}

// turns spread the messages without a key over the partitions. It is safe for concurrent use.
type turns struct {
	mu      sync.Mutex
	byTopic map[topic.ID]uint32
}

func (ts *turns) next(t *topic.Topic) (partition int32) {
	const maxTopics = 100_000 // deleted ones stay until then

	ts.mu.Lock()
	defer ts.mu.Unlock()

	if ts.byTopic == nil || len(ts.byTopic) > maxTopics {
		ts.byTopic = map[topic.ID]uint32{}
	}
	ts.byTopic[t.ID]++
	return int32(ts.byTopic[t.ID] % uint32(t.WritablePartitions))
}

// sendMessage stores the messages of a request, all or none, and answers when they are durable.
func (s *Server) sendMessage(c *caller, req *v2.SendMessageRequest) (_ *v2.SendMessageResponse, err error) {
	t, err := c.topicToSend(req.Messages)
	if err != nil {
		return nil, err
	}
	write := producers.Write{Topic: t.Name, Records: len(req.Messages), Bytes: c.requestBytes, Began: time.Now()}
	defer func() {
		write.Err = err
		s.Producers.Note(producers.Client{ID: c.clientID, User: c.User, Protocol: "rocketmq"}, write)
	}()

	if err := c.checkQuota(access.ProducerByteRate); err != nil {
		return nil, err
	}
	messages, size, err := s.prepare(c, t, req.Messages)
	c.chargeQuota(access.ProducerByteRate, float64(max(size, c.requestBytes)))
	if err != nil {
		return nil, err
	}

	if err := s.Keys.Include(t); err != nil {
		return nil, err
	}
	entries := make([]*v2.SendResultEntry, len(messages))
	switch first := &messages[0]; message.Type(first.Message) {
	case v2.MessageType_DELAY:
		entries[0], err = s.sendDelayed(c, first)
	case v2.MessageType_TRANSACTION:
		entries[0], err = s.sendTransactional(c, first)
	default:
		err = s.appendMessages(c, messages, entries)
	}
	if err != nil {
		return nil, err
	}
	c.traceSent(messages, entries)
	return &v2.SendMessageResponse{Status: statusOK, Entries: entries}, nil
}

// topicToSend returns the one topic of a request's messages.
func (c *caller) topicToSend(messages []*v2.Message) (*topic.Topic, error) {
	if len(messages) == 0 {
		return nil, refuse(v2.Code_MESSAGE_CORRUPTED, "the request has no message")
	}
	if len(messages) > maxMessagesOfSend {
		return nil, refuse(v2.Code_PAYLOAD_TOO_LARGE, "the request has more than %d messages", maxMessagesOfSend)
	}
	named := messages[0].GetTopic()
	for _, m := range messages[1:] {
		if m.Topic.GetName() != named.GetName() || m.Topic.GetResourceNamespace() != named.GetResourceNamespace() {
			return nil, refuse(v2.Code_MESSAGE_CORRUPTED, "the messages of one request must have the same topic")
		}
	}

	t, err := c.topic(named, access.Write)
	switch {
	case err != nil:
		return nil, err
	case c.server.Access.IsOwnTopic(t.Name) || strings.HasPrefix(t.Name, "__"):
		return nil, refuse(v2.Code_ILLEGAL_TOPIC, "topic %s is internal", t.Name)
	case t.WritablePartitions == 0:
		return nil, refuse(v2.Code_FORBIDDEN, "topic %s has %s=0", t.Name, topic.WritePartitions)
	}
	return t, nil
}

// prepare checks messages, and gives each its record and its partition. It also returns the size of their bodies.
func (s *Server) prepare(c *caller, t *topic.Topic, given []*v2.Message) (messages []outgoing, size int, err error) {
	inTurn := s.turns.next(t)
	messages = make([]outgoing, len(given))
	for i, m := range given {
		record, err := s.toRecord(c, t, m)
		if err == nil {
			err = checkType(t, message.Type(m), len(given))
		}
		if err != nil {
			return nil, size, err
		}

		if size += len(record.Value); size > maxSendBytes {
			return nil, size, refuse(v2.Code_MESSAGE_BODY_TOO_LARGE, "the bodies have more than %d bytes together", maxSendBytes)
		}
		messages[i] = outgoing{Message: m, topic: t, partition: inTurn, record: record}
		if record.Key != nil {
			messages[i].partition = partitioner.Of(record.Key, t.WritablePartitions)
		}
	}
	return messages, size, nil
}

func (s *Server) toRecord(c *caller, t *topic.Topic, m *v2.Message) (record batch.Record, err error) {
	rules := message.Rules{MaxBodyBytes: s.config.MaxBodyBytes, IsCompacted: t.Config.Compact}
	if m.GetSystemProperties().GetBodyEncoding() == v2.Encoding_GZIP {
		if err := c.memory.takeMore(c.ctx, int64(rules.MaxBodyBytes)); err != nil {
			return record, err
		}
		defer func() { c.memory.giveBack(int64(rules.MaxBodyBytes - len(record.Value))) }()
	}

	if record, err = message.ToRecord(m, rules); err == nil && t.Config.Compact && record.Key == nil {
		err = refuse(v2.Code_ILLEGAL_MESSAGE_KEY, "topic %s is compacted, so a message needs a key or a message group", t.Name)
	}
	return record, err
}

// checkType returns an error if a topic does not take a message of a type, in a request with so many.
func checkType(t *topic.Topic, messageType v2.MessageType, messages int) error {
	isParked := messageType == v2.MessageType_DELAY || messageType == v2.MessageType_TRANSACTION
	switch {
	case !slices.Contains(allTypes, messageType):
		return refuse(v2.Code_MESSAGE_PROPERTY_CONFLICT_WITH_TYPE, "no topic of this broker takes %v messages", messageType)
	case !slices.Contains(acceptedTypes(t), messageType):
		return refuse(v2.Code_MESSAGE_PROPERTY_CONFLICT_WITH_TYPE, "the message is %v, but topic %s has %s=%s",
			messageType, t.Name, topic.RocketMQMessageType, t.Config.RocketMQMessageType)
	case isParked && messages > 1:
		return refuse(v2.Code_BAD_REQUEST, "a %v message must be the only one of its request", messageType)
	}
	return nil
}

// encodeBatch returns the batch of records for a topic, with the checks of Kafka's Produce. The buffer may be nil.
func encodeBatch(buffer []byte, t *topic.Topic, records ...batch.Record) (batch.Batch, error) {
	rules := batch.Rules{MaxBytes: t.Config.MaxMessageBytes, AppendTime: true, Compacted: t.Config.Compact}
	b, err := batch.Check(batch.Encode(buffer, time.Now().UnixMilli(), records...), rules)
	if e, ok := errors.AsType[*batch.Error](err); ok && e.Code == batch.CodeInvalidRecord {
		return nil, refuse(v2.Code_ILLEGAL_MESSAGE_PROPERTY_KEY, "the message was refused: %s", e.Reason)
	}
	return b, err
}

// entryOf returns the entry that appends a batch. The log sets its store time, so that these are in order.
func entryOf(q queue.ID, b batch.Batch) store.Entry {
	return store.Entry{Kind: commitlog.KindData, Queue: q, Batch: b, GetsAppendTime: true}
}

// batchBuffers hold a batch until the log has copied it.
var batchBuffers = sync.Pool{New: func() any { return new([64 << 10]byte) }}

// appendMessages appends messages to their partitions, waits until they are durable, and fills in their entries.
// Neighbours with the same partition share a batch.
func (s *Server) appendMessages(c *caller, messages []outgoing, entries []*v2.SendResultEntry) error {
	if len(messages) == 1 {
		if offset, isAppended, err := s.appendShared(c, &messages[0]); isAppended {
			entries[0] = messages[0].entryAt(offset)
			return err
		}
	}

	pending, size, err := s.beginAppend(messages)
	if err != nil {
		return err
	}
	if err := c.awaitAppend(pending); err != nil {
		return err
	}

	results := pending.Results()
	var offset int64
	for i, m := range messages {
		if i == 0 || m.partition != messages[i-1].partition {
			if results[0].Err != nil {
				return results[0].Err
			}
			offset, results = results[0].BaseOffset, results[1:]
		}
		entries[i] = m.entryAt(offset)
		offset++
	}

	s.countProduced(messages[0].topic, len(messages), size)
	return nil
}

func (m *outgoing) entryAt(offset int64) *v2.SendResultEntry {
	return &v2.SendResultEntry{Status: statusOK, MessageId: m.SystemProperties.MessageId, Offset: offset}
}

func (s *Server) countProduced(t *topic.Topic, messages, size int) {
	s.Meter.CountProduced(t.Name, messages, size)
	if t.Config.IsTransit() {
		s.Transit.NoteAppended(size)
	}
}

// beginAppend gives the batches of messages to the store, and returns their size.
func (s *Server) beginAppend(messages []outgoing) (pending *store.PendingAppend, size int, err error) {
	pooled := batchBuffers.Get().(*[64 << 10]byte)
	defer batchBuffers.Put(pooled)

	free := pooled[:]
	batches := make([]store.Entry, 0, 1)
	records := make([]batch.Record, 0, 1)
	for i, m := range messages {
		records = append(records, m.record)
		if i+1 < len(messages) && messages[i+1].partition == m.partition {
			continue
		}

		b, err := encodeBatch(free, m.topic, records...)
		if err != nil {
			return nil, 0, err
		}
		q, _ := m.topic.Queue(m.partition)
		batches = append(batches, entryOf(q, b))
		free, records = free[min(len(b), len(free)):], records[:0]
		size += len(b)
	}
	return s.Store.Append(store.Durable, batches...), size, nil
}

// awaitAppend waits until an append is done, and returns its error. It gives up when the client does.
func (c *caller) awaitAppend(pending *store.PendingAppend) error {
	if err := c.await(pending.Done()); err != nil {
		return err
	}
	return pending.Err()
}

// await waits for the end of a write. It returns an error if the client gives up first.
func (c *caller) await(done <-chan struct{}) error {
	select {
	case <-done:
		return nil
	case <-c.ctx.Done():
		return refuse(v2.Code_MASTER_PERSISTENCE_TIMEOUT, "the write is not durable yet, but may become so")
	}
}
