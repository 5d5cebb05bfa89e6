package service

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/rest/api"
)

var (
	pipelineTableInterval = prometheus.NewDesc("penstock_pipeline_table_commit_interval_seconds",
		"How long a lake lets a change of a table wait for its commit. Only the first 1,000 tables are shown.",
		[]string{"pipeline", "target", "table"}, nil)
	pipelineTableFiles = prometheus.NewDesc("penstock_pipeline_table_files",
		"Files of a table in a lake, of the kind data or delete. Only the first 1,000 tables are shown.",
		[]string{"pipeline", "target", "table", "kind"}, nil)
	pipelineTableDeleted = prometheus.NewDesc("penstock_pipeline_table_deleted_rows_ratio",
		"Part of the rows in a table's data files that are deleted. Only the first 1,000 tables are shown.",
		[]string{"pipeline", "target", "table"}, nil)
	pipelineTableMaintained = prometheus.NewDesc("penstock_pipeline_table_maintained_timestamp_seconds",
		"When table maintenance last ended for a table; 0 if that is not known. Only the first 1,000 tables are shown.",
		[]string{"pipeline", "target", "table"}, nil)
	pipelineStoreRequests = prometheus.NewDesc("penstock_pipeline_store_requests_total",
		"Requests of a target's tasks to its object store, of the kind write, read or delete. A listing counts as a write.",
		[]string{"pipeline", "target", "kind"}, nil)
	pipelineStoreBytes = prometheus.NewDesc("penstock_pipeline_store_bytes_total",
		"Bytes that a target's tasks have exchanged with its object store, of the kind write or read.",
		[]string{"pipeline", "target", "kind"}, nil)
)

func describeStorage(descs chan<- *prometheus.Desc) {
	descs <- pipelineTableInterval
	descs <- pipelineTableFiles
	descs <- pipelineTableDeleted
	descs <- pipelineTableMaintained
	descs <- pipelineStoreRequests
	descs <- pipelineStoreBytes
}

// collectTableStorage takes the names of the pipeline, the target and the table as labels.
func collectTableStorage(values chan<- prometheus.Metric, state api.TableState, labels ...string) {
	if state.CommitIntervalMillis > 0 {
		values <- seconds(pipelineTableInterval, state.CommitIntervalMillis, labels...)
	}
	if files := state.Files; files != nil {
		values <- gauge(pipelineTableFiles, int(files.DataFiles), append(slices.Clone(labels), "data")...)
		values <- gauge(pipelineTableFiles, int(files.DeleteFiles), append(slices.Clone(labels), "delete")...)
		values <- gauge(pipelineTableDeleted, files.DeletedRatio, labels...)
		values <- gauge(pipelineTableMaintained, int(files.MaintainedAt/1000), labels...)
	}
}

func collectTraffic(values chan<- prometheus.Metric, traffic api.StoreTraffic, pipeline, target string) {
	if traffic == (api.StoreTraffic{}) {
		return
	}

	count := func(desc *prometheus.Desc, kind string, value int64) {
		values <- prometheus.MustNewConstMetric(desc, prometheus.CounterValue, float64(value), pipeline, target, kind)
	}
	count(pipelineStoreRequests, "write", traffic.Writes)
	count(pipelineStoreRequests, "read", traffic.Reads)
	count(pipelineStoreRequests, "delete", traffic.Deletes)
	count(pipelineStoreBytes, "write", traffic.BytesWritten)
	count(pipelineStoreBytes, "read", traffic.BytesRead)
}
