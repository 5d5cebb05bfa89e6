// Package broker is the bundled broker. Kafka clients use it like a Kafka cluster with one node.
//
// This package puts the parts of the broker together. It checks the broker's settings, binds its listeners, and
// starts and stops the parts in the right order. The parts do all other work.
//
// # Parts
//
//   - broker/internal/store keeps all records and metadata in one commit log, with an index.
//   - broker/topic, broker/internal/group, broker/sharegroup and broker/internal/txn keep topics, consumer groups, share groups, and transactions
//     with their producers. Their state is in the store.
//   - broker/internal/parked keeps delayed and transactional messages. broker/internal/search finds messages, with the
//     help of keyindex and trace beside it.
//   - broker/internal/drain deletes the records of transit topics, and says whether groups have drained partitions.
//   - broker/internal/kafka serves Kafka's protocol to clients.
//   - broker/internal/rocketmq serves the protocol of RocketMQ 5, if it has a listener (rocketmq.go).
//     broker/internal/remoting serves RocketMQ's classic clients (namesrv.go), and broker/internal/mqtt serves MQTT (mqtt.go).
//     broker/internal/amqp serves the clients of RabbitMQ (amqp.go).
//     protocols.go binds and runs these listeners, and broker/internal/serving has what all servers share.
//   - access says who may do what. Its users and rules are in a topic (accesstopic.go), and security.go reads how the
//     clients of each listener log in.
//
// # Start and stop
//
// Open checks the settings, binds the listeners and locks the data directory, so that most mistakes are found
// at once. Start recovers the store, and then accepts connections. Close refuses new requests, answers those in
// flight, and closes the store.
//
// A worker in the same process uses Dial, which connects it in memory instead of over the network.
package broker
