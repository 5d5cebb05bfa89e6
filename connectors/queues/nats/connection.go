package nats

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	natsgo "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/queue"
	"github.com/penstockio/penstock/connect-api/tlsconfig"
	"github.com/penstockio/penstock/connectors/queues/internal/endpoint"
)

// Version is the version of the connectors.
const Version = "1.0.0"

// Connection has the settings with which both connectors reach the server.
type Connection struct {
	connectapi.RawConfig

	URLs        []string            `connect:"nats.url,default=nats://localhost:4222,importance=high,affects=connection" doc:"URLs of the servers: nats://host:port, or tls:// for TLS."`
	Username    string              `connect:"nats.username,default=,affects=connection" doc:"Name of the user."`
	Password    connectapi.Password `connect:"nats.password,default=,affects=connection" doc:"Password of that user."`
	Token       connectapi.Password `connect:"nats.token,default=,importance=low,affects=connection" doc:"Token, in place of a user."`
	Credentials string              `connect:"nats.credentials.file,default=,importance=low,affects=connection" doc:"File with a user's JWT and seed."`
	Timeout     time.Duration       `connect:"nats.timeout.ms,default=30000,min=100,importance=low" doc:"Time that the server may take to respond."`
	MaxInFlight int32               `connect:"max.in.flight.messages,default=10000,min=1,max=100000,importance=low" doc:"Most messages of a task that are not acknowledged."`

	tlsconfig.Settings
}

var schemes = map[string]endpoint.Scheme{"nats": {DefaultPort: "4222"}, "tls": {DefaultPort: "4222", UsesTLS: true}}

func (c Connection) servers() (endpoint.Servers, error) {
	return endpoint.Parse("nats.url", c.URLs, schemes, c.Settings)
}

func (c Connection) options() (queue.Options, error) {
	servers, err := c.servers()
	return queue.Options{Broker: "NATS at " + servers.String(), MaxInFlight: int(c.MaxInFlight), Timeout: c.Timeout}, err
}

func (c Connection) dial(connection *queue.Connection) (jetstream.JetStream, error) {
	servers, err := c.servers()
	if err != nil {
		return nil, err
	}

	options := natsgo.GetDefaultOptions()
	options.Name, options.Servers, options.CustomDialer = "penstock "+c.Raw["name"], servers.Addresses, connection
	options.User, options.Password, options.Token = c.Username, string(c.Password), string(c.Token)
	options.Secure, options.TLSConfig = servers.TLS != nil, servers.TLS
	options.AllowReconnect, options.SkipHostLookup = false, true
	options.Timeout, options.PingInterval = c.Timeout, c.Timeout/3
	options.AsyncErrorCB = func(_ *natsgo.Conn, _ *natsgo.Subscription, err error) { connection.Fail(err) }
	options.DisconnectedErrCB = func(client *natsgo.Conn, err error) {
		connection.Fail(cmp.Or(err, client.LastError(), natsgo.ErrConnectionClosed))
	}
	if c.Credentials != "" {
		if err := natsgo.UserCredentials(c.Credentials)(&options); err != nil {
			return nil, connectapi.ConfigError("nats.credentials.file", err)
		}
	}

	client, err := options.Connect()
	if errors.Is(err, natsgo.ErrAuthorization) {
		return nil, connectapi.ConfigErrorf("nats.password",
			"the server refuses the login; check the user and its password or token")
	} else if err != nil {
		return nil, err
	}

	js, err := jetstream.New(client, jetstream.WithDefaultTimeout(c.Timeout))
	if err != nil {
		return nil, fmt.Errorf("using JetStream: %w", err)
	}
	return js, nil
}
