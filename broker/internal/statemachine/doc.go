// Package statemachine has what the state machines of the broker share. A state machine is a component whose state
// follows from the metadata records of its kind in the commit log, such as topics, consumer groups or transactions.
//
// A metadata record is a version byte and a Protocol Buffers message. The messages are small and change
// rarely, so they are written and read field by field, without generated code (fields.go).
// docs/internals/formats/metadata.md describes them all.
//
// A state machine keeps its state in the index, under key prefixes of its own. All keys with these prefixes go into
// snapshots and come back from them, in the same way for every state machine (keys.go). docs/internals/formats/snapshots.md
// describes the bytes.
package statemachine
