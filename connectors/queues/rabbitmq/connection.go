package rabbitmq

import (
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/rabbitmq/amqp091-go"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/queue"
	"github.com/penstockio/penstock/connect-api/tlsconfig"
	"github.com/penstockio/penstock/connectors/queues/internal/endpoint"
)

// Version is the version of the connectors.
const Version = "1.0.0"

// Connection has the settings with which both connectors reach the broker.
type Connection struct {
	connectapi.RawConfig

	Hosts       []string            `connect:"rabbitmq.host,default=localhost,importance=high,affects=connection" doc:"Host of the broker, or those of a cluster's nodes."`
	Port        int32               `connect:"rabbitmq.port,default=5672,min=1,max=65535,affects=connection" doc:"Port of the broker."`
	VirtualHost string              `connect:"rabbitmq.virtual.host,default=/,affects=connection" doc:"Virtual host."`
	Username    string              `connect:"rabbitmq.username,default=guest,affects=connection" doc:"Name of the user."`
	Password    connectapi.Password `connect:"rabbitmq.password,default=guest,affects=connection" doc:"Password of that user."`
	Protocol    string              `connect:"rabbitmq.security.protocol,default=PLAINTEXT,one_of=PLAINTEXT|SSL,affects=connection" doc:"Whether connections use TLS."`
	Heartbeat   int32               `connect:"rabbitmq.requested.heartbeat.seconds,default=20,min=1,max=3600,importance=low" doc:"Seconds of silence after which the broker is suspected to be gone."`
	Timeout     time.Duration       `connect:"rabbitmq.connection.timeout.ms,default=30000,min=1,importance=low" doc:"Time that the broker may take to accept a connection, or to confirm the next message."`

	tlsconfig.Settings
}

var otherKeys = []connectapi.OtherKey{
	{Pattern: `rabbitmq\.(https\.)?ssl\..*`, Refused: "use tls.ca, tls.key and their passwords"},
	{
		Pattern: `rabbitmq\.(automatic|topology)\.recovery\.enabled|rabbitmq\.network\.recovery\.interval\.ms`,
		Ignored: "a task always reconnects; see errors.retry.delay.max.ms",
	},
	{Pattern: `rabbitmq\.(handshake|shutdown)\.timeout\.ms`, Ignored: "use rabbitmq.connection.timeout.ms"},
}

func (c Connection) addresses() (addresses []string) {
	for _, host := range c.Hosts {
		addresses = append(addresses, net.JoinHostPort(strings.Trim(host, "[]"), strconv.Itoa(int(c.Port))))
	}
	return addresses
}

func (c Connection) options(maxInFlight int) queue.Options {
	return queue.Options{
		Broker:      "RabbitMQ at " + strings.Join(c.addresses(), ","),
		MaxInFlight: maxInFlight,
		Timeout:     c.Timeout,
	}
}

func (c Connection) dial(connection *queue.Connection) (*amqp091.Connection, error) {
	if len(c.Hosts) == 0 {
		return nil, connectapi.ConfigErrorf("rabbitmq.host", "rabbitmq.host is empty")
	}
	tls, err := endpoint.TLS("rabbitmq.security.protocol", c.Protocol == "SSL", c.Settings)
	if err != nil {
		return nil, err
	}
	socket, _, err := endpoint.Servers{Addresses: c.addresses(), TLS: tls}.Dial(connection)
	if err != nil {
		return nil, err
	}

	properties := amqp091.NewConnectionProperties()
	properties.SetClientConnectionName("penstock " + c.Raw["name"])
	client, err := amqp091.Open(socket, amqp091.Config{
		SASL:       []amqp091.Authentication{&amqp091.PlainAuth{Username: c.Username, Password: string(c.Password)}},
		Vhost:      c.VirtualHost,
		Heartbeat:  time.Duration(c.Heartbeat) * time.Second,
		Locale:     "en_US",
		Properties: properties,
	})

	// The client also returns its own two errors if the broker shuts down at that moment, so a task tries again.
	switch refusal, _ := errors.AsType[*amqp091.Error](err); {
	case errors.Is(err, amqp091.ErrCredentials):
		return nil, queue.Missing("rabbitmq.password",
			errors.New("the broker refuses the login; check rabbitmq.username and rabbitmq.password"))
	case errors.Is(err, amqp091.ErrVhost), refusal != nil && refusal.Code == amqp091.NotAllowed:
		return nil, queue.Missing("rabbitmq.virtual.host",
			fmt.Errorf("the virtual host %s does not exist, or the user has no access to it: %w", c.VirtualHost, err))
	}
	return client, err
}

// check connects, and calls a function with a channel.
func (c Connection) check(connection *queue.Connection, use func(*amqp091.Channel) error) error {
	client, err := c.dial(connection)
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }()

	channel, err := client.Channel()
	if err != nil {
		return err
	}
	return use(channel)
}

// explain attributes an error to the setting that names a queue or an exchange, if that is its cause.
func explain(setting string, err error) error {
	if e, isOfBroker := errors.AsType[*amqp091.Error](err); isOfBroker {
		switch e.Code {
		case amqp091.NotFound:
			return queue.Missing(setting, fmt.Errorf("create it, or correct %s: %w", setting, err))
		case amqp091.AccessRefused:
			return queue.Missing(setting, fmt.Errorf("the user may not use what %s names: %w", setting, err))
		}
	}
	return err
}

// closeError returns the cause with which a channel was closed. The client gives none if it has closed the channel itself.
func closeError(cause *amqp091.Error) error {
	if cause == nil {
		return amqp091.ErrClosed
	}
	return cause
}
