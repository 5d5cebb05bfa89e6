package broker

import (
	"math"

	"github.com/penstockio/penstock/broker/topic"
)

// The names of the settings of the listeners for RocketMQ clients.
const (
	nameServerAdvertised   = "namesrv.advertised.address"
	rocketMQAllowAnonymous = "rocketmq.allow.anonymous"
	rocketMQMaxBodyBytes   = "rocketmq.max.body.bytes"
	rocketMQMaxReceives    = "rocketmq.max.receives"
	rocketMQMaxSessions    = "rocketmq.max.sessions"
	rocketMQRequestMemory  = "rocketmq.request.memory.bytes"
	rocketMQResponseMemory = "rocketmq.response.memory.bytes"
	rocketMQMaxSkewMs      = "rocketmq.signature.max.skew.ms"
	rocketMQTLSRequired    = "rocketmq.tls.required"
)

var rocketMQKeys = []Key{
	{
		Name: nameServerAdvertised,
		Type: topic.String,
		Doc: "The host:port that routes name for RocketMQ's classic clients, as behind a port mapping. " +
			"By default it is the address at which their connection has arrived. Not in Kafka.",
	},
	{
		Name:    rocketMQAllowAnonymous,
		Type:    topic.Boolean,
		Default: "false",
		Doc:     "Once there are users, RocketMQ clients without credentials are ANONYMOUS instead of refused. Not in Kafka.",
	},
	{
		Name:    rocketMQMaxBodyBytes,
		Type:    topic.Int,
		Default: "4194304",
		min:     1,
		max:     30 * mib,
		Doc:     "Largest body of a RocketMQ message. The topic's max.message.bytes applies too. Not in Kafka.",
	},
	{
		Name:    rocketMQMaxReceives,
		Type:    topic.Int,
		Default: "20000",
		min:     1,
		max:     math.MaxInt32,
		Doc:     "Most receives of RocketMQ consumers that wait at once; a user who is no super user may have a quarter. Not in Kafka.",
	},
	{
		Name:    rocketMQMaxSessions,
		Type:    topic.Int,
		Default: "100000",
		min:     1,
		max:     math.MaxInt32,
		Doc:     "Most RocketMQ producers and consumers; a user who is no super user may have a quarter. Not in Kafka.",
	},
	{
		Name:    rocketMQRequestMemory,
		Type:    topic.Long,
		Default: "134217728",
		min:     16 * mib,
		max:     1 << 40,
		Doc:     "Bytes of the requests of all RocketMQ clients that may be in flight. Not in Kafka.",
	},
	{
		Name:    rocketMQResponseMemory,
		Type:    topic.Long,
		Default: "67108864",
		min:     16 * mib,
		max:     1 << 40,
		Doc:     "Memory for messages on their way to RocketMQ consumers; receives wait for it. Not in Kafka.",
	},
	{
		Name:    rocketMQMaxSkewMs,
		Type:    topic.Int,
		Default: "54000000",
		min:     1000,
		max:     math.MaxInt32,
		Doc: "How far the time that a RocketMQ client signs may be from UTC. Clients sign their local time, " +
			"so the default covers all time zones. Not in Kafka.",
	},
	{
		Name:    rocketMQTLSRequired,
		Type:    topic.Boolean,
		Default: "false",
		Doc:     "Refuse RocketMQ clients that do not use TLS. Not in Kafka.",
	},
}
