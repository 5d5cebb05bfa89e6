package kafka

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/internal/txn"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/brokerinfo/producers"
)

const (
	// firstBatchVersion is the first Produce version with today's record batches. Older ones are advertised
	// for librdkafka (see apis), but refused.
	firstBatchVersion = 3

	// firstAbortableVersion is the first Produce version whose clients know TRANSACTION_ABORTABLE, after which they
	// abort the transaction and go on (KIP-890). Older clients get INVALID_TXN_STATE instead.
	firstAbortableVersion = 11

	// maxAppendBytes is how much is appended to the log at once, unless a single batch is larger. The log refuses
	// appends of more than a quarter of a segment. A request can be split, because its batches need not survive a crash
	// together.
	maxAppendBytes = 256 << 10

	// maxExplainedErrors is how many partitions of a response get a message with their error code.
	maxExplainedErrors = 100
)

// produceRequest is a Produce in flight. The handler appends its batches to the log, and the writer waits for
// the results.
type produceRequest struct {
	server          *Server
	session         *session
	transactionalID *string
	acks            int16
	client          producers.Client
	startedAt       time.Time
	deadline        time.Time // until when the client waits for the response
	response        *kmsg.ProduceResponse
	refusals        int // partitions with an error

	next    produceAppend   // batches that are not appended yet
	pending []produceAppend // appends whose results are not known yet
}

// produceAppend is an append of record batches for several partitions.
type produceAppend struct {
	entries    []store.Entry
	bytes      int
	partitions []*kmsg.ProduceResponseTopicPartition // where the result of each entry goes
	sizes      []batchSize                           // of each entry
	topics     []*topic.Topic                        // of each entry
	pending    *store.PendingAppend
}

// batchSize is what a record batch adds to the traffic of its topic, if it is appended.
type batchSize struct {
	traffic        *topicTraffic
	records, bytes int32
}

// produce appends record batches. It answers when they are as safe as the client asks with acks. With acks=0
// nothing is answered. Then an error ends the connection, so that the client notices.
func (s *Server) produce(r *request, req *kmsg.ProduceRequest, resp *kmsg.ProduceResponse) response {
	resp.Topics = make([]kmsg.ProduceResponseTopic, len(req.Topics))
	p := &produceRequest{
		server:          s,
		session:         r.session,
		transactionalID: req.TransactionID,
		acks:            req.Acks,
		client:          producers.Client{ID: r.session.clientID, User: r.session.User, Protocol: "kafka"},
		startedAt:       r.startedAt,
		deadline:        r.startedAt.Add(time.Duration(max(req.TimeoutMillis, 0)) * time.Millisecond),
		response:        resp,
	}

	for i := range req.Topics {
		reqTopic, respTopic := &req.Topics[i], &resp.Topics[i]
		respTopic.Topic, respTopic.TopicID = reqTopic.Topic, reqTopic.TopicID
		respTopic.Partitions = make([]kmsg.ProduceResponseTopicPartition, len(reqTopic.Partitions))

		t, err := s.topicToProduce(r, req, reqTopic)
		for j := range reqTopic.Partitions {
			reqPartition, respPartition := &reqTopic.Partitions[j], &respTopic.Partitions[j]
			*respPartition = newProducePartition(reqPartition.Partition)
			if err := cmp.Or(err, r.checkIsWanted()); err != nil {
				p.refuse(respPartition, err)
				continue
			}
			p.add(t, reqPartition.Records, respPartition)
		}
	}
	p.append()

	if req.Acks == 0 {
		return response{complete: p.wait, mustDisconnect: func() bool { return p.refusals > 0 }}
	}
	return response{body: resp, complete: p.wait}
}

func newProducePartition(partition int32) kmsg.ProduceResponseTopicPartition {
	p := kmsg.NewProduceResponseTopicPartition()
	p.Partition = partition
	p.BaseOffset, p.LogAppendTime, p.LogStartOffset = -1, -1, -1
	p.ErrorRecords = []kmsg.ProduceResponseTopicPartitionErrorRecord{}
	return p
}

