// Package loadtest is a model that runs whole loads in one process, from a database in memory into a real sink.
//
// The models of internal/pipeline/load, of the source's engine and of replicatest each play the other parts. Here the source's
// task, the scheduler, the copiers, the readers and the sink are all real. Only the database (database.go), its
// connector (connector.go) and the worker around them (world.go) are played.
//
// The database behaves like PostgreSQL. Its rows lie on pages and move when they are updated, it can share a snapshot,
// and its reads fill vectors. So in each run, one table is read in large ranges, and rules filter, mask and add columns.
// With a log, a table without a key is read in a shared snapshot. A run fails if it has not taken one of these ways.
//
// Meanwhile rows change, reads fail, snapshots are lost, and each part is restarted. Definitions do not change. A seed
// fixes these steps, but not the order in which goroutines run.
package loadtest
