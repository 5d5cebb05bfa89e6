package queues

import (
	"context"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/eclipse/paho.golang/packets"

	"github.com/penstockio/penstock/connectors/queues/internal/mqttclient"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestMQTT(t *testing.T) {
	tier.In(t, tier.Oracle)
	b := startMQTT(t)
	b.testConnectors(t)
	t.Run("Example", b.testExample)

	t.Run("TopicsAreEscaped", func(t *testing.T) {
		b.create(t, "keyed")
		sink := b.openSink(t, with(b.sink("keyed"), "mqtt.topic", "${header.to}/${key}", "mqtt.qos", "2"))

		sink.write(record{key: "k", headers: map[string]string{"to": "denied"}},
			record{key: "a/#+\x00", headers: map[string]string{"to": "keyed"}})

		sink.expectFailures(map[int64]string{0: "code 0x87"})
		if got := b.openSource(t, b.source("keyed")).records(1)[0].key; got != "keyed/a%2F%23%2B%00" {
			t.Errorf("the topic is %s", got)
		}
	})

	t.Run("PacketIDsWrapAround", func(t *testing.T) {
		sink := b.openSink(t, b.sink("unheard"))

		sink.writeCopies(70_000)

		sink.expectFailures(nil)
	})

	t.Run("FallsBackTo311", func(t *testing.T) {
		b.create(t, "old")
		address := "tcp://" + refuseVersion5(t, b.Addr())

		for _, qos := range []string{"0", "1", "2"} {
			b.openSink(t, with(b.sink("old"), "mqtt.server.uri", address, "mqtt.qos", qos, "mqtt.retained.enabled", "true")).
				write(record{value: strings.Repeat(qos, 200)})
		}

		source := b.openSource(t, with(b.source("old"), "mqtt.server.uri", address))
		for hasCome := map[string]bool{}; !hasCome[strings.Repeat("1", 200)] || !hasCome[strings.Repeat("2", 200)]; {
			for _, r := range source.records(1) {
				hasCome[r.value] = true
			}
		}
		b.expectFinding(t, "sink", with(b.sink("old"), "mqtt.server.uri", address, "mqtt.version", "5"), "mqtt.version",
			"does not speak")
	})

	t.Run("LostSessionIsReported", func(t *testing.T) {
		forgetful := testenv.StartMosquitto(t, "persistence false")
		peer := mqttPeer{forgetful}
		peer.create(t, "lost")
		peer.publish(t, "lost", 1, numbered)
		source := b.openSource(t, with(b.source("lost"), "mqtt.server.uri", "tcp://"+forgetful.Addr()))
		source.records(1)

		forgetful.Kill()
		forgetful.Start(t)

		awaitCondition(t, source, "session-lost", "persistence")
	})

	t.Run("TLS", func(t *testing.T) {
		authority := testenv.NewAuthority(t)
		certificate := authority.Issue("server").File
		server := testenv.StartMosquitto(t, "certfile "+certificate, "keyfile "+certificate, "cafile "+authority.File,
			"require_certificate true")
		c := with(b.sink("any"), "mqtt.server.uri", "ssl://"+server.Addr(), "tls.key", authority.Issue("client").File)

		b.expectFinding(t, "sink", c, "mqtt.server.uri", "unknown authority")
		b.expectFinding(t, "sink", with(c, "tls.ca", authority.File), "", "")
	})

	t.Run("Validation", func(t *testing.T) {
		b.expectFinding(t, "source", with(b.source("a"), "mqtt.topics", "a/#/b"), "mqtt.topics", "the last one")
		b.expectFinding(t, "source", with(b.source("a"), "mqtt.qos", "0"), "mqtt.qos", "are lost")
		b.expectFinding(t, "sink", b.sink("a/+"), "mqtt.topic", "must have neither")
	})
}

func TestMQTTLosesNothing(t *testing.T) {
	tier.In(t, tier.Chaos)
	startMQTT(t).testFailures(t)
}

func BenchmarkMQTT(b *testing.B) { startMQTT(b).benchmark(b, 100_000) }

func startMQTT(t testing.TB) *broker {
	server := testenv.StartMosquitto(t)
	address := config{"mqtt.server.uri": "tcp://" + server.Addr()}
	return &broker{
		QueueServer: server,
		peer:        mqttPeer{server},
		protocol:    "mqtt",
		plugin:      "queues",
		source: func(name string) config {
			return with(address, "name", name, "mqtt.topics", name+"/#", "kafka.topic", name)
		},
		sink:           func(name string) config { return with(address, "name", "to-"+name, "mqtt.topic", name) },
		impatience:     []string{"mqtt.keepalive.interval.seconds", "2", "mqtt.connect.timeout.seconds", "2"},
		exampleAddress: []string{"127.0.0.1:1883", server.Addr()},
		wrongKey:       "mqtt.server.uri",
		wrongValue:     "ws://" + server.Addr(),
		forwarding:     []string{"mqtt.forward.kafka.headers", "true"},
		oversized:      1_000_001,
	}
}

// refuseVersion5 returns the address of a proxy that responds to MQTT 5 as a broker for 3.1.1 does.
func refuseVersion5(t *testing.T, server string) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { listener.Close() })

	serve := func(client net.Conn) {
		defer client.Close()
		connect := make([]byte, 1024)
		n, _ := client.Read(connect)
		if strings.Contains(string(connect[:n]), "MQTT\x05") {
			_, _ = client.Write([]byte{packets.CONNACK << 4, 2, 0, 1})
			return
		}

		if conn, err := net.Dial("tcp", server); err == nil {
			defer conn.Close()
			go func() {
				_, _ = io.Copy(conn, io.MultiReader(strings.NewReader(string(connect[:n])), client))
				conn.Close()
			}()
			_, _ = io.Copy(client, conn)
		}
	}
	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			go serve(client)
		}
	}()
	return listener.Addr().String()
}

