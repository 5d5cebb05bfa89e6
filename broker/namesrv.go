package broker

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/broker/internal/remoting"
	"github.com/penstockio/penstock/broker/kafka"
)

// nameServerListen is the key of Config.NameServerListen in a node's configuration.
const nameServerListen = "broker.namesrv.listen"

// nameServerListener is the listener for RocketMQ's classic clients, to which it is both the name server and the
// broker. It shares the settings of the listener for RocketMQ's gRPC clients, and takes listener.name.namesrv.* for its
// own.
type nameServerListener struct {
	boundListener
	config remoting.Config
	server *remoting.Server // nil until the broker's parts exist
}

func checkNameServerListen(cfg Config) error {
	if cfg.NameServerListen == "" {
		return nil
	}
	if _, _, err := net.SplitHostPort(cfg.NameServerListen); err != nil {
		return fmt.Errorf("%s=%s: want host:port, such as 127.0.0.1:9876", nameServerListen, cfg.NameServerListen)
	}
	if slices.ContainsFunc(cfg.Listeners, func(l Listener) bool { return l.Name == remoting.ListenerName }) {
		return fmt.Errorf("broker.listeners has the name %s, which is that of %s: choose another one",
			remoting.ListenerName, nameServerListen)
	}

	if advertised := cfg.Settings[nameServerAdvertised]; advertised != "" {
		host, port, _ := net.SplitHostPort(advertised)
		if parsed, err := netip.ParseAddrPort("0.0.0.0:" + port); host == "" || err != nil || parsed.Port() == 0 {
			return fmt.Errorf("broker.%s=%s: want host:port, such as mq.example.com:9876",
				nameServerAdvertised, advertised)
		}
	}
	return nil
}

// listenAsNameServer binds the listener for RocketMQ's classic clients, if there is one, and reads its settings.
func (b *Broker) listenAsNameServer(cfg Config, values settings) error {
	if cfg.NameServerListen == "" {
		return nil
	}

	shared, err := b.rocketMQConfig(remoting.ListenerName, cfg)
	if err != nil {
		return fmt.Errorf("broker listener %s: %w", remoting.ListenerName, err)
	}
	socket, err := net.Listen("tcp", cfg.NameServerListen)
	if err != nil {
		return fmt.Errorf("listening for RocketMQ's classic clients; choose another address in %s: %w",
			nameServerListen, err)
	}

	b.nameServer = &nameServerListener{
		config: remoting.Config{
			Config:            shared,
			AdvertisedAddress: cfg.Settings[nameServerAdvertised],
			CreatesTopics:     values.isTrue(autoCreateTopics),
		},
		boundListener: boundListener{
			Listener: Listener{Name: remoting.ListenerName},
			socket:   socket,
			served:   &kafka.Listener{TLS: shared.TLS}, // for the checks and warnings about certificates
		},
	}
	return nil
}

func (b *Broker) addNameServer(log *slog.Logger, registerer prometheus.Registerer) {
	if l := b.nameServer; l != nil {
		backend := remoting.Backend{Backend: b.rocketMQBackend(), Finder: b.messages.finder}
		l.server = remoting.New(l.config, backend, log, registerer)
	}
}

// serveAsNameServer begins to accept RocketMQ's classic clients.
func (b *Broker) serveAsNameServer() {
	l := b.nameServer
	if l == nil {
		return
	}

	b.accepting.Go(func() {
		if err := l.server.Serve(l.socket); err != nil {
			b.noteListenerEnded(remoting.ListenerName, err)
		}
	})
	b.log.Info("broker listens", "listener", remoting.ListenerName, "address", b.NameServerAddr())
}

func (b *Broker) drainNameServer(ctx context.Context) error {
	if b.nameServer == nil {
		return nil
	}
	return b.nameServer.server.Drain(ctx)
}

// NameServerAddr returns the address that the listener for RocketMQ's classic clients is bound to, or "" without one.
func (b *Broker) NameServerAddr() string {
	if b.nameServer == nil {
		return ""
	}
	return b.nameServer.socket.Addr().String()
}
