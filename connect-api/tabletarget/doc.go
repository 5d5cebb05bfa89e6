// Package tabletarget makes a target for pipelines out of a few methods. docs/targets/writing-targets.md is the guide.
//
// A [Target] creates and drops tables, puts and deletes whole rows by key, and keeps a small state for each table. A [Connector] turns
// it into a plugin, and the pipeline engine adds the modes, loads, resyncs, schema changes and retries. A [Swapper] hides resyncs from
// readers, an [Alterer] changes columns in place, and a [Reader] can be verified. Package targettest tests a target.
//
// No interface ever gets another method. New abilities come as optional interfaces, or as new fields, so write struct literals
// with field names.
//
// # Concurrency
//
// A target must be safe for concurrent use. Many are open at once, in several processes and on several machines, and during a load
// they put different rows into the same table. Each method must return soon after its ctx has ended.
//
// # Crashes
//
// A method returns nil only when its effect is durable, and later calls see it. No method but SetState and Swap has to be atomic.
// The engine stores a state after the rows that it covers, and repeats the calls since the last state after a crash.
//
// # Errors
//
// After an error from [connectapi.NotConnectedError] or [connectapi.Retry], the work goes on with exponential backoff. [Reject] marks
// a row or a table that the system will never take. Any other error stops only its table, which is tried again.
package tabletarget
