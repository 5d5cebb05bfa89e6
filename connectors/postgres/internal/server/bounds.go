package server

import "fmt"

// PartitionBound is what the catalog says about the rows of a partition or a chunk.
type PartitionBound struct {
	Column      string // the first one of its parent's key
	IsTime      bool   // otherwise it is an integer
	IsComposite bool   // the key has further columns
	Text        string // such as FOR VALUES FROM (1) TO (10)
}

const boundedTypes = `('int2'::regtype, 'int4'::regtype, 'int8'::regtype, 'date'::regtype, 'timestamp'::regtype, 'timestamptz'::regtype)`

// With the OID of the partition, pg_get_expr would wait for a lock on it.
const partitionBoundsQuery = `
SELECT c.oid, a.attname, y.typcategory = 'D', p.partnatts > 1, pg_get_expr(c.relpartbound, 0)
FROM pg_partitioned_table p JOIN pg_inherits i ON i.inhparent = p.partrelid JOIN pg_class c ON c.oid = i.inhrelid
JOIN pg_attribute a ON a.attrelid = p.partrelid AND a.attnum = p.partattrs[0] JOIN pg_type y ON y.oid = a.atttypid
WHERE p.partrelid IN (%s) AND p.partstrat <> 'h' AND p.partclass[0] < 16384 AND y.oid IN ` + boundedTypes

const chunkBoundsQuery = `
SELECT c.oid, k.primary_dimension, k.range_start IS NOT NULL, false, 'FOR VALUES FROM (' ||
	coalesce(k.range_start::text, k.range_start_integer::text) || ') TO (' || coalesce(k.range_end::text, k.range_end_integer::text) || ')'
FROM timescaledb_information.chunks k
JOIN pg_namespace n ON n.nspname = k.chunk_schema JOIN pg_class c ON c.relnamespace = n.oid AND c.relname = k.chunk_name
JOIN pg_inherits i ON i.inhrelid = c.oid
WHERE i.inhparent IN (%s) AND k.primary_dimension_type::oid IN ` + boundedTypes + ` AND NOT EXISTS (
	SELECT FROM _timescaledb_catalog.dimension d WHERE d.column_name = k.primary_dimension AND d.interval_length IS NOT NULL
		AND d.partitioning_func IS NOT NULL)`

// PartitionBounds returns the bounds of the partitions below some tables, by their OIDs. It leaves out those that are no ranges or
// lists of integers, dates or timestamps.
func (c *Conn) PartitionBounds(tables []*Table) (map[uint32]PartitionBound, error) {
	parents := map[string][]uint32{}
	for _, t := range tables {
		for _, member := range t.WithPartitions() {
			if member.IsHypertable {
				parents[chunkBoundsQuery] = append(parents[chunkBoundsQuery], member.OID)
			} else if member.IsPartitioned {
				parents[partitionBoundsQuery] = append(parents[partitionBoundsQuery], member.OID)
			}
		}
	}

	bounds := map[uint32]PartitionBound{}
	for query, oids := range parents {
		rows, err := c.Query(fmt.Sprintf(query, join(oids, formatOID)))
		if err != nil {
			return nil, fmt.Errorf("reading the bounds of partitions: %w", err)
		}
		for _, row := range rows {
			f := fields(row)
			partition := f.oid()
			bounds[partition] = PartitionBound{Column: f.text(), IsTime: f.flag(), IsComposite: f.flag(), Text: f.text()}
		}
	}
	return bounds, nil
}