// topicToProduce returns a topic of a request, or an error if the request can't append to it.
func (s *Server) topicToProduce(
	r *request, req *kmsg.ProduceRequest, reqTopic *kmsg.ProduceRequestTopic,
) (*topic.Topic, error) {
	if req.Version < firstBatchVersion {
		return nil, fmt.Errorf("Produce version %d carries message formats before Kafka 0.11: %w",
			req.Version, kerr.UnsupportedVersion)
	}
	if req.Acks < -1 || req.Acks > 1 {
		return nil, fmt.Errorf("acks=%d, want -1, 0 or 1: %w", req.Acks, kerr.InvalidRequiredAcks)
	}

	var t *topic.Topic
	name := reqTopic.Topic
	if req.Version >= 13 {
		if t = s.topics.GetByID(reqTopic.TopicID); t == nil {
			return nil, fmt.Errorf("producing to topic %s: %w", topic.ID(reqTopic.TopicID), kerr.UnknownTopicID)
		}
		name = t.Name
	} else {
		t = s.topics.Get(name)
	}

	if id := req.TransactionID; id != nil && !r.isAllowed(access.Write, access.TransactionalID, *id) {
		return nil, fmt.Errorf("transactional id %.250q: %w", *id, kerr.TransactionalIDAuthorizationFailed)
	}
	if !r.isAllowed(access.Write, access.Topic, name) {
		return nil, fmt.Errorf("producing to topic %.250q: %w", name, kerr.TopicAuthorizationFailed)
	}
	if t == nil {
		return nil, fmt.Errorf("producing to topic %.250q: %w", name, kerr.UnknownTopicOrPartition)
	}
	return t, nil
}

// add checks the record batch of one partition and adds it to the next append.
func (p *produceRequest) add(t *topic.Topic, records []byte, respPartition *kmsg.ProduceResponseTopicPartition) {
	partition := respPartition.Partition
	q, ok := t.QueueEvenIfClosed(partition) // the store decides, because only it recognizes duplicates
	if !ok {
		p.refuse(respPartition, fmt.Errorf("topic %.250q has %d partitions, no partition %d: %w",
			t.Name, t.Partitions(), partition, kerr.UnknownTopicOrPartition))
		return
	}

	b, err := p.server.checkTurns.check(p.session.User, records, p.batchRules(t))
	if err == nil && b.Transactional() {
		err = p.checkTransactionalID(b.ProducerID())
	}
	if err != nil {
		p.refuse(respPartition, err)
		p.logRefusedBatch(t.Name, partition, err)
		return
	}
	if b.ProducerID() >= 0 && !b.Transactional() && !p.session.IsUnrestricted() {
		b.SetProducerID(producerIDOfUser(p.session.User, b.ProducerID()))
	}

	if p.next.bytes > 0 && p.next.bytes+len(b) > maxAppendBytes {
		p.append()
	}
	p.next.entries = append(p.next.entries, store.Entry{Kind: commitlog.KindData, Queue: q, Batch: b})
	p.next.partitions = append(p.next.partitions, respPartition)
	p.next.sizes = append(p.next.sizes, batchSize{p.server.metrics.traffic.of(t.Name), b.Count(), int32(len(b))})
	p.next.topics = append(p.next.topics, t)
	p.next.bytes += len(b)
}

// producerIDOfUser returns the id under which the batches of a user's idempotent producer are stored.
//
// A client can write any producer id into a batch. With that of another producer and its next sequence number, it would make
// the store drop that producer's next batch as a duplicate. So each user who is no super user has ids of its own. They are
// hashes, which need no state and stay the same after a restart. A transactional id has an ACL instead.
func producerIDOfUser(user string, id int64) int64 {
	hash := sha256.Sum256(append(binary.BigEndian.AppendUint64(nil, uint64(id)), user...))
	return int64(binary.BigEndian.Uint64(hash[:]) >> 1)
}

