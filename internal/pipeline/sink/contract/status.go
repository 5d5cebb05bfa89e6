package contract

import connectapi "github.com/penstockio/penstock/connect-api"

// CodeArchived is that of the condition which names the table that has the past rows of another.
const CodeArchived = "table-archived"

// CodeShardRemoved is that of the condition which names the merged tables whose rows a table loses.
const CodeShardRemoved = "shard-removed"

// CodeColumnsCollide is that of the condition which says how a new table has named columns whose names collide.
const CodeColumnsCollide = "columns-collide"

// CodeRedefined is that of the condition which names what a copy has dropped or changed in a table that it has replaced.
const CodeRedefined = "table-redefined"

// CodeColumnsEmptied is that of the condition which names the columns in [Step.EmptiedColumns].
const CodeColumnsEmptied = "columns-emptied"

// CodeContinued is that of the condition which says that an adopted table keeps its past rows.
const CodeContinued = "table-continued"

// CodeCorrected is that of the condition which says that a table is resynced after an upgrade, see [Auditor].
const CodeCorrected = "table-corrected"

// CodeUnverified is that of the condition which says that a table may have wrong values from before an upgrade, and is not
// resynced.
const CodeUnverified = "table-unverified"

const (
	RowsMetric     = "replica_rows"
	DeletesMetric  = "replica_deletes"
	BufferedMetric = "replica_buffered"
)

// Metrics returns the metrics that a task from replica.Open reports, for connectapi.Info.
func Metrics() []connectapi.Metric {
	return []connectapi.Metric{
		{Name: RowsMetric, Counter: true, Help: "Rows that were written to replicas."},
		{Name: DeletesMetric, Counter: true, Help: "Rows that were deleted from replicas."},
		{Name: BufferedMetric, Unit: "bytes", Help: "Memory of the rows that wait to be written to replicas."},
	}
}
