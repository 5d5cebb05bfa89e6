// Package buffers holds the changes to a table that wait for their commit.
//
// A [Buffer] keeps the last change of each key. A value that the source has left out is taken from the change before it
// (placeholder.go). If the changes of a key come through several partitions, the one with the later time counts (overtaking.go),
// and a buffer is refused if a truncation or another key has overtaken its records (crossing.go).
package buffers
