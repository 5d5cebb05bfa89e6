package remoting

import (
	"context"
	"errors"
	"maps"
	"strings"

	"github.com/penstockio/penstock/broker/internal/remoting/wire"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
)

// getTopicList returns the topics that the sender may see.
func (s *Server) getTopicList(r *request) error {
	if err := r.reserve(usualReadBytes); err != nil {
		return err
	}

	names := []string{}
	for _, t := range s.Topics.All() {
		if r.maySee(t) {
			names = append(names, clientTopicName(t.Name))
		}
	}
	return r.succeedWithJSON(object{"topicList": names})
}

func (s *Server) getTopicConfig(r *request) error {
	t, err := r.topic(r.Fields["topic"], access.Describe)
	if err != nil {
		return err
	}

	queues := queueDataOf(t)
	return r.succeedWithJSON(object{
		"topicName":      r.Fields["topic"],
		"readQueueNums":  queues.ReadQueues,
		"writeQueueNums": queues.WriteQueues,
		"perm":           queues.Permission,
		"attributes":     object{"message.type": t.Config.RocketMQMessageType},
	})
}

// getTopicStats returns the offsets of each queue of a topic, and the time of its last message.
func (s *Server) getTopicStats(r *request) error {
	t, err := r.topic(r.Fields["topic"], access.Describe)
	if err != nil {
		return err
	}

	return r.laterWithLookups(func() error {
		var table offsetTable
		for _, p := range partitionsOf(t) {
			bounds, err := s.Store.Bounds(p.queue)
			if err != nil {
				return err
			}
			table.add(r.Fields["topic"], p.index, object{
				"minOffset":           bounds.LogStart,
				"maxOffset":           bounds.LastStable,
				"lastUpdateTimestamp": r.timeBefore(p, bounds.LastStable),
			})
		}
		return r.succeedWithBody(table.encode())
	})
}

// topicChange is what updateTopic asks for.
type topicChange struct {
	ReadQueues, WriteQueues int64
	Settings                map[string]string
}

func (r *request) decodeTopicChange() (topicChange, error) {
	c := topicChange{r.number("readQueueNums"), r.number("writeQueueNums"), map[string]string{}}
	const inherit = 1 // lets a topic be the template of others
	permission := int(r.number("perm")) &^ inherit
	for setting, bits := range permissions {
		if bits == permission {
			c.Settings[topic.RocketMQPermission] = setting
		}
	}

	switch {
	case r.malformed != nil:
		return c, r.malformed
	case len(c.Settings) == 0:
		return c, refuse(wire.SystemError, "the permission must be 2 (W), 4 (R) or 6 (RW), not %d", permission)
	case c.ReadQueues < 1 || c.ReadQueues > topic.MaxPartitions || c.WriteQueues < 0 || c.WriteQueues > c.ReadQueues:
		return c, refuse(wire.SystemError,
			"a topic needs 1 to %d read queues, and no more write queues than read queues",
			topic.MaxPartitions)
	}

	for attribute := range strings.FieldsFuncSeq(r.Fields["attributes"], func(c rune) bool { return c == ',' }) {
		messageType, isType := strings.CutPrefix(attribute, "+message.type=")
		if !isType {
			return c, refuse(wire.SystemError, "the only attribute of topics is +message.type, not %.100q", attribute)
		}
		c.Settings[topic.RocketMQMessageType] = messageType
	}
	return c, nil
}

