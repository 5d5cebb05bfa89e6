package commitlog

import "github.com/prometheus/client_golang/prometheus"

type metrics struct {
	bytesWritten    prometheus.Counter
	syncBatches     prometheus.Counter
	segmentsCreated prometheus.Counter
	segmentsRemoved prometheus.Counter
	memoryReads     prometheus.Counter
	diskReads       prometheus.Counter
	sentFromFile    prometheus.Counter
	corruptReads    prometheus.Counter
	skippedFrames   prometheus.Counter
	spaceFailures   prometheus.Counter
	segments        prometheus.Gauge
	isFenced        prometheus.Gauge
	syncSeconds     prometheus.Histogram
}

func newMetrics(registerer prometheus.Registerer, store byte) *metrics {
	prefix := "penstock_log_"
	if store == StoreCold {
		prefix = "penstock_cold_log_"
	}
	counter := func(name, help string) prometheus.Counter {
		return prometheus.NewCounter(prometheus.CounterOpts{Name: prefix + name, Help: help})
	}
	gauge := func(name, help string) prometheus.Gauge {
		return prometheus.NewGauge(prometheus.GaugeOpts{Name: prefix + name, Help: help})
	}

	m := &metrics{
		bytesWritten:    counter("written_bytes_total", "Bytes written to the log, with frame headers and padding."),
		syncBatches:     counter("rounds_total", "Sync batches written. Each is what one fdatasync made durable."),
		segmentsCreated: counter("segments_created_total", "Segment files created."),
		segmentsRemoved: counter("segments_removed_total", "Segment files removed because nothing in them was needed any more."),
		memoryReads:     counter("memory_reads_total", "Batches read from the end of the log, which is kept in memory."),
		diskReads:       counter("disk_reads_total", "Batches read from segment files."),
		sentFromFile:    counter("sent_batches_total", "Batches sent directly from the page cache."),
		corruptReads:    counter("corrupt_reads_total", "Batches that did not match their checksum when they were read."),
		skippedFrames:   counter("skipped_frames_total", "Frames of unknown kinds that were skipped at the start."),
		spaceFailures: counter("space_failures_total",
			"Failed attempts to let the log grow, for lack of space or permission; penstock_store_refusing says which."),
		segments: gauge("segments", "Segment files."),
		isFenced: gauge("fenced", "1 when writing has stopped after a failed write or fsync, until a restart."),
		syncSeconds: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name:    prefix + "fdatasync_seconds",
			Help:    "Duration of one fdatasync. Every producer waits that long.",
			Buckets: prometheus.ExponentialBuckets(0.0001, 2, 14),
		}),
	}
	if registerer != nil {
		registerer.MustRegister(m.bytesWritten, m.syncBatches, m.segmentsCreated, m.segmentsRemoved, m.memoryReads, m.diskReads,
			m.sentFromFile, m.corruptReads, m.skippedFrames, m.spaceFailures, m.segments, m.isFenced, m.syncSeconds)
	}
	return m
}
