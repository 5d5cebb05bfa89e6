package kafka

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
)

// findPartition returns a partition's topic and queue. It returns an error if there is no such partition, or if the
// client may not do the operation on the topic. It also finds partitions that are closed for reading, since clients use
// them until they load the topic's metadata again.
func (s *Server) findPartition(
	r *request, op access.Operation, topicName string, partition int32,
) (*topic.Topic, queue.ID, error) {
	topicName = cutTopicName(topicName)
	if !r.isAllowed(op, access.Topic, topicName) {
		return nil, 0, fmt.Errorf("topic %.250q: %w", topicName, kerr.TopicAuthorizationFailed)
	}
	return s.lookUpPartition(topicName, partition)
}

// cutTopicName is for requests that name one huge topic with very many partitions. The result is still the name of no topic.
func cutTopicName(name string) string {
	const tooLong = 250
	return name[:min(len(name), tooLong)]
}

// lookUpPartition is findPartition for requests that have checked a right on the cluster instead.
func (s *Server) lookUpPartition(topicName string, partition int32) (*topic.Topic, queue.ID, error) {
	t := s.topics.Get(cutTopicName(topicName))
	if t == nil {
		return nil, 0, fmt.Errorf("topic %.250q: %w", topicName, kerr.UnknownTopicOrPartition)
	}
	q, ok := t.QueueEvenIfClosed(partition)
	if !ok {
		return nil, 0, fmt.Errorf("topic %.250q, partition %d: %w", topicName, partition, kerr.UnknownTopicOrPartition)
	}
	return t, q, nil
}

// Special values of the timestamp in ListOffsets. Other timestamps ask for the first record at or after that time.
const (
	latestOffset        = -1
	earliestOffset      = -2
	maxTimestampOffset  = -3 // KIP-734
	earliestLocalOffset = -4 // KIP-405
	latestTieredOffset  = -5 // KIP-1005
)

// listOffsets returns the first or last offset of partitions, or the offset of the first record at or after a time.
func (s *Server) listOffsets(r *request, req *kmsg.ListOffsetsRequest, resp *kmsg.ListOffsetsResponse) {
	resp.Topics = make([]kmsg.ListOffsetsResponseTopic, 0, len(req.Topics))

	repeated := repeatedPartitions(req)
	for i := range req.Topics {
		reqTopic := &req.Topics[i]
		respTopic := kmsg.NewListOffsetsResponseTopic()
		respTopic.Topic = reqTopic.Topic
		respTopic.Partitions = make([]kmsg.ListOffsetsResponseTopicPartition, 0, len(reqTopic.Partitions))

		for j := range reqTopic.Partitions {
			reqPartition := &reqTopic.Partitions[j]
			p := kmsg.NewListOffsetsResponseTopicPartition()
			p.Partition = reqPartition.Partition
			p.Offset, p.Timestamp, p.LeaderEpoch = -1, -1, -1
			p.OldStyleOffsets = []int64{}

			if repeated[partitionName{cutTopicName(reqTopic.Topic), reqPartition.Partition}] {
				p.ErrorCode = kerr.InvalidRequest.Code
			} else {
				p.ErrorCode = errorCode(s.listOffset(r, reqTopic.Topic, reqPartition, &p))
			}
			respTopic.Partitions = append(respTopic.Partitions, p)
		}
		resp.Topics = append(resp.Topics, respTopic)
	}
}

type partitionName struct {
	topic     string
	partition int32
}

// repeatedPartitions returns the partitions that a request names more than once. As in Kafka, they are refused.
// Otherwise a small request could cause a lot of work, because a large batch may have to be read to find a timestamp.
func repeatedPartitions(req *kmsg.ListOffsetsRequest) map[partitionName]bool {
	if len(req.Topics) == 1 && len(req.Topics[0].Partitions) == 1 {
		return nil
	}

	seen, repeated := map[partitionName]bool{}, map[partitionName]bool{}
	for i := range req.Topics {
		for j := range req.Topics[i].Partitions {
			name := partitionName{cutTopicName(req.Topics[i].Topic), req.Topics[i].Partitions[j].Partition}
			if seen[name] {
				repeated[name] = true
			}
			seen[name] = true
		}
	}
	return repeated
}

