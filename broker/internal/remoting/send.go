package remoting

import (
	"cmp"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/message"
	"github.com/penstockio/penstock/broker/internal/parked"
	"github.com/penstockio/penstock/broker/internal/remoting/wire"
	"github.com/penstockio/penstock/broker/internal/trace"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/brokerinfo/producers"
)

// maxMessagesOfSend limits the messages of a batch.
const maxMessagesOfSend = 16_384

// sendFields are the names of a send's fields.
type sendFields struct {
	producerGroup, topic, templateQueues, queue, sysFlag, bornTime string
	flag, properties, retries, maxRetries, isBatch                 string
}

var (
	longSendFields = sendFields{
		"producerGroup", "topic", "defaultTopicQueueNums", "queueId", "sysFlag", "bornTimestamp", "flag", "properties",
		"reconsumeTimes", "maxReconsumeTimes", "batch",
	}
	shortSendFields = sendFields{"a", "b", "d", "e", "f", "g", "h", "i", "j", "l", "m"}
)

// outgoing is the messages of a request that have passed the checks, and are not stored yet.
type outgoing struct {
	*request
	to      partition
	records []batch.Record
}

// send stores the messages of a request, all or none, and answers when they are durable.
func (s *Server) send(r *request) error {
	fields := &shortSendFields
	if r.Code == wire.Send {
		fields = &longSendFields
	}
	m := message.Classic{
		Body:       r.Body,
		Properties: r.Fields[fields.properties],
		Flag:       int32(r.number(fields.flag)),
		Retries:    int32(r.numberOr(fields.retries, 0)),
		BornTime:   r.number(fields.bornTime),
		BornHost:   r.conn.remote,
	}
	sysFlag, queueID := int32(r.number(fields.sysFlag)), r.number(fields.queue)
	maxRetries, newQueues := r.numberOr(fields.maxRetries, defaultMaxRetries), r.numberOr(fields.templateQueues, 1)

	name, err := r.topicName(r.Fields[fields.topic], access.Write)
	if err != nil {
		return err
	}
	r.write = producers.Write{Topic: name.stored, Records: 1, Bytes: len(r.Body), Began: time.Now()}
	if err := r.checkQuota(access.ProducerByteRate); err != nil {
		return err
	}
	err = r.decompress(&m, sysFlag)
	r.chargeQuota(access.ProducerByteRate, float64(max(len(m.Body), len(r.Body))+len(m.Properties)))
	if err != nil {
		return err
	}

	// An orderly consumer gives a message up by sending it to its retry topic. A retry would break the order.
	if group := name.retryOf; group != "" && (int64(m.Retries) > maxRetries || s.locks.hasAny(group)) {
		return s.sendDeadLetter(r, group, &m)
	}

	o := &outgoing{request: r}
	if o.to, err = s.destination(r, name, queueID, newQueues); err != nil {
		return err
	}
	if r.Code == wire.SendBatch || r.Fields[fields.isBatch] == "true" {
		return s.sendBatch(o, m)
	}
	if err := r.holdDecoded(message.MaxHeadersOf(m.Properties)); err != nil {
		return err
	}
	if sysFlag&wire.TransactionMask == wire.TransactionPrepared {
		return s.sendTransactional(o, &m, r.Fields[fields.producerGroup])
	}

	if m.DeliverAt, err = deliveryTime(&m); err != nil {
		return err
	}
	if err := o.add(&m); err != nil {
		return err
	}
	return o.storeAt(m.DeliverAt)
}

// decompress replaces a compressed body by the plain one, which consumers of all protocols can read.
func (r *request) decompress(m *message.Classic, sysFlag int32) (err error) {
	if sysFlag&wire.Compressed == 0 {
		return nil
	}
	memory, limit := r.pools.decompressed, r.server.config.MaxBodyBytes
	if err := memory.take(r.conn.ctx, r.conn, limit); err != nil {
		return err
	}

	m.Body, err = wire.Decompress(m.Body, sysFlag, limit)
	memory.add(r.conn, len(m.Body)-limit)
	r.held = append(r.held, holding{memory, len(m.Body)})
	if err != nil {
		return refuse(wire.MessageIllegal, "the compressed body was refused: %v", err)
	}
	return nil
}

