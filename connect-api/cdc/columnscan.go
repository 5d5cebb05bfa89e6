package cdc

import "github.com/penstockio/penstock/connect-api/sourcedb"

// These are aliases of ColumnScan, which the guide for connectors shows as cdc.ColumnScan, and of the types in its methods.
// Package sourcedb declares and describes them.
type (
	// ColumnScan is [sourcedb.ColumnScan].
	ColumnScan = sourcedb.ColumnScan

	// ColumnOutput is [sourcedb.ColumnOutput].
	ColumnOutput = sourcedb.ColumnOutput

	// Chunk is [sourcedb.Chunk].
	Chunk = sourcedb.Chunk

	// Table is [sourcedb.Table].
	Table = sourcedb.Table

	// Row is [sourcedb.Row].
	Row = sourcedb.Row
)
