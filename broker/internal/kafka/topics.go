package kafka

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
)

// beginWaiting ends the turn of a request that is going to wait for the disk. It returns a context that ends with that
// of the request, and also after the timeout that the client has given.
func beginWaiting(r *request, timeoutMillis int32) (context.Context, context.CancelFunc) {
	r.turn.end()
	if timeoutMillis <= 0 {
		return context.WithCancel(r.ctx)
	}
	return context.WithTimeout(r.ctx, time.Duration(timeoutMillis)*time.Millisecond)
}

func (s *Server) createTopics(r *request, req *kmsg.CreateTopicsRequest, resp *kmsg.CreateTopicsResponse) {
	resp.Topics = make([]kmsg.CreateTopicsResponseTopic, len(req.Topics))

	var specs []topic.Spec
	var indexes []int // of specs, in the request
	for i := range req.Topics {
		respTopic := kmsg.NewCreateTopicsResponseTopic()
		respTopic.Topic = req.Topics[i].Topic
		respTopic.NumPartitions, respTopic.ReplicationFactor = -1, -1
		respTopic.Configs = []kmsg.CreateTopicsResponseTopicConfig{}

		spec, err := s.newTopicSpec(r, &req.Topics[i])
		if err == nil {
			specs, indexes = append(specs, spec), append(indexes, i)
		}
		respTopic.ErrorCode, respTopic.ErrorMessage = errorCode(err), errorMessage(err)
		resp.Topics[i] = respTopic
	}

	possibleTopics := int64(min(len(specs), topic.MaxNewPartitions))
	if !r.reserveResponse(possibleTopics * int64(len(topic.Keys)) * configBytes) {
		return // the response is not sent
	}
	ctx, cancel := beginWaiting(r, req.TimeoutMillis)
	defer cancel()
	created := 0
	for i, result := range s.createAudited(ctx, r, specs, topic.Mode(req.ValidateOnly)) {
		respTopic := &resp.Topics[indexes[i]]
		if result.Err != nil {
			respTopic.ErrorCode, respTopic.ErrorMessage = errorCode(result.Err), errorMessage(result.Err)
			continue
		}

		if r.session.IsAllowed(access.DescribeConfigs, access.Topic, result.Topic.Name) {
			s.fillCreatedTopic(respTopic, result.Topic)
		} else {
			respTopic.ConfigErrorCode = kerr.TopicAuthorizationFailed.Code
		}
		if req.ValidateOnly {
			continue
		}
		r.changedPartitions += int(result.Topic.Partitions())
		respTopic.TopicID = result.Topic.ID
		if created++; created <= maxTopicLines {
			s.log.Info("topic created", "topic", result.Topic.Name, "id", result.Topic.ID,
				"partitions", result.Topic.Partitions(), "client", r.session.clientID)
		}
	}
	s.logFurtherTopics("more topics created by one request", created)
}

// awaitChangeTurn lets only one request of each user wait for the lock of all topics. Otherwise a user with many
// connections could make everybody else wait for minutes. Unless it returns an error, end has to be called.
func (s *Server) awaitChangeTurn(ctx context.Context, r *request) (end func(), err error) {
	user := r.session.limitedUser()
	if s.access.IsOpen() || user == "" {
		return func() {}, nil
	}

	turn := s.changeTurns.of(user)
	if err := awaitPlace(ctx, turn); err != nil {
		return nil, fmt.Errorf("waiting for the user's earlier topic changes: %w: %w", err, kerr.RequestTimedOut)
	}
	return func() { <-turn }, nil
}

// createAudited creates topics, after it has written those that do not exist yet into the audit log.
func (s *Server) createAudited(ctx context.Context, r *request, specs []topic.Spec, mode topic.Mode) []topic.CreateResult {
	end, err := s.awaitChangeTurn(ctx, r)
	if err != nil {
		return slices.Repeat([]topic.CreateResult{{Err: err}}, len(specs))
	}
	defer end()

	states := map[string]topicState{}
	for _, spec := range specs {
		if mode == topic.Apply && s.topics.Get(spec.Name) == nil && topic.CheckName(spec.Name) == nil {
			states[spec.Name] = topicState{spec.Partitions, spec.Settings}
		}
	}

	if len(states) > 0 {
		if err := r.session.RecordChange("create", nameTopics(states), nil, states); err != nil {
			return slices.Repeat([]topic.CreateResult{{Err: err}}, len(specs))
		}
	}

	results := s.topics.Create(s.limitPartitions(ctx, r), specs, mode)
	for i, result := range results {
		if _, isAudited := states[specs[i].Name]; isAudited && result.Err != nil {
			r.session.RecordFailure("create", "topic:"+specs[i].Name, result.Err.Error())
		}
	}
	return results
}

