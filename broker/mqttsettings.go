package broker

import (
	"math"

	"github.com/penstockio/penstock/broker/topic"
)

const (
	mqttAllowAnonymous   = "mqtt.allow.anonymous"
	mqttMaxKeepAliveMs   = "mqtt.keepalive.max.ms"
	mqttMaxFilters       = "mqtt.max.filters"
	mqttMaxInflight      = "mqtt.max.inflight"
	mqttMaxPacketBytes   = "mqtt.max.packet.bytes"
	mqttMaxSessions      = "mqtt.max.sessions"
	mqttMemory           = "mqtt.memory.bytes"
	mqttPasswordInsecure = "mqtt.password.insecure"
	mqttMaxRetainedBytes = "mqtt.retained.max.bytes"
	mqttMaxExpiryMs      = "mqtt.session.max.expiry.ms"
	mqttMaxQueued        = "mqtt.session.max.messages"
	mqttMaxSubscriptions = "mqtt.session.max.subscriptions"
	mqttTLSRequired      = "mqtt.tls.required"
	mqttTopicMap         = "mqtt.topic.map"
	mqttOrigins          = "mqtt.websocket.origins"
	mqttRestartGraceMs   = "mqtt.will.restart.grace.ms"
)

var mqttKeys = []Key{
	{
		Name:    mqttAllowAnonymous,
		Type:    topic.Boolean,
		Default: "false",
		Doc:     "Once there are users, MQTT clients without credentials are ANONYMOUS instead of refused. Not in Kafka.",
	},
	{
		Name:    mqttMaxKeepAliveMs,
		Type:    topic.Int,
		Default: "3600000",
		min:     1000,
		max:     math.MaxUint16 * 1000,
		Doc:     "Longest keep alive of a client of MQTT 5. Not in Kafka.",
	},
	{
		Name:    mqttMaxFilters,
		Type:    topic.Int,
		Default: "4000000",
		min:     1,
		max:     math.MaxInt32,
		Doc: "Most different MQTT topic filters. One with a wildcard also counts once for each level that it does " +
			"not share with others. Not in Kafka.",
	},
	{
		Name:    mqttMaxInflight,
		Type:    topic.Int,
		Default: "256",
		min:     1,
		max:     10_000,
		Doc:     "Most unacknowledged messages of an MQTT client, in each direction. Not in Kafka.",
	},
	{
		Name:    mqttMaxPacketBytes,
		Type:    topic.Int,
		Default: "1048576",
		min:     1024,
		max:     8 * mib,
		Doc:     "Largest packet that an MQTT client may send. Not in Kafka.",
	},
	{
		Name:    mqttMaxSessions,
		Type:    topic.Int,
		Default: "5000000",
		min:     1,
		max:     math.MaxInt32,
		Doc:     "Most MQTT sessions that outlast their connection or have a will. Not in Kafka.",
	},
	{
		Name:    mqttMemory,
		Type:    topic.Long,
		Default: "268435456",
		min:     mib,
		max:     1 << 40,
		Doc:     "Memory for the live queues, large packets, subscriptions and aliases of connected MQTT clients. Not in Kafka.",
	},
	{
		Name:    mqttPasswordInsecure,
		Type:    topic.Boolean,
		Default: "false",
		Doc:     "MQTT clients may send passwords without TLS, although the listener is not on loopback. Not in Kafka.",
	},
	{
		Name:    mqttMaxRetainedBytes,
		Type:    topic.Long,
		Default: "134217728",
		min:     1,
		max:     1 << 40,
		Doc:     "Most bytes of all retained MQTT messages. They are in the index, and in each metadata snapshot. Not in Kafka.",
	},
	{
		Name:    mqttMaxExpiryMs,
		Type:    topic.Long,
		Default: "604800000",
		min:     1000,
		max:     math.MaxUint32 * 1000,
		Doc:     "Longest time for which an MQTT session outlasts its connection. Not in Kafka.",
	},
	{
		Name:    mqttMaxQueued,
		Type:    topic.Long,
		Default: "1000000",
		min:     1,
		max:     1 << 40,
		Doc:     "How many messages may wait for an MQTT session in each of its filters. Older ones are dropped. Not in Kafka.",
	},
	{
		Name:    mqttMaxSubscriptions,
		Type:    topic.Int,
		Default: "10000",
		min:     1,
		max:     100_000,
		Doc:     "Most subscriptions of an MQTT session. Not in Kafka.",
	},
	{
		Name:    mqttTLSRequired,
		Type:    topic.Boolean,
		Default: "false",
		Doc:     "MQTT clients without TLS are refused. Not in Kafka.",
	},
	{
		Name: mqttTopicMap,
		Type: topic.String,
		Doc: "Which topics have the messages of MQTT clients, such as " +
			"devices/+/commands=>commands,devices/#=>devices. Not in Kafka.",
	},
	{
		Name: mqttOrigins,
		Type: topic.String,
		Doc: "Origins of the web pages that may use MQTT over WebSocket, such as https://app.example.com; * for " +
			"all. Not in Kafka.",
	},
	{
		Name:    mqttRestartGraceMs,
		Type:    topic.Int,
		Default: "30000",
		min:     1,
		max:     math.MaxInt32,
		Doc: "How long MQTT clients have to come back after a restart of the broker before their wills are " +
			"published. Not in Kafka.",
	},
}
