// Package rocketmq serves the gRPC protocol of RocketMQ 5 on the broker's topics. It keeps no state that must survive a
// restart.
//
// # How a request is served
//
// One port takes TLS and plain HTTP/2; the first bytes of a connection decide (connection.go). methods.go has the table
// of the methods. For each request the server finds out who the caller is (caller.go, login.go), reads the request within
// the limits of memory (request.go, memory.go), and calls the method's handler. A handler returns a response or an error.
// An error becomes the status inside the response (status.go), while the status of gRPC stays OK. Only Telemetry ends with
// an error of gRPC, as it does in RocketMQ. A connection on which no request is authenticated is soon closed
// (pendinglogin.go).
//
// A client has a session from its first settings or heartbeat until it says goodbye or falls silent (session.go). Its
// telemetry stream carries settings to the server, and settings and commands back (telemetry.go). clientfaults.go has
// the workarounds for faults of particular clients.
//
// SendMessage turns messages into records (package message) and answers when they are durable (send.go). Small
// messages of concurrent requests share record batches (gather.go).
//
// # Invariants
//
//  1. A client sees only texts that were written for it, never that of another error.
//  2. A handler gets topics and groups from its caller, which checks the ACLs before it says whether they exist.
//  3. Everything that a client can make grow is limited. Memory for a request is reserved as its bytes arrive, and
//     large requests never take that of small ones.
//  4. A session belongs to a user and a client id, so no user can act on the session of another.
package rocketmq
