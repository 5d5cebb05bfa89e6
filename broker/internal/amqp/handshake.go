package amqp

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/penstockio/penstock/broker/internal/amqp/wire"
	"github.com/penstockio/penstock/broker/internal/serving"
	"github.com/penstockio/penstock/internal/access/login"
	"github.com/penstockio/penstock/internal/wait"
)

const (
	maxLoginFrameBytes = 16 << 10
	maxClientNameBytes = 255
)

var serverProperties = wire.Table{
	"product": wire.String("Penstock"),
	"version": wire.String("3.13.0"), // of RabbitMQ; some clients choose features by it
	"capabilities": wire.Table{
		"authentication_failure_close": wire.Bool(true),
		"basic.nack":                   wire.Bool(true),
		"consumer_cancel_notify":       wire.Bool(true),
		"direct_reply_to":              wire.Bool(true),
		"exchange_exchange_bindings":   wire.Bool(true),
		"per_consumer_qos":             wire.Bool(true),
		"publisher_confirms":           wire.Bool(true),
	}.Value(),
}

// openStream begins TLS if the client does, and reads the protocol header.
func (c *conn) openStream() (net.Conn, error) {
	s, stream := c.server, c.socket
	header := make([]byte, len(wire.ProtocolHeader))
	_, err := io.ReadFull(stream, header)
	if err == nil && header[0] == serving.FirstOfTLS {
		stream, c.certificates, err = s.config.Handshake(serving.Unread(stream, header), c.origin, s.metrics.Refusals)
		c.hasTLS = err == nil
		if c.hasTLS {
			_, err = io.ReadFull(stream, header)
		}
	}

	switch {
	case err != nil:
		return nil, err
	case s.config.RequiresTLS && !c.hasTLS:
		s.metrics.Refuse(serving.RefusedPlaintext)
		return nil, errors.New("the client does not use TLS, which the listener requires")
	case string(header) != wire.ProtocolHeader:
		s.metrics.Refuse(serving.RefusedProtocol)
		_, _ = io.WriteString(stream, wire.ProtocolHeader) // the connection ends in any case
		return nil, errors.New("the client does not speak AMQP 0-9-1")
	}
	return stream, nil
}

// handshake authenticates the client, agrees on the limits, and opens the virtual host.
func (c *conn) handshake(deadline time.Time) error {
	ctx, cancel := context.WithDeadline(c.ctx, deadline)
	defer cancel()

	if err := c.start(ctx); err != nil {
		return err
	}
	if err := c.tune(); err != nil {
		return err
	}

	in, err := c.expect(wire.ConnectionOpen)
	if err != nil {
		return err
	}
	c.vhost, _, _ = cmp.Or(in.ShortString(), "/"), in.ShortString(), in.Bit()
	if err := in.End(); err != nil {
		return err
	}

	if s := c.server; !s.conns.CountFor(c.user.User, c, s.config.ConnectionsPerUser) {
		return wire.NotAllowed.Errorf("the user has too many connections (max.connections.per.user)")
	}

	c.isOpen.Store(true)
	c.out.send(0, wire.Begin(wire.ConnectionOpen.OK()).ShortString(""))
	return nil
}

// expect reads the next method of the handshake.
func (c *conn) expect(m wire.Method) (*wire.Decoder, error) {
	for {
		f, err := wire.ReadFrame(c.in, c.frameMax)
		if err != nil {
			return nil, err
		} else if f.Type == wire.FrameHeartbeat {
			continue
		}

		in := wire.NewDecoder(f.Payload)
		c.method = wire.Method(in.Long())
		if f.Type != wire.FrameMethod || f.Channel != 0 || c.method != m {
			return nil, wire.CommandInvalid.Errorf("expected method %s on channel 0", m)
		}
		return in, nil
	}
}

func (c *conn) start(ctx context.Context) error {
	mechanisms := "PLAIN AMQPLAIN"
	if len(c.certificates) > 0 {
		mechanisms += " EXTERNAL"
	}
	c.out.send(0, wire.Begin(wire.ConnectionStart).Octet(0).Octet(9).Table(serverProperties).
		LongString(mechanisms).LongString("en_US"))

	in, err := c.expect(wire.ConnectionStart.OK())
	if err != nil {
		return err
	}

	client, mechanism, response, _ := in.Table(), in.ShortString(), in.LongString(), in.ShortString()
	if err := in.End(); err != nil {
		return err
	}

	c.name = fmt.Sprintf("%.*s", maxClientNameBytes, cmp.Or(client["connection_name"].Text(), client["product"].Text()))
	c.wantsCancels = client["capabilities"].Table()["consumer_cancel_notify"].IsTrue()
	return c.logIn(ctx, mechanism, response)
}

func (c *conn) logIn(ctx context.Context, mechanism, response string) (err error) {
	s, from := c.server, c.origin
	name, password, hasPassword := parseCredentials(mechanism, response)
	switch {
	case mechanism == "EXTERNAL" && len(c.certificates) > 0:
		c.user, err = s.config.Logins.Certificate(from, c.certificates[0])
	case !hasPassword:
		s.config.Logins.Refuse(from, "", "the client has connected without credentials")
		return wire.AccessRefused.Errorf("use PLAIN or AMQPLAIN with a password, or EXTERNAL with a certificate")
	case s.Access.IsOpen(): // clients always send a password, by default that of RabbitMQ's user guest
		if c.user, err = s.config.Logins.WithoutUsers(from, login.ByPassword(password)); err != nil {
			return wire.AccessRefused.Errorf("%v", err)
		}
		c.loginName = name
		return nil
	case !c.hasTLS && !s.config.AllowsPlainPasswords:
		s.config.Logins.Refuse(from, "PLAIN", "the client has sent its password without TLS")
		return wire.AccessRefused.Errorf("passwords need TLS, unless the broker has amqp.password.insecure=true")
	default:
		c.user, err = s.config.Logins.Password(ctx, from, "PLAIN", name, password)
	}

	if err != nil {
		wait.Sleep(ctx, s.config.FailedLoginDelay)
		return wire.AccessRefused.Errorf("Login was refused using authentication mechanism %s", mechanism)
	}
	c.loginName = c.user.User
	return nil
}

func parseCredentials(mechanism, response string) (name, password string, ok bool) {
	switch mechanism {
	case "PLAIN":
		_, credentials, _ := strings.Cut(response, "\x00")
		return strings.Cut(credentials, "\x00")
	case "AMQPLAIN": // a table without its length
		fields := wire.NewDecoder(wire.Encoder{}.LongString(response)).Table()
		return fields["LOGIN"].Text(), fields["PASSWORD"].Text(), fields != nil
	}
	return "", "", false
}

func (c *conn) tune() error {
	c.out.send(0, wire.Begin(wire.ConnectionTune).Short(maxChannels).Long(maxFrameBytes).Short(heartbeatSeconds))
	in, err := c.expect(wire.ConnectionTune.OK())
	if err != nil {
		return err
	}

	_, frameMax, seconds := in.Short(), cmp.Or(in.Long(), maxFrameBytes), in.Short()
	if frameMax < wire.MinFrameMax || frameMax > maxFrameBytes {
		return wire.NotAllowed.Errorf("frame_max must be from %d to %d", wire.MinFrameMax, maxFrameBytes)
	}

	c.frameMax, c.heartbeat = int(frameMax), time.Duration(seconds)*time.Second
	return in.End()
}
