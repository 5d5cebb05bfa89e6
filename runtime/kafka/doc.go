// Package kafka makes the Kafka clients of a worker. No other package does.
//
// It maps the configuration keys of Kafka's Java clients to options of the client library franz-go, and holds what all
// clients of a worker need: limits of memory, pauses between attempts to reach a broker that is down, and a log that
// does not repeat itself. It also creates topics, and reads which records a topic accepts. Reading and writing records
// is up to the tasks, and to the package table below this one.
//
// Invariants
//
//	I1  A client neither decompresses a batch to more than MaxDecompressed bytes, nor decodes a compressed batch whose
//	    records and headers take more than twice that. Of one fetch it decompresses no further batch once it has that
//	    much. So small batches can't make a worker run out of memory.
//	I2  No error and no log line of this package has a password in it.
//	I3  Clients from ChargedTo charge the records that they fetch, and their consumers wait for room (fetchmeter.go).
//	I4  The memory for listing all topics does not grow with the number of tasks (topiclist.go).
package kafka
