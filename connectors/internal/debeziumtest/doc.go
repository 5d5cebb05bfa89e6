// Package debeziumtest runs the real Debezium beside one of our connectors, and compares their records. It knows no
// database.
//
//   - A [Process] is a JVM that runs one [Task] of Debezium after the other, without a worker or a broker.
//   - A [Record] is a record of either connector in a form that can be compared.
//   - [Compare] fails a test for each [Difference] that no [Rule] allows.
package debeziumtest
