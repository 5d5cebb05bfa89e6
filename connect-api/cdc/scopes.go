package cdc

import (
	"errors"

	"github.com/penstockio/penstock/internal/pipeline/source"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
)

// PartitionChange says that some partitions of a table have other rows, for which the log has no changes.
type PartitionChange = source.PartitionChange

// RewritePartitions is like [Replicator.Rewrite], but the sinks ask only for the rows within the bounds of some partitions.
// The scans of a source that calls it must be [Confiner]s.
func (r *Replicator) RewritePartitions(id TableID, number uint32, c PartitionChange) {
	r.engine.Streams().RewritePartitions(id.name(), number, c)
}

// AwaitSnapshot has a snapshot define a table before any more of its rows are read. Unlike [Replicator.Doubt], it neither drops
// changes nor causes a load. It reports false, and does nothing, if the table can only be loaded whole.
func (r *Replicator) AwaitSnapshot(id TableID, number uint32) bool {
	return r.engine.Streams().AwaitSnapshot(id.name(), number)
}

// Confiner is the [Scan] of a [RangeScan] that can read some partitions through their table.
type Confiner interface {
	Narrower

	// QuoteName returns the name of a column as a query has it.
	QuoteName(name string) string

	// Confine has the scan, including NextBound, see only the rows that meet a condition. It follows any call of Narrow.
	Confine(condition string)
}

func confine(scan Scan, m *tableread.Member) error {
	c, canConfine := scan.(Confiner)
	if !canConfine {
		return &RangeError{Err: errors.New("its plugin can't read single partitions")}
	}
	c.Confine(m.Bounds(c.Dialect(), c.QuoteName))
	return nil
}