// updateTopic creates a topic, or changes it. Queues are never deleted: fewer queues close the others.
func (s *Server) updateTopic(r *request) error {
	change, err := r.decodeTopicChange()
	if err != nil {
		return err
	}
	name, err := r.topicName(r.Fields["topic"], access.Describe)
	if err != nil && !r.mayCreate(name.stored) {
		return err
	}

	t := s.Topics.Get(name.stored)
	switch {
	case t != nil:
		err = r.allowChange(t, change)
	case r.mayCreate(name.stored):
		spec := topic.Spec{Name: name.stored, Partitions: int32(change.ReadQueues), Settings: change.Settings}
		t, err = r.ensureTopic(spec)
	default:
		err = r.require(access.Create, access.Topic, name.stored)
	}
	if err != nil {
		return err
	}

	if err := r.applyChange(t, change); err != nil {
		r.user.RecordFailure("alter", "topic:"+t.Name, err.Error())
		return err
	}
	return r.succeed(nil)
}

// allowChange checks the ACLs for the change of a topic that exists, and writes it into the audit log.
func (r *request) allowChange(t *topic.Topic, change topicChange) error {
	if err := r.require(access.AlterConfigs, access.Topic, t.Name); err != nil {
		return err
	}
	if change.ReadQueues > int64(t.AllPartitions()) {
		if err := r.require(access.Alter, access.Topic, t.Name); err != nil {
			return err
		}
	}

	before := topicChange{int64(t.Partitions()), int64(t.WritablePartitions), t.Settings}
	return r.user.RecordChange("alter", "topic:"+t.Name, before, change)
}

func (r *request) applyChange(t *topic.Topic, change topicChange) error {
	ctx, topics, all := r.changeContext(), r.server.Topics, int64(t.AllPartitions())
	setQueues := func(read, write int64) error {
		return topics.AlterSettings(ctx, t.Name, topic.Apply, func(settings map[string]string) error {
			maps.Copy(settings, change.Settings)
			for key, open := range map[string]int64{topic.ReadPartitions: read, topic.WritePartitions: write} {
				if settings[key] = decimal(open); open == all {
					delete(settings, key)
				}
			}
			return nil
		})
	}

	if change.ReadQueues > all { // only a topic whose partitions are all open can grow
		if err := setQueues(all, all); err != nil {
			return err
		}
		if err := r.growTopic(t, int32(change.ReadQueues)); err != nil {
			return err
		}
		all = change.ReadQueues
	}
	return setQueues(change.ReadQueues, change.WriteQueues)
}

// ignoreOrderConfig serves `updateTopic -o true`, which stores the list of a topic's queues so that it stays the same
// while one of several brokers is down. With one broker that makes no difference.
func (s *Server) ignoreOrderConfig(r *request) error {
	if namespace := r.Fields["namespace"]; namespace != "ORDER_TOPIC_CONFIG" {
		return refuse(wire.NotSupported, "keys and values in the namespace %.100q are not supported", namespace)
	}
	return r.succeed(wire.Fields{"value": ""})
}

// deleteTopic deletes a topic with its messages. As in RocketMQ, it succeeds if there is none.
func (s *Server) deleteTopic(r *request) error {
	name, err := r.topicName(r.Fields["topic"], access.Delete)
	if err != nil {
		return err
	}
	t := s.Topics.Get(name.stored)
	if t == nil {
		return r.succeed(nil)
	}

	if err := r.user.RecordChange("delete", "topic:"+t.Name, nil, nil); err != nil {
		return err
	}
	err = r.changePartitions(t.AllPartitions(), func(ctx context.Context) error {
		return errors.Join(s.Topics.Delete(ctx, []topic.ID{t.ID})...)
	})
	if err != nil {
		r.user.RecordFailure("delete", "topic:"+t.Name, err.Error())
		return err
	}
	return r.succeed(nil)
}

// deleteTopicRoute is what mqadmin asks of the name server after deleteTopic. A route exists as long as its topic.
func (s *Server) deleteTopicRoute(r *request) error {
	name, err := r.topicName(r.Fields["topic"], access.Delete)
	if err != nil {
		return err
	}
	if s.Topics.Get(name.stored) != nil {
		return refuse(wire.SystemError, "topic %s still exists: its route goes when it is deleted in the broker",
			name.stored)
	}
	return r.succeed(nil)
}
