// Package indices creates the indices of a task, makes their mappings follow schemas, and notices when one is lost.
//
// # Mappings
//
// Before the first record of a schema, [Manager.Ensure] creates the index and adds to its mapping (evolution.go). A record
// fails if the mapping can't hold its type. The mapping also decides how the document is written. Without schemas,
// Elasticsearch guesses the types, and the task warns of integer fields that get fractions (fractions.go).
//
// # Lost indices
//
// A task notices that an index was deleted, before it writes (loss.go) and while no record comes (watch.go). The next
// record creates the index again, and its mapping notes the loss, so that later tasks warn too (recall.go). The same
// goes for an index that was restored from a snapshot.
//
// The task checks before its first document after a start or a pause, and every 3 seconds under load. Without records it
// checks the latest index of each topic every 10 seconds, at most 10 indices a second. A change of the indices behind an
// alias is no loss.
//
// A dynamic mapping can put back the _meta of a moment before. So for a minute after writing a note there, a task checks
// it about every 10 seconds and when it stops, and writes it again if it is gone (notes.go).
package indices
