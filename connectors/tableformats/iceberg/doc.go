// Package iceberg is the sink connector iceberg. It appends records to Apache Iceberg tables, or applies change events to
// them, so that a table has the rows that its source has now. It is a Go module of its own, since Iceberg's libraries take
// minutes to compile.
//
// A record goes this way:
//
//  1. The toolkit connect-api/table reads it, and later reports its offset. The task (task.go) finds what it asks for, and its
//     tables (route.go).
//  2. The writer of each table makes it a row with a key. For a schema that it has not seen, it first creates or alters the table.
//  3. The row waits in the table's buffer, where it replaces an earlier one with the same key.
//  4. When the interval is over or memory is short, the writer commits the buffer.
//  5. Now and then another goroutine compacts the table.
//
// There is no coordinator. Each commit stores in the table how far it has got in each topic partition, and
// succeeds only if nobody else has committed since that was read. Records below the stored offsets are left out. That covers
// replays after a crash, tasks that have lost their partitions without knowing it, and commits whose answer was lost.
//
// The packages under internal are these:
//
//	settings       the configuration and its validation
//	rowops         what a record asks of a table
//	writers        from events to commits
//	schemas        how tables are created and altered
//	buffers        the changes that wait
//	progress       which records a table has
//	receipts       which records it had
//	status         conditions and activity
//	rows           rows in memory, their types, and Parquet
//	bytecache      a cache with a bound in bytes
//	sorting        more rows than fit into memory
//	tables         catalogs, files and snapshots
//	keyindex       where the row with a key is
//	journal        which keys the last commits have changed, and when
//	upkeep         compaction, expiry of snapshots, and orphans
//	housekeeping   when the upkeep runs
//	icebergtarget  the target of pipelines, which pipelinetarget.go opens
//	targetrows     what that shares with the targets for other formats
//
// The plugin also has the sinks for Delta Lake and Hudi, which use rows and keyindex too:
//
//	delta, hudi   the connectors, and the log of each format
//	logsink       their tasks
//	logtables     upserts, schema changes and compaction for both
//	objects       their files, in a folder or in a bucket
//
// # Invariants
//
//	I1. An offset is reported to the worker only when all records below it are committed in all their tables, or have failed.
//	I2. A record changes a table at most once, and in the same snapshot as the offsets that cover it.
//	I3. All rows of a buffer have one layout and one key. It is committed before either changes.
//	I4. A column is dropped or renamed only if records had it, and only for an event that is later in the
//	    database's log, and only if all events come from one table.
//	I5. Buffers take at most iceberg.buffer.bytes, and one batch more.
//	I6. A buffer is not committed if a truncation or another key shows that its records have been overtaken.
//	I7. Of two changes to a key in different partitions or topics, the one with the later time counts.
//	I8. If the sink has guessed that records are to be appended, it warns of any sign that they change rows.
//
// # Changes of a key in several partitions
//
// A new primary key moves rows to other partitions, and so may a new name or type of its column. A sink that has caught up
// follows that. If it reads an older change after a newer one, also of a TRUNCATE, the task fails and says how to resync.
//
// Adding partitions moves rows too. Of two changes to a row in different partitions or topics, the one with the later
// record timestamp wins, so timestamps must be write times and the clock must not go back. Records without one count in
// read order. Each commit keeps its keys in a journal for iceberg.upkeep.orphan-age-ms. The status warns if the order is
// unknown: the timestamps are equal, the newer record omits a value, the journal does not reach back far enough, or a
// tombstone has waited a commit interval for its table.
//
// # Ambiguous schema changes
//
//   - A PostgreSQL column takes over a name, as by DROP price and RENAME cents TO price. This is followed if the name has
//     moved past other columns, as from (id, price, n, cents) to (id, n, price) or (id, old, n, price). Nothing else may
//     change, and neither column may be in the key, partition spec or sort order. Dropping both and adding price looks the
//     same, so there is a lasting warning.
//   - A column of schemaless records gets another type. iceberg.tables.on-type-change=replace acts at the first value that
//     does not fit. A change that JSON does not show, as from DATE to DATETIME, goes unnoticed.
//   - The binlog or WAL is reset within a minute of a change. New events can look old for the rest of that minute. A column
//     that they bring back is omitted meanwhile, with a warning.
//
// # Rollbacks that go unnoticed
//
// After a restore or drop before the task's first record, or after 15 idle minutes, the task continues with a warning. If
// it has moved to another machine, it notices only an empty table, or a gap of at least two records. A rollback goes
// unnoticed if other programs expire the snapshots and replace all metadata files before the next commit. New tables keep
// 20 of these files (write.metadata.previous-versions-max).
//
// Offsets that were moved forward get no warning if a route field, a transform or an ignored tombstone could explain the
// gap. A gap from retention always gets one.
package iceberg
