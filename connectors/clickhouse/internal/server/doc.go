// Package server is a client for the HTTP interface of ClickHouse, with what both kinds of tasks know about its SQL.
//
// A table with a key is a ReplacingMergeTree. Each change is an insert of a whole row with a version, and a delete is a row
// with a mark. A query with FINAL sees only the row of each key that has the highest version, unless that is marked.
//
// # Invariants
//
//	I1  A version is the server's time before the request is sent. So an insert that a killed task has left on its way can't
//	    replace a later one, whatever the clocks of the workers say.
//	I2  The server sends a response when its statement has ended, so the status of the response tells of any error.
package server
