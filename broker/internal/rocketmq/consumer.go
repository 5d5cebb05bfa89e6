package rocketmq

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"github.com/twmb/franz-go/pkg/kerr"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/penstockio/penstock/broker/sharegroup"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
)

// pushPollTime is how long the receives of push consumers wait. A client that shuts down may wait for them.
const pushPollTime = 15 * time.Second

// consumerSession is what a session has if its client is a consumer.
type consumerSession struct {
	mu       sync.Mutex
	consumer sharegroup.Consumer
	told     *groupPolicy // nil: the client has not got settings from this session
	isSerial bool         // it works on messages in their order. Clients go by the first settings that they get
}

// wasTold reports whether the client has got settings from this session.
func (cs *consumerSession) wasTold() bool {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	return cs.told != nil
}

// groupPolicy is what a consumer is told about its group.
type groupPolicy struct {
	sharegroup.ConsumerSettings
	isFIFO bool
}

// consumer returns the caller as a consumer of a group, if it may read that.
func (c *caller) consumer(group *v2.Resource) (sharegroup.Consumer, error) {
	name, err := c.groupName(group)
	if err != nil {
		return sharegroup.Consumer{}, err
	}

	consumer := sharegroup.Consumer{Group: name, ID: c.clientID, Host: "/" + c.Address.String()}
	if !c.IsUnrestricted() {
		consumer.User = c.User
	}
	return consumer, c.require(access.Read, access.Group, name)
}

// consumerOf returns the caller as a consumer of a group, and a topic, if it may read both.
func (c *caller) consumerOf(group, topicName *v2.Resource) (sharegroup.Consumer, *topic.Topic, error) {
	consumer, err := c.consumer(group)
	if err != nil {
		return consumer, nil, err
	}
	t, err := c.topic(topicName, access.Read)
	if err == nil && c.isDeniedLane(consumer.Group, t) {
		base, _ := sharegroup.GroupIn(t, consumer.Group)
		err = c.require(access.Read, access.Group, base)
	}
	return consumer, t, err
}

// isDeniedLane reports whether a name is that of a lane in a topic, and an ACL denies the caller its group.
func (c *caller) isDeniedLane(name string, t *topic.Topic) bool {
	base, lane := sharegroup.GroupIn(t, name)
	return lane != "" && c.IsDenied(access.Read, access.Group, base)
}

// subscribe returns the subscription of a consumer to a topic. Share groups and Kafka's consumer groups share their names.
func (s *Server) subscribe(consumer sharegroup.Consumer, t *topic.Topic) (sharegroup.Subscription, error) {
	if id, _ := sharegroup.GroupIn(t, consumer.Group); s.Groups.Exists(id) && !s.ShareGroups.Exists(id) {
		return sharegroup.Subscription{}, refuse(v2.Code_ILLEGAL_CONSUMER_GROUP,
			"%s is a consumer group of Kafka's protocol: choose another name, or delete that group", id)
	}
	return sharegroup.Subscription{Topic: t, IsFromStart: strings.HasPrefix(t.Name, deadLetterPrefix)}, nil
}

// attend makes a consumer a member of its group for topics, and returns what it has to know of the group.
func (s *Server) attend(consumer sharegroup.Consumer, topics ...*topic.Topic) (policy groupPolicy, err error) {
	subscriptions := make([]sharegroup.Subscription, len(topics))
	for i, t := range topics {
		if subscriptions[i], err = s.subscribe(consumer, t); err != nil {
			return policy, err
		}
	}

	policy.ConsumerSettings, err = s.ShareGroups.Attend(consumer, subscriptions...)
	areAllFIFO := len(topics) > 0 && !slices.ContainsFunc(topics, func(t *topic.Topic) bool { return !isFIFO(t) })
	policy.isFIFO = policy.Order == sharegroup.OrderAll || policy.Order == sharegroup.OrderAuto && areAllFIFO
	return policy, groupError(err)
}

// subscribedTopics returns the topics of a subscription that exist, and that the caller may read. Its receives from the others
// get the errors.
func (c *caller) subscribedTopics(subscription *v2.Subscription) (topics []*topic.Topic) {
	group, _ := c.groupName(subscription.Group)
	for _, entry := range subscription.GetSubscriptions() {
		name, _ := c.topicName(entry.Topic)
		t := c.server.Topics.Get(name)
		if t != nil && isReadable(t) && c.IsAllowed(access.Read, access.Topic, name) && !c.isDeniedLane(group, t) {
			topics = append(topics, t)
		}
	}
	return topics
}

// groupError gives its status to an error of share groups.
func groupError(err error) error {
	if errors.Is(err, sharegroup.ErrForeignReceipt) || errors.Is(err, sharegroup.ErrStaleReceipt) {
		return refuse(v2.Code_INVALID_RECEIPT_HANDLE, "%v", err)
	}
	kafkaError, isForClients := errors.AsType[*kerr.Error](err)
	if !isForClients {
		return err
	}

	code := v2.Code_INTERNAL_SERVER_ERROR
	switch kafkaError {
	case kerr.InconsistentGroupProtocol, kerr.InvalidGroupID:
		code = v2.Code_ILLEGAL_CONSUMER_GROUP
	case kerr.GroupMaxSizeReached:
		code = v2.Code_TOO_MANY_REQUESTS
	}
	return refuse(code, "%s", strings.TrimSuffix(err.Error(), ": "+kafkaError.Error()))
}

// consumerSettings fills in the settings that the server decides for a consumer. They are a copy of the client's, and
// have a subscription. An error ends the telemetry stream.
//
// A new group begins in its topics now, so it gets all that is sent after its first consumer has started.
func (s *Server) consumerSettings(c *caller, settings *v2.Settings) error {
	consumer, err := c.consumer(settings.GetSubscription().Group)
	if err != nil {
		return err
	}
	policy, err := s.attend(consumer, c.subscribedTopics(settings.GetSubscription())...)
	policy.fillIn(settings)
	return err
}

