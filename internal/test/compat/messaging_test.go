package compat

import (
	"context"
	"crypto/hmac"
	"crypto/sha1"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"github.com/eclipse/paho.golang/paho"
	"github.com/tidwall/gjson"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/penstockio/penstock/internal/eventbus/webhook"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// decades is for all that has to wait in an archive.
const decades = 50 * 365 * 24 * time.Hour

// messagingServer is a server with users, listeners for RocketMQ and MQTT, and tiered storage in the folder bucket.
type messagingServer struct {
	*securedServer
	rocketMQ, mqtt string // addresses
	hook           *webhookReceiver
}

// messagingNotes are what the clients of the scenario remember. They are a file in the archive.
type messagingNotes struct {
	AccessKeySecret string
	RecallHandle    string
	TransactionID   string
}

// TestBrokerOpensItsMessagesSessionsBusesAndBucket continues from the data directory of each release, and from a restore of
// its bucket. Both must show the same.
func TestBrokerOpensItsMessagesSessionsBusesAndBucket(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	store := func(t *testing.T, w workspace) {
		check(t, os.Mkdir(w.path("bucket"), 0o700))
		s := startMessagingServer(t, w, http.StatusServiceUnavailable)
		notes, err := json.Marshal(s.storeRocketMQ(t))
		check(t, err)
		check(t, os.WriteFile(w.path("notes.json"), notes, 0o600))
		s.storeMQTT(t)
		s.storeBus(t)
		s.storeEvictedRecords(t)
		check(t, s.Stop())
	}

	forEachArchive(t, "messaging", store, func(t *testing.T, w workspace, r release) {
		var notes messagingNotes
		check(t, json.Unmarshal(readFile(t, w.path("notes.json")), &notes))
		restored := workspace(t.TempDir())
		check(t, os.CopyFS(restored.path("bucket"), os.DirFS(w.path("bucket"))))

		t.Run("data directory", func(t *testing.T) {
			r.expectSame(t, "messaging.txt", startMessagingServer(t, w, http.StatusNoContent).continueMessaging(t, notes))
		})

		t.Run("restore", func(t *testing.T) {
			penstock(t, "restore", "--from", "file://"+restored.path("bucket"), "--data-dir", restored.path("data"),
				"--key-file", filepath.Join(w.path("data"), "keys", "secrets.key"))
			current := startMessagingServer(t, restored, http.StatusNoContent).continueMessaging(t, notes)
			released := parseFacts(string(readFile(t, r.path("messaging.txt"))))
			report(t, "messaging.txt", append(released.brokenIn(current), released.addedIn(current)...))
		})
	})
}

// startMessagingServer starts a server whose webhook responds with a status.
func startMessagingServer(t *testing.T, w workspace, hookStatus int) *messagingServer {
	s := &messagingServer{
		rocketMQ: fmt.Sprint("127.0.0.1:", testenv.FreePort()),
		mqtt:     fmt.Sprint("127.0.0.1:", testenv.FreePort()),
		hook:     newWebhookReceiver(t, hookStatus),
	}

	// The rule refers to this file for its URL, since the receiver has another port each time. The file must have the same
	// path each time, and must not be in the data directory.
	references := filepath.Join(workspaces, "messaging", "references")
	check(t, os.MkdirAll(references, 0o700))
	check(t, os.WriteFile(filepath.Join(references, "hook"), []byte(s.hook.URL), 0o600))

	s.securedServer = startSecuredServer(t, w,
		"broker.rocketmq.listen="+s.rocketMQ,
		fmt.Sprint("broker.rocketmq.timer.max.delay.ms=", 2*decades.Milliseconds()),
		"broker.mqtt.listen="+s.mqtt,
		"broker.mqtt.topic.map=devices/#=>devices",
		fmt.Sprint("broker.mqtt.session.max.expiry.ms=", decades.Milliseconds()),
		"broker.tier.url=file://"+w.path("bucket"),
		"broker.tier.upload.ms=100",
		"broker.log.cleaner.backoff.ms=100",
		"bus.webhook.allowed="+strings.TrimPrefix(s.hook.URL, "http://"),
		"config.providers=dir",
		"config.providers.dir.class=DirectoryConfigProvider",
		"config.providers.dir.param.allowed.paths="+references,
	)
	return s
}

func (s *messagingServer) continueMessaging(t *testing.T, notes messagingNotes) facts {
	current := facts{}
	s.observeEvictedRecords(t, current)
	s.continueRocketMQ(t, notes, current)
	s.continueMQTT(t, current)
	s.continueBus(t, current)
	return current
}

// rocketClient is a client of RocketMQ's protocol that signs its requests as the super user.
type rocketClient struct {
	v2.MessagingServiceClient
	ctx context.Context
}

func (s *messagingServer) newRocketClient(t *testing.T, secret string) rocketClient {
	conn, err := grpc.NewClient(s.rocketMQ, grpc.WithTransportCredentials(insecure.NewCredentials()))
	check(t, err)
	t.Cleanup(func() { conn.Close() })

	now := time.Now().UTC().Format("20060102T150405Z")
	signature := hmac.New(sha1.New, []byte(secret))
	signature.Write([]byte(now))
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	ctx = metadata.AppendToOutgoingContext(ctx, "x-mq-client-id", "compat", "x-mq-date-time", now, "authorization",
		fmt.Sprintf("MQv2-HMAC-SHA1 Credential=admin, SignedHeaders=x-mq-date-time, Signature=%X", signature.Sum(nil)))
	return rocketClient{v2.NewMessagingServiceClient(conn), ctx}
}

func expectOK(t *testing.T, status *v2.Status, err error) {
	t.Helper()
	if err != nil || status.GetCode() != v2.Code_OK {
		t.Fatalf("RocketMQ's listener has responded with %v, %v", status, err)
	}
}

// send sends a message whose id, key and body are made of a name.
func (c rocketClient) send(t *testing.T, topic, name string, properties *v2.SystemProperties) *v2.SendResultEntry {
	t.Helper()
	properties.MessageId, properties.Keys, properties.Tag = "id-"+name, []string{"key-" + name}, new("paid")
	response, err := c.SendMessage(c.ctx, &v2.SendMessageRequest{Messages: []*v2.Message{{
		Topic:            &v2.Resource{Name: topic},
		SystemProperties: properties,
		UserProperties:   map[string]string{"amount": "20"},
		Body:             []byte(name),
	}}})
	expectOK(t, response.GetStatus(), err)
	return response.Entries[0]
}

// receive returns the messages that the group billing gets within a moment.
func (c rocketClient) receive(t *testing.T, topic string) (messages []*v2.Message) {
	stream, err := c.ReceiveMessage(c.ctx, &v2.ReceiveMessageRequest{
		Group:              &v2.Resource{Name: "billing"},
		MessageQueue:       &v2.MessageQueue{Topic: &v2.Resource{Name: topic}},
		BatchSize:          32,
		InvisibleDuration:  durationpb.New(time.Hour),
		LongPollingTimeout: durationpb.New(100 * time.Millisecond),
	})
	check(t, err)

	for {
		response, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return messages
		}
		check(t, err)
		if status := response.GetStatus(); status != nil && status.Code != v2.Code_MESSAGE_NOT_FOUND {
			expectOK(t, status, nil)
		}
		if m := response.GetMessage(); m != nil {
			messages = append(messages, m)
		}
	}
}