// destination returns the queue to which a producer sends. A negative id leaves the choice to the server.
func (s *Server) destination(r *request, name topicName, queueID, newQueues int64) (partition, error) {
	if s.Access.IsOwnTopic(name.stored) || strings.HasPrefix(name.stored, "__") || name.stored == templateTopic {
		return partition{}, refuse(wire.NoPermission, "topic %s is internal", name.stored)
	}

	t, err := s.topicToSend(r, name, newQueues)
	if err != nil {
		return partition{}, err
	}
	if err := checkPermission(t, access.Write); err != nil {
		return partition{}, err
	}

	switch open := t.WritablePartitions; {
	case open == 0: // the store refuses the send
	case queueID < 0:
		r.conn.nextQueue = (r.conn.nextQueue + 1) % open
		queueID = int64(r.conn.nextQueue)
	case queueID < int64(t.AllPartitions()): // a producer learns that a queue was closed only with its next route
		queueID %= int64(open)
	}
	return partitionOf(t, queueID)
}

// topicToSend returns a topic, which it creates with the queues that the producer expects, if that is allowed.
func (s *Server) topicToSend(r *request, name topicName, newQueues int64) (*topic.Topic, error) {
	if t := s.Topics.Get(name.stored); t != nil {
		return t, nil
	}

	switch {
	case name.retryOf != "":
		newQueues = 1
	case !s.config.CreatesTopics || !r.mayCreate(name.stored):
		return nil, errNoTopic(name)
	case name.stored == traceTopic:
		newQueues = 1
	}
	return r.ensureTopic(topic.Spec{Name: name.stored, Partitions: int32(min(max(newQueues, 1), templateQueues))})
}

// sendBatch stores the messages in the body of a batch.
func (s *Server) sendBatch(o *outgoing, whole message.Classic) error {
	messages, err := wire.DecodeBatch(whole.Body, maxMessagesOfSend)
	if err != nil {
		return refuse(wire.MessageIllegal, "the batch was refused: %v", err)
	}
	if len(messages) == 0 {
		return refuse(wire.MessageIllegal, "the batch has no message")
	}

	headers := 0
	for _, sent := range messages {
		headers += message.MaxHeadersOf(sent.Properties)
	}
	if err := o.holdDecoded(headers); err != nil {
		return err
	}

	for _, sent := range messages {
		m := whole
		m.Body, m.Properties, m.Flag = sent.Body, sent.Properties, sent.Flag
		if at, err := deliveryTime(&m); at > time.Now().UnixMilli() || err != nil {
			return refuse(wire.MessageIllegal, "a batch can't have delayed messages")
		}
		if err := o.add(&m); err != nil {
			return err
		}
	}
	return o.storeAt(0)
}

// add checks a message, and adds its record.
func (o *outgoing) add(m *message.Classic) error {
	t := o.to.topic
	record, err := m.ToRecord(message.Rules{MaxBodyBytes: o.server.config.MaxBodyBytes, IsCompacted: t.Config.Compact})
	if err != nil {
		return err
	}
	if t.Config.Compact && record.Key == nil {
		return refuse(wire.MessageIllegal, "topic %s is compacted, so a message needs a key", t.Name)
	}
	o.records = append(o.records, record)
	return nil
}

// delayLevels are RocketMQ's default delays, from level 1 on.
var delayLevels = [...]time.Duration{
	time.Second, 5 * time.Second, 10 * time.Second, 30 * time.Second,
	time.Minute, 2 * time.Minute, 3 * time.Minute, 4 * time.Minute, 5 * time.Minute,
	6 * time.Minute, 7 * time.Minute, 8 * time.Minute, 9 * time.Minute, 10 * time.Minute,
	20 * time.Minute, 30 * time.Minute, time.Hour, 2 * time.Hour,
}

