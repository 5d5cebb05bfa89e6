// Package watch warns of data that is lost although each statement succeeds: a table that was dropped, topics whose keys overwrite
// each other in one table, and truncations that are out of order. It knows only what one task has written.
package watch
