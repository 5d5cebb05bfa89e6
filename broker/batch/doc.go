// Package batch works with Kafka's record batches (version 2, KIP-98) as bytes: it checks a batch, changes
// fields of its header in place, reads its records, and builds new batches.
//
// The broker stores the records of a batch as the producer has sent them, compressed or not. Only compaction writes
// them anew, with Rewriter. The package knows neither queues nor the log.
//
// There are three ways to read records:
//
//   - Walk skips keys, values and headers, and decompresses large batches as a stream. Check and the store use it. It
//     has two parsers, which must agree: plainRecord is fast and reads most records, recordReader.next reads the rest.
//   - EachRaw also gives keys and values, for compaction. It holds all records in memory. Its parser is decodeRaw.
//   - EachRecord decodes the headers of what EachRaw gives. Records also copies it, and is for tests.
//
// Invariants:
//
//	I1. After Check has succeeded, all methods of the batch read within its bounds, and its checksum is right.
//	I2. SetBaseOffset and SetLeaderEpoch change only fields that the checksum does not cover. SetAppendTime changes
//	    others, and updates the checksum.
//	I3. Lengths and counts in a batch may be lies. Before memory is allocated by one, it is checked against a limit or
//	    against the size of the batch.
package batch