// consume receives and acknowledges messages until it has had all with some names. It returns them in their order.
func (c rocketClient) consume(t *testing.T, topic string, names ...string) (messages []*v2.Message) {
	for missing := slices.Clone(names); len(missing) > 0; {
		for _, m := range c.receive(t, topic) {
			response, err := c.AckMessage(c.ctx, &v2.AckMessageRequest{
				Group:   &v2.Resource{Name: "billing"},
				Topic:   m.Topic,
				Entries: []*v2.AckMessageEntry{{ReceiptHandle: m.SystemProperties.GetReceiptHandle()}},
			})
			expectOK(t, response.GetStatus(), err)
			messages = append(messages, m)
			missing = slices.DeleteFunc(missing, func(name string) bool { return name == string(m.Body) })
		}
	}
	return messages
}

func (c rocketClient) commit(t *testing.T, transactionID string) {
	response, err := c.EndTransaction(c.ctx, &v2.EndTransactionRequest{
		Topic:         &v2.Resource{Name: "orders"},
		TransactionId: transactionID,
		Resolution:    v2.TransactionResolution_COMMIT,
	})
	expectOK(t, response.GetStatus(), err)
}

// awaitCheck connects as a producer, and returns the first transaction about which the broker asks.
func (c rocketClient) awaitCheck(t *testing.T) *v2.RecoverOrphanedTransactionCommand {
	stream, err := c.Telemetry(c.ctx)
	check(t, err)
	check(t, stream.Send(&v2.TelemetryCommand{Command: &v2.TelemetryCommand_Settings{Settings: &v2.Settings{
		ClientType: v2.ClientType_PRODUCER.Enum(),
		PubSub:     &v2.Settings_Publishing{Publishing: &v2.Publishing{Topics: []*v2.Resource{{Name: "orders"}}}},
	}}}))

	for {
		command, err := stream.Recv()
		check(t, err)
		question := command.GetRecoverOrphanedTransactionCommand()
		if string(question.GetMessage().GetBody()) == "orphaned" {
			return question
		}
	}
}

