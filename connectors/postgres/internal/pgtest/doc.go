// Package pgtest tests a change data capture connector against real PostgreSQL servers, without a worker or a broker. It
// knows the connector only by its definition and by Debezium's configuration keys, envelope and offsets.
//
//   - A [Database] belongs to one test, and a [Session] is a connection to it.
//   - A [Connector] runs a source task in the test's process. Most of its methods are those of [cdctest.Connector].
//
// A typical test:
//
//	db := pgtest.NewDatabase(t, testenv.SharedPostgres(t))
//	db.Exec("CREATE TABLE t (id int PRIMARY KEY)")
//	connector := pgtest.NewConnector(t, postgres.Source, db, nil)
//	connector.Start()
//	connector.MustCatchUp()
//
//	db.Exec("INSERT INTO t VALUES (1)")
//
//	connector.WantEvents("c t id=1")
//	connector.WantTables("public.t")
//
// Tests do not sleep. [Connector.CatchUp] waits until the offset has reached the end of the server's log.
//
// The creation of a slot waits for the open transactions of all databases. So a test that keeps a transaction open for
// long, or changes what concerns the whole server, starts its own with testenv.StartPostgresWith.
//
// A package that uses pgtest must call testenv.Main from its TestMain.
package pgtest