// mqttPeer takes the session of a source for a destination.
type mqttPeer struct{ server *testenv.QueueServer }

func (p mqttPeer) connect(t testing.TB, clientID string) (client *mqttclient.Client, disconnect func()) {
	conn, err := net.Dial("tcp", p.server.Addr())
	must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	context.AfterFunc(ctx, func() { conn.Close() })

	client, err = mqttclient.Connect(ctx, conn, &packets.Connect{
		ProtocolVersion: mqttclient.Version5,
		ClientID:        clientID,
		CleanStart:      clientID == "",
		KeepAlive:       uint16(time.Hour.Seconds()),
		Properties:      &packets.Properties{ReceiveMaximum: new(uint16(10000)), SessionExpiryInterval: new(uint32(3600))},
	})
	must(t, err)
	return client, func() {
		defer cancel()
		_ = client.Send(&packets.Disconnect{})
		_, _ = io.Copy(io.Discard, conn)
	}
}

func (p mqttPeer) create(t testing.TB, name string) {
	client, disconnect := p.connect(t, "penstock-"+name)
	defer disconnect()
	must(t, client.Send(&packets.Subscribe{PacketID: 1, Subscriptions: []packets.SubOptions{{Topic: name + "/#", QoS: 1}}}))
	_, err := client.Read()
	must(t, err)
}

func (p mqttPeer) publish(t testing.TB, name string, n int, body func(int) []byte) {
	client, disconnect := p.connect(t, "")
	defer disconnect()

	window := int(*client.Connack.Properties.ReceiveMaximum)
	for sent, confirmed := 0, 0; confirmed < n; {
		for ; sent < min(n, confirmed+window); sent++ {
			must(t,
				client.Write(&packets.Publish{Topic: name, QoS: 1, PacketID: uint16(sent%60000 + 1), Payload: body(sent)}))
		}
		must(t, client.Flush())
		for end := min(sent, confirmed+window/2); confirmed < end; confirmed++ {
			_, err := client.Read()
			must(t, err)
		}
	}
}

func (p mqttPeer) consume(t testing.TB, name string, take func([]byte) bool) {
	client, disconnect := p.connect(t, "penstock-"+name)
	defer disconnect()

	for count, wantsMore := 1, true; wantsMore; count++ {
		packet, err := client.Read()
		must(t, err)
		m := packet.(*packets.Publish)
		wantsMore = take(m.Payload)
		must(t, client.Write(&packets.Puback{PacketID: m.PacketID}))
		if count%100 == 0 {
			must(t, client.Flush())
		}
	}
}
