// Package mysqltest tests a change data capture connector against real MySQL and MariaDB servers, without a worker or a
// broker. It knows the connector only by its definition and by Debezium's configuration keys and envelope.
//
//   - A [Server] is a MySQL or a MariaDB, and a [Session] is a connection to it.
//   - A [Connector] runs a source task in the test's process. Most of its methods are those of [cdctest.Connector].
//
// A typical test:
//
//	server := mysqltest.SharedServer(t, mysqltest.MariaDB)
//	session := server.Session(t)
//	session.Exec("CREATE DATABASE shop", "CREATE TABLE shop.t (id INT PRIMARY KEY)")
//	connector := mysqltest.NewConnector(t, definition, server, map[string]string{"database.include.list": "shop"})
//	connector.Start()
//	connector.MustCatchUp()
//
//	session.Exec("INSERT INTO shop.t VALUES (1)")
//	connector.MustCatchUp()
//
//	records := connector.Records()
//
// Tests do not sleep. [Connector.CatchUp] inserts a row into [MarkerTable] and waits for its event. That table is added
// to the connector's include lists, and its events are hidden from the test.
//
// A package that uses mysqltest must call testenv.Main from its TestMain.
package mysqltest
