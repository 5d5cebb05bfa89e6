// Package relocation is the format of relocations, the entries of the cold log.
//
// A relocation replaces ranges of offsets: whatever the main log and older relocations hold of them counts no more, and
// the batches of the relocation take their place. In this way batches are moved out of segments that are to be deleted,
// and compaction replaces batches by ones with fewer records, or by nothing. Offsets never change.
//
// In the cold log a relocation is one append group: a begin record with the ranges, the batches, and a commit record.
// It counts only when its commit record is there. docs/internals/formats/cold-log.md describes the bytes.
//
// This package writes and reads these records. When to relocate what is decided in broker/internal/store/maintenance, and the
// store changes the index.
package relocation
