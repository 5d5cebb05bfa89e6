// Package cascades tracks the rows that foreign keys change without a trace in the binlog, until they are repaired.
//
// When a parent row is deleted or gets another key, the source queues its old and new values for each foreign key. That is a
// [Cascade]. The worker takes it from the [Queue], finds the rows with those values in a target and at the source, and has the ones
// that differ sent again. Where values are not known, it verifies whole tables.
//
// A cascade may spread through further foreign keys, which form a graph of [Link]s. The worker finds the rows of the next level by
// the old rows that the target still has. An insert, a repair or a load could replace such a row before the worker has seen it. So
// while a cascade is queued, the links below it are watched, and whatever replaces one of their parent rows queues the values that
// the row would have led to.
//
// The package reads no rows and starts no goroutines. Package source passes it the changes of the log, and serves the worker's requests.
package cascades
