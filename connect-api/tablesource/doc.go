// Package tablesource makes a source for pipelines out of a few methods. docs/sources/writing-sources.md is the guide, and
// examples/table-source is a whole plugin.
//
// A [Source] lists, describes and reads tables. If it is also a [Splitter], large tables are loaded in parallel key ranges, and a
// load resumes after a crash. If it is also a [Follower], its changes are streamed. A [Connector] turns it into a plugin, and the
// pipeline engine adds rules, masks, loads, resyncs, offsets, reconnects, plan and verify. Package sourcetest tests a source.
//
// With changes: poll, and for penstock copy, package polling reads the source instead. A [CursorReader], a [Freezer]
// and a [Querier] add cursors, consistent copies, and views and queries to that.
//
// No interface ever gets another method. New abilities come as optional interfaces, or as new fields, so write struct literals
// with field names.
//
// # Concurrency
//
// A Source is one session, like a connection. Its methods are never called at the same time, so it needs no locks. But
// many sessions are open at once, in several processes and on several machines: one or two for the pipeline's task, one
// for each reader of a load, and one for each read of verify. So a [Key] or a [Position] must mean the same in all
// sessions. Each method must return soon after its ctx has ended.
//
// # Crashes
//
// A source stores nothing. The engine stores the position and the finished ranges some time after their rows are safe. After a
// crash it repeats the calls since then, and the targets skip what they already have. Each method says what that means for it.
//
// # Errors
//
// After an error from [connectapi.NotConnectedError] or [connectapi.Retry], the session is closed, and the work goes on
// in a new one with exponential backoff. Any other error of Describe, Read or NextKey stops only that table, which is
// tried again. Any other error of the remaining methods fails the task. Users see errors, so they must not contain the
// values of rows, which may be masked.
package tablesource
