package kafka

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/internal/group"
	"github.com/penstockio/penstock/broker/internal/txn"
	"github.com/penstockio/penstock/internal/access"
)

// authorizeTransactionalID returns an error if the client may not do an operation on a transactional id.
func (s *Server) authorizeTransactionalID(r *request, op access.Operation, id string) error {
	if !r.isAllowed(op, access.TransactionalID, id) {
		return fmt.Errorf("transactional id %.250q: %w", id, kerr.TransactionalIDAuthorizationFailed)
	}
	return nil
}

// txnErrorCode returns the error code for a request about a transaction. Older versions of these requests don't know
// PRODUCER_FENCED, but only INVALID_PRODUCER_EPOCH (KIP-588).
func txnErrorCode(r *request, err error) int16 {
	firstFencedVersion := int16(2)
	if kmsg.Key(r.body.Key()) == kmsg.InitProducerID {
		firstFencedVersion = 4
	}

	if r.body.GetVersion() < firstFencedVersion && errors.Is(err, kerr.ProducerFenced) {
		return kerr.InvalidProducerEpoch.Code
	}
	return errorCode(err)
}

// newProducer returns the producer that a request names.
func newProducer(transactionalID string, producerID int64, epoch int16) txn.Producer {
	return txn.Producer{TransactionalID: transactionalID, ProducerID: producerID, Epoch: epoch}
}

// initProducerID returns a new producer id. For a transactional id it returns the producer id that belongs to
// it, with a new epoch, which fences all earlier producers with this transactional id.
func (s *Server) initProducerID(r *request, req *kmsg.InitProducerIDRequest, resp *kmsg.InitProducerIDResponse) {
	resp.ProducerID, resp.ProducerEpoch = -1, -1
	r.turn.end() // the rest waits for the disk

	if req.TransactionalID == nil {
		if !r.session.IsAllowedAny(access.Write, access.Topic) && !r.isAllowedOnCluster(access.IdempotentWrite) {
			resp.ErrorCode = kerr.ClusterAuthorizationFailed.Code
			return
		}

		id, err := s.txns.NewProducerID(r.ctx)
		resp.ErrorCode = errorCode(err)
		if err == nil {
			resp.ProducerID, resp.ProducerEpoch = id, 0
		}
		return
	}

	id := *req.TransactionalID
	err := s.authorizeTransactionalID(r, access.Write, id)
	if err == nil && r.session.limitedUser() != "" {
		err = s.txns.CheckRoomForUser(id)
	}
	if err != nil {
		s.logReachedLimit(r, err)
		resp.ErrorCode = errorCode(err)
		return
	}

	producer := newProducer(id, req.ProducerID, req.ProducerEpoch)
	producer, err = s.txns.InitProducerID(r.ctx, producer, req.TransactionTimeoutMillis)
	if err != nil {
		s.logReachedLimit(r, err)
		resp.ErrorCode = txnErrorCode(r, err)
		return
	}
	resp.ProducerID, resp.ProducerEpoch = producer.ProducerID, producer.Epoch
}

// addPartitionsToTxn adds partitions to a transaction. It answers when that is written to the log, without waiting for
// an fsync. If one of the partitions can't be added, none is, and the others are answered with OPERATION_NOT_ATTEMPTED.
func (s *Server) addPartitionsToTxn(r *request, req *kmsg.AddPartitionsToTxnRequest, resp *kmsg.AddPartitionsToTxnResponse) response {
	resp.Topics = make([]kmsg.AddPartitionsToTxnResponseTopic, len(req.Topics))

	refusal := s.authorizeTransactionalID(r, access.Write, req.TransactionalID)
	var partitions []txn.Partition
	var added []*kmsg.AddPartitionsToTxnResponseTopicPartition // one for each of partitions
	hasError := false
	for i := range req.Topics {
		reqTopic, respTopic := &req.Topics[i], &resp.Topics[i]
		respTopic.Topic = reqTopic.Topic
		respTopic.Partitions = make([]kmsg.AddPartitionsToTxnResponseTopicPartition, len(reqTopic.Partitions))
		for j, partition := range reqTopic.Partitions {
			respPartition := &respTopic.Partitions[j]
			respPartition.Partition = partition

			t, q, err := s.findPartition(r, access.Write, reqTopic.Topic, partition)
			if refusal != nil {
				err = refusal
			}
			if err != nil {
				respPartition.ErrorCode = errorCode(err)
				hasError = true
				continue
			}
			partitions = append(partitions, txn.Partition{Topic: t.ID, Partition: partition, Queue: q})
			added = append(added, respPartition)
		}
	}

	setResult := func(err error) {
		code := txnErrorCode(r, err)
		for _, respPartition := range added {
			respPartition.ErrorCode = code
		}
	}
	if hasError {
		setResult(kerr.OperationNotAttempted)
		return response{body: resp}
	}
	producer := newProducer(req.TransactionalID, req.ProducerID, req.ProducerEpoch)
	wait, err := s.txns.AddPartitions(producer, r.session.limitedUser(), partitions)
	return s.respondAfterWrite(r, resp, setResult, wait, err)
}

