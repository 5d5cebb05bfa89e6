package rocketmq

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
)

func (p *probe) route(topic string) (*v2.QueryRouteResponse, error) {
	return p.QueryRoute(p.ctx, &v2.QueryRouteRequest{Topic: resource(topic), Endpoints: p.used})
}

func (p *probe) routes() {
	for name, topic := range map[string]string{
		"an unknown topic":             "missing",
		"an empty name":                "",
		"a name with a space":          "a b",
		"a system topic":               "rmq_sys_wheel_timer",
		"an unknown name with a dot":   "a.b",
		"an unknown name of 128 bytes": strings.Repeat("t", 128),
	} {
		p.results["route of "+name] = codeOf(p.route(topic))
	}

	for topic, messageType := range map[string]string{"steps": "FIFO", "orders": "MIXED"} {
		resp, _ := p.route(topic)
		for _, q := range resp.GetMessageQueues() {
			p.results["route of a "+messageType+" topic"] += fmt.Sprint(q.Id, q.Permission, q.Broker.Id, q.AcceptMessageTypes)
		}
	}

	request := &v2.QueryRouteRequest{Topic: resource("orders"), Endpoints: p.used}
	p.results["route without a client id"] = codeOf(p.QueryRoute(p.t.Context(), request))
}

// sendSettings opens a telemetry stream, and returns the first response.
func (p *probe) sendSettings(settings *v2.Settings) (*v2.TelemetryCommand, error) {
	stream, err := p.Telemetry(p.ctx)
	if err != nil {
		return nil, err
	}

	settings.RequestTimeout = durationpb.New(3 * time.Second)
	settings.UserAgent = &v2.UA{Language: v2.Language_GOLANG}
	_ = stream.Send(&v2.TelemetryCommand{Command: &v2.TelemetryCommand_Settings{Settings: settings}}) // Recv has the error
	return stream.Recv()
}

func producerSettings(topic string) *v2.Settings {
	publishing := &v2.Publishing{Topics: []*v2.Resource{resource(topic)}}
	return &v2.Settings{ClientType: v2.ClientType_PRODUCER.Enum(), PubSub: &v2.Settings_Publishing{Publishing: publishing}}
}

func (p *probe) sessions() {
	heartbeat := &v2.HeartbeatRequest{ClientType: v2.ClientType_PRODUCER}
	p.results["heartbeat without settings"] = codeOf(p.Heartbeat(p.ctx, heartbeat))
	p.results["empty settings"] = codeOf(p.sendSettings(&v2.Settings{}))
	p.results["settings with an illegal topic"] = codeOf(p.sendSettings(producerSettings("a b")))

	answer, err := p.sendSettings(producerSettings("missing"))
	policy, publishing := answer.GetSettings().GetBackoffPolicy(), answer.GetSettings().GetPublishing()
	backoff := policy.GetExponentialBackoff()
	p.results["settings of a producer"] = fmt.Sprintln(codeOf(answer, err), publishing.GetMaxBodySize(),
		publishing.GetValidateMessageType(), policy.GetMaxAttempts(),
		backoff.GetInitial().AsDuration(), backoff.GetMax().AsDuration())

	p.results["heartbeat"] = codeOf(p.Heartbeat(p.ctx, heartbeat))
	p.results["empty heartbeat"] = codeOf(p.Heartbeat(p.ctx, &v2.HeartbeatRequest{}))
	p.results["termination"] = codeOf(p.NotifyClientTermination(p.ctx, &v2.NotifyClientTerminationRequest{}))
	p.results["query of an offset"] = codeOf(p.QueryOffset(p.ctx, &v2.QueryOffsetRequest{}))
	p.results["lite subscription"] = codeOf(p.SyncLiteSubscription(p.ctx, &v2.SyncLiteSubscriptionRequest{}))
}

func newMessage(topic, tag, body string) *v2.Message {
	return &v2.Message{Topic: resource(topic), Body: []byte(body), SystemProperties: &v2.SystemProperties{
		MessageId:     rand.Text(),
		Tag:           &tag,
		MessageType:   v2.MessageType_NORMAL,
		BodyEncoding:  v2.Encoding_IDENTITY,
		BornTimestamp: timestamppb.Now(),
		BornHost:      "shop-3",
	}}
}

func (p *probe) send(messages ...*v2.Message) (*v2.SendMessageResponse, error) {
	return p.SendMessage(p.ctx, &v2.SendMessageRequest{Messages: messages})
}

