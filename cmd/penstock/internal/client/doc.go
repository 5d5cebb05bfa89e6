// Package client has what all commands share that talk to a running server: to a worker of Penstock or Kafka Connect over
// REST, and to brokers over Kafka's protocol. docs/operation/command-line.md describes the commands for users.
//
// A [Session] knows where the servers are (target.go) and prints results (output.go). login.go says how a command logs in,
// and socket.go how it uses the socket in a data directory instead. [Brokers] reads and changes topics and groups.
//
// Invariants:
//
//	I1  Results go to stdout. Progress, warnings and questions go to stderr.
//	I2  Text from a server cannot control the terminal.
//	I3  The credentials of a context go only to its own addresses, unless the user names both the context and an address.
package client