// timeOfLevel returns when a message with a positive delay level is due, in Unix ms.
func timeOfLevel(level int64) int64 {
	return time.Now().Add(delayLevels[min(level, int64(len(delayLevels)))-1]).UnixMilli()
}

// delayProperties delay a message. If it has several, the first one counts.
var delayProperties = []string{message.HeaderDelayLevel, "TIMER_DELAY_SEC", "TIMER_DELAY_MS", message.HeaderDeliveryTime}

// deliveryTime returns when a message is due in Unix ms, or 0 if it is not delayed.
func deliveryTime(m *message.Classic) (int64, error) {
	const farAhead = math.MaxInt64 / 2000 // seconds; no sum with it overflows

	for _, name := range delayProperties {
		text := m.Property(name)
		if text == "" {
			continue
		}
		n, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			return 0, refuse(wire.MessageIllegal, "the property %s must be a number, and is %.30q", name, text)
		}

		switch n = min(n, farAhead); {
		case n <= 0:
		case name == message.HeaderDelayLevel:
			return timeOfLevel(n), nil
		case name == "TIMER_DELAY_SEC":
			return time.Now().UnixMilli() + 1000*n, nil
		case name == "TIMER_DELAY_MS":
			return time.Now().UnixMilli() + n, nil
		default:
			return n, nil
		}
	}
	return 0, nil
}

// storeAt stores the messages so that consumers get them at a time in Unix ms, or at once if that has passed. The
// request is answered when they are durable.
func (o *outgoing) storeAt(deliverAt int64) error {
	if err := o.server.Keys.Include(o.to.topic); err != nil {
		return err
	}
	if deliverAt <= time.Now().UnixMilli() {
		o.conn.appender.add(o)
		return nil
	}

	return o.later(func() error {
		if _, err := o.park(parked.Request{DeliverAt: deliverAt}); err != nil {
			return err
		}
		return o.succeed(o.result(noOffset))
	})
}

// park stores a message that consumers don't see yet.
func (o *outgoing) park(how parked.Request) (_ parked.Handle, err error) {
	s, t := o.server, o.to.topic
	how.Partition = o.to.index
	if how.Batch, err = encodeBatch(nil, t, o.records); err != nil {
		return parked.Handle{}, err
	}
	handles, err := s.Parked.Park(t, how)
	if err != nil {
		return parked.Handle{}, err
	}

	s.Meter.CountProduced(t.Name, 1, len(how.Batch))
	if t.Config.IsTraced {
		e := o.event(trace.Sent)
		e.MessageID, e.Handle = string(message.Header(o.records[0], message.HeaderID)), handles[0].String()
		s.Traces.Note(t, e)
	}
	return handles[0], nil
}

// acknowledge answers a request whose messages are durable from an offset on.
func (o *outgoing) acknowledge(offset int64) {
	if t := o.to.topic; t.Config.IsTraced {
		for i, record := range o.records {
			e := o.event(trace.Sent)
			e.MessageID = string(message.Header(record, message.HeaderID))
			e.Partition, e.First, e.Last = o.to.index, offset+int64(i), offset+int64(i)
			o.server.Traces.Note(t, e)
		}
	}
	o.respond(&wire.Frame{Fields: o.result(offset)}, false)
}

// noOffset is the offset of a message that is parked.
const noOffset = -1

// result returns the fields of the response to a send.
func (o *outgoing) result(offset int64) wire.Fields {
	ids := make([]string, len(o.records))
	for i := range ids {
		ids[i] = wire.OffsetID(o.conn.storeHost, positionOf(o.to.queue, offset+int64(i)))
	}

	return wire.Fields{
		"msgId":       strings.Join(ids, ","),
		"queueId":     decimal(o.to.index),
		"queueOffset": decimal(offset),
		"MSG_REGION":  regionName,
		"TRACE_ON":    "true", // clients that are told to trace do so only then
	}
}

// event returns an event of which the request's sender is the cause.
func (r *request) event(kind trace.Kind) trace.Event {
	client := cmp.Or(r.user.clientID, r.conn.remote)
	return trace.Event{Kind: kind, Client: client, User: r.user.User, Address: r.conn.remote}
}
