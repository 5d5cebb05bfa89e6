// Package mqtt serves MQTT 3.1, 3.1.1 and 5 on the broker's topics.
//
// # The life of a message
//
//	PUBLISH ──► journal ──► record in a mapped topic ──► dispatcher ──┬─► live queues ─────┬─► PUBLISH
//	                 Kafka or RocketMQ producer ──┘                   └─► link lists ──────┘
//
// A message is stored once, as a record (message.go) in the topic that the operator has mapped its name to (topicmap.go). The
// journal collects the records of all clients, and the changes of their sessions, into one append for each sync (journal.go). A
// publish is acknowledged after that.
//
// One dispatcher follows the mapped topics, whoever writes to them (dispatch.go). It gives each record a number, and finds the
// filters that match it (filters.go). For each of these it adds a link to the filter's list: the number, and where the record
// is (links.go). It also keeps the retained messages (retained.go).
//
// A feed is the messages of some filters in the order of their numbers, from a cursor on (feed.go). Each session has one, and so
// has each group of shared subscriptions (groups.go). The dispatcher puts new messages into the live queues of feeds. A feed that
// has been offline, or whose queue has overflowed, reads what it has missed from the link lists. So a queue is only a cache, and a
// session that is offline takes no memory. Links that nobody needs are removed later (sweep.go).
//
// A connection has one goroutine that reads (conn.go, connect.go, publish.go, subscribe.go), and one that sends while there is
// something to send (send.go, turn.go, take.go, deliver.go). Its session is in memory until it has ended (session.go). expiry.go
// publishes wills and ends sessions when their time has come.
//
// All state is keys in the index, and every metadata record sets and deletes keys (state.go). docs/internals/formats/mqtt.md has them.
//
// # Invariants
//
//  1. The journal's changes are applied in their order, and none is dropped. Only records can be refused.
//  2. Links and the dispatcher's positions go into the journal before any change that has a number. So numbers in the index
//     keep their meaning after a crash, and a subscription gets exactly the records that are dispatched after it.
//  3. A session is used by whoever has claimed it. A claim ends when its changes are in the index.
//  4. The packet identifier of a QoS 2 message is stored in the same append as its record, and before a PUBLISH or a PUBREL is
//     sent with it. Progress with QoS 1 is stored within a second, so a crash may repeat those messages.
//  5. Lists are shared by filters with the same hash, so a message is compared with the subscription before it is sent.
//  6. ACLs are checked for each message that comes in, and for each that goes out.
//
// # Locks
//
// Server.mu guards all sessions, feeds, groups and filters. It is taken before the journal's lock. Nobody reads, writes or waits
// while holding either.
package mqtt
