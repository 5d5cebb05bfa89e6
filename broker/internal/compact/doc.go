// Package compact decides which records of a compacted queue stay: the last one of each key, those without a key,
// tombstones and transaction markers for a while, and all records of batches that it can't decode, or
// can't compress nearly as well as their producer.
//
// It only turns batches into batches. The store reads them, chooses the range, and writes the result. A
// compaction first learns the keys of all batches in the range (Keys.Learn), and then cleans them one by one
// (Pass.Clean).
//
// Invariants:
//
//	I1. Offsets never change. A batch keeps its base offset, last offset, producer and sequence numbers, and each record
//	    its offset and timestamp.
//	I2. A record is removed only if a later record of its key was learned, if its transaction was aborted, or if it is a
//	    tombstone whose time is over. Records of aborted transactions are never learned.
//	I3. The time of a tombstone or marker begins when a compaction first meets it. By then that compaction has removed
//	    everything older of its key. If it has had to leave an earlier batch alone, the tombstone gets no time and stays,
//	    since its key would come back otherwise.
//	I4. Memory is bounded by the size given to NewKeys, and one batch.
package compact
