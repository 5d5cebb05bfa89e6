// Package pipeline has no code. Its folders are all parts of a pipeline, except the plugins and the commands.
//
// # The way of a row
//
// A user runs penstock sync with a file that masks the column email, and then updates a customer in MySQL.
//
//  1. Package pipelinefile reads the file, and package features checks that its keys work with its source and its targets.
//     Package control compiles it to one source connector, and to one sink connector for each target. The packages in spec
//     describe the settings that those get.
//  2. The MySQL plugin reads the update from the binlog, and connect-api/cdc passes it to the engine in package source.
//  3. Package source/rules selects the table, filters the row and masks the email. The engine adds the change to the table's
//     stream (package streamformat), and the worker writes that into the table's topic.
//  4. In the plugin of each target, the engine in package sink reads the topic. Package follow tells it whether the change
//     applies now, or has to wait for a load. The sink writes the row through the interfaces of connect-api/replica, and stores
//     its position in the target (sink/tablestate).
//
// A source without a log begins in package polling instead of step 2, and one that reads topics in package topicreader. Package
// embedding adds vectors between steps 3 and 4. For a target of change events, package eventwriter takes the place of step 4.
//
// # Loads and resyncs
//
// The rows that a table has at the start do not pass the topic. Package load cuts the table into key ranges, which
// source/tableread reads and the sink writes into a staging table. The sink then applies the changes that have waited,
// and swaps that table in. A resync is the same load, for which a sink asks when it can't follow its table, or a
// comparison, which sends only the rows that differ (package verify). penstock copy is a pipeline with only
// a load, whose swaps wait until all tables are loaded (sink/copies.go).
//
// # The way of a request
//
// A user runs penstock pipeline tag.
//
//  1. The REST API forwards the request to the worker that runs the source, and passes it to package control/service. If the
//     pipeline is addressed as a connector, package pipelineconnector translates the request first.
//  2. The service has the effects, and package control has the decisions that need none. The service opens a session with the
//     plugin of the source and of each target (service/tags.go).
//  3. Package requests/tags declares the names, arguments and results of what it asks them. Package requests sends each one.
//  4. In the plugin, the engine's router calls the handler: source/scans.go and sink/session.go list them.
//  5. The sink calls the target through an optional interface, here replica.Tagger. Package sink/abilities has found out which
//     of them the target has.
//
// The comment of package requests lists the files that a new request touches.
//
// # The other folders
//
//   - scopes tells which rows a resync of a partition or a shard replaces. Each engine has its part in scopes.go.
//   - sink/merged lets several servers share the tables of a target.
//   - columntypes converts values to the types that a file names, and namestyle spells the names of a target.
//   - originals keeps the values that a target's cells can't hold.
//   - keyhash stores the hashes by which polling finds changed rows.
//   - dbobjects describes views, routines and triggers.
//   - tablelimit refuses a source with too many tables.
//   - sinkhook lets connect-api/replica start the sink's engine.
//
// The engines in source, polling and sink run in plugins, so they import neither runtime nor worker nor pipelinefile. Packages
// control, verify, embedding, topicreader and eventwriter run in the worker.
package pipeline