// storeRocketMQ leaves a group that has consumed a part of a topic and of a FIFO topic, and parked messages of each kind.
func (s *messagingServer) storeRocketMQ(t *testing.T) (notes messagingNotes) {
	s.createTopic(t, "orders", 1, nil)
	s.createTopic(t, "steps", 1, map[string]*string{"rocketmq.message.type": new("FIFO")})
	key, err := s.rest().CreateAccessKey(t.Context(), "admin")
	check(t, err)
	notes.AccessKeySecret = key.Secret
	c := s.newRocketClient(t, key.Secret)
	c.receive(t, "orders") // the group begins here
	c.receive(t, "steps")

	c.send(t, "orders", "acknowledged", &v2.SystemProperties{})
	c.consume(t, "orders", "acknowledged")
	c.send(t, "orders", "normal", &v2.SystemProperties{})
	c.send(t, "steps", "step1", &v2.SystemProperties{MessageGroup: new("order-1")})
	c.consume(t, "steps", "step1")
	for _, name := range []string{"step2", "step3"} {
		c.send(t, "steps", name, &v2.SystemProperties{MessageGroup: new("order-1")})
	}

	in := func(d time.Duration) *v2.SystemProperties {
		return &v2.SystemProperties{DeliveryTimestamp: timestamppb.New(time.Now().Add(d))}
	}
	c.send(t, "orders", "distant", in(decades))
	notes.RecallHandle = c.send(t, "orders", "recalled", in(decades)).RecallHandle
	c.send(t, "orders", "overdue", in(30*time.Second)) // its time mostly comes in the archive

	checkedAfter := func(d time.Duration) *v2.SystemProperties {
		return &v2.SystemProperties{MessageType: v2.MessageType_TRANSACTION, OrphanedTransactionRecoveryDuration: durationpb.New(d)}
	}
	notes.TransactionID = c.send(t, "orders", "undecided", checkedAfter(time.Hour)).TransactionId
	c.send(t, "orders", "orphaned", checkedAfter(time.Millisecond))
	testenv.Eventually(t, patience, "a transaction is orphaned", func() bool {
		return strings.Contains(string(get(t, s.url("admin")+"/metrics")), `state="orphaned"`)
	})
	return notes
}

func (s *messagingServer) continueRocketMQ(t *testing.T, notes messagingNotes, current facts) {
	c := s.newRocketClient(t, notes.AccessKeySecret)
	orders := c.consume(t, "orders", "normal", "overdue")

	recall, err := c.RecallMessage(c.ctx, &v2.RecallMessageRequest{Topic: &v2.Resource{Name: "orders"}, RecallHandle: notes.RecallHandle})
	expectOK(t, recall.GetStatus(), err)
	current["rocketmq recalls"] = recall.MessageId
	c.commit(t, notes.TransactionID)
	c.commit(t, c.awaitCheck(t).TransactionId)
	orders = append(orders, c.consume(t, "orders", "undecided", "orphaned")...)

	for _, m := range append(orders, c.consume(t, "steps", "step2", "step3")...) {
		p := m.SystemProperties
		current.append("rocketmq group billing gets from "+m.Topic.Name, string(m.Body))
		current["rocketmq message "+p.MessageId] = fmt.Sprintf("%v, offset %d, tag %s, keys %q, group %q, amount %s, attempt %d",
			p.MessageType, p.GetQueueOffset(), p.GetTag(), p.Keys, p.GetMessageGroup(), m.UserProperties["amount"], p.GetDeliveryAttempt())
	}
	for _, m := range s.call(t, http.MethodGet, "/api/v1/parked?topic=orders", "").Get("items").Array() {
		current["rocketmq parked "+m.Get("id").Str] = m.Get("state").Str
	}
	testenv.Eventually(t, patience, "a message is found by its key", func() bool {
		found := s.call(t, http.MethodGet, "/api/v1/topics/orders/messages?key=key-acknowledged", "")
		current["rocketmq key-acknowledged finds"] = found.Get("items.0.id").Str
		return found.Get("items.#").Int() > 0
	})
}

