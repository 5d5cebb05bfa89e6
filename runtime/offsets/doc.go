// Package offsets works out how the offsets of a connector change when a user asks for that.
//
// A [Request] and the committed offsets give a list of changes, each with its effect in words. A dry run shows that
// list, and a real one stores it. source.go does this for source offsets, which only the connector understands.
// group.go does it for the consumer group of a sink, and also stores the result.
//
// The caller makes sure that no task of the connector runs meanwhile.
package offsets