// batchRules returns what a topic demands of the request's record batches.
func (p *produceRequest) batchRules(t *topic.Topic) batch.Rules {
	rules := batch.Rules{
		MaxBytes:   t.Config.MaxMessageBytes,
		AppendTime: t.Config.LogAppendTime,
		Compacted:  t.Config.Compact,
		NoZstd:     p.response.Version < 7,
		Txn:        p.transactionalID != nil,
	}

	now := time.Now().UnixMilli()
	if after := t.Config.TimestampAfterMaxMs; after < math.MaxInt64-now {
		rules.LatestTime = now + after
	}
	if before := t.Config.TimestampBeforeMaxMs; before < now {
		rules.EarliestTime = now - before
	}
	return rules
}

// checkTransactionalID refuses a producer whose transactional id is not that of the request. The request has one:
// batch.Check has refused transactional batches of others.
func (p *produceRequest) checkTransactionalID(producerID int64) error {
	id := *p.transactionalID
	if owner, ok := p.server.txns.TransactionalIDOf(producerID); ok && owner != id {
		return fmt.Errorf("producer %d belongs to transactional id %.250q, not to %.250q: %w",
			producerID, owner, id, kerr.InvalidProducerIDMapping)
	}
	return nil
}

// logRefusedBatch logs an error if it is about the content of a record batch. Not every producer shows such errors to
// its user.
func (p *produceRequest) logRefusedBatch(topicName string, partition int32, err error) {
	var batchError *batch.Error
	if !errors.As(err, &batchError) {
		return
	}
	p.server.limiters.refusedBatches.Log(p.server.log, slog.LevelWarn,
		"a record batch was refused; nothing of it is stored",
		"topic", topicName, "partition", partition,
		"client", p.session.clientID, "peer", p.session.peer, "error", err)
}

// append appends the record batches that were added since the last call.
func (p *produceRequest) append() {
	if len(p.next.entries) == 0 {
		return
	}

	durability := store.Durable
	switch {
	case p.acks == 0:
		durability = store.Buffered
	case p.acks == 1 && !p.awaitsUpload():
		durability = store.Written
	}
	p.pending = append(p.pending, produceAppend{
		partitions: p.next.partitions,
		sizes:      p.next.sizes,
		topics:     p.next.topics,
		pending:    p.server.store.Append(durability, p.next.entries...),
	})
	p.next = produceAppend{}
}

// awaitsUpload reports whether the response has to wait until the object store has the records.
func (p *produceRequest) awaitsUpload() bool {
	return p.acks != 0 && p.server.awaitsUploadFor(p.session)
}

// awaitsUploadFor reports whether the records of a session are only safe after their upload, since the broker's disk is lost with
// its process. The worker in that process is lost with them, and waits for uploads itself where others depend on its records.
func (s *Server) awaitsUploadFor(session *session) bool {
	return s.store.HasLease() && !session.IsLocal()
}

// awaitUpload waits until the object store has all that is durable, or the server drains.
func (s *Server) awaitUpload(deadline time.Time) error {
	ctx, cancel := context.WithDeadline(s.draining, deadline)
	defer cancel()
	if s.store.AwaitUpload(ctx) != nil {
		return fmt.Errorf("the object store does not have the record yet: %w", kerr.RequestTimedOut)
	}
	return nil
}

// wait fills in the response when all appends are done. Appends that are not done when the client stops
// waiting are answered with an error, though their records may still be stored.
func (p *produceRequest) wait() {
	defer p.noteRefusals()
	var timeout *time.Timer
	for _, a := range p.pending {
		select {
		case <-a.pending.Done():
			p.setResults(a)
			continue
		default:
		}

		if timeout == nil {
			timeout = time.NewTimer(max(time.Until(p.deadline), 0))
			defer timeout.Stop()
		}
		select {
		case <-a.pending.Done():
			p.setResults(a)
		case <-timeout.C:
			timeout.Reset(0) // there is no time left for the following appends either
			p.refuseAll(a, fmt.Errorf("the record is not durable yet: %w", kerr.RequestTimedOut))
		}
	}
}

