package remoting

import (
	"cmp"
	"context"
	"strings"

	"github.com/penstockio/penstock/broker/internal/message"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/remoting/wire"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
)

// A client with a namespace writes it before each name, with a % between them. The broker has a dot there, as it has
// for the clients of gRPC. Classic clients refuse dots, so a % also lets them name any topic that has one.

// topicName is the name of a topic.
type topicName struct {
	stored  string // as the broker has it
	retryOf string // the group, if the client has named the topic %RETRY%GROUP
}

func parseTopicName(given string) (topicName, error) {
	var name topicName
	if group, isRetry := strings.CutPrefix(given, message.RetryAlias); isRetry {
		name = retryTopicOf(withDots(group))
	} else if group, isDeadLetter := strings.CutPrefix(given, message.DeadLetterAlias); isDeadLetter {
		name.stored = message.DeadLetterPrefix + withDots(group)
	} else {
		name.stored = withDots(given)
	}

	if topic.CheckName(name.stored) != nil {
		return name, refuse(wire.TopicNotExist,
			"%.300q is no topic name: it needs 1 to %d of a-z, A-Z, 0-9, '%%', '_' and '-'",
			given, topic.MaxNameLength)
	}
	return name, nil
}

func retryTopicOf(group string) topicName {
	return topicName{stored: message.RetryPrefix + group, retryOf: group}
}

func withDots(name string) string { return strings.ReplaceAll(name, "%", ".") }

func withoutDots(name string) string { return strings.ReplaceAll(name, ".", "%") }

// clientTopicName returns the name by which classic clients know a topic.
func clientTopicName(stored string) string {
	if group, isRetry := strings.CutPrefix(stored, message.RetryPrefix); isRetry {
		return message.RetryAlias + withoutDots(group)
	}
	if group, isDeadLetter := strings.CutPrefix(stored, message.DeadLetterPrefix); isDeadLetter {
		return message.DeadLetterAlias + withoutDots(group)
	}
	return withoutDots(stored)
}

// group returns the name that a consumer group has in the broker, if the ACLs allow the sender an operation on it.
func (r *request) group(given string, op access.Operation) (string, error) {
	if r.malformed != nil {
		return "", r.malformed
	}
	name := withDots(given)
	if name == "" || topic.CheckName(message.RetryPrefix+name) != nil {
		return "", refuse(wire.GroupNotExist,
			"%.300q is no group name: it needs 1 to %d of a-z, A-Z, 0-9, '%%', '_' and '-'",
			given, topic.MaxNameLength-len(message.RetryPrefix))
	}
	if err := r.require(op, access.Group, name); err != nil {
		return "", err
	}

	if r.server.ShareGroups.Exists(name) {
		return "", refuse(wire.NoPermission,
			"%s is a share group, such as gRPC consumers have: choose another name, or delete that group", name)
	}
	return name, nil
}

// belongsToGroup reports whether the ACLs of a group decide on an operation, instead of those of the topic. As in
// RocketMQ, whoever may read a group may use its retry topic. A rule that denies the topic holds all the same.
func belongsToGroup(user *access.Session, name topicName, op access.Operation) bool {
	isUse := op == access.Read || op == access.Write || op == access.Describe
	return name.retryOf != "" && isUse && !user.IsDenied(op, access.Topic, name.stored)
}

// rightFor returns what a user needs for an operation on a topic.
func rightFor(user *access.Session, name topicName, op access.Operation) (access.Operation, access.ResourceType, string) {
	switch {
	case !belongsToGroup(user, name, op):
		return op, access.Topic, name.stored
	case op == access.Describe:
		return access.Describe, access.Group, name.retryOf
	}
	return access.Read, access.Group, name.retryOf
}

// topicName returns the name of a topic, if the ACLs allow the sender an operation on it.
func (r *request) topicName(given string, op access.Operation) (topicName, error) {
	if r.malformed != nil {
		return topicName{}, r.malformed
	}
	name, err := parseTopicName(given)
	if err != nil {
		return name, err
	}
	return name, r.require(rightFor(r.user.Session, name, op))
}

