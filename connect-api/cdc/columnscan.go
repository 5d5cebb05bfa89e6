package cdc

import "github.com/penstockio/penstock/connect-api/sourcedb"

// The guide for connectors names ColumnScan in this package, so this package has it and the types of its methods under their names.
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