// setResults fills in the results of an append that is done.
func (p *produceRequest) setResults(a produceAppend) {
	if err := a.pending.Err(); err != nil {
		p.refuseAll(a, err)
		return
	}
	if p.awaitsUpload() {
		if err := p.server.awaitUpload(p.deadline); err != nil {
			p.refuseAll(a, err)
			return
		}
	}

	for i, result := range a.pending.Results() {
		respPartition := a.partitions[i]
		if errors.Is(result.Err, store.ErrQueueClosed) {
			p.refuseClosed(a.topics[i], respPartition)
			continue
		}
		if result.Err != nil {
			p.refuse(respPartition, result.Err)
			continue
		}
		respPartition.BaseOffset = result.BaseOffset
		respPartition.LogAppendTime = result.AppendTime
		respPartition.LogStartOffset = result.LogStart

		size := a.sizes[i]
		size.traffic.producedRecords.Add(int64(size.records))
		size.traffic.producedBytes.Add(int64(size.bytes))
		p.server.producers.Note(p.client, producers.Write{
			Topic:   a.topics[i].Name,
			Records: int(size.records),
			Bytes:   int(size.bytes),
			Began:   p.startedAt,
		})
		if a.topics[i].Config.IsTransit() {
			p.server.transit.NoteAppended(int(size.bytes))
		}
	}
}

// noteRefusals counts an error of the producer in each existing topic in which a batch was refused.
func (p *produceRequest) noteRefusals() {
	if p.refusals == 0 {
		return
	}
	for _, answered := range p.response.Topics {
		t := cmp.Or(p.server.topics.Get(answered.Topic), p.server.topics.GetByID(answered.TopicID))
		for _, partition := range answered.Partitions {
			if err := kerr.ErrorForCode(partition.ErrorCode); err != nil && t != nil {
				p.server.producers.Note(p.client, producers.Write{Topic: t.Name, Err: err})
				break
			}
		}
	}
}

// refuseClosed fills in the error for a partition that is closed for writing. Clients do not retry after its code.
func (p *produceRequest) refuseClosed(t *topic.Topic, respPartition *kmsg.ProduceResponseTopicPartition) {
	partition := respPartition.Partition
	err := fmt.Errorf("partition %d of topic %.100q is closed for writing: write to one below the topic's %s, "+
		"or open it with penstock topic alter: %w", partition, t.Name, topic.WritePartitions, kerr.PolicyViolation)
	p.refuse(respPartition, err)
	p.server.limiters.refusedBatches.Log(p.server.log, slog.LevelWarn, "a record batch for a closed partition was refused",
		"topic", t.Name, "partition", partition, "client", p.session.clientID, "peer", p.session.peer)
}

func (p *produceRequest) refuseAll(a produceAppend, err error) {
	for _, respPartition := range a.partitions {
		p.refuse(respPartition, err)
	}
}

// refuse fills in an error for one partition.
func (p *produceRequest) refuse(respPartition *kmsg.ProduceResponseTopicPartition, err error) {
	respPartition.ErrorCode = errorCode(err)
	if p.refusals++; p.refusals <= maxExplainedErrors {
		respPartition.ErrorMessage = partitionErrorMessage(err)
	}
	if p.response.Version >= firstAbortableVersion && errors.Is(err, txn.ErrPartitionNotAdded) {
		respPartition.ErrorCode = kerr.TransactionAbortable.Code
	}
	if known := kerr.TypedErrorForCode(respPartition.ErrorCode); known != nil {
		p.server.metrics.produceErrors.WithLabelValues(known.Message).Inc()
	}

	if batchError, ok := errors.AsType[*batch.Error](err); ok && batchError.Record >= 0 {
		record := kmsg.NewProduceResponseTopicPartitionErrorRecord()
		record.RelativeOffset = int32(batchError.Record)
		record.ErrorMessage = &batchError.Reason
		respPartition.ErrorRecords = append(respPartition.ErrorRecords, record)
	}
}
