package postgres

import (
	"slices"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
	"github.com/penstockio/penstock/connectors/postgres/internal/versions"
)

// rewritePartitions has the rows of the partitions resynced that a look has found changed. open has the transactions that were
// open at that look.
func (t *task) rewritePartitions(table *lookedTable, change sourcedb.PartitionChange, open []uint32) {
	id, oid := table.Table.ID, table.Table.OID
	change.IsOptional = !change.HasGap
	t.replicas.RewritePartitions(id, oid, change)
	needsNewStream := table.Leaves != nil || len(table.Table.AllDetaching()) > 0
	if !needsNewStream || !t.loadsRanges() {
		return
	}

	// A snapshot begins a new stream, which decides again which table each leaf belongs to. So does the server, which would
	// otherwise go on sending the changes of a detaching partition as those of its table. The snapshot also waits for the
	// transactions that have written to that partition, since their rows must reach the targets before the resync removes them.
	t.openWhenPublished[oid] = unionOf(t.openWhenPublished[oid], open)
	if !t.replicas.AwaitSnapshot(id, oid) {
		t.replicas.MarkUnknown(id, oid)
	}
}

// hasDetachingPartitions reports whether the last survey has found a DETACH CONCURRENTLY of a replicated table that has not ended.
func (t *task) hasDetachingPartitions() bool {
	isDetaching := func(table *server.Table) bool { return len(table.AllDetaching()) > 0 }
	return t.replicas != nil && t.coverage != nil && slices.ContainsFunc(t.coverage.Wanted(), isDetaching)
}

// truncateLeaf has the rows of a partition resynced that is published by itself.
func (s *sender) truncateLeaf(leaf *streamedTable) {
	known, _ := s.replicas.Known(leaf.id, leaf.Relation.OID)
	bounds := versions.NoteOf(known).BoundsOf(leaf.described.OID)
	s.replicas.RewritePartitions(leaf.id, leaf.Relation.OID, sourcedb.PartitionChange{Bounds: *bounds, Reason: "a partition was truncated"})
}

var _ sourcedb.Confiner = (*rangeScan)(nil)

// QuoteName implements [sourcedb.Confiner].
func (*rangeScan) QuoteName(name string) string { return server.QuoteName(name) }

// Confine implements [sourcedb.Confiner].
func (s *rangeScan) Confine(condition string) {
	s.bounds, s.chunker = condition, s.chunker.Where(condition)
}
