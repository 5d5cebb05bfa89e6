// Package queue has the tasks of connectors for message brokers. A connector adds its settings and the calls of its protocol:
// a [Consumer] for a source, and a [Producer] for a sink. Delivery is at least once in both directions.
//
//	connection.go  a connection's life: its sockets, its timeouts, and the condition while there is none
//	source.go      the task of a source; inbox.go tracks the messages of one connection until they are settled
//	sink.go        the task of a sink; window.go tracks the messages of one connection until they are confirmed
//	records.go     bodies, headers and IDs
//	template.go    destinations that have values of a record
//
// # Errors
//
// An error of the kind [connectapi.Config] fails the task. Any other ends the connection. The task then reports the condition
// [CodeUnreachable], and connects again with the backoff of errors.retry.delay.max.ms.
//
// # Invariants
//
//	I1  A message is settled only when its record is durable, and only on the connection that has delivered it.
//	I2  The messages that are not settled are bounded in number and size. At the bound, the sockets are not read.
//	I3  Write returns nil only when the broker has confirmed or refused each message.
//	I4  After a lost connection, a sink sends the first message without an outcome again, and all that follow it.
package queue
