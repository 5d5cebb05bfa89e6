package broker

import (
	"context"
	"fmt"
	"log/slog"
	"net"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/broker/internal/rocketmq"
)

// rocketMQListener is the listener for RocketMQ clients.
type rocketMQListener struct {
	socket net.Listener
	config rocketmq.Config
	server *rocketmq.Server // nil until the broker's parts exist
}

// listenForRocketMQ binds the listener for RocketMQ clients, if there is one.
func (b *Broker) listenForRocketMQ(cfg Config) error {
	if cfg.RocketMQListen == "" {
		return nil
	}

	socket, err := net.Listen("tcp", cfg.RocketMQListen)
	if err != nil {
		return fmt.Errorf("listening for RocketMQ clients (rocketmq-listen): %w", err)
	}
	b.rocketMQ = &rocketMQListener{socket: socket}
	return nil
}

func (b *Broker) addRocketMQServer(log *slog.Logger, registerer prometheus.Registerer) {
	l := b.rocketMQ
	if l == nil {
		return
	}

	l.server = rocketmq.New(l.config, rocketmq.Backend{
		Store:       b.store,
		Topics:      b.topics,
		Groups:      b.groups,
		ShareGroups: b.shareGroups,
		Transit:     b.transit,
		Access:      b.access,
		Meter:       b.server,
	}, log, registerer)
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

// drainServers drains the servers of both protocols at the same time.
func (b *Broker) drainServers(ctx context.Context) (kafkaError, rocketMQError error) {
	if b.rocketMQ == nil {
		return b.server.Drain(ctx), nil
	}

	drained := make(chan error)
	go func() { drained <- b.rocketMQ.server.Drain(ctx) }()
	return b.server.Drain(ctx), <-drained
}

// RocketMQAddr returns the address that the listener for RocketMQ clients is bound to, or "" if there is none.
func (b *Broker) RocketMQAddr() string {
	if b.rocketMQ == nil {
		return ""
	}
	return b.rocketMQ.socket.Addr().String()
}
