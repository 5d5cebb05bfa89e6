// Package tablelimit keeps a pipeline within the number of tables that a task can report, [connectapi.MaxTables].
//
// A source checks its list of tables when it is validated, and before it changes its database. The source's engine
// checks again before any new table is loaded. A task with too many tables fails, and keeps its offset.
package tablelimit
