package broker

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/access/login"
	"github.com/penstockio/penstock/access/servertls"
	"github.com/penstockio/penstock/broker/internal/rocketmq"
	"github.com/penstockio/penstock/broker/kafka"
	"github.com/penstockio/penstock/internal/keystore"
)

// rocketMQListen is the key of Config.RocketMQListen in a node's configuration.
const rocketMQListen = "broker.rocketmq.listen"

// rocketMQListener is the listener for RocketMQ clients. It shares the settings for TLS and the limits of Kafka's
// listeners, also in the form listener.name.rocketmq.*.
type rocketMQListener struct {
	boundListener
	config rocketmq.Config
	server *rocketmq.Server // nil until the broker's parts exist
}

func checkRocketMQListen(cfg Config) error {
	if cfg.RocketMQListen == "" {
		return nil
	}
	if _, _, err := net.SplitHostPort(cfg.RocketMQListen); err != nil {
		return fmt.Errorf("%s=%s: want host:port, such as 127.0.0.1:8081", rocketMQListen, cfg.RocketMQListen)
	}
	if slices.ContainsFunc(cfg.Listeners, func(l Listener) bool { return l.Name == rocketmq.ListenerName }) {
		return fmt.Errorf("broker.listeners has the name %s, which is that of %s: choose another one",
			rocketmq.ListenerName, rocketMQListen)
	}
	return nil
}

// listenForRocketMQ binds the listener for RocketMQ clients, if there is one, and reads its settings.
func (b *Broker) listenForRocketMQ(cfg Config) error {
	if cfg.RocketMQListen == "" {
		return nil
	}

	config, err := b.rocketMQConfig(rocketmq.ListenerName, cfg)
	if err != nil {
		return fmt.Errorf("broker listener %s: %w", rocketmq.ListenerName, err)
	}

	socket, err := net.Listen("tcp", cfg.RocketMQListen)
	if err != nil {
		return fmt.Errorf("listening for RocketMQ clients; choose another address in %s: %w", rocketMQListen, err)
	}
	b.rocketMQ = &rocketMQListener{config: config, boundListener: boundListener{
		Listener: Listener{Name: rocketmq.ListenerName},
		socket:   socket,
		served:   &kafka.Listener{TLS: config.TLS}, // for the checks and warnings about certificates
	}}
	return nil
}

// rocketMQConfig reads the settings of a listener for either of RocketMQ's protocols.
func (b *Broker) rocketMQConfig(listener string, cfg Config) (rocketmq.Config, error) {
	given := settingsOf(listener, cfg.Settings)
	values, err := resolveSettings(given, slog.New(slog.DiscardHandler)) // unknown ones were logged already
	if err != nil {
		return rocketmq.Config{}, err
	}

	limits := values.limits()
	config := rocketmq.Config{
		OpenAccessKey:      cfg.OpenAccessKey,
		RequiresTLS:        values.isTrue(rocketMQTLSRequired),
		AllowsAnonymous:    values.isTrue(rocketMQAllowAnonymous),
		MaxClockSkew:       values.duration(rocketMQMaxSkewMs),
		Admission:          limits.Limits,
		ConnectionsPerUser: limits.ConnectionsPerUser,
		LoginTimeout:       limits.LoginTimeout,
		FailedLoginDelay:   limits.FailedLoginDelay,
		MaxBodyBytes:       int(values.number(rocketMQMaxBodyBytes)),
		RequestMemory:      values.number(rocketMQRequestMemory),
		ResponseMemory:     values.number(rocketMQResponseMemory),
		MaxReceives:        int(values.number(rocketMQMaxReceives)),
		MaxSessions:        int(values.number(rocketMQMaxSessions)),
	}
	if given[keystore.KeystoreKey] == "" && given[keystore.PrivateKeyKey] == "" {
		return config, nil
	}

	if config.TLS, err = servertls.New(given, b.log.With("listener", listener)); err != nil {
		return config, err
	}
	names, err := login.NewNameMapping(given)
	config.Logins = login.New(login.Config{Store: b.access, Names: names})

	// A client without TLS would get around the demand for a certificate.
	config.RequiresTLS = config.RequiresTLS || config.TLS.RequiresCertificates()
	return config, err
}

// loadRocketMQCertificate gives RocketMQ's listeners a self-signed certificate, unless the operator has given them one.
func (b *Broker) loadRocketMQCertificate(dataDir string) (err error) {
	if l := b.rocketMQ; l != nil && l.config.TLS == nil {
		l.config.SelfSigned, err = rocketmq.SelfSigned(filepath.Join(dataDir, "keys"), b.log)
	}
	if l := b.nameServer; l != nil && l.config.TLS == nil && err == nil {
		l.config.SelfSigned, err = rocketmq.SelfSigned(filepath.Join(dataDir, "keys"), b.log)
	}
	return err
}

func (b *Broker) addRocketMQServer(log *slog.Logger, registerer prometheus.Registerer) {
	if l := b.rocketMQ; l != nil {
		l.server = rocketmq.New(l.config, b.rocketMQBackend(), log, registerer)
	}
}

func (b *Broker) rocketMQBackend() rocketmq.Backend {
	return rocketmq.Backend{
		Store:       b.store,
		Topics:      b.topics,
		Groups:      b.groups,
		ShareGroups: b.shareGroups,
		Parked:      b.messages.parked,
		Keys:        b.messages.index,
		Traces:      b.messages.traces,
		Transit:     b.transit,
		Access:      b.access,
		Meter:       b.server,
	}
}

// serveRocketMQ begins to accept RocketMQ clients.
func (b *Broker) serveRocketMQ() {
	l := b.rocketMQ
	if l == nil {
		return
	}

	b.accepting.Go(func() {
		if err := l.server.Serve(l.socket); err != nil {
			b.noteListenerEnded(rocketmq.ListenerName, err)
		}
	})
	b.log.Info("broker listens", "listener", rocketmq.ListenerName, "address", b.RocketMQAddr())
}

func (b *Broker) drainRocketMQ(ctx context.Context) error {
	if b.rocketMQ == nil {
		return nil
	}
	return b.rocketMQ.server.Drain(ctx)
}

// RocketMQAddr returns the address that the listener for RocketMQ clients is bound to, or "" if there is none.
func (b *Broker) RocketMQAddr() string {
	if b.rocketMQ == nil {
		return ""
	}
	return b.rocketMQ.socket.Addr().String()
}
