package broker

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/access/login"
	"github.com/penstockio/penstock/access/servertls"
	"github.com/penstockio/penstock/broker/internal/mqtt"
	"github.com/penstockio/penstock/broker/kafka"
	"github.com/penstockio/penstock/internal/keystore"
	"github.com/penstockio/penstock/internal/mqttsessions"
)

// mqttListen is the key of Config.MQTTListen in a node's configuration.
const mqttListen = "broker.mqtt.listen"

// mqttListener is the listener for MQTT clients. It shares the settings for TLS and the limits of Kafka's listeners, also in the
// form listener.name.mqtt.*.
type mqttListener struct {
	boundListener
	config mqtt.Config
	server *mqtt.Server // nil until the broker's parts exist
}

// mqttLimits replace the defaults of listeners. Devices are many, often share a user, and all come back at once.
var mqttLimits = map[string]string{
	maxConnections:        "100000",
	maxConnectionsPerUser: "100000",
	connectionRate:        "5000",
	maxPendingLogins:      "10000",
}

func checkMQTTListen(cfg Config) error {
	if cfg.MQTTListen == "" {
		return nil
	}
	if _, _, err := net.SplitHostPort(cfg.MQTTListen); err != nil {
		return fmt.Errorf("%s=%s: want host:port, such as 127.0.0.1:1883", mqttListen, cfg.MQTTListen)
	}
	if slices.ContainsFunc(cfg.Listeners, func(l Listener) bool { return l.Name == mqtt.ListenerName }) {
		return fmt.Errorf("broker.listeners has the name %s, which is that of %s: choose another one", mqtt.ListenerName, mqttListen)
	}
	if _, err := mqtt.ParseTopicMap(cfg.Settings[mqttTopicMap]); err != nil {
		return fmt.Errorf("broker.%s (--mqtt-topic-map): %w", mqttTopicMap, err)
	}
	return nil
}

// listenForMQTT binds the listener for MQTT clients, if there is one, and reads its settings.
func (b *Broker) listenForMQTT(cfg Config) error {
	if cfg.MQTTListen == "" {
		return nil
	}

	given := maps.Clone(mqttLimits)
	maps.Copy(given, settingsOf(mqtt.ListenerName, cfg.Settings))
	config, err := b.mqttConfig(given)
	if err != nil {
		return fmt.Errorf("broker listener %s: %w", mqtt.ListenerName, err)
	}

	socket, err := net.Listen("tcp", cfg.MQTTListen)
	if err != nil {
		return fmt.Errorf("listening for MQTT clients; choose another address in %s: %w", mqttListen, err)
	}
	b.mqtt = &mqttListener{config: config, boundListener: boundListener{
		Listener: Listener{Name: mqtt.ListenerName},
		socket:   socket,
		served:   &kafka.Listener{TLS: config.TLS}, // for the checks and warnings about certificates
	}}
	b.mqtt.config.AllowsPlainPasswords = config.AllowsPlainPasswords || b.mqtt.isLoopback()
	return nil
}

func (b *Broker) mqttConfig(given map[string]string) (mqtt.Config, error) {
	values, err := resolveSettings(given, slog.New(slog.DiscardHandler)) // unknown ones were logged already
	if err != nil {
		return mqtt.Config{}, err
	}

	limits := values.limits()
	config := mqtt.Config{
		DefaultPartitions:    int32(values.number(numPartitions)),
		RequiresTLS:          values.isTrue(mqttTLSRequired),
		AllowsPlainPasswords: values.isTrue(mqttPasswordInsecure),
		AllowsAnonymous:      values.isTrue(mqttAllowAnonymous),
		WebSocketOrigins:     strings.FieldsFunc(given[mqttOrigins], func(r rune) bool { return r == ',' || r == ' ' }),
		Admission:            limits.Limits,
		ConnectionsPerUser:   limits.ConnectionsPerUser,
		LoginTimeout:         limits.LoginTimeout,
		FailedLoginDelay:     limits.FailedLoginDelay,
		MaxPacketBytes:       int(values.number(mqttMaxPacketBytes)),
		MaxInflight:          int(values.number(mqttMaxInflight)),
		MaxKeepAlive:         values.duration(mqttMaxKeepAliveMs),
		MaxSessionExpiry:     values.duration(mqttMaxExpiryMs),
		MaxSessions:          int(values.number(mqttMaxSessions)),
		MaxSubscriptions:     int(values.number(mqttMaxSubscriptions)),
		MaxFilters:           int(values.number(mqttMaxFilters)),
		MaxQueued:            values.number(mqttMaxQueued),
		MaxRetainedBytes:     values.number(mqttMaxRetainedBytes),
		Memory:               values.number(mqttMemory),
		RestartGrace:         values.duration(mqttRestartGraceMs),
	}
	if config.TopicMap, err = mqtt.ParseTopicMap(given[mqttTopicMap]); err != nil {
		return config, err
	}
	if given[keystore.KeystoreKey] == "" && given[keystore.PrivateKeyKey] == "" {
		if config.RequiresTLS {
			err = fmt.Errorf("broker.%s needs a certificate: set broker.%s", mqttTLSRequired, keystore.KeystoreKey)
		}
		return config, err
	}

	if config.TLS, err = servertls.New(given, b.log.With("listener", mqtt.ListenerName)); err != nil {
		return config, err
	}
	names, err := login.NewNameMapping(given)
	config.Logins = login.New(login.Config{Store: b.access, Names: names})

	// A client without TLS would get around the demand for a certificate.
	config.RequiresTLS = config.RequiresTLS || config.TLS.RequiresCertificates()
	return config, err
}

func (b *Broker) addMQTTServer(log *slog.Logger, registerer prometheus.Registerer) {
	backend := mqtt.Backend{Store: b.store, State: mqtt.NewState(b.store), Topics: b.topics, Access: b.access, Meter: b.server}
	if b.mqtt != nil {
		b.mqtt.server = mqtt.New(b.mqtt.config, backend, log, registerer)
	}
}

// serveMQTT reads the sessions, and begins to accept MQTT clients.
func (b *Broker) serveMQTT(ctx context.Context) error {
	l := b.mqtt
	if l == nil {
		return nil
	}
	if err := l.server.Start(ctx); err != nil {
		return err
	}

	b.accepting.Go(func() {
		if err := l.server.Serve(l.socket); err != nil {
			b.noteListenerEnded(mqtt.ListenerName, err)
		}
	})
	b.log.Info("broker listens", "listener", mqtt.ListenerName, "address", b.MQTTAddr())
	return nil
}

func (b *Broker) drainMQTT(ctx context.Context) error {
	if b.mqtt == nil {
		return nil
	}
	return b.mqtt.server.Drain(ctx)
}

// MQTTAddr returns the address that the listener for MQTT clients is bound to, or "" if there is none.
func (b *Broker) MQTTAddr() string {
	if b.mqtt == nil {
		return ""
	}
	return b.mqtt.socket.Addr().String()
}

// MQTTSessions returns what shows and ends sessions for the REST interface, or nil if there is no listener for MQTT clients.
// It needs a started broker.
func (b *Broker) MQTTSessions() mqttsessions.Admin {
	if b.mqtt == nil {
		return nil
	}
	return b.mqtt.server
}
