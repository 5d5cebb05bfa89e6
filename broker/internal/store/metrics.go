package store

import (
	"errors"
	"math"

	"github.com/prometheus/client_golang/prometheus"
)

type metrics struct {
	duplicates  prometheus.Counter
	rebuilds    prometheus.Counter
	readBatches prometheus.Counter
	readBytes   prometheus.Counter
}

func newMetrics(registerer prometheus.Registerer, s *Store) *metrics {
	counter := func(name, help string) prometheus.Counter {
		return prometheus.NewCounter(prometheus.CounterOpts{Name: "penstock_store_" + name, Help: help})
	}
	m := &metrics{
		duplicates:  counter("duplicate_batches_total", "Batches of idempotent producers that had been appended before."),
		rebuilds:    counter("index_rebuilds_total", "Times the index was thrown away and rebuilt from the log."),
		readBatches: counter("read_batches_total", "Record batches read."),
		readBytes:   counter("read_bytes_total", "Bytes of record batches read."),
	}
	if registerer == nil {
		return m
	}

	registerer.MustRegister(m.duplicates, m.rebuilds, m.readBatches, m.readBytes)
	registerGauges(registerer, s)
	return m
}

func registerGauges(registerer prometheus.Registerer, s *Store) {
	gauge := func(name, help string, value func() float64) {
		registerer.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "penstock_store_" + name, Help: help}, value))
	}
	gauge("queues", "Queues held.", func() float64 { return float64(s.queues.Len()) })
	gauge("queue_bytes", "Bytes of record batches kept in all queues.", func() float64 { return float64(s.queues.Bytes()) })
	gauge("log_durable_position", "Log position up to which everything is durable.",
		func() float64 { return float64(s.dir.Log.Durable()) })
	gauge("index_position", "Log position up to which everything is in the index.",
		func() float64 { return float64(s.applier.position.Load()) })
	gauge("disk_free_bytes", "Space that is left on the file system of the data directory.",
		func() float64 { return orNaN(s.dir.Options().Disk.Free(s.dir.Path)) })
	gauge("disk_size_bytes", "Size of that file system.",
		func() float64 { return orNaN(s.dir.Options().Disk.Total(s.dir.Path)) })
	gauge("damaged_places", "Places of the log found damaged.", func() float64 { return float64(s.damage.Count()) })
	gauge("healthy", "1 while the store can do all its work and nothing was lost.", func() float64 {
		if s.Health() != nil {
			return 0
		}
		return 1
	})

	for _, r := range Reasons {
		registerer.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name:        "penstock_store_refusing",
			ConstLabels: prometheus.Labels{"reason": string(r)},
			Help: "1 for the store's most serious problem; lesser ones show 0 meanwhile. The store may refuse writes, " +
				"unless the reason is \"damaged\" or \"cut short\".",
		}, func() float64 {
			if e, ok := errors.AsType[*StorageError](s.Health()); ok && e.Reason == r {
				return 1
			}
			return 0
		}))
	}
}

// orNaN returns a measurement, or NaN if it has failed. A 0 would look like a full disk.
func orNaN(value int64, err error) float64 {
	if err != nil {
		return math.NaN()
	}
	return float64(value)
}