func (p *probe) sendChecks() {
	type system = v2.SystemProperties
	with := func(change func(*system)) *v2.Message {
		m := newMessage("orders", "check", "body")
		change(m.SystemProperties)
		return m
	}
	withProperties := func(n int, name, value string) *v2.Message {
		m := newMessage("orders", "check", "body")
		m.UserProperties = map[string]string{name: value}
		for i := range n - 1 {
			m.UserProperties[fmt.Sprint("p", i)] = "v"
		}
		return m
	}
	delayedBy := func(d time.Duration) *v2.Message {
		return with(func(s *system) { s.DeliveryTimestamp = timestamppb.New(time.Now().Add(d)) })
	}

	for name, m := range map[string]*v2.Message{
		"an empty body":             newMessage("orders", "check", ""),
		"a body of 3 MiB":           newMessage("orders", "check", strings.Repeat("b", 3<<20)),
		"a body above 4 MiB":        newMessage("orders", "check", strings.Repeat("b", 4<<20+1)),
		"a wrong digest":            with(func(s *system) { s.BodyDigest = &v2.Digest{Type: v2.DigestType_MD5, Checksum: "00"} }),
		"a body that is not gzip":   with(func(s *system) { s.BodyEncoding = v2.Encoding_GZIP }),
		"no id":                     with(func(s *system) { s.MessageId = "" }),
		"any text as its id":        with(func(s *system) { s.MessageId = "my id" }),
		"an empty tag":              newMessage("orders", "", "body"),
		"a blank tag":               newMessage("orders", " ", "body"),
		"a bar in the tag":          newMessage("orders", "a|b", "body"),
		"a control code in the tag": newMessage("orders", "a\x01", "body"),
		"a blank key":               with(func(s *system) { s.Keys = []string{" "} }),
		"a control code in a key":   with(func(s *system) { s.Keys = []string{"a\x01"} }),
		"a blank group":             with(func(s *system) { s.MessageGroup = new(" ") }),
		"a group of 63 bytes":       with(func(s *system) { s.MessageGroup = new(strings.Repeat("g", 63)) }),
		"a group of 64 bytes":       with(func(s *system) { s.MessageGroup = new(strings.Repeat("g", 64)) }),
		"a reserved property":       withProperties(1, "TAGS", "v"),
		"the property TTL":          withProperties(1, "TTL", "v"),
		"a control code in a name":  withProperties(1, "a\x01", "v"),
		"a line feed in a value":    withProperties(1, "a", "v\n"),
		"128 properties":            withProperties(128, "a", "v"),
		"129 properties":            withProperties(129, "a", "v"),
		"a property of 17 KiB":      withProperties(1, "a", strings.Repeat("v", 17<<10)),
		"a time in the past":        delayedBy(-time.Hour),
		"a delay of two days":       delayedBy(48 * time.Hour),
		"a delay of two years":      delayedBy(2 * 365 * 24 * time.Hour),
		"a priority":                with(func(s *system) { s.Priority = new(int32(1)) }),
		"the type DELAY alone":      with(func(s *system) { s.MessageType = v2.MessageType_DELAY }),
		"a recovery of two hours": with(func(s *system) {
			s.MessageType, s.OrphanedTransactionRecoveryDuration = v2.MessageType_TRANSACTION, durationpb.New(2*time.Hour)
		}),
		"no group to a FIFO topic": newMessage("steps", "check", "body"),
		"an unknown topic":         newMessage("missing", "check", "body"),
		"an illegal topic":         newMessage("a b", "check", "body"),
	} {
		p.results["send with "+name] = codeOf(p.send(m))
	}

	one := newMessage("normal", "check", "body")
	p.results["send of no message"] = codeOf(p.send())
	p.results["send to two topics"] = codeOf(p.send(one, newMessage("orders", "check", "body")))
	resp, err := p.send(slices.Repeat([]*v2.Message{one}, 3)...)
	p.results["send of three messages"] = fmt.Sprint(codeOf(resp, err), ", entries: ", len(resp.GetEntries()))
}

// sendEntry sends a message, and returns its entry, or nil.
func (p *probe) sendEntry(m *v2.Message) *v2.SendResultEntry {
	resp, err := p.send(m)
	if len(resp.GetEntries()) == 0 {
		p.t.Errorf("sending %s: %v, %v", m.Body, resp, err)
		return nil
	}
	return resp.Entries[0]
}

func (p *probe) transactions() {
	c := p.newConsumer("transactions", "probe")
	begin := func(body string) *v2.SendResultEntry {
		m := newMessage("probe", c.group, body)
		m.SystemProperties.MessageType = v2.MessageType_TRANSACTION
		return p.sendEntry(m)
	}
	end := func(e *v2.SendResultEntry, resolution v2.TransactionResolution) string {
		return codeOf(p.EndTransaction(p.ctx, &v2.EndTransactionRequest{
			Topic:         resource("probe"),
			MessageId:     e.GetMessageId(),
			TransactionId: e.GetTransactionId(),
			Resolution:    resolution,
			Source:        v2.TransactionSource_SOURCE_CLIENT,
		}))
	}

	const commit, rollback = v2.TransactionResolution_COMMIT, v2.TransactionResolution_ROLLBACK
	begin("open")
	committed, rolledBack := begin("committed"), begin("rolled back")
	p.results["rollback"] = end(rolledBack, rollback)
	p.results["commit"] = end(committed, commit)
	p.results["second commit"] = end(committed, commit)
	p.results["rollback after a commit"] = end(committed, rollback)
	p.results["commit of an unknown transaction"] = end(&v2.SendResultEntry{MessageId: "x", TransactionId: "x"}, commit)
	p.results["commit without an id"] = end(nil, commit)
	p.results["receive after transactions"] = describe(c.drain(1))
}

func (p *probe) delays() {
	c := p.newConsumer("delays", "probe")
	due := time.Now().Add(5 * time.Second).Truncate(time.Second)
	send := func(body string) *v2.SendResultEntry {
		m := newMessage("probe", c.group, body)
		m.SystemProperties.MessageType, m.SystemProperties.DeliveryTimestamp = v2.MessageType_DELAY, timestamppb.New(due)
		return p.sendEntry(m)
	}
	recall := func(handle string) string {
		return codeOf(p.RecallMessage(p.ctx, &v2.RecallMessageRequest{Topic: resource("probe"), RecallHandle: handle}))
	}

	recalled, kept := send("recalled"), send("kept")
	p.results["recall"] = recall(recalled.GetRecallHandle())
	p.results["second recall"] = recall(recalled.GetRecallHandle())
	p.results["recall with a made-up handle"] = recall("garbage")
	p.results["receive after delays"] = describe(c.drain(1))
	p.results["recall after the delivery"] = recall(kept.GetRecallHandle())
}
