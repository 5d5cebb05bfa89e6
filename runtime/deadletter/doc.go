// Package deadletter knows the records of dead letter queues: how they say what failed, how they are listed, and how
// they are replayed. Tasks write them, see packages source and sink.
//
// A dead letter of a sink is the record that it consumed, with unchanged bytes (KIP-298). That of a source is the row as
// the connector made it, before any transform, as JSON with its schemas. To replay a dead letter is to produce it to its
// original topic, which for a sink may have to be found first (origins.go). For a source it first passes
// the transforms and converters that the connector has by then.
//
// A topic can't lose single records, so replayed ones stay in the queue. Their offsets are noted elsewhere (replayed.go),
// and they are not replayed twice unless the user insists, or the worker dies between producing and noting them. Discarded
// ones are noted in the same way.
//
// # Limits of a replay
//
//   - A delete event that a tombstone follows within a second is not superseded by it. It is replayed, and then the
//     tombstone.
//   - For a source, the check for later records goes by timestamps. A record with the same timestamp as a row that has just
//     failed gets the header penstock.follows.failure for that.
//   - Without context headers, the replay searches the sink's topics for the same timestamp, key and value. Without a
//     unique match it needs a topic, and for a sink with several topics it then takes one dead letter at a time, unless it
//     is forced.
//   - If the worker dies during a replay, up to 1,000 marks are missing, and no other worker repeats the request.
//
// A dead letter is shown with about 4 MiB and 1,000 headers at most. A longer value is shown as base64, and omitted_bytes
// and omitted_headers count the rest. A replay always has the whole record.
package deadletter
