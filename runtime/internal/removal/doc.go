// Package removal decides what a hand-written sink does when its source deletes a row or truncates a table.
//
// Keeping the rows makes the target wrong, and removing too many loses data. So the task stops wherever neither the user nor
// the facts decide, and names both choices. The sinks only describe themselves, in [connectapi.Removals].
//
//	truncate.enabled   a truncation
//	false              is left out
//	true               goes to the plugin, if that can empty a table
//	not set            goes to the plugin if the sink is new and applies deletes, and if the truncated table is the only
//	                   input of the sink's table, through one partition. Otherwise the task stops.
//
// A sink is new if it has [StampKey]. One without it was created when sources sent no truncations by default, and must not begin
// to remove rows because of an upgrade.
//
// [Policy] has what follows from the configuration, and also serves validation. [Gate] applies it to the records of a task.
package removal
