package kafka

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/internal/access"
)

// markerAppend is a transaction marker on its way into the log.
type markerAppend struct {
	pending       *store.PendingAppend
	respPartition *kmsg.WriteTxnMarkersResponseMarkerTopicPartition
}

// result waits until the marker is durable.
func (a *markerAppend) result() error {
	if err := a.pending.Wait(); err != nil {
		return err
	}
	return a.pending.Results()[0].Err
}

// markerTarget says whose transaction a marker ends, and in which partition.
type markerTarget struct {
	producerID int64
	queue      queue.ID
}

// writeTxnMarkers ends the transactions of producers in single partitions. Between Kafka's brokers this is how every
// transaction ends. Here only administrators use it, to abort a transaction that nothing else ends.
func (s *Server) writeTxnMarkers(r *request, req *kmsg.WriteTxnMarkersRequest, resp *kmsg.WriteTxnMarkersResponse) response {
	resp.Markers = make([]kmsg.WriteTxnMarkersResponseMarker, len(req.Markers))

	var appends []markerAppend
	seen := map[markerTarget]bool{}
	now := time.Now().UnixMilli()
	for i := range req.Markers {
		reqMarker, respMarker := &req.Markers[i], &resp.Markers[i]
		respMarker.ProducerID = reqMarker.ProducerID
		respMarker.Topics = make([]kmsg.WriteTxnMarkersResponseMarkerTopic, len(reqMarker.Topics))
		for j := range reqMarker.Topics {
			reqTopic, respTopic := &reqMarker.Topics[j], &respMarker.Topics[j]
			respTopic.Topic = reqTopic.Topic
			respTopic.Partitions = make([]kmsg.WriteTxnMarkersResponseMarkerTopicPartition, len(reqTopic.Partitions))
			for k, partition := range reqTopic.Partitions {
				respPartition := &respTopic.Partitions[k]
				respPartition.Partition = partition

				q, err := s.queueForMarker(r, reqMarker.ProducerID, reqTopic.Topic, partition)
				target := markerTarget{reqMarker.ProducerID, q}
				if err == nil && seen[target] {
					err = fmt.Errorf("the transaction of producer %d is to end twice in one partition: %w",
						reqMarker.ProducerID, kerr.InvalidRequest)
				}
				if err != nil {
					respPartition.ErrorCode = errorCode(err)
					continue
				}
				seen[target] = true

				marker := batch.NewMarker(reqMarker.ProducerID, reqMarker.ProducerEpoch, reqMarker.Committed,
					reqMarker.CoordinatorEpoch, now)
				entry := store.Entry{Kind: commitlog.KindData, Queue: q, Batch: marker}
				appends = append(appends, markerAppend{s.store.Append(store.Durable, entry), respPartition})
			}
		}
	}

	return response{body: resp, complete: func() {
		for i := range appends {
			appends[i].respPartition.ErrorCode = errorCode(appends[i].result())
		}
	}}
}

// queueForMarker returns the queue of a partition, if the client may end a producer's transaction in it.
func (s *Server) queueForMarker(r *request, producerID int64, topicName string, partition int32) (queue.ID, error) {
	if !r.mayActAsBroker() && !r.isAllowedOnCluster(access.Alter) {
		return 0, kerr.ClusterAuthorizationFailed
	}
	_, q, err := s.lookUpPartition(topicName, partition)
	if err != nil {
		return 0, err
	}
	if producerID < 0 {
		return 0, fmt.Errorf("producer %d: %w", producerID, kerr.InvalidProducerIDMapping)
	}
	return q, nil
}
