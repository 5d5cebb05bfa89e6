// Package clickhouse is the sink for ClickHouse. It uses the server's HTTP interface.
//
// The package has the settings. These packages below internal do the work:
//
//	server            requests, errors, types, and the statements for a ReplacingMergeTree
//	tables            the table.Target of a connector, which writes JSON into tables with columns of any type
//	clickhousetarget  the replica.Target of a pipeline, which owns its tables and writes them in RowBinary
package clickhouse
