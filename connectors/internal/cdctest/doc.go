// Package cdctest tests a change data capture connector without a worker or a broker. It knows the connector only by its
// definition and by Debezium's configuration keys and envelope, and knows no database. The packages mysqltest and pgtest
// add the servers.
//
//   - A [Connector] runs a source task in the test's process. It keeps in memory what a worker and a broker would keep.
//   - A [Replica] applies change events to tables in memory, and notices events that are lost, doubled or wrong.
//   - A [Proxy] stands between task and server, and breaks connections.
//   - A [Situation] is a test in a file: statements, directives, and the expected events in a short [Notation].
package cdctest
