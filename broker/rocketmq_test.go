package broker

import (
	"context"
	"crypto/tls"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"github.com/twmb/franz-go/pkg/kgo"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
	"github.com/penstockio/penstock/internal/test/testenv"
)

const anyRocketMQPort = "127.0.0.1:0"

// rocketMQStub returns a raw client of RocketMQ's protocol, and the context for its requests. config is nil for plain text.
func rocketMQStub(t testing.TB, address string, config *tls.Config) (v2.MessagingServiceClient, context.Context) {
	t.Helper()
	transport := insecure.NewCredentials()
	if config != nil {
		transport = credentials.NewTLS(config)
	}
	conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(transport))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })

	ctx := metadata.AppendToOutgoingContext(withTimeout(t, 5*time.Minute), "x-mq-client-id", "test")
	return v2.NewMessagingServiceClient(conn), ctx
}

func sendRequest(topic string, system *v2.SystemProperties) *v2.SendMessageRequest {
	system.MessageId = "id-1"
	m := &v2.Message{Topic: &v2.Resource{Name: topic}, SystemProperties: system, Body: []byte("from RocketMQ")}
	return &v2.SendMessageRequest{Messages: []*v2.Message{m}}
}

func TestKafkaClientsShareOrderAndTraceWithRocketMQProducers(t *testing.T) {
	const trace = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
	b := startBrokerWith(t, Config{DataDir: t.TempDir(), RocketMQListen: anyRocketMQPort})
	createTopic(t, b, "orders", 16, "rocketmq.message.type", "FIFO")
	stub, ctx := rocketMQStub(t, b.RocketMQAddr(), nil)

	first := &kgo.Record{Topic: "orders", Key: []byte("order-7"), Value: []byte("from Kafka")}
	if err := newClient(t, b).ProduceSync(ctx, first).FirstErr(); err != nil {
		t.Fatal(err)
	}
	resp, err := stub.SendMessage(ctx, sendRequest("orders", &v2.SystemProperties{
		MessageGroup: new("order-7"),
		TraceContext: new(trace),
	}))
	if resp.GetStatus().GetCode() != v2.Code_OK {
		t.Fatal(resp, err)
	}

	second := consume(t, b, "orders", 2)[1]
	if second.Partition != first.Partition || second.Offset != 1 || string(second.Key) != "order-7" {
		t.Errorf("the record is %+v, and that of the Kafka producer is in partition %d", second, first.Partition)
	}
	if h := second.Headers[0]; h.Key != "traceparent" || string(h.Value) != trace || second.Attrs.TimestampType() != 1 {
		t.Errorf("the record lacks the trace context or the broker's time: %+v", second)
	}
}

func TestRocketMQListenerUsesTheBrokersCertificates(t *testing.T) {
	authority, dir := testenv.NewAuthority(t), t.TempDir()
	b := startBrokerWith(t, Config{DataDir: dir, RocketMQListen: anyRocketMQPort, Settings: map[string]string{
		"ssl.keystore.location":                              authority.Issue("localhost").File,
		"ssl.truststore.location":                            authority.File,
		"listener.name.rocketmq.ssl.client.auth":             "required",
		"listener.name.rocketmq.ssl.principal.mapping.rules": "RULE:^CN=(.*)$/$1/",
	}})
	createTopic(t, b, "orders", 1)
	accesstest.PutUser(t, b.Access(), access.User{Name: "admin", IsSuper: true})
	send := func(config *tls.Config) v2.Code {
		stub, ctx := rocketMQStub(t, b.RocketMQAddr(), config)
		resp, _ := stub.SendMessage(ctx, sendRequest("orders", &v2.SystemProperties{}))
		return resp.GetStatus().GetCode()
	}

	const noResponse = v2.Code_CODE_UNSPECIFIED
	for name, c := range map[string]struct {
		config *tls.Config
		want   v2.Code
	}{
		"a super user":   {authority.ClientConfig(authority.Issue("admin")), v2.Code_OK},
		"another user":   {authority.ClientConfig(authority.Issue("shop")), v2.Code_FORBIDDEN},
		"no certificate": {authority.ClientConfig(), noResponse},
		"plain text":     {nil, noResponse},
	} {
		if got := send(c.config); got != c.want {
			t.Errorf("%s got %v, want %v", name, got, c.want)
		}
	}
	if _, err := os.Stat(filepath.Join(dir, "keys")); err == nil {
		t.Error("a self-signed certificate was made")
	}
}

func TestRocketMQListenerBeyondLoopbackNeedsUsers(t *testing.T) {
	b, err := Open(Config{DataDir: t.TempDir(), RocketMQListen: "0.0.0.0:0", Settings: testSettings}, discardLogs(), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer stopBroker(t, b)

	err = b.Start(t.Context())

	if err == nil || !strings.Contains(err.Error(), "broker.rocketmq.listen: other machines can reach") {
		t.Errorf("the start returned %v", err)
	}
}
