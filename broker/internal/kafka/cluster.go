package kafka

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
)

// The types of endpoints in DescribeCluster.
const (
	brokerEndpoint     = 1
	controllerEndpoint = 2
)

// describeCluster describes the cluster, whose only node is this broker.
func (s *Server) describeCluster(r *request, req *kmsg.DescribeClusterRequest, resp *kmsg.DescribeClusterResponse) {
	resp.ClusterID, resp.ControllerID = s.config.ClusterID, s.config.NodeID
	resp.EndpointType = brokerEndpoint
	resp.ClusterAuthorizedOperations = operationsNotRequested
	resp.Brokers = []kmsg.DescribeClusterResponseBroker{}

	if req.Version >= 1 {
		if err := checkEndpointType(req.EndpointType); err != nil {
			resp.ErrorCode, resp.ErrorMessage = errorCode(err), errorMessage(err)
			return
		}
	}

	if req.IncludeClusterAuthorizedOperations {
		resp.ClusterAuthorizedOperations = r.allowedOperations(access.Cluster, access.ClusterName)
	}
	endpoint := s.config.AdvertisedEndpoint(r.session.Listener)
	broker := kmsg.NewDescribeClusterResponseBroker()
	broker.NodeID, broker.Host, broker.Port = s.config.NodeID, endpoint.Host, endpoint.Port
	resp.Brokers = append(resp.Brokers, broker)
}

func checkEndpointType(endpointType int8) error {
	switch endpointType {
	case brokerEndpoint:
		return nil
	case controllerEndpoint:
		return fmt.Errorf("this listener is a broker's, not a controller's: %w", kerr.MismatchedEndpointType)
	}
	return fmt.Errorf("endpoint type %d: %w", endpointType, kerr.UnsupportedEndpointType)
}

// findCoordinator returns this broker for every group and every transactional id.
func (s *Server) findCoordinator(r *request, req *kmsg.FindCoordinatorRequest, resp *kmsg.FindCoordinatorResponse) {
	resp.NodeID, resp.Port = -1, -1
	resp.Coordinators = []kmsg.FindCoordinatorResponseCoordinator{}

	endpoint := s.config.AdvertisedEndpoint(r.session.Listener)
	if req.Version < 4 { // one key, whose coordinator is in the response itself
		err := s.checkCoordinatorKey(r, req.CoordinatorType, req.CoordinatorKey)
		resp.ErrorCode, resp.ErrorMessage = errorCode(err), errorMessage(err)
		if err == nil {
			resp.NodeID, resp.Host, resp.Port = s.config.NodeID, endpoint.Host, endpoint.Port
		}
		return
	}

	for _, key := range distinct(req.CoordinatorKeys) {
		coordinator := kmsg.NewFindCoordinatorResponseCoordinator()
		coordinator.Key = key
		coordinator.NodeID, coordinator.Port = -1, -1
		err := s.checkCoordinatorKey(r, req.CoordinatorType, key)
		coordinator.ErrorCode, coordinator.ErrorMessage = errorCode(err), errorMessage(err)
		if err == nil {
			coordinator.NodeID, coordinator.Host, coordinator.Port = s.config.NodeID, endpoint.Host, endpoint.Port
		}
		resp.Coordinators = append(resp.Coordinators, coordinator)
	}
}

// The types of coordinators in FindCoordinator.
const (
	groupCoordinator       = 0
	transactionCoordinator = 1
)

// checkCoordinatorKey returns an error if the client may not see the group or transactional id with this key, or if
// there is no such type of coordinators.
func (s *Server) checkCoordinatorKey(r *request, coordinatorType int8, key string) error {
	switch coordinatorType {
	case groupCoordinator:
		return s.checkGroup(r, access.Describe, key)
	case transactionCoordinator:
		return s.authorizeTransactionalID(r, access.Describe, key)
	}
	return fmt.Errorf("coordinators of type %d: %w", coordinatorType, kerr.InvalidRequest)
}

