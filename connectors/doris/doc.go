// Package doris has the sinks for Apache Doris and for StarRocks, which descends from it. Both collect the rows of each table as
// JSON, and send them by Stream Load. They differ in their settings and in a [dialect].
//
// The tests run against a stand-in that follows the documentation of both. None has run against a real server.
//
// # Invariants
//
//	I1  A load keeps its label and gets no more rows from its first attempt on, so the server takes it only once.
//	I2  No two loads have the same label. One made of offsets would make the server skip the records that users have sent again.
//	I3  A table has one load at a time, and that has one change for each key. So the last change of a key wins.
package doris
