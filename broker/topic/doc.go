// Package topic owns topics: their names, ids and settings, and which queue of the store holds which
// partition. The records of partitions do not pass through this package.
//
// A Topic never changes. To create, alter or delete one, the Registry appends a metadata record to the commit log. The
// record holds the whole new state of the topic. When it is durable, the Registry replaces the Topic in its maps. The
// index has a copy of each topic's last record (statemachine.go). When the broker starts, it fills the Registry from
// these copies.
//
// # Invariants
//
//  1. The id of a queue is never given a second time, not even after the topic was deleted or the broker was restarted.
//     The next free id is a counter in the index that only grows.
//  2. A topic and its queues are created in one append: after a crash both are there, or neither.
//  3. Nobody sees a topic before its metadata record is durable.
//  4. Changes are made one after the other. Each begins when the one before it is durable or has failed, so it never
//     sees a change that is only half made. Methods that only read never wait for that.
//  5. A change keeps fields that a later version has added to the topic's record. It also keeps settings that this
//     version does not know, unless a client replaces or deletes them.
//  6. Before a partition appears, because the topic grows or because it is opened for reading again, the groups that read
//     the topic have a durable position in it. A crash in between leaves positions in partitions that nobody sees.
//  7. When a change that closes partitions for writing has returned, all their records are durable, and no more follow.
//
// # Locks
//
// Registry.changeLock is taken before Registry.mu. Nothing waits for the log while mu is held.
package topic