// mqttClient is a connected client of MQTT 5.
type mqttClient struct {
	*paho.Client
	hadSession bool
	arrivals   chan *paho.Publish
}

// connectMQTT connects as the super user. The session outlasts the connection.
func (s *messagingServer) connectMQTT(t *testing.T, id string) mqttClient {
	socket, err := net.Dial("tcp", s.mqtt)
	check(t, err)
	t.Cleanup(func() { socket.Close() })

	c := mqttClient{arrivals: make(chan *paho.Publish, 100)}
	receive := func(r paho.PublishReceived) (bool, error) {
		c.arrivals <- r.Packet
		return true, nil
	}
	c.Client = paho.NewClient(paho.ClientConfig{Conn: socket, OnPublishReceived: []func(paho.PublishReceived) (bool, error){receive}})
	response, err := c.Connect(t.Context(), &paho.Connect{
		ClientID:     id,
		Username:     "admin",
		UsernameFlag: true,
		Password:     []byte(password),
		PasswordFlag: true,
		Properties:   &paho.ConnectProperties{SessionExpiryInterval: new(uint32(decades.Seconds())), RequestProblemInfo: true},
	})
	check(t, err)
	c.hadSession = response.SessionPresent
	return c
}

func (c mqttClient) subscribe(t *testing.T, filter string, qos byte) {
	_, err := c.Subscribe(t.Context(), &paho.Subscribe{Subscriptions: []paho.SubscribeOptions{{Topic: filter, QoS: qos}}})
	check(t, err)
}

func (c mqttClient) publish(t *testing.T, message paho.Publish) {
	message.Properties = &paho.PublishProperties{ContentType: "text/plain", User: paho.UserProperties{{Key: "origin", Value: "test"}}}
	_, err := c.Publish(t.Context(), &message)
	check(t, err)
}

// observe notes the messages that arrive, up to the first with a payload.
func (c mqttClient) observe(t *testing.T, subject, last string, current facts) {
	for payload := ""; payload != last; {
		select {
		case m := <-c.arrivals:
			payload = string(m.Payload)
			current.append(subject, fmt.Sprintf("[%s %s, QoS %d, retained %t, %s, %v]",
				m.Topic, payload, m.QoS, m.Retain, m.Properties.ContentType, m.Properties.User))
		case <-time.After(patience):
			t.Fatalf("%s only %s", subject, current[subject])
		}
	}
}

// storeMQTT leaves two offline sessions with messages that wait, a retained message, and one that was removed.
func (s *messagingServer) storeMQTT(t *testing.T) {
	for id, filter := range map[string]string{"lamp": "devices/lamp/+", "member": "$share/pool/devices/jobs"} {
		c := s.connectMQTT(t, id)
		c.subscribe(t, filter, 2)
		check(t, c.Disconnect(&paho.Disconnect{}))
	}
	testenv.Eventually(t, patience, "the sessions are offline", func() bool {
		return !strings.Contains(s.call(t, http.MethodGet, "/api/v1/mqtt/sessions", "").Get("@ugly").Raw, `"connected":true`)
	})

	c := s.connectMQTT(t, "publisher")
	c.publish(t, paho.Publish{Topic: "devices/lamp/power", Payload: []byte("on"), QoS: 1})
	c.publish(t, paho.Publish{Topic: "devices/lamp/power", Payload: []byte("off"), QoS: 2})
	c.publish(t, paho.Publish{Topic: "devices/jobs", Payload: []byte("job"), QoS: 1})
	c.publish(t, paho.Publish{Topic: "devices/state/kept", Payload: []byte("retained"), QoS: 1, Retain: true})
	c.publish(t, paho.Publish{Topic: "devices/state/removed", Payload: []byte("removed"), QoS: 1, Retain: true})
	c.publish(t, paho.Publish{Topic: "devices/state/removed", QoS: 1, Retain: true})
	check(t, c.Disconnect(&paho.Disconnect{}))
}

