// Package pipeline has no code. Its folders are the parts of a pipeline that do not depend on a worker.
//
// # The way of one row
//
// A user runs penstock sync with a file that masks the column email, and then updates a customer in MySQL.
//
//  1. Package pipelinefile reads the file, and package features checks that its keys work with its source and its targets.
//     The worker compiles it to one source connector, and to one sink connector for each target (internal/pipeline/control).
//     The packages in spec describe the settings that those get.
//  2. The MySQL plugin reads the update from the binlog, and connect-api/cdc passes it to the engine in package source.
//  3. Package source/rules selects the table, filters the row and masks the email. The engine adds the change to the table's
//     stream (connect-api/tablestream), and the worker writes that into the table's topic.
//  4. In the plugin of each target, the engine in package sink reads the topic. Package follow tells it whether the change
//     applies now, or has to wait for a load. The sink writes the row through the interfaces of sink/contract, and stores
//     its position in the target.
//
// # Loads and resyncs
//
// The rows that a table has at the start do not pass the topic. Package load cuts the table into key ranges, which
// source/tableread reads and the sink writes into a staging table. The sink then applies the changes that have waited,
// and swaps that table in. A resync is the same load, for which a sink asks when it can't follow its table, or a
// comparison, which sends only the rows that differ (the files comparisons.go). penstock copy is a pipeline with only
// a load, whose swaps wait until all tables are loaded (sink/copies.go).
//
// # The other folders
//
//   - scopes tells which rows a resync of a partition or a shard replaces. Each engine has its part in scopes.go.
//   - source/topictables makes tables of the messages in topics.
//   - sink/merged lets several servers share the tables of a target.
//   - columntypes converts values to the types that a file names, and namestyle spells the names of a target.
//   - tablelimit refuses a source with too many tables.
//   - keyhash stores the hashes by which polling finds changed rows.
//   - calls has the worker's requests to the engines, for plans, cutovers, tags, erasures and comparisons.
//   - dbobjects describes views, routines and triggers.
//
// The engines run in plugins, so they import neither runtime nor worker nor pipelinefile. What needs the worker's Kafka
// clients is in runtime/internal/pipeline.
package pipeline
