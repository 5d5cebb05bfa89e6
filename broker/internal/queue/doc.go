// Package queue holds the state of all queues in memory. A queue is the log of one partition: where it begins
// and ends, its policy, its open transactions, and the last batches of its idempotent producers.
//
// The package decides whether a batch follows its producer's last one. It knows neither the commit log nor
// the index, nor topics.
//
// Invariants:
//
//	I1. A queue that is not used costs only its place in a table without pointers: no goroutine, timer or channel.
//	I2. LogStart <= last stable offset <= HighWatermark <= NextOffset, and none of them goes back.
//	I3. The last five batches of a producer are remembered over a restart. If one were forgotten, a client that sends it
//	    again would duplicate it.
//	I4. Queues without an open transaction cost nothing for transactions.
package queue