// continueMQTT lets the sessions resume without subscribing again, and a new client subscribe to the retained messages.
func (s *messagingServer) continueMQTT(t *testing.T, current facts) {
	publisher, newcomer := s.connectMQTT(t, "publisher"), s.connectMQTT(t, "newcomer")
	newcomer.subscribe(t, "devices/state/#", 1)
	newcomer.observe(t, "mqtt newcomer gets", "retained", current)

	for _, topic := range []string{"devices/lamp/power", "devices/jobs", "devices/state/end"} {
		publisher.publish(t, paho.Publish{Topic: topic, Payload: []byte("upgraded"), QoS: 1})
	}
	newcomer.observe(t, "mqtt newcomer gets", "upgraded", current)
	for _, id := range []string{"lamp", "member"} {
		c := s.connectMQTT(t, id)
		current["mqtt "+id+" has its session"] = fmt.Sprint(c.hadSession)
		c.observe(t, "mqtt "+id+" gets", "upgraded", current)
	}
}

const (
	signingSecret = "whsec_c2VjcmV0LW9mLXRoZS10ZXN0cy0xMjM0NTY3OA=="
	inboundToken  = "token-of-the-test"
)

// webhookReceiver keeps the calls that are signed with signingSecret.
type webhookReceiver struct {
	*httptest.Server
	mu     sync.Mutex
	bodies map[string]string // by the id of the event
}

func newWebhookReceiver(t *testing.T, status int) *webhookReceiver {
	r := &webhookReceiver{bodies: map[string]string{}}
	r.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		defer w.WriteHeader(status)
		body, err := io.ReadAll(request.Body)
		if err != nil {
			return
		}
		if err := (webhook.Request{Header: request.Header, Body: body}).Verify("standard", []string{signingSecret}, time.Now()); err != nil {
			t.Errorf("a call of the webhook: %v", err)
		}

		r.mu.Lock()
		defer r.mu.Unlock()
		r.bodies[request.Header.Get("Ce-Id")] = string(body)
	}))
	t.Cleanup(r.Close)
	return r
}

func (r *webhookReceiver) calls() map[string]string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.bodies)
}

// post sends JSON with further headers, which are names and values, and expects that it is accepted.
func post(t *testing.T, url, body string, headers ...string) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, strings.NewReader(body))
	check(t, err)
	request.Header.Set("Content-Type", "application/json")
	for pair := range slices.Chunk(headers, 2) {
		request.Header.Set(pair[0], pair[1])
	}

	response, err := http.DefaultClient.Do(request)
	check(t, err)
	response.Body.Close()
	if response.StatusCode != http.StatusAccepted {
		t.Fatalf("an event got %s", response.Status)
	}
}

func (s *messagingServer) publishOrder(t *testing.T, id string, amount int) {
	post(t, s.url("admin")+"/buses/shop/events", fmt.Sprintf(`{"amount":%d}`, amount),
		"Ce-Specversion", "1.0", "Ce-Id", id, "Ce-Source", "/test", "Ce-Type", "order")
}

// storeBus leaves a bus with an inbound webhook and three rules, of which one has deliveries that wait for their retries.
func (s *messagingServer) storeBus(t *testing.T) {
	s.createTopic(t, "routed", 1, nil)
	s.call(t, http.MethodPut, "/buses/shop", `{"webhooks": {"in": {"scheme": "token", "secrets": ["`+inboundToken+`"]}}}`)
	s.call(t, http.MethodPut, "/buses/shop/rules/large", `{
		"pattern": {"type": ["order"], "data": {"amount": [{"numeric": [">", 100]}]}},
		"targets": {"hook": {"webhook": {
			"url": "${dir:`+filepath.Join(workspaces, "messaging", "references")+`:hook}", "secrets": ["`+signingSecret+`"],
			"attempts": 10000, "delay_ms": 500, "max_delay_ms": 500, "max_age_ms": 604800000}}}}`)
	s.call(t, http.MethodPut, "/buses/shop/rules/all", `{
		"pattern": {"source": ["/test", "/webhooks/in"]},
		"targets": {"topic": {"topic": "routed", "transform": {"path": "$.data.amount"}}}}`)
	s.call(t, http.MethodPut, "/buses/shop/rules/off", `{
		"pattern": {"type": ["order"]}, "targets": {"topic": {"topic": "routed"}}, "disabled": true}`)

	s.publishOrder(t, "small", 1)
	s.publishOrder(t, "pending-1", 101)
	s.publishOrder(t, "pending-2", 102)
	testenv.Eventually(t, patience, "two deliveries wait for their retries", func() bool {
		return s.call(t, http.MethodGet, "/buses/shop/rules/large", "").Get("states.hook.retrying").Int() == 2 &&
			s.call(t, http.MethodGet, "/buses/shop", "").Get("lag").Int() == 0
	})

	topics, err := s.admin.ListTopics(t.Context())
	check(t, err)
	ofBus := slices.DeleteFunc(topics.Names(), func(name string) bool { return !strings.HasPrefix(name, "bus.") })
	altered, err := s.admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "retention.ms", Value: new("-1")}}, ofBus...)
	check(t, err)
	for _, topic := range altered {
		check(t, topic.Err)
	}
}