func (p *groupPolicy) fillIn(settings *v2.Settings) {
	subscription := settings.GetSubscription()
	subscription.Fifo = new(p.isFIFO)
	subscription.ReceiveBatchSize = new(int32(maxReceivedMessages))
	subscription.LongPollingTimeout = durationpb.New(pushPollTime)

	backoff := &v2.CustomizedBackoff{}
	for _, delay := range p.RetryDelays {
		backoff.Next = append(backoff.Next, durationpb.New(min(delay, sharegroup.MaxLockDuration)))
	}
	if len(backoff.Next) == 0 { // clients refuse an empty list
		backoff.Next = append(backoff.Next, durationpb.New(0))
	}
	settings.BackoffPolicy = &v2.RetryPolicy{
		MaxAttempts: int32(p.DeliveryLimit),
		Strategy:    &v2.RetryPolicy_CustomizedBackoff{CustomizedBackoff: backoff},
	}

	// The client for Node.js ignores a policy with a list, and then gives up a FIFO message at its first failure.
	if settings.UserAgent.GetLanguage() == v2.Language_NODE_JS {
		settings.BackoffPolicy.Strategy = &v2.RetryPolicy_ExponentialBackoff{ExponentialBackoff: &v2.ExponentialBackoff{
			Initial:    backoff.Next[0],
			Max:        backoff.Next[len(backoff.Next)-1],
			Multiplier: 2,
		}}
	}
}

// consumerIsAlive is called for each heartbeat of a consumer, and for its settings before they are answered. After a
// restart of the broker, heartbeats may come while the session has no settings.
func (s *Server) consumerIsAlive(c *caller, se *session, group *v2.Resource) error {
	consumer, err := c.consumer(group)
	if err != nil {
		return err
	}
	s.ShareGroups.KeepAlive(consumer)

	cs, settings := &se.consumer, se.clientSettings()
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.consumer = consumer; settings.GetSubscription() == nil {
		return nil
	}
	policy, err := s.attend(consumer, c.subscribedTopics(settings.GetSubscription())...)
	switch {
	case err != nil:
		return err
	case cs.told == nil:
		cs.told, cs.isSerial = &policy, policy.isFIFO && keepsOrder(se.language)
		return nil
	}

	cs.isSerial = cs.isSerial && policy.isFIFO
	if policy.DeliveryLimit != cs.told.DeliveryLimit || !slices.Equal(policy.RetryDelays, cs.told.RetryDelays) {
		changed := proto.CloneOf(settings)
		changed.Metric = &v2.Metric{}
		policy.fillIn(changed)
		if se.sendCommand(&v2.TelemetryCommand{Status: statusOK, Command: &v2.TelemetryCommand_Settings{Settings: changed}}) {
			cs.told = &policy
		}
	}
	return nil
}

// keepsOrder reports whether the push consumer of a language is known to keep the order of a receive's messages. That of Go
// goes on with the next message while it retries one.
func keepsOrder(language string) bool { return language == "JAVA" || language == "PYTHON" }

// holders are the push consumers that have got messages over a connection. It is safe for concurrent use.
type holders struct {
	mu  sync.Mutex
	all map[sharegroup.Consumer]struct{}
}

func (h *holders) add(consumer sharegroup.Consumer) {
	const most = 1000 // a client has one
	h.mu.Lock()
	defer h.mu.Unlock()

	if h.all == nil {
		h.all = map[sharegroup.Consumer]struct{}{}
	}
	if len(h.all) < most {
		h.all[consumer] = struct{}{}
	}
}

// noteDisconnect tells the groups that the last answers may not have arrived.
func (h *holders) noteDisconnect(groups *sharegroup.Coordinator) {
	h.mu.Lock()
	all := h.all
	h.all = nil
	h.mu.Unlock()

	for consumer := range all {
		groups.NoteDisconnect(consumer)
	}
}

// worksInOrder reports whether the caller is known to work on the messages of a receive one after the other.
func (c *caller) worksInOrder() bool {
	se := c.server.sessions.of(c)
	if se == nil {
		return false
	}
	se.consumer.mu.Lock()
	defer se.consumer.mu.Unlock()
	return se.consumer.isSerial
}

// consumerEnded is called once when any session has ended, but not when the server drains. No lock is held.
func (s *Server) consumerEnded(se *session) {
	se.consumer.mu.Lock()
	defer se.consumer.mu.Unlock()
	s.ShareGroups.Leave(se.consumer.consumer)
}

// queryAssignment tells a push consumer how many receives it should keep going. Each gets messages from all partitions.
func (s *Server) queryAssignment(c *caller, req *v2.QueryAssignmentRequest) (*v2.QueryAssignmentResponse, error) {
	consumer, t, err := c.consumerOf(req.Group, req.Topic)
	if err != nil {
		return nil, err
	}
	broker, err := c.broker(req.Endpoints)
	if err != nil {
		return nil, err
	}
	policy, err := s.attend(consumer, t)
	if err != nil {
		return nil, err
	}

	first, end := int32(-1), int32(0) // -1 stands for all queues
	if policy.isFIFO {
		first, end = 0, min(t.Partitions(), maxRouteQueues)
	}
	resp := &v2.QueryAssignmentResponse{Status: statusOK}
	for id := first; id < end; id++ {
		resp.Assignments = append(resp.Assignments, &v2.Assignment{
			MessageQueue: &v2.MessageQueue{Topic: req.Topic, Id: id, Permission: permissionOf(t, id), Broker: broker},
		})
	}
	return resp, nil
}