// describeLogDirs returns how many bytes each partition has. There is one directory, because all partitions
// share one log.
func (s *Server) describeLogDirs(r *request, req *kmsg.DescribeLogDirsRequest, resp *kmsg.DescribeLogDirsResponse) {
	resp.Dirs = []kmsg.DescribeLogDirsResponseDir{}
	if !r.isAllowedOnCluster(access.Describe) {
		resp.ErrorCode = kerr.ClusterAuthorizationFailed.Code
		return
	}

	dir := kmsg.NewDescribeLogDirsResponseDir()
	dir.Dir = s.config.DataDir
	dir.TotalBytes, dir.UsableBytes = orUnknown(disk.OS{}.Total(dir.Dir)), orUnknown(disk.OS{}.Free(dir.Dir))
	dir.Topics = []kmsg.DescribeLogDirsResponseDirTopic{}
	if req.Topics == nil { // all topics
		topics := s.topics.All()
		if !r.reserveResponse(countPartitions(topics) * logDirPartitionBytes) {
			return // the response is not sent
		}
		for _, t := range topics {
			dir.Topics = append(dir.Topics, s.describeTopicSize(t, allPartitions(t)))
		}
	}
	for i := range req.Topics {
		if t := s.topics.Get(req.Topics[i].Topic); t != nil {
			dir.Topics = append(dir.Topics, s.describeTopicSize(t, req.Topics[i].Partitions))
		}
	}
	resp.Dirs = append(resp.Dirs, dir)
}

func orUnknown(bytes int64, err error) int64 {
	if err != nil {
		return -1
	}
	return bytes
}

// describeTopicSize returns the sizes of those partitions that exist.
func (s *Server) describeTopicSize(t *topic.Topic, partitions []int32) kmsg.DescribeLogDirsResponseDirTopic {
	respTopic := kmsg.NewDescribeLogDirsResponseDirTopic()
	respTopic.Topic = t.Name
	respTopic.Partitions = []kmsg.DescribeLogDirsResponseDirTopicPartition{}
	for _, partition := range partitions {
		q, ok := t.QueueEvenIfClosed(partition)
		if !ok {
			continue
		}
		size, err := s.store.Size(q)
		if err != nil {
			continue // the topic is being deleted
		}
		p := kmsg.NewDescribeLogDirsResponseDirTopicPartition()
		p.Partition, p.Size = partition, size
		respTopic.Partitions = append(respTopic.Partitions, p)
	}
	return respTopic
}

func allPartitions(t *topic.Topic) []int32 {
	partitions := make([]int32, t.AllPartitions())
	for i := range partitions {
		partitions[i] = int32(i)
	}
	return partitions
}

// electLeaders answers for each partition that no election is needed: this broker is always the leader.
func (s *Server) electLeaders(r *request, req *kmsg.ElectLeadersRequest, resp *kmsg.ElectLeadersResponse) {
	resp.Topics = []kmsg.ElectLeadersResponseTopic{}
	if !r.isAllowedOnCluster(access.Alter) {
		resp.ErrorCode = kerr.ClusterAuthorizationFailed.Code
		return
	}

	partitions := 0
	for i := range req.Topics {
		partitions += len(req.Topics[i].Partitions)
	}
	if !r.reserveResponse(int64(partitions) * partitionErrorBytes) {
		return // the response is not sent
	}

	// A request without topics asks for those that need an election. None does.
	for i := range req.Topics {
		name := req.Topics[i].Topic
		respTopic := kmsg.NewElectLeadersResponseTopic()
		respTopic.Topic = name
		respTopic.Partitions = []kmsg.ElectLeadersResponseTopicPartition{}
		for _, partition := range req.Topics[i].Partitions {
			_, _, err := s.lookUpPartition(name, partition)
			if err == nil {
				err = fmt.Errorf("topic %.250q, partition %d: %w", name, partition, kerr.ElectionNotNeeded)
			}
			p := kmsg.NewElectLeadersResponseTopicPartition()
			p.Partition = partition
			p.ErrorCode, p.ErrorMessage = errorCode(err), partitionErrorMessage(err)
			respTopic.Partitions = append(respTopic.Partitions, p)
		}
		resp.Topics = append(resp.Topics, respTopic)
	}
}

// listPartitionReassignments returns an empty list: with one broker, no partition ever moves.
func (s *Server) listPartitionReassignments(
	r *request, _ *kmsg.ListPartitionReassignmentsRequest, resp *kmsg.ListPartitionReassignmentsResponse,
) {
	resp.Topics = []kmsg.ListPartitionReassignmentsResponseTopic{}
	if !r.isAllowedOnCluster(access.Describe) {
		resp.ErrorCode = kerr.ClusterAuthorizationFailed.Code
	}
}