// continueBus expects the pending deliveries. In an archive that is older than a week, they have exceeded the longest
// max_age_ms, so they must become dead letters instead.
func (s *messagingServer) continueBus(t *testing.T, current facts) {
	s.publishOrder(t, "upgraded", 103)
	post(t, s.REST+"/buses/shop/webhooks/in", `{"amount":4}`, "X-Webhook-Token", inboundToken)

	testenv.Eventually(t, patience, "the webhook has the events", func() bool {
		events := s.hook.calls()
		for _, letter := range s.call(t, http.MethodGet, "/buses/shop/dlq", "").Array() {
			if strings.Contains(letter.Get("message").Str, "max_age_ms") {
				events[letter.Get("event.id").Str] = letter.Get("event.data|@ugly").Raw
			}
		}
		for id, body := range events {
			current["bus webhook gets "+id] = body
		}
		return len(events) >= 3
	})

	var ends kadm.ListedOffsets
	testenv.Eventually(t, patience, "the topic has the events", func() bool {
		var err error
		ends, err = s.admin.ListEndOffsets(t.Context(), "routed")
		return err == nil && ends["routed"][0].Offset >= 5
	})
	for _, r := range readToEnd(t, s.kafka(t, "admin"), ends) {
		current.append("bus topic gets", string(r.Value))
	}
	for _, name := range []string{"large", "all", "off"} {
		rule := s.call(t, http.MethodGet, "/buses/shop/rules/"+name, "")
		current["bus rule "+name] = rule.Get(`{pattern,disabled,"secrets":targets.hook.webhook.secrets}|@ugly`).Raw
	}
}

// bulkyValue returns the value of a record that compresses well in the archive. Forty of them fill two segments.
func bulkyValue(i int) string { return strings.Repeat(fmt.Sprintf("%09d ", i), 50_000) }

var evictedBytes = regexp.MustCompile(`(?m)^penstock_tier_evicted_bytes (.*)$`)

func (s *messagingServer) hasEvictedSegments(t *testing.T) bool {
	match := evictedBytes.FindSubmatch(get(t, s.url("admin")+"/metrics"))
	return match != nil && gjson.ParseBytes(match[1]).Float() > 0
}

// storeEvictedRecords fills segments until they leave the disk. The first one also has all that the other parts have stored.
func (s *messagingServer) storeEvictedRecords(t *testing.T) {
	s.createTopic(t, "history", 1, map[string]*string{"remote.storage.enable": new("true"), "local.retention.bytes": new("0")})
	client := s.kafka(t, "admin", kgo.ProducerBatchCompression(kgo.NoCompression()))
	for i := range 40 {
		produce(t, client, "history", bulkyValue(i))
	}
	testenv.Eventually(t, patience, "a segment is evicted", func() bool { return s.hasEvictedSegments(t) })
}

func (s *messagingServer) observeEvictedRecords(t *testing.T, current facts) {
	testenv.Eventually(t, patience, "the broker knows of its evicted segments", func() bool { return s.hasEvictedSegments(t) })
	ends, err := s.admin.ListEndOffsets(t.Context(), "history")
	check(t, err)

	intact := 0
	for _, r := range readToEnd(t, s.kafka(t, "admin"), ends) {
		if string(r.Value) == bulkyValue(int(r.Offset)) {
			intact++
		}
	}
	current["tiered topic history"] = fmt.Sprintf("%d of %d records are intact", intact, ends["history"][0].Offset)
}