// maySee reports whether a topic may appear in a list for the sender.
func (r *request) maySee(t *topic.Topic) bool {
	name, _ := parseTopicName(clientTopicName(t.Name))
	return r.user.IsAllowed(rightFor(r.user.Session, name, access.Describe))
}

// topic returns a topic, if the ACLs allow the sender an operation on it. For reading and writing, the topic's own
// permission must allow that too.
func (r *request) topic(given string, op access.Operation) (*topic.Topic, error) {
	name, err := r.topicName(given, op)
	if err != nil {
		return nil, err
	}

	t := r.server.Topics.Get(name.stored)
	if t == nil {
		return nil, errNoTopic(name)
	}
	return t, checkPermission(t, op)
}

func errNoTopic(name topicName) error {
	return refuse(wire.TopicNotExist, "there is no topic %s; create it with: penstock topic create %[1]s", name.stored)
}

func checkPermission(t *topic.Topic, op access.Operation) error {
	permission := t.Config.RocketMQPermission
	if op == access.Read && permission == "W" || op == access.Write && permission == "R" {
		return refuse(wire.NoPermission, "topic %s has %s=%s", t.Name, topic.RocketMQPermission, permission)
	}
	return nil
}

// partition is what RocketMQ calls a queue.
type partition struct {
	topic *topic.Topic
	index int32
	queue queue.ID
}

func partitionOf(t *topic.Topic, index int64) (partition, error) {
	if index < 0 || index >= int64(t.Partitions()) {
		return partition{}, refuse(wire.SystemError, "topic %s has no queue %d: it has %d",
			t.Name, index, t.Partitions())
	}
	q, _ := t.Queue(int32(index))
	return partition{t, int32(index), q}, nil
}

func partitionsOf(t *topic.Topic) []partition {
	all := make([]partition, t.Partitions())
	for i := range all {
		all[i], _ = partitionOf(t, int64(i))
	}
	return all
}

// partition returns the queue that the fields of the request name, if the sender may do an operation on its topic.
func (r *request) partition(op access.Operation) (partition, error) {
	index := r.number("queueId")
	t, err := r.topic(r.Fields["topic"], op)
	if err != nil {
		return partition{}, err
	}
	return partitionOf(t, index)
}

// mayCreate reports whether the ACLs allow the sender to create a topic.
func (r *request) mayCreate(name string) bool {
	mayCreateAll := r.user.IsAllowed(access.Create, access.Cluster,
		access.ClusterName) && !r.server.Access.IsOwnTopic(name)
	return mayCreateAll || r.user.IsAllowed(access.Create, access.Topic, name)
}

// changeContext returns the context for a change of topics, in which the limits for users apply.
func (r *request) changeContext() context.Context {
	ctx := context.WithoutCancel(r.conn.ctx)
	if r.user.IsUnrestricted() {
		return ctx
	}
	return topic.ForUser(ctx)
}

// ensureTopic returns a topic, which it creates if there is none. It checks no ACL.
func (r *request) ensureTopic(spec topic.Spec) (*topic.Topic, error) {
	topics := r.server.Topics
	if t := topics.Get(spec.Name); t != nil {
		return t, nil
	}

	err := r.changePartitions(spec.Partitions, func(ctx context.Context) error {
		if err := r.user.RecordChange("create", "topic:"+spec.Name, nil, spec); err != nil {
			return err
		}
		err := topics.Create(ctx, []topic.Spec{spec}, topic.Apply)[0].Err
		if err != nil && topics.Get(spec.Name) == nil {
			r.user.RecordFailure("create", "topic:"+spec.Name, err.Error())
		}
		return err
	})
	if t := topics.Get(spec.Name); t != nil { // another request may have been first
		return t, nil
	}
	return nil, cmp.Or(err, errNoTopic(topicName{stored: spec.Name}))
}

// growTopic adds partitions to a topic until it has the given number. The caller must check the ACLs.
func (r *request) growTopic(t *topic.Topic, partitions int32) error {
	return r.changePartitions(partitions-t.AllPartitions(), func(ctx context.Context) error {
		return r.server.Topics.CreatePartitions(ctx, t.Name, partitions, topic.Apply)
	})
}
