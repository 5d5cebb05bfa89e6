// Package series reads the metrics of this process, for code that computes with them.
package series

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// Labels are the labels of a series. As in Prometheus, there are none with an empty value.
type Labels map[string]string

// Key returns a text that is equal for equal labels. It leaves out the labels with the given names.
func (l Labels) Key(ignoring ...string) string {
	var key []byte
	for _, name := range slices.Sorted(maps.Keys(l)) {
		if !slices.Contains(ignoring, name) {
			key = strconv.AppendQuote(append(key, name...), l[name])
		}
	}
	return string(key)
}

// Sample is the present value of a series.
type Sample struct {
	Labels Labels
	Value  float64
}

// Snapshot holds the samples of each metric, by its name. Of a histogram it has name_sum and name_count.
type Snapshot map[string][]Sample

// Gather returns the present values. If there is an error, it still returns all that could be gathered.
func Gather(from prometheus.Gatherer) (Snapshot, error) {
	families, err := from.Gather()

	snapshot := Snapshot{}
	for _, family := range families {
		for _, metric := range family.GetMetric() {
			snapshot.add(family.GetName(), metric)
		}
	}
	return snapshot, err
}

func (s Snapshot) add(name string, metric *dto.Metric) {
	labels := Labels{}
	for _, pair := range metric.GetLabel() {
		if pair.GetValue() != "" {
			labels[pair.GetName()] = pair.GetValue()
		}
	}

	add := func(name string, value float64) { s[name] = append(s[name], Sample{labels, value}) }
	switch {
	case metric.Gauge != nil:
		add(name, metric.Gauge.GetValue())
	case metric.Counter != nil:
		add(name, metric.Counter.GetValue())
	case metric.Histogram != nil:
		add(name+"_sum", metric.Histogram.GetSampleSum())
		add(name+"_count", float64(metric.Histogram.GetSampleCount()))
	}
}

// Descriptions returns what a collector says about its metrics, in the form of [prometheus.Desc.String]. The library
// gives no other access to it.
func Descriptions(c prometheus.Collector) (texts []string) {
	descs := make(chan *prometheus.Desc)
	go func() {
		defer close(descs)
		c.Describe(descs)
	}()

	for desc := range descs {
		texts = append(texts, desc.String())
	}
	return texts
}

// Subset is a [prometheus.Registerer] that passes all collectors on to another one. As a [prometheus.Gatherer] it asks
// only those that have certain metrics, which costs far less than a scrape.
type Subset struct {
	all    prometheus.Registerer
	wanted []string
	chosen *prometheus.Registry
}

// NewSubset returns a subset with the metrics that have these names in a [Snapshot].
func NewSubset(all prometheus.Registerer, names []string) *Subset {
	return &Subset{all: all, wanted: names, chosen: prometheus.NewRegistry()}
}

// Register implements [prometheus.Registerer].
func (s *Subset) Register(c prometheus.Collector) error {
	if err := s.all.Register(c); err != nil {
		return err
	}
	if slices.ContainsFunc(Descriptions(c), s.isWanted) {
		return s.chosen.Register(c)
	}
	return nil
}

func (s *Subset) isWanted(description string) bool {
	_, name, _ := strings.Cut(description, `fqName: "`)
	name, _, _ = strings.Cut(name, `"`)
	return slices.ContainsFunc(s.wanted, func(wanted string) bool {
		return wanted == name || wanted == name+"_sum" || wanted == name+"_count"
	})
}

// MustRegister implements [prometheus.Registerer].
func (s *Subset) MustRegister(collectors ...prometheus.Collector) {
	for _, c := range collectors {
		if err := s.Register(c); err != nil {
			panic(err)
		}
	}
}

// Unregister implements [prometheus.Registerer].
func (s *Subset) Unregister(c prometheus.Collector) bool {
	s.chosen.Unregister(c)
	return s.all.Unregister(c)
}

// Gather implements [prometheus.Gatherer].
func (s *Subset) Gather() ([]*dto.MetricFamily, error) { return s.chosen.Gather() }
