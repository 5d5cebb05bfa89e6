// Package store is what all parts of the SQL target know about their database: its connections and transactions, the names and
// definitions of tables, the stored states, and what the server's errors mean for a replica. docs/internals/formats/replica-state.md
// describes the tables that it keeps for itself.
//
// A [Store] asks its dialect for all that differs between databases. The dialects in turn embed the store, and build
// their operations from its methods.
package store