// limitPartitions returns the context for a change that adds, opens or closes partitions.
func (s *Server) limitPartitions(ctx context.Context, r *request) context.Context {
	if s.access.IsOpen() || r.session.limitedUser() == "" {
		return ctx
	}
	return topic.ForUser(ctx)
}

// deleteAudited deletes topics, after it has written that into the audit log.
func (s *Server) deleteAudited(ctx context.Context, r *request, ids []topic.ID) []error {
	end, err := s.awaitChangeTurn(ctx, r)
	if err != nil {
		return slices.Repeat([]error{err}, len(ids))
	}
	defer end()

	states := map[string]topicState{}
	for _, id := range ids {
		if t := s.topics.GetByID(id); t != nil {
			states[t.Name] = topicState{t.AllPartitions(), t.Settings}
			r.changedPartitions += int(t.AllPartitions())
		}
	}

	if len(states) > 0 {
		if err := r.session.RecordChange("delete", nameTopics(states), states, nil); err != nil {
			return slices.Repeat([]error{err}, len(ids))
		}
	}
	return s.topics.Delete(ctx, ids)
}

// auditMemory estimates the memory that it takes to write the settings of topics into the audit log. They can be far
// longer than the request that deletes the topics.
func (s *Server) auditMemory(ids []topic.ID) (size int64) {
	for _, id := range distinct(ids) {
		if t := s.topics.GetByID(id); t != nil {
			for name, value := range t.Settings {
				size += 2 * int64(len(name)+len(value)) // the encoder's buffer, and the line
			}
		}
	}
	return min(size, 2*s.responseBudget.size) // as much as any response may take
}

// topicState is a topic as the audit log has it.
type topicState struct {
	Partitions int32             `json:"partitions"`
	Settings   map[string]string `json:"settings,omitempty"`
}

func nameTopics(states map[string]topicState) string {
	return "topic:" + strings.Join(slices.Sorted(maps.Keys(states)), ",")
}

// fillCreatedTopic fills in the partitions and settings that a new topic has, or would have.
func (s *Server) fillCreatedTopic(respTopic *kmsg.CreateTopicsResponseTopic, t *topic.Topic) {
	respTopic.NumPartitions, respTopic.ReplicationFactor = t.Partitions(), 1
	for _, setting := range s.topics.DescribeSettings(t.Settings) {
		config := kmsg.NewCreateTopicsResponseTopicConfig()
		config.Name, config.Value = setting.Name, &setting.Value
		config.Source = int8(sourceOf(setting))
		respTopic.Configs = append(respTopic.Configs, config)
	}
}

// newTopicSpec returns what to create for a topic of a request. The client gives either the numbers of partitions and
// replicas, or an assignment of partitions to brokers.
func (s *Server) newTopicSpec(r *request, reqTopic *kmsg.CreateTopicsRequestTopic) (topic.Spec, error) {
	name := reqTopic.Topic
	spec := topic.Spec{Name: name, Partitions: reqTopic.NumPartitions, Settings: map[string]string{}}
	if !s.isCreationAllowed(r, name) {
		return spec, fmt.Errorf("creating topic %.250q: %w", name, kerr.TopicAuthorizationFailed)
	}

	replicas := int(reqTopic.ReplicationFactor)
	if len(reqTopic.ReplicaAssignment) > 0 {
		if reqTopic.NumPartitions != -1 || reqTopic.ReplicationFactor != -1 {
			return spec, fmt.Errorf("topic %.250q: give an assignment of replicas or numbers of partitions and replicas: %w",
				name, kerr.InvalidRequest)
		}
		assigned, err := countAssignedReplicas(reqTopic)
		if err != nil {
			return spec, err
		}
		spec.Partitions = int32(len(reqTopic.ReplicaAssignment))
		replicas = assigned
	} else if reqTopic.NumPartitions == -1 {
		spec.Partitions = s.config.DefaultPartitions
	}
	if err := s.checkReplicationFactor(name, replicas); err != nil {
		return spec, err
	}

	for _, config := range reqTopic.Configs {
		if _, isRepeated := spec.Settings[config.Name]; isRepeated {
			return spec, fmt.Errorf("topic %.250q: setting %.250q is given twice: %w", name, config.Name, kerr.InvalidRequest)
		}
		if config.Value == nil {
			return spec, fmt.Errorf("topic %.250q: setting %.250q is null: %w", name, config.Name, kerr.InvalidConfig)
		}
		spec.Settings[config.Name] = *config.Value
	}
	return spec, nil
}

