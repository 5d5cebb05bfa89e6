// Package compat checks the promises in docs/reference/compatibility.md: names keep working, and stored data opens. It has only
// tests. They observe the built binaries from outside, so a refactoring does not change them.
//
// # Names
//
// The folder testdata/names lists the names that users see today:
//
//   - routes.txt has REST routes, query parameters, and the fields of requests and responses, from a running server and its
//     OpenAPI document.
//   - commands.txt has commands, aliases, flags and their defaults, from --help.
//   - settings.txt has the settings of workers, the broker, topics and Kafka clients, with their defaults.
//   - connectors.txt and transforms-and-converters.txt have classes, aliases, settings, defaults, allowed values and
//     metrics.
//   - metrics.txt has names, types and labels, from docs/reference/metrics.md.
//   - protocol.txt has the calls, fields and enums of the plugin protocol.
//   - go.txt has the exported names of the root package of connect-api, and each name of its other packages that the manual or an
//     example spells. Another test compiles the examples, and the Go code in the manual.
//
// A test fails if a name is missing or its default has changed; new names pass. If the change is intended and the manual shows the
// name, write its upgrade step into the changelog. Then write the lists again:
//
//	go test ./internal/test/compat -run 'Kept$' -update
//
// # Stored data
//
// Each other folder in testdata is the baseline of one release, and is named after its commit. It has archives of data that the
// release has stored, each with the facts that the release itself showed after it had continued from that archive. This tree must
// show the same facts. If it does not, fix the code, and not the baseline.
//
//   - first.tar.zst has the connectors of the first release: a MySQL source with its offset and schema history, a file source,
//     and sinks for Elasticsearch, the lake and a file. The test shows that each continues without a loss or a repeat.
//   - server.tar.zst has topics, group offsets, transactions, a share group, schemas, users, ACLs, quotas, the audit log,
//     and connectors with sealed secrets. The test compares what clients read, and what they may do.
//   - mysql.tar.zst and postgres.tar.zst have the offsets of CDC and JDBC sources, the schema history or the slots, lasting
//     warnings, and the targets of all sinks. The tests compare the key bytes, partition and events of each row, the rows,
//     ids and mappings in the targets, the fields of source offsets, warnings, and the metric names of Kafka Connect and
//     Debezium.
//   - pipelines.tar.zst has a pipeline with a target in each mode, a masked column, a table without a key and joined
//     documents, and another pipeline in the middle of a load. The test compares the rows of all targets.
//   - messaging.tar.zst has RocketMQ messages of each kind, an access key, MQTT sessions and retained messages, a bus with
//     pending deliveries, and a bucket with evicted segments. The test continues from the data directory and from a restore.
//   - copies.tar.zst has a load in ranges that is half done, transactional targets with the full schema, a finished cutover, a
//     partitioned Iceberg table, and stored vectors. The test shows that no row is read and no text is embedded again.
//   - classic.tar.zst has groups of RocketMQ's classic consumers, with offsets, a retry and a dead letter.
//   - polling.tar.zst has polled tables with their hashes, a target for change events, a running way back, and a load in
//     columns that is half done.
//   - amqp.tar.zst has an AMQP exchange with queues and a dead letter, and an open request.
//   - sources.tar.zst has pipelines from topics and from files, one from two servers whose load is half done, a tag, an
//     unfinished forget, and a history with keep and synced_at.
//   - scopes.tar.zst has a scope that waits for its load, column rules with a style of names, and an Iceberg table with delete
//     files in a bucket of MinIO. The test shows that only the scope is read, and that tables and columns keep their names.
//   - comparisons.tar.zst has the state of `penstock sync` in a bucket, with a comparison that is half done, documents that
//     Elasticsearch has refused, and a masked column with a generated column and a namesake.
//
// The keys are integers, decimals, texts with emoji, UUIDs, bytes, dates, timestamps and composites. They go to topics with
// five partitions, through the default converter and those for Avro, Protobuf, JSON Schema, JSON with and without schemas,
// and strings.
//
// # Record a release
//
// Run this on the commit of the release, and commit the new folder. The baselines of earlier releases stay. With -run, leave
// out the scenarios whose formats have not changed.
//
//	go test ./internal/test/compat -record "$(git rev-parse --short=8 HEAD)"
//
// To record an earlier release, unpack its source and name that folder. -run selects the files that are written.
//
//	mkdir /tmp/release && git archive 3875fe76 | tar -x -C /tmp/release
//	ln -s . /tmp/release/internal/test   # for a release up to 2d25ad07, which lacks that folder
//	go test ./internal/test/compat -record 3875fe76 -source /tmp/release -run TestServerOpensItsStoredData
//
// A scenario that stores data must suit the archives of all releases. To cover more, add a scenario, or record all releases
// again.
//
// # Limits
//
//   - The PostgreSQL scenario is skipped if the default PostgreSQL has another major version than the archive. Record
//     TestPostgresPipeline again then.
//   - Of routes outside the OpenAPI document, and of settings that are declared by a pattern, only those in routes_test.go
//     and plugins_test.go are listed.
//
// The MySQL scenario runs against MariaDB. The scenarios work in /tmp/penstock-compat, because Iceberg's metadata has
// absolute paths.
package compat
