package broker

import (
	"encoding/binary"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/broker/internal/remoting/wire"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
)

// dialAsShop creates users, and connects as one who may create and write all topics.
func dialAsShop(t *testing.T, b *Broker) *classicClient {
	accesstest.PutUser(t, b.Access(), access.User{Name: "admin", IsSuper: true})
	accesstest.PutUser(t, b.Access(), access.User{Name: "shop", AccessKey: "key"})
	accesstest.Allow(t, b.Access(), "User:shop", access.Topic, "*", access.Create, access.Write)

	c := dialNameServer(t, b)
	c.user, c.secret = "shop", "key"
	return c
}

func TestClassicClientsWithoutCredentialsLeaveTheMemoryToUsers(t *testing.T) {
	metrics := prometheus.NewRegistry()
	b := startBrokerWithMetrics(t, Config{
		DataDir:          t.TempDir(),
		NameServerListen: anyRocketMQPort,
		Settings:         map[string]string{loginTimeoutMs: "60000"},
		OpenAccessKey:    func(_, sealed string) (string, error) { return sealed, nil },
	}, metrics)
	shop := dialAsShop(t, b)
	shop.expect(wire.Success, wire.SendV2, sendTo("orders"), "m")
	reserved := func() float64 { return metricValue(t, metrics, "penstock_namesrv_request_memory_bytes") }

	prefix := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, 8<<20), 2)
	for range 40 {
		_, _ = dialNameServer(t, b).Write(append(prefix, make([]byte, 32<<10)...)) // the rest never comes
	}
	waitFor(t, "a stranger holds memory", func() bool { return reserved() >= 8<<20 })
	shop.expect(wire.Success, wire.SendV2, sendTo("orders"), strings.Repeat("x", 512<<10))

	if bytes := reserved(); bytes > 16<<20 {
		t.Errorf("clients without credentials hold %.0f bytes", bytes)
	}
}

func TestClassicConnectionEndsAfterItsLoginHasEnded(t *testing.T) {
	settings := map[string]string{loginTimeoutMs: "1000"}
	b := startBrokerWith(t, Config{DataDir: t.TempDir(), NameServerListen: anyRocketMQPort, Settings: settings})
	c := dialNameServer(t, b)
	c.expect(wire.Success, wire.GetClusterInfo, fields(""), "")

	accesstest.PutUser(t, b.Access(), access.User{Name: "admin", IsSuper: true})
	response := wire.Frame{Flag: wire.FlagResponse} // it needs no credentials
	if _, err := c.Write(response.AppendHeader(nil)); err != nil {
		t.Fatal(err)
	}

	c.expectEnd()
}

func TestClassicRequestsWithTooManyPartsAreRefused(t *testing.T) {
	c := dialNameServer(t, startNameServer(t, nil))
	keys := "KEYS\x01" + strings.Repeat("a ", 15_000)
	withManyKeys := string(binary.BigEndian.AppendUint16(make([]byte, 20), uint16(len(keys)))) + keys
	heartbeat := func(consumers int) string {
		return `{"clientID": "c", "consumerDataSet": [{}` + strings.Repeat(",{}", consumers-1) + "]}"
	}

	refusals := []wire.Frame{
		c.expect(wire.MessageIllegal, wire.SendBatch, sendTo("orders"), strings.Repeat(withManyKeys, 40)),
		c.expect(wire.MessageIllegal, wire.Heartbeat, fields(""), heartbeat(300_000)),
	}
	c.expect(wire.SystemError, wire.Heartbeat, fields(""), heartbeat(2000))
	c.expect(wire.Success, wire.SendBatch, sendTo("orders"), withManyKeys)

	for _, refusal := range refusals {
		if !strings.Contains(refusal.Remark, "too many") {
			t.Errorf("a refusal says %q", refusal.Remark)
		}
	}
}

func TestClassicPullWithALongFilterCountsAsSeveral(t *testing.T) {
	filters := map[string]string{"TAG": strings.Repeat("a||b", 4000), "SQL92": strings.Repeat("a+", 2000) + "a>1"}
	for language, filter := range filters {
		c := dialNameServer(t, startNameServer(t, map[string]string{rocketMQMaxReceives: "100"}))
		pull := pullFrom("orders", 0)
		pull["sysFlag"], pull["expressionType"], pull["subscription"] = "6", language, filter

		c.begin(wire.Pull, pull, "")

		c.expect(wire.SystemBusy, wire.Pull, pull, "")
	}
}

func TestClassicClientsCreateTopicsWithinTheirQuota(t *testing.T) {
	b := startNameServer(t, nil)
	c := dialAsShop(t, b)
	accesstest.Change(t, b.Access(), func(c *access.Changes) error {
		shop := access.Entity{access.UserEntity: new("shop")}
		return c.SetQuota(access.Quota{Entity: shop, Limits: map[string]float64{access.ControllerMutationRate: 0.01}})
	})

	c.expect(wire.Success, wire.SendV2, sendTo("first"), "m")

	c.expect(wire.SystemBusy, wire.SendV2, sendTo("second"), "m")
	c.expect(wire.SystemBusy, wire.UpdateTopic, fields("topic=third readQueueNums=1 writeQueueNums=1 perm=6"), "")
	c.expect(wire.Success, wire.SendV2, sendTo("first"), "m")
}

func TestClassicIDFindsAMessageOfAHighlyCompressedBatch(t *testing.T) {
	b := startNameServer(t, nil)
	createTopic(t, b, "bulk", 1)
	producer := newClient(t, b, kgo.ProducerBatchCompression(kgo.ZstdCompression()), kgo.ProducerBatchMaxBytes(8<<20))
	value := strings.Repeat(" ", 6<<20)
	if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "bulk", Value: []byte(value)}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	c := dialNameServer(t, b)

	position := c.pullAll("bulk", 1)[0].position
	viewed := messagesOf(c.expect(wire.Success, wire.ViewMessage, fields("offset=%d", position), ""))

	if viewed[0].body != value {
		t.Errorf("the id finds a message of %d bytes", len(viewed[0].body))
	}
}
