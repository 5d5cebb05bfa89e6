package broker

import (
	"crypto/tls"
	"errors"
	"maps"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/eclipse/paho.golang/packets"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
	"github.com/penstockio/penstock/internal/access/audit"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// mqttConfigWith returns the configuration of a broker that maps all MQTT topics to the topic devices.
func mqttConfigWith(t *testing.T, settings map[string]string) Config {
	settings[mqttTopicMap] = "#=>devices"
	return Config{DataDir: t.TempDir(), Listeners: anyPort, MQTTListen: "127.0.0.1:0", Settings: settings}
}

// mqttClient sends and gets single packets of MQTT 5.
type mqttClient struct{ net.Conn }

// connectMQTT returns a client and its CONNACK. config is nil for plain text, and password is "" for none.
func connectMQTT(t *testing.T, b *Broker, config *tls.Config, user, password string) (mqttClient, *packets.Connack, error) {
	t.Helper()
	socket, err := net.Dial("tcp", b.MQTTAddr())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { socket.Close() })
	c := mqttClient{socket}
	if config != nil {
		c.Conn = tls.Client(socket, config)
	}

	request := &packets.Connect{ProtocolName: "MQTT", ProtocolVersion: 5, CleanStart: true}
	request.UsernameFlag, request.Username = user != "", user
	request.PasswordFlag, request.Password = password != "", []byte(password)
	answer, err := c.exchange(request, time.Minute)
	ack, _ := answer.(*packets.Connack)
	return c, ack, err
}

func mustConnectMQTT(t *testing.T, b *Broker, user string) mqttClient {
	t.Helper()
	c, ack, err := connectMQTT(t, b, nil, user, user+"-secret")
	if err != nil || ack.ReasonCode != 0 {
		t.Fatalf("%s has got %v, %v", user, ack, err)
	}
	return c
}

func (c mqttClient) exchange(request packets.Packet, timeout time.Duration) (packets.Packet, error) {
	_ = c.SetDeadline(time.Now().Add(timeout))
	if _, err := request.WriteTo(c); err != nil {
		return nil, err
	}
	answer, err := packets.ReadPacket(c)
	if err != nil {
		return nil, err
	}
	return answer.Content, nil
}

func (c mqttClient) expectPublish(t *testing.T, name string, size int, reason byte) {
	t.Helper()
	answer, err := c.exchange(&packets.Publish{Topic: name, QoS: 1, PacketID: 1, Payload: make([]byte, size)}, time.Minute)
	if ack, isAck := answer.(*packets.Puback); !isAck || ack.ReasonCode != reason {
		t.Fatalf("%s has got %v, %v; want the reason %#x", name, answer, err, reason)
	}
}

