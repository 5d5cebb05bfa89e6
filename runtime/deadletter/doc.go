// Package deadletter knows the records of dead letter queues: how they say what failed, how they are listed, and how
// they are replayed. Tasks write them, see packages source and sink.
//
// A dead letter of a sink is the record that it consumed, with unchanged bytes (KIP-298). That of a source is the row as
// the connector made it, before any transform, as JSON with its schemas. To replay a dead letter is to produce it to its
// original topic, which for a sink may have to be found first (origins.go). For a source it first passes
// the transforms and converters that the connector has by then.
//
// A topic can't lose single records, so replayed ones stay in the queue. Their offsets are noted elsewhere (replayed.go),
// and they are not replayed twice unless the user insists, or the worker dies between producing and noting them.
package deadletter
