// Package trace records what happens to the messages of topics with rocketmq.trace=true.
//
// Whoever sends, delivers or acknowledges a message only adds an event to a bounded list in memory. One goroutine turns the
// events into records of a hidden queue, queue.Trace, which keeps them for seven days. The key of such a record says what the
// event is about, so package keyindex finds it: a message id, the handle of a parked message, or a range of offsets
// (event.go).
//
// # Invariants
//
//  1. Noting an event never waits, neither for the disk nor for a reader. One that finds no room is dropped and counted.
//  2. A trace is no audit log: a crash loses the events of the last moment.
//  3. Nothing is written until a topic is traced.
package trace