// countAssignedReplicas returns the largest number of replicas that an assignment gives to a partition. It
// checks that the assignment names all partitions from 0 on once.
func countAssignedReplicas(reqTopic *kmsg.CreateTopicsRequestTopic) (int, error) {
	replicas := 0
	partitions := len(reqTopic.ReplicaAssignment)
	seen := map[int32]bool{}
	for _, assignment := range reqTopic.ReplicaAssignment {
		partition := assignment.Partition
		isInRange := partition >= 0 && int(partition) < partitions
		if !isInRange || seen[partition] || len(assignment.Replicas) == 0 {
			return 0, fmt.Errorf("topic %.250q: the assignment doesn't name partitions 0 to %d once each: %w",
				reqTopic.Topic, partitions-1, kerr.InvalidReplicaAssignment)
		}
		seen[partition] = true
		replicas = max(replicas, len(assignment.Replicas))
	}
	return replicas, nil
}

// checkReplicationFactor accepts one replica, because this broker is one node. By default it accepts more as
// well, and still keeps one: Kafka Connect asks for 3 by default.
func (s *Server) checkReplicationFactor(topicName string, replicas int) error {
	if replicas == 1 || replicas == -1 {
		return nil
	}
	if replicas < 1 {
		return fmt.Errorf("topic %.250q: there is no replication factor %d: %w",
			topicName, replicas, kerr.InvalidReplicationFactor)
	}
	if !s.config.ClampReplicationFactor {
		return fmt.Errorf("topic %.250q: replication factor %d on one broker (replication.factor.clamp would make it 1): %w",
			topicName, replicas, kerr.InvalidReplicationFactor)
	}

	s.warnAboutReplicas.Do(func() {
		s.log.Warn("a replication factor above 1 was asked for; this broker is one node and keeps one replica (logged once)",
			"topic", topicName, "asked", replicas)
	})
	return nil
}

func (s *Server) deleteTopics(r *request, req *kmsg.DeleteTopicsRequest, resp *kmsg.DeleteTopicsResponse) {
	reqTopics := req.Topics
	for i := range req.TopicNames { // of versions below 6
		reqTopic := kmsg.NewDeleteTopicsRequestTopic()
		reqTopic.Topic = &req.TopicNames[i]
		reqTopics = append(reqTopics, reqTopic)
	}
	resp.Topics = make([]kmsg.DeleteTopicsResponseTopic, len(reqTopics))

	var ids []topic.ID
	var indexes []int // of ids, in the request
	for i := range reqTopics {
		respTopic := kmsg.NewDeleteTopicsResponseTopic()
		respTopic.Topic, respTopic.TopicID = reqTopics[i].Topic, reqTopics[i].TopicID
		t, err := s.topicToDelete(r, &reqTopics[i])
		if err == nil {
			respTopic.Topic, respTopic.TopicID = &t.Name, t.ID
			ids, indexes = append(ids, t.ID), append(indexes, i)
		}
		respTopic.ErrorCode, respTopic.ErrorMessage = errorCode(err), errorMessage(err)
		resp.Topics[i] = respTopic
	}

	if !r.reserveResponse(s.auditMemory(ids)) {
		return // the response is not sent
	}
	ctx, cancel := beginWaiting(r, req.TimeoutMillis)
	defer cancel()
	deleted := 0
	for i, err := range s.deleteAudited(ctx, r, ids) {
		respTopic := &resp.Topics[indexes[i]]
		respTopic.ErrorCode, respTopic.ErrorMessage = errorCode(err), errorMessage(err)
		if err != nil {
			continue
		}
		if deleted++; deleted <= maxTopicLines {
			s.log.Info("topic deleted", "topic", *respTopic.Topic, "id", ids[i], "client", r.session.clientID)
		}
	}
	s.logFurtherTopics("more topics deleted by one request", deleted)
}

