// Package eventbus routes CloudEvents from topics through rules to targets. It needs only Kafka's protocol.
//
// Buses, rules and replays are records of the config topic, from which every worker builds its catalog (catalog.go,
// rule.go). The leader writes them (editbus.go, editrules.go, editreplays.go). Every worker accepts events, and writes
// them to the topic of their bus (publish.go).
//
// Each bus is a work unit that the herder assigns to one worker. There it has these jobs (runner.go):
//
//   - The router reads the bus's topic and its sources, and matches each event against all rules (router.go). It writes
//     to topics and other buses itself. For a webhook or a sink it writes to the target's queue, which is a topic.
//   - A courier reads the queue of one webhook, and calls it (courier.go, call.go). What has to be retried goes into the
//     target's ledger, a compacted topic, so that the queue's offset can pass it (ledger.go).
//   - A replay is another router, for a range of the same topics or of the dead letters.
//
// A sink is an ordinary connector that reads its queue. Each job keeps its offsets in a consumer group without members
// (cursor.go). docs/internals/formats/event-bus.md has the records.
//
// # Invariants
//
//	I1  An offset is committed only when each event before it is durable in its target, its queue, its ledger or the
//	    dead letters. So an event may be delivered twice, but is not lost.
//	I2  An entry leaves a ledger only after its event was delivered, or is durable as a dead letter.
//	I3  A rule that was stored before an event was accepted applies to that event, as a whole.
//	I4  The router never waits for a webhook or a sink, and a courier waits only for its own webhook.
//	I5  An event passes a bus at most once, as long as it keeps its attribute penstockvia.
//	I6  A bus and a rule use only the topics, buses and secrets that their owners may use at the time. Their webhooks also
//	    need an owner who is neither deleted nor disabled.
package eventbus
