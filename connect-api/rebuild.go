package connectapi

// To rebuild the target of a sink, the worker runs a copy of it, the loader, with these settings added. The loader writes a
// new target while the old one serves. When it has caught up, the worker stops both, calls [Sink.FinishRebuild], and lets
// the sink go on from the loader's offsets. A sink with [Capabilities.CanRebuild] has a field for RebuildIDKey in its
// configuration, and for those of the others that it needs.
const (
	// RebuildIDKey is only set in a loader. Its value is unique, consists of digits, lower-case letters and hyphens, and
	// should be part of the name of the new target.
	RebuildIDKey = "reload.id"

	// RebuildOfKey is the name of the sink whose target is rebuilt.
	RebuildOfKey = "reload.of"

	// RebuildForceKey is "true" if the user accepts that the new target may lack what the old one has.
	RebuildForceKey = "reload.force"

	// RebuildSkipKey is "true" if the loader may drop the records that the sink would drop. Otherwise it must fail.
	RebuildSkipKey = "reload.skip.bad.records"

	// RebuildSourceKey names the source that sends its tables again. It is not set if the topics are read from their start.
	RebuildSourceKey = "reload.snapshot.of"

	// RebuildLacksDeletesKey is "true" if that source's deletes do not reach the sink as tombstones.
	RebuildLacksDeletesKey = "reload.lacks.deletes"

	// RebuildRestoredKey is "true" in FinishRebuild if a topic was restored from a backup. Its records do not show that
	// until there is a new one.
	RebuildRestoredKey = "reload.topic.restored"
)

// For a rebuild from a snapshot, the worker sends the source a signal of the type execute-snapshot. The source reports the
// outcome in fields of its offset, whose names are these prefixes followed by the id of the signal.
const (
	RebuildSignalPrefix = "reload-" // begins the id of such a signal

	RebuildLoadedPrefix = "penstock_loaded:" // the number of tables that were sent, once all are dealt with
	RebuildMissedPrefix = "penstock_missed:" // the number of tables that were given up, if there are any
)
