// Package redis has a sink for Redis and Valkey, and a source for their streams. Their settings are those of Redis' own
// connectors for Kafka Connect.
//
//	connection.go  the client, and what its errors mean
//	sink.go        the sink's settings; writer.go turns its records into commands
//	rows.go        keys, hashes and JSON text, for both the sink and replicas
//	send.go        sends those commands
//	replicas.go    the target of pipelines; keyspaces.go has its steps that visit all keys, and scan.go its reads for verify
//	source.go      the source, which reads a stream in a consumer group
//
// # Invariants
//
//	I1  The sink reports an offset only when the server has answered all commands before it.
//	I2  Each change of a replica is a transaction that watches the table's state, so a task that has lost the table changes nothing.
//	I3  The source acknowledges an entry only when its record is durable, unless the delivery is at-most-once.
package redis
