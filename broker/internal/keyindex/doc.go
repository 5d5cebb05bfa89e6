// Package keyindex finds records by their message ids and keys.
//
// It follows the log from behind, so appends never wait for it. A goroutine reads what was appended to a queue, and writes
// the hashes of its terms into the broker's index as one block (build.go, block.go). A term is an id or a key. A search first
// does the same with the few records that are left, then looks at one chunk of each block, and reads the records to rule
// out collisions (search.go). Small blocks are merged, so a slow queue has as few as a fast one.
//
// A topic is indexed if RocketMQ clients have sent to it, which one metadata record says (topics.go). Batches of Kafka's
// producers are passed over there. With rocketmq.index.keys=true all records of a topic are indexed. So are those of the
// hidden queues.
//
// # Invariants
//
//  1. Blocks hold only what is durable in the log, and are written together with the queue's progress. So a crash loses
//     only work, which is done again.
//  2. Blocks are in no snapshot. After the index was rebuilt they are made again, with other bounds.
//  3. A block goes when its records are deleted, or its topic. All of a compacted queue's blocks are made again when
//     compaction has removed half of what they were made from.
//  4. A broker that indexes no topic writes nothing.
//  5. Memory grows with the number of indexed queues, but not with that of records.
package keyindex
