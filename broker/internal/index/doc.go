// Package index says where the batches of each queue are in the commit log, and holds the state of queues, topics,
// groups and transactions. It is a Pebble database.
//
// The index holds nothing that is not in the log as well. It can be deleted and is then built again, so it
// needs no log of its own. The store writes it only from synced parts of the log.
//
// This package opens, flushes and closes the database, and encodes the keys and values of queues. Other
// components encode theirs, each under a prefix of its own. docs/internals/formats/index.md describes all of them.
//
// Invariants:
//
//	I1. The store writes the checkpoint, the log position up to which the index is complete, with each commit. So the
//	    two always agree, whatever part of the index a crash leaves. Only an index that is being built from a snapshot
//	    has no checkpoint; if that is not completed, the next start begins anew.
//	I2. Close flushes first, if the disk allows it. Pebble has no log here, so what is only in memory is lost when a
//	    process ends, and the next start applies it again from the commit log.
//	I3. Numbers in keys are big endian, so that the order of the keys is the order of the numbers.
//	I4. Every value begins with a version. An unknown version is refused.
package index
