package mysql

import (
	"reflect"
	"strings"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
)

var _ sourcedb.Confiner = (*rangeScan)(nil)

// QuoteName implements [sourcedb.Confiner].
func (*rangeScan) QuoteName(name string) string { return server.QuoteName(name) }

// Confine implements [sourcedb.Confiner].
func (s *rangeScan) Confine(condition string) { s.chunker.Confine(condition) }

// replicatePartitions tells the replicator which rows a statement has changed without logging them. old is the table before the
// statement, or nil.
func (s *sender) replicatePartitions(query binlog.Query, old, table *schema.Table) {
	id := schema.ToCDC(table.ID)
	if query.DropsRows {
		if bounds, mayHaveRows := s.boundsOf(query, old); mayHaveRows {
			const reason = "a statement such as DROP PARTITION has changed rows without logging them"
			s.replicas.RewritePartitions(id, 0, sourcedb.PartitionChange{Bounds: bounds, Reason: reason})
		}
	}

	if query.ChangesPartitionsOf(table.ID) && !table.Partitioning.IsComplete() { // the server shows them evaluated
		s.replicas.AwaitSnapshot(id, 0)
	}
}

// boundsOf returns the rows that a statement may have removed or added. The scope has no column if they are not known.
func (s *sender) boundsOf(query binlog.Query, old *schema.Table) (bounds tablestream.Scope, mayHaveRows bool) {
	if old == nil || query.HasFailed {
		return bounds, true
	}
	values, areKnown := query.ReplacedValues(old)
	if !areKnown || values.IsEmpty() {
		return bounds, !areKnown
	}

	at := old.Column(old.Partitioning.Column)
	if at < 0 {
		return bounds, true
	}
	column := old.Columns[at]
	isDate := column.Type == "date" || column.Type == "datetime"
	isComparable := isDate || column.Type == "timestamp" || strings.HasSuffix(column.Type, "int")

	known, _ := s.replicas.Known(schema.ToCDC(old.ID), 0)
	for _, c := range known.Columns {
		if c.Name == column.Name && isComparable {
			bounds = tablestream.Scope{Column: c.ID, Values: values, NeedsValidDates: isDate}
		}
	}
	return bounds, true
}

// hasPartitionsOf reports whether a known definition has the server's partitions, or the task does not need those.
func (t *task) hasPartitionsOf(known, present *schema.Table) bool {
	return t.replicas == nil || reflect.DeepEqual(known.Partitioning, present.Partitioning)
}