func TestMQTTListenerRefusesBadSettings(t *testing.T) {
	for want, edit := range map[string]func(*Config){
		"--mqtt-topic-map":    func(c *Config) { delete(c.Settings, mqttTopicMap) },
		"want host:port":      func(c *Config) { c.MQTTListen = "1883" },
		"needs a certificate": func(c *Config) { c.Settings[mqttTLSRequired] = "true" },
	} {
		cfg := mqttConfigWith(t, map[string]string{})
		edit(&cfg)

		b, err := Open(cfg, discardLogs(), nil)

		if err == nil {
			stopBroker(t, b)
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func TestBrokerWithoutMQTTListenerHasNoSessions(t *testing.T) {
	if b := startBroker(t, t.TempDir(), nil); b.MQTTAddr() != "" || b.MQTTSessions() != nil {
		t.Errorf("it serves MQTT at %q", b.MQTTAddr())
	}
}

func TestMQTTListenerBeyondLoopbackNeedsUsers(t *testing.T) {
	b, err := Open(mqttConfigWith(t, maps.Clone(testSettings)), discardLogs(), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer stopBroker(t, b)
	b.others[0].socket = publicListener{b.others[0].socket}

	err = b.Start(t.Context())

	if err == nil || !strings.Contains(err.Error(), "broker.mqtt.listen: other machines can reach") {
		t.Errorf("the start returned %v", err)
	}
}

func TestMQTTListenerHasSettingsOfItsOwn(t *testing.T) {
	authority := testenv.NewAuthority(t)
	b := startBrokerWith(t, mqttConfigWith(t, map[string]string{
		"ssl.keystore.location":                          authority.Issue("localhost").File,
		"listener.name.mqtt.ssl.truststore.location":     authority.File,
		"listener.name.mqtt.ssl.client.auth":             "required",
		"listener.name.mqtt.ssl.principal.mapping.rules": "RULE:^CN=(.*)$/$1/",
		"listener.name.mqtt.max.connections.per.user":    "1",

		mqttMaxInflight: "7",
	}))
	accesstest.PutUser(t, b.Access(), access.User{Name: "admin", IsSuper: true})
	admin, fleet := authority.ClientConfig(authority.Issue("admin")), authority.ClientConfig(authority.Issue("fleet"))

	c, ack, err := connectMQTT(t, b, admin, "", "")
	if err != nil || ack.ReasonCode != 0 || *ack.Properties.ReceiveMaximum != 7 {
		t.Fatalf("the super user has got %v, %v", ack, err)
	}
	c.expectPublish(t, "a", 1, 0)

	for _, want := range []byte{0, packets.ConnackQuotaExceeded} {
		if _, ack, err := connectMQTT(t, b, fleet, "", ""); err != nil || ack.ReasonCode != want {
			t.Errorf("another user has got %v, %v; want the reason %#x", ack, err, want)
		}
	}
	for name, config := range map[string]*tls.Config{"a certificate": authority.ClientConfig(), "TLS": nil} {
		if _, ack, err := connectMQTT(t, b, config, "admin", "admin-secret"); err == nil {
			t.Errorf("a client without %s has got %v", name, ack)
		}
	}
}

// startMQTTWithUsers starts a broker with an audit log, the super user admin, and fleet, who may publish below fleet/.
func startMQTTWithUsers(t *testing.T) *securedBroker {
	b := &securedBroker{auditDir: t.TempDir()}
	log := audit.New(audit.Config{Dir: b.auditDir}, discardLogs())
	t.Cleanup(func() { log.Close() })
	cfg := mqttConfigWith(t, map[string]string{})
	cfg.Security = Security{Access: access.NewStore(access.Config{Audit: log}), BootstrapUser: "admin", BootstrapPassword: "admin-secret"}
	b.Broker = startBrokerWith(t, cfg)

	accesstest.PutUser(t, b.access, access.User{Name: "fleet"})
	accesstest.Allow(t, b.access, "User:fleet", access.Topic, "devices", access.Write)
	accesstest.Allow(t, b.access, "User:fleet", access.MQTTFilter, "fleet/#", access.Write)
	return b
}

func TestQuotaSlowsOnlyItsMQTTPublisher(t *testing.T) {
	b := startMQTTWithUsers(t)
	accesstest.Change(t, b.access, func(c *access.Changes) error {
		limits := map[string]float64{access.ProducerByteRate: 100}
		return c.SetQuota(access.Quota{Entity: access.Entity{"user": new("fleet")}, Limits: limits})
	})
	fleet, admin := mustConnectMQTT(t, b.Broker, "fleet"), mustConnectMQTT(t, b.Broker, "admin")

	fleet.expectPublish(t, "fleet/a", 50_000, 0)

	admin.expectPublish(t, "fleet/a", 50_000, 0)
	admin.expectPublish(t, "fleet/a", 50_000, 0)
	answer, err := fleet.exchange(&packets.Publish{Topic: "fleet/a", QoS: 1, PacketID: 1}, 100*time.Millisecond)
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("a publish beyond the quota has got %v, %v", answer, err)
	}
}

func TestRefusalsOfMQTTClientsAreAudited(t *testing.T) {
	b := startMQTTWithUsers(t)

	mustConnectMQTT(t, b.Broker, "fleet").expectPublish(t, "others/a", 1, packets.PubackNotAuthorized)
	if _, ack, err := connectMQTT(t, b.Broker, nil, "", ""); err != nil || ack.ReasonCode != packets.ConnackNotAuthorized {
		t.Errorf("a client without credentials has got %v, %v", ack, err)
	}

	b.awaitAudit(t, `"MQTT"`, "mqtt-filter:others/a", "without credentials")
}

func TestMQTTClientsAreAmongTheProducersOfTheirTopic(t *testing.T) {
	b := startMQTTWithUsers(t)
	fleet := mustConnectMQTT(t, b.Broker, "fleet")

	fleet.expectPublish(t, "fleet/a", 1, 0)
	fleet.expectPublish(t, "others/a", 1, packets.PubackNotAuthorized)

	if p := b.Producers().Of("devices"); len(p) != 1 || p[0].User != "fleet" || p[0].RecordsPerSecond == 0 || p[0].Errors != 1 {
		t.Errorf("got %+v", p)
	}
}
