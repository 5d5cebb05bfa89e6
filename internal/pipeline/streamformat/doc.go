// Package streamformat is the format in which a source sends whole tables to sinks that keep replicas of them. Package
// internal/pipeline/source writes it, and package internal/pipeline/sink reads it.
// docs/internals/formats/table-stream.md has the bytes.
//
// A table has one topic with one partition, which is neither compacted nor written in transactions. Its records have no key,
// and their values are bytes, which pass ByteArrayConverter. Each [Record] has the [tablestream.Definition] of its table, so a sink needs no
// earlier one to read it.
//
// # Who decides what
//
// The source sends facts: rows, definitions, and loads when it is asked for them. It keeps no state of any target. A sink
// compares each definition with its table. If it can't follow in place, or if records are missing, it says that it needs a
// load, and the worker passes that to the source as a [Signal].
//
// # What a source guarantees
//
//	S1  The positions of a table's changes increase strictly. After a restart a change may come again, with the same position.
//	S2  A definition is that of the table at the position of its record.
//	S3  If the stored values of a table have changed without rows in the stream, the source sends Invalid, or the next
//	    definition has another Epoch. If it has left changes out, it sends an Invalid without IsRewrite, or a record with FollowsGap.
//	S4  The blocks of a load are the rows at the position of their records. Each LoadBegin has a generation that no other has
//	    had, also after a restart. Changes may come between the blocks, and all blocks after them, or after a restart, have
//	    MayOverlap. A table without a key has no such blocks: its load begins again.
//	S5  A barrier comes after all changes that were committed before its signal was sent, and after the loads that were due then.
//	    The exception is a load in ranges, whose targets the barrier names in LoadsFor.
//	S6  Each range of a load in ranges was read after the position of its StepBegin, and before that of its StepRanges. The ranges
//	    are disjoint, and a number always means the same range.
//	S7  The records of a [Commit] that is not open, together with those of all commits that it continues, are whole transactions.
//	S8  A [tablestream.Structure] without IsAhead was true of the table at a position at or before that of its record, and has the columns of
//	    the record's definition. So all its constraints have held, but the source may have dropped some of them since.
//	S9  A load in ranges goes on after an Invalid with a [tablestream.Scope], so its rows may be wrong within that scope.
//	S10 Between a StepCompare and its StepCompared, the target gets a whole row or a delete for each key in which it has differed.
package streamformat
