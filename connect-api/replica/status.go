package replica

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

	// These are for a target with [Traits.Traffic]. The runtime passes them on to the pipeline's status.
	StoreWritesMetric  = "replica_store_writes"
	StoreReadsMetric   = "replica_store_reads"
	StoreDeletesMetric = "replica_store_deletes"
	StoreWrittenMetric = "replica_store_sent"
	StoreReadMetric    = "replica_store_received"
	WriteRateMetric    = "replica_store_writes_per_minute"
)

// Metrics returns the metrics that a task from Open reports, for connectapi.Info.
func Metrics() []connectapi.Metric {
	return []connectapi.Metric{
		{Name: RowsMetric, Counter: true, Help: "Rows that were written to replicas."},
		{Name: DeletesMetric, Counter: true, Help: "Rows that were deleted from replicas."},
		{Name: BufferedMetric, Unit: "bytes", Help: "Memory of the rows that wait to be written to replicas."},
	}
}

// TrafficMetrics returns the further metrics of a task whose target has [Traits.Traffic].
func TrafficMetrics() []connectapi.Metric {
	return []connectapi.Metric{
		{Name: StoreWritesMetric, Counter: true, Help: "Requests to the object store that write or list."},
		{Name: StoreReadsMetric, Counter: true, Help: "Requests to the object store that read."},
		{Name: StoreDeletesMetric, Counter: true, Help: "Requests to the object store that delete."},
		{Name: StoreWrittenMetric, Counter: true, Unit: "bytes", Help: "Bytes that were sent to the object store."},
		{Name: StoreReadMetric, Counter: true, Unit: "bytes", Help: "Bytes that were received from the object store."},
		{Name: WriteRateMetric, Help: "Requests a minute that write or list, over the last ten minutes."},
	}
}
