package rocketmq

import (
	"hash/maphash"
	"sync"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/proto"
)

// This file has the workarounds for faults of particular clients. docs/broker/rocketmq-clients.md lists those faults.

// unconfirmedResponses finds the responses that a Go push consumer has missed. It is safe for concurrent use.
//
// A receive can time out in the client while its response is on the way. The other clients then repeat the attempt id, and
// get the same messages again. Go's client makes a new id for each request, so it would hold those messages for
// maxRenewedTime without knowing them. But it has only one receive for each queue at a time, and sends the next one within
// a second of a response. So if the next one comes only at the deadline of the last one, the response was probably lost.
type unconfirmedResponses struct {
	mu      sync.Mutex
	byQueue map[uint64]sentResponse // by a hash, since a client chooses the length of the names
}

// sentResponse is a response with messages, after which its client has sent no further receive for the same queue.
type sentResponse struct {
	attemptID string
	deadline  time.Time
}

var queueSeed = maphash.MakeSeed()

func queueKey(c *caller, req *v2.ReceiveMessageRequest) uint64 {
	type key struct {
		clientID, topic string
		queue           int32
	}
	return maphash.Comparable(queueSeed, key{c.clientID, req.MessageQueue.Topic.Name, req.MessageQueue.Id})
}

// add notes that a receive is about to get messages.
func (u *unconfirmedResponses) add(c *caller, req *v2.ReceiveMessageRequest) {
	const maxAttemptIDBytes = 64 // the client's are UUIDs

	deadline, hasDeadline := c.ctx.Deadline()
	if c.language() != "GO" || !hasDeadline || len(req.GetAttemptId()) > maxAttemptIDBytes {
		return
	}

	u.mu.Lock()
	defer u.mu.Unlock()
	if u.byQueue == nil {
		u.byQueue = map[uint64]sentResponse{}
	}
	if len(u.byQueue) < maxStreams {
		u.byQueue[queueKey(c, req)] = sentResponse{req.GetAttemptId(), deadline}
	}
}

// take is called when a receive arrives. It reports whether the response to the previous receive for the same queue may be
// lost, and returns the attempt id of that receive.
func (u *unconfirmedResponses) take(c *caller, req *v2.ReceiveMessageRequest) (attemptID string, mayBeLost bool) {
	const margin = 500 * time.Millisecond // the server's deadline is later than the client's, by the latency of the request

	key := queueKey(c, req)
	u.mu.Lock()
	defer u.mu.Unlock()

	previous, exists := u.byQueue[key]
	delete(u.byQueue, key)
	return previous.attemptID, exists && time.Until(previous.deadline) < margin
}

// The first settings are repeated after these delays, which double. Together they outlast a client's retries of its routes.
const (
	firstRepeatDelay = 100 * time.Millisecond
	lastRepeatDelay  = 15 * time.Second
)

// missesEarlySettings reports whether a client needs its first settings more than once. The client for Node.js sends its
// settings when it has its first route, but begins to wait for the response only when it has the last one. If the response
// has come by then, the client's startup hangs until it sends its settings again, five minutes later.
func missesEarlySettings(settings *v2.Settings) bool {
	return settings.GetUserAgent().GetLanguage() == v2.Language_NODE_JS
}

// readsSettingsOnce reports whether a client stops reading its telemetry stream after the first settings. Python's push
// consumer applies them, and then fails to register its gauges unless the server collects the clients' metrics. Switching
// those on would make the client export them without TLS, together with its signature.
//
// So the server ends the stream after it has sent settings, and sends none that the client already has. The client opens a
// new stream, which it reads, when it next fails to write its settings: a second after its start, and every five minutes.
func readsSettingsOnce(settings *v2.Settings) bool {
	return settings.GetUserAgent().GetLanguage() == v2.Language_PYTHON && settings.GetClientType() == v2.ClientType_PUSH_CONSUMER
}

// routedTopics are the topics for which a producer without settings has asked for routes.
//
// After a restart of the broker, Python's client needs up to five minutes to open a telemetry stream, and five more to write
// its settings. It asks for its routes every 30 seconds, so these tell earlier which transactions it can be asked about.
type routedTopics struct {
	isProducer bool // a heartbeat has said so
	topics     []*v2.Resource
	bytes      int
}

// noteProducer notes that a heartbeat of the session was that of a producer.
func (se *session) noteProducer() {
	se.mu.Lock()
	defer se.mu.Unlock()
	se.routed.isProducer = true
}

// noteRoute notes that the client has got the route of a topic.
func (se *session) noteRoute(topic *v2.Resource) {
	se.mu.Lock()
	defer se.mu.Unlock()

	r, size := &se.routed, proto.Size(topic)
	if se.settings != nil || !r.isProducer || r.bytes+size > usualSettingsBytes {
		return
	}
	for _, known := range r.topics {
		if proto.Equal(known, topic) {
			return
		}
	}
	r.topics, r.bytes = append(r.topics, topic), r.bytes+size
}

// producedTopics returns the topics of a producer, and none for a consumer. They must not be modified.
func (se *session) producedTopics() []*v2.Resource {
	se.mu.Lock()
	defer se.mu.Unlock()

	if se.settings == nil {
		return se.routed.topics
	}
	return se.settings.GetPublishing().GetTopics()
}
