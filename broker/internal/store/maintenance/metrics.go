package maintenance

import "github.com/prometheus/client_golang/prometheus"

type metrics struct {
	retentionMoves prometheus.Counter
	compactions    prometheus.Counter
	compactedBytes prometheus.Counter
	copiedBytes    prometheus.Counter
	snapshots      prometheus.Counter
	reclaimedBytes prometheus.Counter
	scrubbedBytes  prometheus.Counter
	errors         prometheus.Counter

	lastReclaim prometheus.Gauge
	lastScrub   prometheus.Gauge
}

func newMetrics(registerer prometheus.Registerer, m *Maintainer) *metrics {
	counter := func(name, help string) prometheus.Counter {
		return prometheus.NewCounter(prometheus.CounterOpts{Name: "penstock_store_" + name, Help: help})
	}
	gauge := func(name, help string) prometheus.Gauge {
		return prometheus.NewGauge(prometheus.GaugeOpts{Name: "penstock_store_" + name, Help: help})
	}
	all := &metrics{
		retentionMoves: counter("retention_moves_total", "Log starts moved by retention."),
		compactions:    counter("compactions_total", "Passes of compaction over a queue."),
		compactedBytes: counter("compacted_bytes_total", "Bytes of record batches that compaction removed."),
		copiedBytes:    counter("cold_copied_bytes_total", "Bytes written to the cold log."),
		snapshots:      counter("snapshots_total", "Snapshots of all metadata written into the log."),
		reclaimedBytes: counter("reclaimed_bytes_total", "Bytes of log segments removed."),
		scrubbedBytes:  counter("scrubbed_bytes_total", "Bytes of the logs and the index checked in the background."),
		errors:         counter("maintenance_errors_total", "Background jobs that failed and are tried again."),

		lastReclaim: gauge("last_maintenance_timestamp_seconds", "When the deletion of log segments last succeeded."),
		lastScrub:   gauge("last_scrub_timestamp_seconds", "When the logs and the index were last checked completely."),
	}
	if registerer == nil {
		return all
	}

	registerer.MustRegister(
		all.retentionMoves, all.compactions, all.compactedBytes, all.copiedBytes, all.snapshots, all.reclaimedBytes,
		all.scrubbedBytes, all.errors, all.lastReclaim, all.lastScrub,
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "penstock_store_live_ratio",
			Help: "Share of the full log segments that is still needed, of main and cold log together.",
		}, m.reclaimer.liveShareOfLogs),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "penstock_store_reserve_bytes",
			Help: "Space kept for the time when the disk is full.",
		}, func() float64 { return float64(m.common.Dir.Reserve.Size()) }),
	)
	return all
}