// tieredStore is a store that may have tiered storage.
type tieredStore interface {
	LocalStart(queue.ID) (int64, error)
	LastUploaded(queue.ID) (int64, error)
}

// listOffset fills in the offset that is asked for.
func (s *Server) listOffset(
	r *request, topicName string,
	reqPartition *kmsg.ListOffsetsRequestTopicPartition, respPartition *kmsg.ListOffsetsResponseTopicPartition,
) error {
	req := r.body.(*kmsg.ListOffsetsRequest)
	t, q, err := s.findPartition(r, access.Describe, topicName, reqPartition.Partition)
	if err != nil {
		return err
	}
	bounds, err := s.store.Bounds(q)
	if err != nil {
		return err
	}
	if req.Version >= 4 {
		if code := compareEpochs(reqPartition.CurrentLeaderEpoch, bounds.LeaderEpoch); code != noError {
			return kerr.ErrorForCode(code)
		}
	}

	end := bounds.HighWatermark
	if req.IsolationLevel == readCommitted {
		end = bounds.LastStable
	}
	tiers, isTiered := s.store.(tieredStore)
	offset, timestamp := int64(-1), int64(-1)
	switch reqPartition.Timestamp {
	case latestOffset:
		offset = end
	case earliestOffset:
		offset = bounds.LogStart
	case earliestLocalOffset:
		if offset = bounds.LogStart; isTiered {
			offset, err = tiers.LocalStart(q)
		}
	case latestTieredOffset:
		if isTiered && t.Config.RemoteStorage {
			offset, err = tiers.LastUploaded(q)
		}
	case maxTimestampOffset:
		offset, timestamp, err = s.searchByTime(r, func() (int64, int64, error) { return s.store.MaxTimestamp(r.ctx, q) })
	default:
		if reqPartition.Timestamp < 0 {
			return fmt.Errorf("timestamp %d has no meaning: %w", reqPartition.Timestamp, kerr.InvalidRequest)
		}
		offset, timestamp, err = s.searchByTime(r, func() (int64, int64, error) {
			return s.store.OffsetForTime(r.ctx, q, reqPartition.Timestamp)
		})
	}
	if err != nil {
		return err
	}

	isInvisible := timestamp >= 0 && offset >= end // a record that this client can't read yet
	if offset < 0 || isInvisible {
		return nil
	}
	respPartition.Offset = offset
	respPartition.Timestamp = timestamp
	respPartition.LeaderEpoch = bounds.LeaderEpoch
	return nil
}

// searchByTime calls search in a turn of its own kind. It reads a whole batch, which no budget counts, and waits for the disk.
func (s *Server) searchByTime(r *request, search func() (offset, timestamp int64, err error)) (int64, int64, error) {
	r.turn.end()

	turns := s.searchTurns.of(r.session.User)
	if err := awaitPlace(r.ctx, turns); err != nil {
		return -1, -1, fmt.Errorf("%w: %w", err, kerr.RequestTimedOut)
	}
	defer func() { <-turns }()
	return search()
}

// offsetForLeaderEpoch returns at which offset a leader epoch of a partition ended.
func (s *Server) offsetForLeaderEpoch(r *request, req *kmsg.OffsetForLeaderEpochRequest, resp *kmsg.OffsetForLeaderEpochResponse) {
	resp.Topics = make([]kmsg.OffsetForLeaderEpochResponseTopic, 0, len(req.Topics))

	for i := range req.Topics {
		reqTopic := &req.Topics[i]
		respTopic := kmsg.NewOffsetForLeaderEpochResponseTopic()
		respTopic.Topic = reqTopic.Topic
		respTopic.Partitions = make([]kmsg.OffsetForLeaderEpochResponseTopicPartition, 0, len(reqTopic.Partitions))

		for j := range reqTopic.Partitions {
			reqPartition := &reqTopic.Partitions[j]
			p := kmsg.NewOffsetForLeaderEpochResponseTopicPartition()
			p.Partition = reqPartition.Partition
			p.LeaderEpoch, p.EndOffset = -1, -1

			epoch, end, err := s.endOfEpoch(r, reqTopic.Topic, reqPartition)
			p.ErrorCode = errorCode(err)
			if err == nil {
				p.LeaderEpoch, p.EndOffset = epoch, end
			}
			respTopic.Partitions = append(respTopic.Partitions, p)
		}
		resp.Topics = append(resp.Topics, respTopic)
	}
}

