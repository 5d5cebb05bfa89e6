package mqtt

import (
	"crypto/rand"
	"errors"
	"time"

	"github.com/eclipse/paho.golang/packets"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/queue"
	"github.com/penstockio/penstock/connect-api/tlsconfig"
	"github.com/penstockio/penstock/connectors/queues/internal/endpoint"
	"github.com/penstockio/penstock/connectors/queues/internal/mqttclient"
)

// Version is the version of the connectors.
const Version = "1.0.0"

// Connection has the settings with which both connectors reach the broker.
type Connection struct {
	connectapi.RawConfig

	URLs        []string            `connect:"mqtt.server.uri,required,affects=connection" doc:"URLs of the brokers: tcp://host:port, or ssl:// for TLS. mqtt:// and mqtts:// mean the same."`
	Username    string              `connect:"mqtt.username,default=,affects=connection" doc:"Name of the user."`
	Password    connectapi.Password `connect:"mqtt.password,default=,affects=connection" doc:"Password of that user."`
	Version     string              `connect:"mqtt.version,default=auto,one_of=auto|5|3.1.1,importance=low" doc:"Version of the protocol. auto: 3.1.1 if the broker responds that it lacks 5."`
	QoS         int16               `connect:"mqtt.qos,default=1,min=0,max=2" doc:"Quality of service. With 0, messages may be lost."`
	KeepAlive   int32               `connect:"mqtt.keepalive.interval.seconds,default=60,min=1,max=65535,importance=low" doc:"Keep alive. A broker that is silent for 1.5 times as long counts as gone."`
	Timeout     int32               `connect:"mqtt.connect.timeout.seconds,default=30,min=1,importance=low" doc:"Seconds that the broker may take to accept a connection, or to confirm the next message."`
	MaxInFlight int32               `connect:"max.in.flight.messages,default=10000,min=1,max=65535,importance=low" doc:"Most messages of a task that are not acknowledged. The broker may allow fewer."`

	tlsconfig.Settings
}

var schemes = map[string]endpoint.Scheme{
	"tcp":   {DefaultPort: "1883"},
	"mqtt":  {DefaultPort: "1883"},
	"ssl":   {DefaultPort: "8883", UsesTLS: true},
	"mqtts": {DefaultPort: "8883", UsesTLS: true},
}

var otherKeys = []connectapi.OtherKey{
	{Pattern: `mqtt\.ssl\..*`, Refused: "use tls.ca, tls.key and their passwords"},
	{Pattern: `max\.retry\.time\.ms`, Ignored: "use errors.retry.timeout"},
	{Pattern: `records\.buffer\.queue\..*`, Ignored: "use max.in.flight.messages"},
}

// firstFailure is the lowest reason code that stands for a failure.
const firstFailure = 0x80

func (c Connection) servers() (endpoint.Servers, error) {
	return endpoint.Parse("mqtt.server.uri", c.URLs, schemes, c.Settings)
}

func (c Connection) options() (queue.Options, error) {
	servers, err := c.servers()
	return queue.Options{
		Broker:      "the MQTT broker at " + servers.String(),
		MaxInFlight: int(c.MaxInFlight),
		Timeout:     time.Duration(c.Timeout) * time.Second,
	}, err
}

// cleanSession returns a CONNECT with a random client ID, of the 23 characters that every broker takes.
func cleanSession() *packets.Connect {
	return &packets.Connect{ClientID: "penstock" + rand.Text()[:15], CleanStart: true, Properties: &packets.Properties{}}
}

// dial completes a CONNECT with the settings, and connects.
func (c Connection) dial(connection *queue.Connection, connect *packets.Connect) (*mqttclient.Client, error) {
	servers, err := c.servers()
	if err != nil {
		return nil, err
	}
	connect.KeepAlive = uint16(c.KeepAlive)
	connect.Username, connect.UsernameFlag = c.Username, c.Username != ""
	connect.Password, connect.PasswordFlag = []byte(c.Password), c.Password != ""

	versions := map[string][]byte{
		"auto":  {mqttclient.Version5, mqttclient.Version311},
		"5":     {mqttclient.Version5},
		"3.1.1": {mqttclient.Version311},
	}
	for _, connect.ProtocolVersion = range versions[c.Version] {
		socket, _, err := servers.Dial(connection)
		if err != nil {
			return nil, err
		}

		client, err := mqttclient.Connect(connection.Context(), socket, connect)
		if errors.Is(err, mqttclient.ErrLogin) {
			return nil, connectapi.ConfigErrorf("mqtt.password", "%w; check mqtt.username and mqtt.password", err)
		} else if !errors.Is(err, mqttclient.ErrVersion) {
			return client, err
		}
	}
	return nil, connectapi.ConfigError("mqtt.version", mqttclient.ErrVersion)
}

// check connects with a session of its own, so that no task loses its connection.
func (c Connection) check(connection *queue.Connection) error {
	client, err := c.dial(connection, cleanSession())
	if err != nil {
		return err
	}
	_ = client.Send(&packets.Disconnect{})
	return nil
}

func (c Connection) warnOfQoS() error {
	if c.QoS > 0 {
		return nil
	}
	return &connectapi.ConfigWarning{Key: "mqtt.qos", Text: "with mqtt.qos=0, messages are lost when a connection breaks"}
}
