// Package budget bounds the memory that the connectors of one owner take on a worker.
//
// Each owner has one budget. Each task and each plugin process has an [Account] in it, to which it charges what it holds,
// by its [Use]. A connector without an owner has the nil account, whose methods do nothing and never wait.
//
// The uses that can give way have a part of the budget each. When it is used up, caches are emptied, sinks start again to
// forget their schemas, and tasks wait until records have left. If the sum of all uses exceeds the budget nevertheless, the
// largest account is stopped.
//
// What is needed only while a record is converted or a batch is decompressed is not charged. That work is done in turns, of
// which an owner has only a few (turns.go).
//
// Invariants
//
//	I1  Nothing that happens in one budget empties, delays or stops anything in another one.
//	I2  Charging never waits and never fails. An account that is too large is stopped afterwards.
//	I3  Waits form no circle. Fetched records wait for a turn, and a turn waits for outgoing records to leave, which needs
//	    neither. Whoever waits for something else for long gives its turn back first.
//
// # The uses
//
// The metric penstock_user_memory_bytes has these uses:
//
//   - caches: schemas and plans of converters and transforms. They get an eighth, and tasks above their share empty them.
//   - schemas: what sinks have sent to their plugins. They get an eighth, and beyond it those tasks commit and restart.
//   - fetched: records that are not converted yet. They get a quarter, and beyond it sinks wait before they fetch more.
//   - outgoing: converted records that wait for the broker or a plugin. They get an eighth, and beyond it tasks wait.
//   - tasks: clients, configurations, compiled patterns, and what a source's plugin has sent.
//   - plugins: plugin processes and their children, also during validation. On Linux they are measured five times a second.
//
// One task for each 256 MiB converts records at a time, but at least two, and otherwise no more than there are CPUs. The
// replay of a source's dead letters counts as a task. Other requests for dead letters and offsets are not charged; a user
// has four at a time, of up to 500 MB each.
package budget
