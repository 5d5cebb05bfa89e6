package bucketlog

import (
	"errors"
	"io/fs"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/broker/internal/tierstore"
)

const metricPrefix = "penstock_tier_"

type metrics struct {
	requests *prometheus.HistogramVec
	failures *prometheus.CounterVec
	bytes    *prometheus.CounterVec
}

func newMetrics() *metrics {
	labels := []string{"operation"}
	counter := func(name, help string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Name: metricPrefix + name, Help: help}, labels)
	}

	m := &metrics{
		requests: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name:    metricPrefix + "request_seconds",
			Help:    "Duration of requests to the object store: put, get, list or delete.",
			Buckets: prometheus.ExponentialBuckets(0.002, 4, 8),
		}, labels),
		failures: counter("request_failures_total", "Requests to the object store that have failed."),
		bytes:    counter("transferred_bytes_total", "Bytes uploaded (put) and downloaded (get)."),
	}
	for _, op := range []tierstore.Op{tierstore.OpCreate, tierstore.OpRead, tierstore.OpList, tierstore.OpDelete} {
		m.requests.WithLabelValues(string(op))
		m.failures.WithLabelValues(string(op))
		m.bytes.WithLabelValues(string(op))
	}
	return m
}

func (m *metrics) countRequest(op tierstore.Op, size int, took time.Duration, err error) {
	m.requests.WithLabelValues(string(op)).Observe(took.Seconds())
	switch {
	case err == nil:
		m.bytes.WithLabelValues(string(op)).Add(float64(size))
	case !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrExist): // fencing asks for these
		m.failures.WithLabelValues(string(op)).Inc()
	}
}

func (t *Tier) registerMetrics(registerer prometheus.Registerer) {
	m := t.bucket.metrics
	registerer.MustRegister(m.requests, m.failures, m.bytes)

	gauge := func(name, help string, value func() float64) {
		registerer.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: metricPrefix + name, Help: help}, value))
	}
	locked := func(value func() int64) func() float64 {
		return func() float64 {
			t.mu.Lock()
			defer t.mu.Unlock()
			return float64(value())
		}
	}

	gauge("upload_lag_seconds", "Age of the state that a restore would bring back, at most the time since the start.",
		func() float64 { return t.lag().Seconds() })
	gauge("upload_lag_bytes", "Bytes of the logs that are not uploaded yet.", func() float64 { return float64(t.lagBytes()) })
	gauge("stored_bytes", "Bytes of the objects that hold the logs.", locked(func() int64 { return t.packs.size() }))
	gauge("deleted_pending_bytes", "Bytes of objects that wait for their deletion.", locked(t.garbage.size))
	gauge("lost_objects", "Objects that are missing although their records have left the disk.",
		locked(func() int64 { return int64(len(t.progress.damaged)) }))
	gauge("cache_bytes", "Memory of downloaded record batches.", func() float64 { return float64(t.cache.size()) })
	gauge("evicted_bytes", "Bytes of log segments that have left the disk.", func() (bytes float64) {
		for _, s := range evictedSegments(t.dir) {
			bytes += float64(s.end - s.id.first)
		}
		return bytes
	})
}
