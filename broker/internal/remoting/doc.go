// Package remoting serves RocketMQ's classic clients on the broker's topics. One port is both their name server and
// their broker. The package keeps no state that must survive a restart: messages are records (package message), delayed
// and transactional ones are parked, and groups commit their offsets as Kafka's do.
//
// # How a request is served
//
// A client sends all its requests over one connection, and responses may come in any order. One goroutine reads the
// frames (connection.go), finds out who has signed each (login.go), and calls its handler (request.go). So handlers
// begin in the order of the requests. A handler that has to wait goes on in a goroutine of its own. Responses, and the
// server's own requests, go through the connection's outbox (outbox.go).
//
//	send.go, appender.go   sends; those that arrive while others are synced share an append
//	transaction.go         decisions, and the checks that the server sends to producers
//	members.go, locks.go   who is in a group, what each has subscribed to, and who has locked a queue
//	pull.go, read.go       pulls, which wait for messages, and the reading of records
//	offsets.go, retry.go   committed offsets, and messages that consumers send back
//	route.go, names.go     routes, and how names and queues map to those of the broker
//	query.go, position.go  finding messages by key and by id
//	admin*.go              the requests of mqadmin
//
// # Invariants
//
//  1. A send is acknowledged after its messages are durable. The messages that a connection sends to a queue are
//     appended in the order of their requests, unless they are parked.
//  2. A client sees only texts that were written for it, never that of another error.
//  3. A handler gets topics and groups from its request, which checks the ACLs before it says whether they exist.
//  4. Everything that a client can make grow is limited (budget.go). A user gets a share of the memory, and so do all
//     connections without a login together. When a budget runs short, the connections that hold it without progress
//     are closed.
//
// # Locks
//
// Server.groups.mu is taken before the locks of package group, and these before consumerGroup.mu.
package remoting
