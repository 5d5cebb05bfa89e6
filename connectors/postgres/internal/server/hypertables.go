package server

import (
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// TimescaleDB keeps the rows of a hypertable in chunks, which are tables that inherit from it.

var hypertableCatalog = sourcedb.TableID{Namespace: "_timescaledb_catalog", Name: "hypertable"}

// Columns that only some versions of TimescaleDB have are taken from the row as JSON.
const hypertablesQuery = `
SELECT c.oid, to_jsonb(h) ->> 'compression_state' = '1', (SELECT string_agg(inhrelid::text, ' ') FROM pg_inherits WHERE inhparent = c.oid)
FROM _timescaledb_catalog.hypertable h
JOIN pg_namespace n ON n.nspname = h.schema_name JOIN pg_class c ON c.relnamespace = n.oid AND c.relname = h.table_name`

func isTimescaleSchema(name string) bool {
	return strings.HasPrefix(name, "_timescaledb_") || strings.HasPrefix(name, "timescaledb_")
}

// FoldHypertables makes a survey show each hypertable as a partitioned table, with its chunks as the partitions. It removes the
// extension's own tables.
func (c *Conn) FoldHypertables(s *Survey) error {
	if s.HasTimescaleDB = s.byID[hypertableCatalog] != nil; !s.HasTimescaleDB {
		return nil
	}

	rows, err := c.Query(hypertablesQuery)
	if err != nil {
		return fmt.Errorf("listing the hypertables of TimescaleDB: %w", err)
	}

	for _, row := range rows {
		f := fields(row)
		t := s.byOID[f.oid()]
		if t == nil || isTimescaleSchema(t.ID.Namespace) {
			continue
		}

		t.IsHypertable, t.IsPartitioned, t.IsCompressed = true, true, f.flag()
		for _, oid := range f.numbers() {
			if chunk := s.byOID[uint32(oid)]; chunk != nil {
				chunk.Parent, t.Partitions = t, append(t.Partitions, chunk)
				t.Rows, t.Bytes = t.Rows+chunk.Rows, t.Bytes+chunk.Bytes
			}
		}
	}

	s.Tables = slices.DeleteFunc(s.Tables, func(t *Table) bool {
		isInternal := isTimescaleSchema(t.ID.Namespace) && !t.IsChunk()
		if isInternal {
			delete(s.byOID, t.OID)
			delete(s.byID, t.ID)
		}
		return isInternal
	})
	return nil
}

// IsChunk reports whether the table has rows of a hypertable.
func (t *Table) IsChunk() bool {
	return t.Parent != nil && t.Parent.IsHypertable
}
