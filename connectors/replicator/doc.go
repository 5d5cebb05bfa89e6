// Package replicator copies topics, their settings and the offsets of consumer groups from one Kafka cluster to another.
// It has the class names, settings, topic names, record formats and source offsets of MirrorMaker 2, so either can
// take over from the other.
//
// A task has up to three parts. The copier reads partitions of the source cluster, and hands their records to the
// worker, which produces them to the target cluster. The worker says where it has written each, and the syncWriter
// records that as offset syncs. The checkpointer reads those, and translates the offsets of groups. Heartbeats are the
// third part. Whatever is done at intervals runs as a job beside Read.
//
// Invariants
//
//	I1  A translated offset is never past a record that the group has not read at the source. Where the offset syncs
//	    do not tell the exact place, it is earlier.
//	I2  The offsets of a group at the target only move forward, and only while it has no members.
//	I3  No record returns to a cluster that it came from. With the default policy its topic's name prevents that, and
//	    with the identity policy a header.
//	I4  A job that fails never stops the copying. It shows as a condition, and runs again.
package replicator
