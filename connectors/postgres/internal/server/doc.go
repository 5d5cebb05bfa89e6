// Package server opens connections to PostgreSQL, and has the SQL that the connector runs.
//
// A [Target] knows where and how to connect. A [Conn] answers questions about tables and publications ([Survey],
// [Definition]) and about slots ([Slot]), and reads rows in chunks ([Chunker]). A [Replication] connection creates slots
// and starts streams. All sessions have the same settings, so a value has the same text in a query and in the stream.
//
// Questions to the catalog take no locks on tables. So they neither wait for a migration nor hold one up.
package server
