package amqp

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	goamqp "github.com/Azure/go-amqp"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/queue"
	"github.com/penstockio/penstock/connect-api/tlsconfig"
	"github.com/penstockio/penstock/connectors/queues/internal/endpoint"
)

// Version is the version of the connectors.
const Version = "1.0.0"

// Connection has the settings with which both connectors reach their destination.
type Connection struct {
	connectapi.RawConfig

	URLs             []string            `connect:"amqp.url,required,old_name=activemq.url,affects=connection" doc:"URLs of the brokers: amqp://host:port, or amqps:// for TLS. tcp:// and ssl:// mean the same."`
	Username         string              `connect:"amqp.username,default=,old_name=activemq.username,affects=connection" doc:"Name of the user; empty: anonymous."`
	Password         connectapi.Password `connect:"amqp.password,default=,affects=connection" doc:"Password of that user."`
	ActiveMQPassword connectapi.Password `connect:"activemq.password,default=,importance=low,affects=connection" doc:"The same as amqp.password."`
	Timeout          time.Duration       `connect:"amqp.timeout.ms,default=30000,min=1000,importance=low" doc:"Time that the broker may take to respond."`

	Destination     string `connect:"jms.destination.name,required,selects" doc:"Address of the queue or topic."`
	DestinationType string `connect:"jms.destination.type,default=queue,one_of=queue|topic" doc:"What the address stands for."`
	MaxInFlight     int32  `connect:"max.in.flight.messages,default=2000,min=1,max=65535,importance=low" doc:"Most messages of a task that are not settled."`

	tlsconfig.Settings
}

var schemes = map[string]endpoint.Scheme{
	"amqp":  {DefaultPort: "5672"},
	"amqps": {DefaultPort: "5671", UsesTLS: true},
	"tcp":   {DefaultPort: "61616"},
	"ssl":   {DefaultPort: "61617", UsesTLS: true},
}

var otherKeys = []connectapi.OtherKey{
	{Pattern: `character\.encoding`, Ignored: "text is always UTF-8"},
	{Pattern: `batch\.size|max\.pending\.messages|max\.poll\.duration`, Ignored: "use max.in.flight.messages"},
}

func (c Connection) servers() (endpoint.Servers, error) {
	return endpoint.Parse("amqp.url", c.URLs, schemes, c.Settings)
}

func (c Connection) options() (queue.Options, error) {
	servers, err := c.servers()
	return queue.Options{
		Broker:      "the AMQP broker at " + servers.String(),
		MaxInFlight: int(c.MaxInFlight),
		Timeout:     c.Timeout,
	}, err
}

// client is a connection with one session.
type client struct {
	ctx     context.Context
	conn    *goamqp.Conn
	session *goamqp.Session
}

// dial connects. An empty container ID stands for a random one.
func (c Connection) dial(connection *queue.Connection, containerID string) (*client, error) {
	servers, err := c.servers()
	if err != nil {
		return nil, err
	}
	socket, host, err := servers.Dial(connection)
	if err != nil {
		return nil, err
	}

	options := &goamqp.ConnOptions{
		ContainerID: containerID,
		HostName:    host,
		IdleTimeout: c.Timeout,
		SASLType:    goamqp.SASLTypeAnonymous(),
	}
	if c.Username != "" {
		options.SASLType = goamqp.SASLTypePlain(c.Username, string(cmp.Or(c.Password, c.ActiveMQPassword)))
	}
	ctx := connection.Context()
	conn, err := goamqp.NewConn(ctx, socket, options)
	if err != nil {
		return nil, explainHandshake(err)
	}

	go func() {
		<-conn.Done()
		connection.Fail(cmp.Or(conn.Err(), errors.New("the connection was closed")))
	}()
	session, err := conn.NewSession(ctx, nil)
	return &client{ctx: ctx, conn: conn, session: session}, explainHandshake(err)
}

// explainHandshake goes by the texts of the client's errors, which have no types.
func explainHandshake(err error) error {
	switch {
	case err == nil:
		return nil
	case strings.Contains(err.Error(), "auth failed with code 0x1"), strings.Contains(err.Error(),
		"no supported auth mechanism"),
		conditionOf(err) == goamqp.ErrCondUnauthorizedAccess:
		return connectapi.ConfigErrorf("amqp.password",
			"the broker refuses the login; check amqp.username and amqp.password: %w", err)
	case strings.Contains(err.Error(), "protocol"):
		return connectapi.ConfigErrorf("amqp.url",
			"the port does not speak AMQP 1.0 with SASL; it may be that of OpenWire: %w", err)
	}
	return err
}

// Close ends the session first, since only that response shows that the broker has processed all dispositions.
func (c *client) Close() {
	_ = c.session.Close(c.ctx)
	_ = c.conn.Close()
}

// conditionOf returns the condition of an error that the broker has sent, or "".
func conditionOf(err error) goamqp.ErrCond {
	remote, _ := errors.AsType[*goamqp.Error](err)
	if e, isOfLink := errors.AsType[*goamqp.LinkError](err); isOfLink {
		remote = e.RemoteErr
	} else if e, isOfConnection := errors.AsType[*goamqp.ConnError](err); isOfConnection {
		remote = e.RemoteErr
	}

	if remote == nil {
		return ""
	}
	return remote.Condition
}

// explainAttach attributes the error of a link to a setting, if one is its cause.
func explainAttach(err error) error {
	switch conditionOf(err) {
	case goamqp.ErrCondNotFound:
		return queue.Missing("jms.destination.name",
			fmt.Errorf("create the destination, or correct jms.destination.name: %w", err))
	case goamqp.ErrCondUnauthorizedAccess:
		return connectapi.ConfigErrorf("jms.destination.name", "the user may not use the destination: %w", err)
	case goamqp.ErrCondInvalidField:
		return connectapi.ConfigErrorf("jms.destination.name", "the broker refuses the destination or the selector: %w", err)
	}
	return err
}
