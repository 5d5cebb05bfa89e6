package amqp

import (
	"maps"
	"math"
	"slices"

	"github.com/penstockio/penstock/broker/internal/amqp/wire"
)

// The arguments that the broker acts on. Like RabbitMQ, it ignores unknown ones.
const (
	argAlternateExchange  = "alternate-exchange"
	argDeadLetterExchange = "x-dead-letter-exchange"
	argDeadLetterKey      = "x-dead-letter-routing-key"
	argExpires            = "x-expires"
	argLane               = "x-lane"
	argLaneHeader         = "x-lane-header"
	argMatch              = "x-match"
	argMaxLength          = "x-max-length"
	argMessageTTL         = "x-message-ttl"
	argOverflow           = "x-overflow"
	argQueueType          = "x-queue-type"
	argSingleConsumer     = "x-single-active-consumer"

	rejectPublish = "reject-publish" // a value of argOverflow
)

// maxTTL is the longest time to live in ms: ten years, as in RabbitMQ.
const maxTTL = 315_360_000_000

// validArguments has a check for each argument of each kind of definition.
var validArguments = map[kind]map[string]func(wire.Value) bool{
	kindExchange: {argAlternateExchange: isName},
	kindBinding:  {argMatch: isOneOf("all", "any", "all-with-x", "any-with-x")},
	kindQueue: {
		argDeadLetterExchange: isName,
		argDeadLetterKey:      isName,
		argExpires:            isBetween(1, maxTTL),
		argLaneHeader:         isName,
		argMaxLength:          isBetween(0, math.MaxInt64),
		argMessageTTL:         isBetween(0, maxTTL),
		argOverflow:           isOneOf("drop-head", rejectPublish),
		argQueueType:          isOneOf("classic", "quorum"),
		argSingleConsumer:     isOneOf("true", "false"),
	},
}

// unimplementedArguments are refused for queues, with the given value or, if that is empty, with any value.
var unimplementedArguments = map[string]string{
	"x-max-priority":     "",
	"x-max-length-bytes": "",
	"x-delivery-limit":   "",
	argOverflow:          "reject-publish-dlx",
	argQueueType:         "stream",

	"x-dead-letter-strategy": "at-least-once", // a dead letter without a route or without room is dropped
}

func isName(v wire.Value) bool { return v.IsString() && len(v.Text()) <= math.MaxUint8 }

func isOneOf(texts ...string) func(wire.Value) bool {
	return func(v wire.Value) bool { return slices.Contains(texts, v.Text()) }
}

func isBetween(least, most int64) func(wire.Value) bool {
	return func(v wire.Value) bool {
		n, isInt := v.Int()
		return isInt && least <= n && n <= most
	}
}

func (d *definition) checkArguments() error {
	for name, v := range d.arguments {
		refused, isListed := unimplementedArguments[name]
		if d.kind == kindQueue && isListed && (refused == "" || refused == v.Text()) {
			return wire.NotImplemented.Errorf("%s=%.30s is not supported: declare %s without it", name, v.Text(), d.address)
		}
		if isValid := validArguments[d.kind][name]; isValid != nil && !isValid(v) {
			return wire.PreconditionFailed.Errorf("invalid arg '%s' for %s: '%.30s' has the wrong type or value",
				name, d.address, v.Text())
		}
	}

	if d.kind == kindQueue && d.arguments[argDeadLetterKey].Exists() && !d.arguments[argDeadLetterExchange].Exists() {
		return wire.PreconditionFailed.Errorf("invalid arg '%s' for %s: it needs %s",
			argDeadLetterKey, d.address, argDeadLetterExchange)
	}
	return nil
}

// checkEquivalent returns an error if a client declares an existing queue or exchange in another way.
func (d *definition) checkEquivalent(declared *definition) error {
	current, received := d.traits(), declared.traits()
	for _, name := range slices.Sorted(maps.Keys(current)) {
		if !current[name].Equal(received[name]) {
			return wire.PreconditionFailed.Errorf("inequivalent arg '%s' for %s: received '%s' but current is '%s'",
				name, d.address, received[name].Text(), current[name].Text())
		}
	}
	return nil
}

// traits returns what must be equal in all declarations of a queue or an exchange.
func (d *definition) traits() map[string]wire.Value {
	traits := map[string]wire.Value{
		"type":        wire.String(d.exchangeType),
		"durable":     wire.Bool(d.isDurable),
		"auto_delete": wire.Bool(d.isAutoDelete),
		"internal":    wire.Bool(d.isInternal),
	}
	for name := range validArguments[d.kind] {
		traits[name] = d.arguments[name]
	}

	delete(traits, argQueueType)  // all types behave alike
	delete(traits, argLaneHeader) // consumers of the baseline need not know of lanes
	return traits
}
