package broker

import (
	"fmt"
	"log/slog"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/broker/internal/amqp"
	"github.com/penstockio/penstock/broker/internal/serving"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/format/keystore"
)

var amqpProtocol = otherProtocol{
	name:      amqp.ListenerName,
	key:       "broker.amqp.listen",
	clients:   "AMQP clients",
	usualPort: 5672,
}

const (
	amqpMemory           = "amqp.memory.bytes"
	amqpPasswordInsecure = "amqp.password.insecure"
	amqpTLSRequired      = "amqp.tls.required"
)

var amqpKeys = []Key{
	{
		Name:    amqpMemory,
		Type:    topic.Long,
		Default: "268435456",
		min:     mib,
		max:     1 << 40,
		Doc: "Memory of the AMQP listener. A third each is for large messages that arrive, for large messages that " +
			"leave, and for exchanges, queues and bindings. Not in Kafka.",
	},
	{
		Name:    amqpPasswordInsecure,
		Type:    topic.Boolean,
		Default: "false",
		Doc:     "AMQP clients may send passwords without TLS, although the listener is not on loopback. Not in Kafka.",
	},
	{
		Name:    amqpTLSRequired,
		Type:    topic.Boolean,
		Default: "false",
		Doc:     "AMQP clients must use TLS. Not in Kafka.",
	},
}

// listenForAMQP binds the listener for AMQP clients, if there is one, and reads its settings.
func (b *Broker) listenForAMQP(cfg Config) error {
	if cfg.AMQPListen == "" {
		return nil
	}

	config, err := b.amqpConfig(settingsOf(amqp.ListenerName, cfg.Settings))
	if err != nil {
		return fmt.Errorf("broker listener %s: %w", amqp.ListenerName, err)
	}

	l, err := b.listenFor(amqpProtocol, cfg.AMQPListen, config.Config)
	if err != nil {
		return err
	}

	config.AllowsPlainPasswords = config.AllowsPlainPasswords || l.isLoopback()
	l.newServer = func(log *slog.Logger, registerer prometheus.Registerer) serving.Server {
		b.amqp = amqp.New(config, amqp.Backend{
			Store:       b.store,
			State:       b.amqpState,
			Topics:      b.topics,
			ShareGroups: b.shareGroups,
			Transit:     b.transit,
			Access:      b.access,
			Meter:       b.server,
			Producers:   &b.producers,
		}, log, registerer)
		return b.amqp
	}
	return nil
}

func (b *Broker) amqpConfig(given map[string]string) (amqp.Config, error) {
	values, err := resolveSettings(given, slog.New(slog.DiscardHandler)) // unknown ones were logged already
	if err != nil {
		return amqp.Config{}, err
	}

	config := amqp.Config{
		Config:               serving.Config{RequiresTLS: values.isTrue(amqpTLSRequired)},
		AllowsPlainPasswords: values.isTrue(amqpPasswordInsecure),
		MaxMessageBytes:      values.number(messageMaxBytes),
		Memory:               values.number(amqpMemory),
	}
	err = b.readServingConfig(&config.Config, amqp.ListenerName, given, values)
	if err == nil && config.RequiresTLS && config.TLS == nil {
		err = fmt.Errorf("broker.%s needs a certificate: set broker.%s", amqpTLSRequired, keystore.KeystoreKey)
	}
	return config, err
}

// AMQPAddr returns the address that the listener for AMQP clients is bound to, or "" if there is none.
func (b *Broker) AMQPAddr() string { return b.addressOf(amqpProtocol) }
