// Package sorting sorts more records than fit into memory.
//
// A [Sorter] collects records up to a fixed size, sorts them, and writes them to a temporary file as a run. At the end it merges
// the runs. To bound the open files and their buffers, it merges many runs of one size into a larger one as they come.
package sorting
