package remoting

import (
	"strings"

	"github.com/penstockio/penstock/broker/internal/remoting/wire"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
)

// updateGroup creates the retry topic of a group, or gives it more queues. A group needs no creation, and stores no
// settings. It refuses the settings that would stop consumers or retries, since it can't honor them.
func (s *Server) updateGroup(r *request) error {
	config := struct {
		Group       string `json:"groupName"`
		IsEnabled   bool   `json:"consumeEnable"`
		RetryQueues int32  `json:"retryQueueNums"`
	}{IsEnabled: true, RetryQueues: 1}
	if err := r.decodeBody(&config); err != nil {
		return err
	}
	name, err := r.group(config.Group, access.AlterConfigs)
	switch {
	case err != nil:
		return err
	case !config.IsEnabled:
		return refuse(wire.SystemError, "a group can't be disabled: deny its consumers the group with an ACL instead")
	case config.RetryQueues < 1:
		return refuse(wire.SystemError, "a group needs at least one retry queue")
	}

	t, err := r.ensureTopic(topic.Spec{Name: retryTopicOf(name).stored, Partitions: config.RetryQueues})
	if err != nil {
		return err
	}
	if config.RetryQueues > t.AllPartitions() {
		if err := r.user.RecordChange("alter", "topic:"+t.Name, t.AllPartitions(), config.RetryQueues); err != nil {
			return err
		}
		if err := r.growTopic(t, config.RetryQueues); err != nil {
			return err
		}
	}
	return r.succeed(nil)
}

// getConsumeStats returns the offsets of a group in the topics that it has committed to, or in a given one.
func (s *Server) getConsumeStats(r *request) error {
	name, err := r.group(r.Fields["consumerGroup"], access.Describe)
	if err != nil {
		return err
	}
	only, _ := parseTopicName(r.Fields["topic"]) // no topic has a name that is not valid

	return r.laterWithLookups(func() error {
		topics := []*topic.Topic{s.Topics.Get(only.stored)}
		if only.stored == "" {
			for id := range s.Groups.FetchAllOffsets(name) {
				topics = append(topics, s.Topics.GetByID(id))
			}
		}

		var table offsetTable
		for _, t := range topics {
			if t != nil && r.maySee(t) {
				r.addProgress(&table, name, t)
			}
		}
		return r.succeedWithBody(table.encode())
	})
}

func (r *request) addProgress(table *offsetTable, group string, t *topic.Topic) {
	for _, p := range partitionsOf(t) {
		bounds, err := r.server.Store.Bounds(p.queue)
		if err != nil { // the topic is being deleted
			return
		}

		committed, _ := r.server.Groups.LatestOffset(group, t.ID, p.index)
		committed = max(committed, bounds.LogStart)
		table.add(clientTopicName(t.Name), p.index, object{
			"brokerOffset":   bounds.LastStable,
			"consumerOffset": committed,
			"pullOffset":     committed,
			"lastTimestamp":  r.timeBefore(p, committed),
		})
	}
}

// getConnections describes the members of a group.
func (s *Server) getConnections(r *request) error {
	name, err := r.group(r.Fields["consumerGroup"], access.Describe)
	if err != nil {
		return err
	}
	members := s.groups.get(name).listMembers()
	if len(members) == 0 {
		return refuse(wire.ConsumerNotOnline, "the consumer group[%s] not online", name)
	}

	var connections []object
	for _, m := range members {
		connections = append(connections, object{
			"clientId":   m.clientID,
			"clientAddr": m.conn.remote,
			"language":   m.language,
			"version":    m.version,
		})
	}

	first := members[0]
	body := object{
		"connectionSet":     connections,
		"subscriptionTable": r.describeSubscriptions(first),
		"consumeType":       "CONSUME_ACTIVELY",
		"messageModel":      "CLUSTERING",
	}
	if first.data.isPush() {
		body["consumeType"] = "CONSUME_PASSIVELY"
	}
	if first.data.isBroadcasting() {
		body["messageModel"] = "BROADCASTING"
	}
	return r.succeedWithJSON(body)
}

func (r *request) describeSubscriptions(m *member) object {
	described := object{}
	for name, sub := range m.subscriptions {
		if t := r.server.Topics.Get(name); t == nil || !r.maySee(t) {
			continue
		}

		tags := []string{}
		if sub.Language != languageSQL && sub.Expression != "*" {
			for tag := range strings.SplitSeq(sub.Expression, "||") {
				tags = append(tags, strings.TrimSpace(tag))
			}
		}
		described[sub.Topic] = object{
			"topic":          sub.Topic,
			"subString":      sub.Expression,
			"expressionType": sub.Language,
			"subVersion":     sub.version,
			"tagsSet":        tags,
		}
	}
	return described
}

// queryGroupsOfTopic returns the groups that have offsets in a topic.
func (s *Server) queryGroupsOfTopic(r *request) error {
	t, err := r.topic(r.Fields["topic"], access.Describe)
	if err != nil {
		return err
	}

	names := []string{}
	for _, name := range s.Groups.Readers(t) {
		if r.user.IsAllowed(access.Describe, access.Group, name) {
			names = append(names, withoutDots(name))
		}
	}
	return r.succeedWithJSON(object{"groupList": names})
}
