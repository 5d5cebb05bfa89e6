package broker

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/broker/internal/kafka"
	"github.com/penstockio/penstock/broker/internal/serving"
	"github.com/penstockio/penstock/internal/access/login"
	"github.com/penstockio/penstock/internal/access/servertls"
	"github.com/penstockio/penstock/internal/format/keystore"
)

// otherProtocol describes a protocol besides Kafka's. It has at most one listener, which shares the settings for TLS
// and the limits of Kafka's listeners, also in the form listener.name.NAME.*.
type otherProtocol struct {
	name      string // of the listener
	key       string // of its address in a node's configuration
	clients   string // what messages call them
	usualPort int
}

// protocolListener is the listener of a protocol.
type protocolListener struct {
	boundListener
	newServer func(*slog.Logger, prometheus.Registerer) serving.Server
	server    serving.Server // nil until the broker's parts exist
}

// checkOtherListeners checks the listeners whose protocols are not Kafka's.
func checkOtherListeners(cfg Config) error {
	return errors.Join(rocketMQProtocol.check(cfg.RocketMQListen, cfg), checkNameServerListen(cfg), checkMQTTListen(cfg),
		amqpProtocol.check(cfg.AMQPListen, cfg))
}

// check returns an error if the protocol can't have a listener at an address. An empty address means that it has none.
func (p otherProtocol) check(address string, cfg Config) error {
	if address == "" {
		return nil
	}
	if cfg.Lease != nil {
		return fmt.Errorf("%s needs a data directory on a disk, since messages would be acknowledged before the object store has "+
			"them. Remove that setting, or use penstock server", p.key)
	}
	if _, _, err := net.SplitHostPort(address); err != nil {
		return fmt.Errorf("%s=%s: want host:port, such as 127.0.0.1:%d", p.key, address, p.usualPort)
	}
	if slices.ContainsFunc(cfg.Listeners, func(l Listener) bool { return l.Name == p.name }) {
		return fmt.Errorf("broker.listeners has the name %s, which is that of %s: choose another one", p.name, p.key)
	}
	return nil
}

// listenFor binds the listener of a protocol. The caller sets its newServer.
func (b *Broker) listenFor(p otherProtocol, address string, config serving.Config) (*protocolListener, error) {
	socket, err := net.Listen("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("listening for %s; choose another address in %s: %w", p.clients, p.key, err)
	}

	l := &protocolListener{boundListener: boundListener{
		Listener: Listener{Name: p.name},
		key:      p.key,
		socket:   socket,
		served:   &kafka.Listener{TLS: config.TLS}, // for the checks and warnings about certificates
	}}
	b.others = append(b.others, l)
	return l, nil
}

// readServingConfig adds the limits and the certificates of a listener to its configuration.
func (b *Broker) readServingConfig(
	config *serving.Config, listener string, given map[string]string, values settings,
) (err error) {
	limits := values.limits()
	config.Admission, config.ConnectionsPerUser = limits.Limits, limits.ConnectionsPerUser
	config.LoginTimeout, config.FailedLoginDelay = limits.LoginTimeout, limits.FailedLoginDelay
	if given[keystore.KeystoreKey] == "" && given[keystore.PrivateKeyKey] == "" {
		return nil
	}

	if config.TLS, err = servertls.New(given, b.log.With("listener", listener)); err != nil {
		return err
	}
	names, err := login.NewNameMapping(given)
	config.Logins = login.New(login.Config{Store: b.access, Names: names})

	// A client without TLS would get around the demand for a certificate.
	config.RequiresTLS = config.RequiresTLS || config.TLS.RequiresCertificates()
	return err
}

// serveOthers begins to accept the clients of the protocols besides Kafka's.
func (b *Broker) serveOthers() {
	for _, l := range b.others {
		b.accepting.Go(func() {
			if err := l.server.Serve(l.socket); err != nil {
				b.noteListenerEnded(l.Name, err)
			}
		})
		b.log.Info("broker listens", "listener", l.Name, "address", l.socket.Addr().String())
	}
}

// Addrs returns the addresses that the listeners of all protocols are bound to.
func (b *Broker) Addrs() (addresses []net.Addr) {
	for _, l := range b.allListeners() {
		addresses = append(addresses, l.socket.Addr())
	}
	return addresses
}

// addressOf returns the address that the listener of a protocol is bound to, or "" if there is none.
func (b *Broker) addressOf(p otherProtocol) string {
	for _, l := range b.others {
		if l.Name == p.name {
			return l.socket.Addr().String()
		}
	}
	return ""
}
