// Package jmxnames shows our metrics by the names that Prometheus' JMX exporter gives those of Kafka Connect and of
// Debezium, so that dashboards which were made for them go on working. The names of Kafka Connect are those of Strimzi's
// rules for the exporter, and Debezium's those of its own example.
//
// It measures nothing itself. What we do not measure is left out, and never shown as 0.
package jmxnames

import (
	"math"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/internal/series"
	"github.com/penstockio/penstock/runtime/plugins"
)

// window is the least time over which rates and averages are taken, once the first scrape is that long ago. It is Kafka's
// metrics.sample.window.ms.
const window = 30 * time.Second

// New is like NewWithBeans for connectors that have Debezium's classes and settings. configOf returns the configuration of
// a connector.
func New(ours prometheus.Gatherer, configOf func(connector string) map[string]string) prometheus.Gatherer {
	return NewWithBeans(ours, func(connector string) Bean {
		config := configOf(connector)
		return BeanOf(plugins.CapabilitiesOf(nil), config)
	})
}

// NewWithBeans returns the translation of some metrics.
func NewWithBeans(ours prometheus.Gatherer, beanOf func(connector string) Bean) prometheus.Gatherer {
	registry := prometheus.NewRegistry()
	registry.MustRegister(&translator{ours: ours, beanOf: beanOf, now: time.Now})
	return registry
}

type translator struct {
	ours   prometheus.Gatherer
	beanOf func(connector string) Bean
	now    func() time.Time

	mu           sync.Mutex
	older, newer counters // of two earlier scrapes
}

// counters are the values of a scrape that a later one needs for rates and averages.
type counters struct {
	at     time.Time
	values map[string]float64 // by name and labels
}

// Describe implements [prometheus.Collector]. It names nothing, so the registry takes whatever Collect sends.
func (*translator) Describe(chan<- *prometheus.Desc) {}

// Collect implements [prometheus.Collector].
func (t *translator) Collect(out chan<- prometheus.Metric) {
	t.mu.Lock()
	defer t.mu.Unlock()

	ours, _ := series.Gather(t.ours) // /metrics reports its errors
	s := &scrape{ours: ours, out: out, current: counters{t.now(), map[string]float64{}}, earlier: t.older}
	isWindowOver := s.current.at.Sub(t.newer.at) >= window
	if isWindowOver || t.older.at.IsZero() {
		s.earlier = t.newer
	}

	s.addTasks()
	s.addConnectors()
	s.addWorker()
	s.addDebezium(t.beanOf)

	if isWindowOver {
		t.older, t.newer = t.newer, s.current
	}
}

// scrape is one translation.
type scrape struct {
	ours             series.Snapshot
	earlier, current counters
	out              chan<- prometheus.Metric
}

// add sends a series. As with the exporter, it is a counter if its name ends in _total.
func (s *scrape) add(name string, labels series.Labels, value float64) {
	kind := prometheus.GaugeValue
	if strings.HasSuffix(name, "_total") {
		kind = prometheus.CounterValue
	}

	desc := prometheus.NewDesc(name, "See docs/reference/metrics.md of Penstock.", nil, prometheus.Labels(labels))
	if metric, err := prometheus.NewConstMetric(desc, kind, value); err == nil {
		s.out <- metric
	}
}

// rename sends all series of one of our metrics by another name.
func (s *scrape) rename(ours, theirs string) {
	for _, sample := range s.ours[ours] {
		s.add(theirs, sample.Labels, sample.Value)
	}
}

// growth returns how much a counter has grown since the earlier scrape.
func (s *scrape) growth(name string, sample series.Sample) float64 {
	key := name + " " + sample.Labels.Key()
	s.current.values[key] = sample.Value
	if before := s.earlier.values[key]; before <= sample.Value {
		return sample.Value - before
	}
	return sample.Value // the task has started again
}

// addTotalAndRate sends a counter as theirs_total and theirs_rate. The first scrape has the rate 0.
func (s *scrape) addTotalAndRate(ours, theirs string) {
	for _, sample := range s.ours[ours] {
		rate := s.growth(ours, sample) / s.current.at.Sub(s.earlier.at).Seconds()
		if s.earlier.at.IsZero() {
			rate = 0
		}
		s.add(theirs+"_total", sample.Labels, sample.Value)
		s.add(theirs+"_rate", sample.Labels, rate)
	}
}

// addAverage sends the average of a histogram of seconds, in milliseconds. As in Kafka, it is NaN if nothing has happened.
func (s *scrape) addAverage(ours, theirs string) {
	for i, sum := range s.ours[ours+"_sum"] {
		seconds, count := s.growth(ours+"_sum", sum), s.growth(ours+"_count", s.ours[ours+"_count"][i])
		average := math.NaN()
		if count > 0 {
			average = 1000 * seconds / count
		}
		s.add(theirs, sum.Labels, average)
	}
}

// millisSince returns the age of a Unix time.
func (s *scrape) millisSince(timestamp float64) float64 {
	return math.Round(max(float64(s.current.at.UnixMilli())-1000*timestamp, 0))
}