// addOffsetsToTxn adds a group to a transaction, which can then commit offsets of this group. It answers when that is
// written to the log, without waiting for an fsync.
func (s *Server) addOffsetsToTxn(r *request, req *kmsg.AddOffsetsToTxnRequest, resp *kmsg.AddOffsetsToTxnResponse) response {
	err := s.authorizeTransactionalID(r, access.Write, req.TransactionalID)
	if err == nil {
		err = s.checkGroup(r, access.Read, req.Group)
	}
	if err == nil && req.Group == "" {
		err = kerr.InvalidGroupID
	}
	var wait func() error
	if err == nil {
		producer := newProducer(req.TransactionalID, req.ProducerID, req.ProducerEpoch)
		wait, err = s.txns.AddGroup(producer, req.Group)
	}
	setResult := func(err error) { resp.ErrorCode = txnErrorCode(r, err) }
	return s.respondAfterWrite(r, resp, setResult, wait, err)
}

// endTxn commits or aborts a transaction, and answers when that is durable.
func (s *Server) endTxn(r *request, req *kmsg.EndTxnRequest, resp *kmsg.EndTxnResponse) response {
	err := s.authorizeTransactionalID(r, access.Write, req.TransactionalID)
	var wait func() error
	if err == nil {
		producer := newProducer(req.TransactionalID, req.ProducerID, req.ProducerEpoch)
		wait, err = s.txns.EndTransaction(producer, req.Commit)
	}
	if err != nil {
		resp.ErrorCode = txnErrorCode(r, err)
		return response{body: resp}
	}

	return response{body: resp, complete: func() {
		const uploadPatience = 30 * time.Second // the request has no timeout of its own

		resp.ErrorCode = txnErrorCode(r, wait())
		if resp.ErrorCode == 0 && s.awaitsUploadFor(r.session) && s.awaitUpload(r.startedAt.Add(uploadPatience)) != nil {
			resp.ErrorCode = kerr.CoordinatorNotAvailable.Code // all clients repeat the request after this error
		}
	}}
}

// txnOffsetCommit adds offsets of a group to a transaction, and answers when they are durable. They are committed when
// the transaction is.
func (s *Server) txnOffsetCommit(r *request, req *kmsg.TxnOffsetCommitRequest, resp *kmsg.TxnOffsetCommitResponse) response {
	resp.Topics = make([]kmsg.TxnOffsetCommitResponseTopic, len(req.Topics))

	commit := group.CommitRequest{User: r.session.limitedUser(), Group: req.Group, Generation: -1}
	if req.Version >= 3 {
		commit.Generation, commit.MemberID = req.Generation, req.MemberID
		commit.InstanceID = stringOrEmpty(req.InstanceID)
	}
	refusal := s.authorizeTransactionalID(r, access.Write, req.TransactionalID)
	if refusal == nil {
		refusal = s.checkClassicGroup(r, access.Read, req.Group)
	}

	var committed []*kmsg.TxnOffsetCommitResponseTopicPartition // one for each of commit.Offsets
	for i := range req.Topics {
		reqTopic, respTopic := &req.Topics[i], &resp.Topics[i]
		respTopic.Topic = reqTopic.Topic
		respTopic.Partitions = make([]kmsg.TxnOffsetCommitResponseTopicPartition, len(reqTopic.Partitions))
		for j := range reqTopic.Partitions {
			reqPartition, respPartition := &reqTopic.Partitions[j], &respTopic.Partitions[j]
			respPartition.Partition = reqPartition.Partition

			if refusal != nil {
				respPartition.ErrorCode = errorCode(refusal)
				continue
			}

			t, _, err := s.findPartition(r, access.Read, reqTopic.Topic, reqPartition.Partition)
			metadata := stringOrEmpty(reqPartition.Metadata)
			if err == nil && s.isMetadataTooLarge(metadata) {
				err = kerr.OffsetMetadataTooLarge
			}
			if err != nil {
				respPartition.ErrorCode = errorCode(err)
				continue
			}

			commit.Offsets = append(commit.Offsets, group.PartitionOffset{
				Topic:     t.ID,
				Partition: reqPartition.Partition,
				OffsetAndMetadata: group.OffsetAndMetadata{
					Offset:      reqPartition.Offset,
					LeaderEpoch: reqPartition.LeaderEpoch,
					Metadata:    metadata,
				},
			})
			committed = append(committed, respPartition)
		}
	}

	setResult := func(err error) {
		for _, respPartition := range committed {
			respPartition.ErrorCode = errorCode(err)
		}
	}
	if !r.reserveIndexEntries(req.Group, len(commit.Offsets)) {
		return response{} // the connection ends
	}

	err := refusal
	var wait func() error
	if err == nil {
		producer := newProducer(req.TransactionalID, req.ProducerID, req.ProducerEpoch)
		wait, err = s.txns.CommitOffsets(producer, commit)
	}
	return s.respondAfterWrite(r, resp, setResult, wait, err)
}
