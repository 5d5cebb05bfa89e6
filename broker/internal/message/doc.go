// Package message maps the messages of RocketMQ's protocol to records, and records to messages.
//
// A topic holds only records, so Kafka clients, RocketMQ clients and connectors read what the others have written. A
// message's body is the record's value, and its message group is the key. Everything else is in headers, whose names
// are those of RocketMQ's own properties. docs/internals/formats/rocketmq-messages.md has the table. classic.go maps the
// messages of the remoting protocol to the same headers.
//
// # Invariants
//
//  1. ToRecord makes all checks of a message that need no topic and no clock.
//  2. FromRecord accepts every record, and returns a message that can be encoded: all its strings are UTF-8.
//  3. A user property never has the name of a system header, except for HeaderTraceParent.
package message