// topicToDelete returns a topic of a request, which names it by its name or its id. It returns an error if there is no
// such topic, or if the client may not delete it.
func (s *Server) topicToDelete(r *request, reqTopic *kmsg.DeleteTopicsRequestTopic) (*topic.Topic, error) {
	if reqTopic.Topic == nil {
		id := topic.ID(reqTopic.TopicID)
		t := s.topics.GetByID(id)
		if t == nil {
			return nil, fmt.Errorf("deleting topic %s: %w", id, kerr.UnknownTopicID)
		}
		if !r.isAllowed(access.Delete, access.Topic, t.Name) {
			return nil, fmt.Errorf("deleting topic %.250q: %w", id.String(), kerr.TopicAuthorizationFailed)
		}
		return t, nil
	}

	name := *reqTopic.Topic
	t := s.topics.Get(name)
	switch isVisible := r.isVisible(access.Topic, name); {
	case t == nil && isVisible:
		return nil, fmt.Errorf("deleting topic %.250q: %w", name, kerr.UnknownTopicOrPartition)
	case !r.isAllowed(access.Delete, access.Topic, name) || !isVisible:
		return nil, fmt.Errorf("deleting topic %.250q: %w", name, kerr.TopicAuthorizationFailed)
	}
	return t, nil
}

func (s *Server) createPartitions(r *request, req *kmsg.CreatePartitionsRequest, resp *kmsg.CreatePartitionsResponse) {
	resp.Topics = make([]kmsg.CreatePartitionsResponseTopic, 0, len(req.Topics))

	ctx, cancel := beginWaiting(r, req.TimeoutMillis)
	defer cancel()

	mentions := map[string]int{}
	for i := range req.Topics {
		mentions[req.Topics[i].Topic]++
	}
	for i := range req.Topics {
		respTopic := kmsg.NewCreatePartitionsResponseTopic()
		respTopic.Topic = req.Topics[i].Topic
		var err error
		if mentions[respTopic.Topic] > 1 {
			err = fmt.Errorf("topic %.250q is named more than once: %w", respTopic.Topic, kerr.InvalidRequest)
		} else {
			err = s.growTopic(ctx, r, &req.Topics[i])
		}
		respTopic.ErrorCode, respTopic.ErrorMessage = errorCode(err), errorMessage(err)
		resp.Topics = append(resp.Topics, respTopic)
	}
}

// growTopic gives a topic more partitions.
func (s *Server) growTopic(ctx context.Context, r *request, reqTopic *kmsg.CreatePartitionsRequestTopic) error {
	req := r.body.(*kmsg.CreatePartitionsRequest)
	name := reqTopic.Topic
	if !r.isAllowed(access.Alter, access.Topic, name) {
		return fmt.Errorf("growing topic %.250q: %w", name, kerr.TopicAuthorizationFailed)
	}

	t := s.topics.Get(name)
	if t != nil && reqTopic.Assignment != nil {
		added := reqTopic.Count - t.Partitions()
		if int(added) != len(reqTopic.Assignment) {
			return fmt.Errorf("growing topic %.250q: %d assignments for %d new partitions: %w",
				name, len(reqTopic.Assignment), added, kerr.InvalidReplicaAssignment)
		}
	}

	ctx = s.limitPartitions(ctx, r)
	end, err := s.awaitChangeTurn(ctx, r)
	if err != nil {
		return err
	}
	defer end()

	err = s.topics.CreatePartitions(ctx, name, reqTopic.Count, topic.ValidateOnly)
	if err != nil || req.ValidateOnly || t == nil {
		return err
	}
	before, after := topicState{Partitions: t.Partitions()}, topicState{Partitions: reqTopic.Count}
	if err := r.session.RecordChange("alter", "topic:"+name, before, after); err != nil {
		return err
	}
	r.changedPartitions += int(after.Partitions - before.Partitions)
	return s.topics.CreatePartitions(ctx, name, reqTopic.Count, topic.Apply)
}
