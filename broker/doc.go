// Package broker is the bundled broker. Kafka clients use it like a Kafka cluster with one node.
//
// This package puts the parts of the broker together. It checks the broker's settings, binds its listeners, and
// starts and stops the parts in the right order. The parts do all other work.
//
// # Parts
//
//   - broker/internal/store keeps all records and metadata in one commit log, with an index.
//   - broker/topic, broker/internal/group, broker/sharegroup and broker/internal/txn keep topics, consumer groups,
//     share groups, and transactions with their producers. Their state is in the store.
//   - broker/internal/parked keeps delayed and transactional messages. broker/internal/search finds messages, with the
//     help of keyindex and trace beside it.
//   - broker/internal/drain deletes the records of transit topics, and says whether groups have drained partitions.
//   - broker/internal/kafka serves Kafka's protocol to clients.
//   - broker/internal/rocketmq serves the protocol of RocketMQ 5, if it has a listener (rocketmq.go).
//     broker/internal/remoting serves RocketMQ's classic clients (namesrv.go), and broker/internal/mqtt serves MQTT (mqtt.go).
//     broker/internal/amqp serves the clients of RabbitMQ (amqp.go).
//     protocols.go binds and runs these listeners, and broker/internal/serving has what all servers share.
//   - internal/access says who may do what. Its users and rules are in a topic (accesstopic.go), and security.go reads how the
//     clients of each listener log in.
//
// # Start and stop
//
// Open checks the settings, binds the listeners and locks the data directory, so that most mistakes are found
// at once. Start recovers the store, and then accepts connections. Close refuses new requests, answers those in
// flight, and closes the store.
//
// A worker in the same process uses Dial, which connects it in memory instead of over the network.
//
// # Terms
//
//   - append group: frames that are written atomically: after a crash all of them are there, or none.
//   - checkpoint: the byte position in the commit log up to which the index is complete.
//   - cold log: a second log, for batches that outlive the segment in which they were written.
//   - commit log: the one log of everything that the broker stores; also main log, beside the cold log.
//   - frame: one entry of the commit log, with a checksum: a record batch or a metadata record.
//   - index: the Pebble database that says where each batch lies. It can be rebuilt from the commit log.
//   - message: what RocketMQ clients and share groups call a record. Its message group is the key within which order is kept.
//   - metadata record: a change to topics, groups, committed offsets, producer ids or transactions.
//   - metadata snapshot: all metadata as of one position, written into the commit log so that older segments can be deleted.
//   - outline: a stretch of a log without the records in it. It stays on the disk after an eviction.
//   - pack: a stretch of a log in tiered storage: its outline, and its batches grouped by queue.
//   - position: of a message for RocketMQ's classic clients: its queue and its offset in one number.
//   - relocation: copying live batches into the cold log, so that their segments can be deleted.
//   - sync batch: the append groups that one fsync makes durable.
//   - takeover: an object by which one start of a broker takes tiered storage over, and fences earlier ones. The stored format
//     calls it a claim.
package broker
