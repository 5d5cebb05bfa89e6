// Package cli has the commands that talk to a running server: to a worker of Penstock or Kafka Connect over REST, and to
// brokers over Kafka's protocol. docs/operation/command-line.md describes them for users.
//
// All commands share one session, which knows where the servers are (target.go), prints results (output.go) and turns
// errors into exit codes (exit.go). plugin.go is a short example of a command. login.go says how a command logs in,
// and socket.go how those for users and rules do without that.
//
// Invariants:
//
//	I1  Results go to stdout. Progress, warnings and questions go to stderr.
//	I2  Text from a server cannot control the terminal.
//	I3  Configurations, differences and results of validation are printed without secrets, unless the user asks.
//	I4  The credentials of a context go only to its own addresses, unless the user names both the context and an address.
package cli
