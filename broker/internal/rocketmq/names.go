package rocketmq

import (
	"cmp"
	"strings"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/penstockio/penstock/broker/internal/message"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
)

// RocketMQ names some topics after a group.
const (
	deadLetterAlias  = message.DeadLetterAlias
	deadLetterPrefix = message.DeadLetterPrefix
	retryAlias       = message.RetryAlias
	systemPrefix     = "rmq_sys_"
)

const maxGroupNameBytes = 120

// qualify returns a name with the namespace of a resource, or else with that of the caller.
func (c *caller) qualify(r *v2.Resource, name string) string {
	if namespace := cmp.Or(r.GetResourceNamespace(), c.namespace); namespace != "" && name != "" {
		return namespace + "." + name
	}
	return name
}

// topicName returns the name that a topic has in the broker.
func (c *caller) topicName(r *v2.Resource) (string, error) {
	given := r.GetName()
	if strings.HasPrefix(given, retryAlias) {
		return "", refuse(v2.Code_TOPIC_NOT_FOUND, "there are no retry topics: a message stays in its topic until it is consumed")
	}

	group, isAlias := strings.CutPrefix(given, deadLetterAlias)
	name := c.qualify(r, group)
	if isAlias {
		name = deadLetterPrefix + name
	}
	if group == "" || topic.CheckName(name) != nil || strings.HasPrefix(given, systemPrefix) {
		return "", refuse(v2.Code_ILLEGAL_TOPIC, "%.300q is no topic name: it needs 1 to %d of a-z, A-Z, 0-9, '.', '_' and '-', "+
			"and must not begin with %s", name, topic.MaxNameLength, systemPrefix)
	}
	return name, nil
}

// topic returns a topic, if the ACLs allow the caller an operation on it. For reading and writing, the topic's own
// permission must allow that too.
func (c *caller) topic(r *v2.Resource, op access.Operation) (*topic.Topic, error) {
	name, err := c.topicName(r)
	if err != nil {
		return nil, err
	}
	if err := c.require(op, access.Topic, name); err != nil {
		return nil, err
	}

	t := c.server.Topics.Get(name)
	if t == nil {
		return nil, refuse(v2.Code_TOPIC_NOT_FOUND, "there is no topic %s; create it with: penstock topic create %[1]s", name)
	}
	if op == access.Read && !isReadable(t) || op == access.Write && !isWritable(t) {
		return nil, refuse(v2.Code_FORBIDDEN, "topic %s has %s=%s", name, topic.RocketMQPermission, t.Config.RocketMQPermission)
	}
	return t, nil
}

func isReadable(t *topic.Topic) bool { return t.Config.RocketMQPermission != "W" }

func isWritable(t *topic.Topic) bool { return t.Config.RocketMQPermission != "R" }

// isFIFO reports whether a topic is only for FIFO messages.
func isFIFO(t *topic.Topic) bool { return t.Config.RocketMQMessageType == v2.MessageType_FIFO.String() }

// groupName returns the name that a consumer group has in the broker. It checks no ACL.
func (c *caller) groupName(r *v2.Resource) (string, error) {
	isForbidden := func(c rune) bool {
		isAlphanumeric := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9'
		return !isAlphanumeric && !strings.ContainsRune("._-%|", c)
	}

	name := c.qualify(r, r.GetName())
	isTooLong := len(r.GetName()) > maxGroupNameBytes || len(name) > topic.MaxNameLength-len(deadLetterPrefix)
	if name == "" || isTooLong || strings.ContainsFunc(name, isForbidden) {
		return "", refuse(v2.Code_ILLEGAL_CONSUMER_GROUP,
			"%.300q is no group name: it needs 1 to %d of a-z, A-Z, 0-9, '.', '_', '-', '%%' and '|'", name, maxGroupNameBytes)
	}
	return name, nil
}
