// Package elasticsearch is the sink connector that writes records as documents of Elasticsearch or OpenSearch. Its task is a
// table.Writer. These parts stand alone:
//
//	internal/document  the JSON of a value, and the id of a key
//	internal/mapping   the mapping that a schema needs, and whether an index can hold it
//	internal/notes     what the sink stores in the _meta of a mapping
//	internal/cluster   requests, and what their responses mean
//	internal/replicas  the target that takes the place of the task if replica.enabled is set
//
// # The way of a record
//
// A task (task.go) turns each record into an action (action.go), which has an index (names.go) and an id. Before the first
// record of a schema, it creates the index (index.go) and adds to its mapping (evolution.go). A record fails if the mapping
// can't hold its type. The mapping also decides how the document is written. Values that the source has left out are taken
// from the stored document (unavailable.go).
//
// The lines of the action go into a lanes.Queue, which chooses a lane by the id and holds the offsets. A lane sends one bulk
// request at a time, and sends again what the server has not taken (deliver.go).
//
// # Versions
//
// INSERT replaces a document, and has the record's offset as its external version. So a record that is sent again never
// replaces a newer one: the conflict counts as success. Offsets begin anew when a topic is created again or restored.
// Therefore the mapping of an index notes the histories of its topics, and later ones count as newer (history.go).
//
// Offsets of different partitions say nothing about each other. If a document gets records from several, the status
// warns (ordering.go).
//
// UPSERT takes no version, so its order rests on I2 alone. After a timeout, the first request may still be applied after
// the second. So may a write after a later delete, once the server has forgotten the version of the deleted document. A task
// whose process has stood still therefore sends nothing more (freeze.go).
//
// # Errors
//
// A task waits without limit for a server that is away, is overloaded or blocks an index, and its status says why. Other
// errors of the server are tried max.retries times. Refused credentials and privileges fail the task at once. A request
// that is refused as a whole is sent in halves, until the document at fault is found. A refused document follows
// behavior.on.malformed.documents, but with errors.tolerance=all it always goes to the worker (failures.go).
//
// # Lost and rebuilt indices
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
//
// In a reload, a copy of the connector writes new indices, which then replace the old ones (reload.go). An index also
// needs that when ids are made from other fields or types of the key than before, and tasks warn until then (keychange.go).
// conditions.go lists what a task reports. The worker withdraws the stored conditions that a reload has fixed.
//
// # Invariants
//
//	I1. An offset is committed only when each record below it is durable, failed, or asked for nothing.
//	I2. Items of one index and id are sent in the order they came, one request at a time; whatever of them is sent
//	    again, later ones of the id are sent again after it.
//	I3. Items are judged by their status before the names of errors, and an answer counts only if it holds an item for
//	    each sent, with its id.
//	I4. A bulk body is lines of valid JSON: nothing in a record can put a line feed into it.
//	I5. A task holds at most max.buffered.records and max.buffered.bytes, and one record more.
//	I6. No secret stands in an error or in the log.
//
// # Limits of a reload
//
//   - An empty index, or one with less than half of the documents, needs --force. So does any smaller index from a topic
//     that was recreated or restored, or from a snapshot if the sink ignores keys or deletes.
//   - If the index was deleted under load, and Elasticsearch has guessed other types than the schema gives, the reload
//     fails and names the entries for field.types. If a template only looks like a guess, list the field's current type.
//   - A reload fails if the _meta of the index names another topic.
//   - A reload from the topic fails for an index that was rebuilt from a snapshot, since the topic may still have truncated
//     rows and dropped columns.
//   - A reload from a snapshot is refused if another connector on these workers writes the topic. With a router or unusual
//     topic names, the source sends all its tables.
//   - If a transform other than RegexRouter renames topics, an index that gets no record stays as it is.
//
// # Losses that are noticed late or never
//
//   - The index is deleted under load. The task checks every 3 seconds, so Elasticsearch may recreate it first and guess
//     the types.
//   - A transform may filter records, or may send the records of one topic to several. An index that was lost before the
//     task's first record is noticed only with that record. If topics are split, the record may just begin a new index, so
//     the warning ends with the task.
//   - Someone else recreates the index while the task is down, or Elasticsearch's disks are restored. The index looks
//     complete.
//
// # Blind spots of the warnings
//
//   - The warning about order may miss partitions that were added before the sink's first read.
//   - A switch to another topic goes unnoticed for an equal offset after a restart or rebalance.
//   - In schemaless keys, only strings, numbers and booleans are told apart.
//   - Validation names no missing index privileges with topics.regex, with a transform that may rename topics, or on
//     OpenSearch.
package elasticsearch
