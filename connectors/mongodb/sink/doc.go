// Package sink is the connector mongodb-sink. Its settings are those of MongoDB's own sink for Kafka Connect.
//
//	config.go       the settings, and the connector
//	writer.go       sends the writes for a batch of records; models.go makes them for plain values, and events.go for changes
//	bson.go         values as BSON, for both the sink and replicas
//	replicas.go     the target of pipelines; collections.go has its steps that change whole collections, and scan.go its reads
//
// # Invariants
//
//	I1  An offset is reported only when the server has acknowledged all writes before it, with the URI's write concern.
//	I2  A replica's state is stored after its rows, and each step can be repeated.
//	I3  A table is written only after the server has finished the writes of earlier tasks for it (fence.go), and refuses
//	    their further updates and deletes (lease.go).
package sink