func (s *Server) endOfEpoch(
	r *request, topicName string, reqPartition *kmsg.OffsetForLeaderEpochRequestTopicPartition,
) (epoch int32, end int64, err error) {
	_, q, err := s.lookUpPartition(topicName, reqPartition.Partition)
	if !r.mayActAsBroker() && !r.isAllowed(access.Describe, access.Topic, topicName) {
		err = kerr.TopicAuthorizationFailed
	}
	if err != nil {
		return -1, -1, err
	}
	bounds, err := s.store.Bounds(q)
	if err != nil {
		return -1, -1, err
	}
	if code := compareEpochs(reqPartition.CurrentLeaderEpoch, bounds.LeaderEpoch); code != noError {
		return -1, -1, kerr.ErrorForCode(code)
	}
	return s.store.EndOfEpoch(q, reqPartition.LeaderEpoch)
}

// deleteRecords deletes the records of partitions below an offset (KIP-107). The offset may be in the middle of a
// batch.
func (s *Server) deleteRecords(r *request, req *kmsg.DeleteRecordsRequest, resp *kmsg.DeleteRecordsResponse) {
	resp.Topics = make([]kmsg.DeleteRecordsResponseTopic, 0, len(req.Topics))

	ctx, cancel := beginWaiting(r, req.TimeoutMillis)
	defer cancel()
	for i := range req.Topics {
		reqTopic := &req.Topics[i]
		respTopic := kmsg.NewDeleteRecordsResponseTopic()
		respTopic.Topic = reqTopic.Topic
		respTopic.Partitions = make([]kmsg.DeleteRecordsResponseTopicPartition, 0, len(reqTopic.Partitions))

		for _, reqPartition := range reqTopic.Partitions {
			p := kmsg.NewDeleteRecordsResponseTopicPartition()
			p.Partition = reqPartition.Partition
			logStart, err := s.deletePartitionRecords(ctx, r, reqTopic.Topic, reqPartition)
			p.LowWatermark, p.ErrorCode = logStart, errorCode(err)
			respTopic.Partitions = append(respTopic.Partitions, p)
		}
		resp.Topics = append(resp.Topics, respTopic)
	}
}

// deletePartitionRecords deletes the records of a partition below an offset, or all of them for -1. It returns the new
// log start, or -1 and an error.
func (s *Server) deletePartitionRecords(
	ctx context.Context, r *request, topicName string, reqPartition kmsg.DeleteRecordsRequestTopicPartition,
) (int64, error) {
	partition, before := reqPartition.Partition, reqPartition.Offset
	t, q, err := s.findPartition(r, access.Delete, topicName, partition)
	if err != nil {
		return -1, err
	}
	if !t.Config.Delete {
		return -1, fmt.Errorf("deleting records of topic %.250q: its %s is not delete: %w",
			topicName, topic.CleanupPolicy, kerr.PolicyViolation)
	}

	bounds, err := s.store.Bounds(q)
	if err != nil {
		return -1, err
	}
	if before == -1 {
		before = bounds.HighWatermark
	}
	if before < 0 || before > bounds.HighWatermark {
		return -1, fmt.Errorf("deleting records of topic %.250q, partition %d, before %d: the end is %d: %w",
			topicName, partition, before, bounds.HighWatermark, kerr.OffsetOutOfRange)
	}
	if before > bounds.LogStart {
		start := func(offset int64) any { return map[string]int64{"partition": int64(partition), "start": offset} }
		if err := r.session.RecordChange("delete-records", "topic:"+topicName, start(bounds.LogStart), start(before)); err != nil {
			return -1, err
		}
	}

	if err := ctx.Err(); err != nil {
		return -1, err
	}
	logStart, err := s.store.DeleteRecords(q, before)
	if err != nil {
		return -1, err
	}
	return logStart, nil
}
