package broker

import (
	"fmt"
	"log/slog"
	"maps"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/broker/internal/mqtt"
	"github.com/penstockio/penstock/broker/internal/serving"
	"github.com/penstockio/penstock/internal/brokerinfo/mqttsessions"
	"github.com/penstockio/penstock/internal/format/keystore"
)

var mqttProtocol = otherProtocol{
	name:      mqtt.ListenerName,
	key:       "broker.mqtt.listen",
	clients:   "MQTT clients",
	usualPort: 1883,
}

// mqttLimits replace the defaults of listeners. Devices are many, often share a user, and all come back at once.
var mqttLimits = map[string]string{
	maxConnections:        "100000",
	maxConnectionsPerUser: "100000",
	connectionRate:        "5000",
	maxPendingLogins:      "10000",
}

func checkMQTTListen(cfg Config) error {
	if err := mqttProtocol.check(cfg.MQTTListen, cfg); err != nil || cfg.MQTTListen == "" {
		return err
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
	l, err := b.listenFor(mqttProtocol, cfg.MQTTListen, config.Config)
	if err != nil {
		return err
	}

	config.AllowsPlainPasswords = config.AllowsPlainPasswords || l.isLoopback()
	l.newServer = func(log *slog.Logger, registerer prometheus.Registerer) serving.Server {
		backend := mqtt.Backend{
			Store:     b.store,
			State:     b.mqttState,
			Topics:    b.topics,
			Access:    b.access,
			Meter:     b.server,
			Producers: &b.producers,
		}
		b.mqtt = mqtt.New(config, backend, log, registerer)
		return b.mqtt
	}
	return nil
}

func (b *Broker) mqttConfig(given map[string]string) (mqtt.Config, error) {
	values, err := resolveSettings(given, slog.New(slog.DiscardHandler)) // unknown ones were logged already
	if err != nil {
		return mqtt.Config{}, err
	}

	config := mqtt.Config{
		Config: serving.Config{RequiresTLS: values.isTrue(mqttTLSRequired), AllowsAnonymous: values.isTrue(mqttAllowAnonymous)},

		DefaultPartitions:    int32(values.number(numPartitions)),
		AllowsPlainPasswords: values.isTrue(mqttPasswordInsecure),
		WebSocketOrigins:     strings.FieldsFunc(given[mqttOrigins], func(r rune) bool { return r == ',' || r == ' ' }),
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

	err = b.readServingConfig(&config.Config, mqtt.ListenerName, given, values)
	if err == nil && config.RequiresTLS && config.TLS == nil {
		err = fmt.Errorf("broker.%s needs a certificate: set broker.%s", mqttTLSRequired, keystore.KeystoreKey)
	}
	return config, err
}

// MQTTAddr returns the address that the listener for MQTT clients is bound to, or "" if there is none.
func (b *Broker) MQTTAddr() string { return b.addressOf(mqttProtocol) }

// MQTTSessions returns what shows and ends sessions for the REST interface, or nil if there is no listener for MQTT clients.
// It needs a started broker.
func (b *Broker) MQTTSessions() mqttsessions.Admin {
	if b.mqtt == nil {
		return nil
	}
	return b.mqtt
}
