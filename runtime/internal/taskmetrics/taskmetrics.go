// Package taskmetrics creates metrics that have series for each task, and removes those series when the task has ended.
package taskmetrics

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"
)

// Set creates and registers metrics whose first labels are connector and task. All of them must exist before Forget is called.
type Set struct {
	Registry prometheus.Registerer

	byTask       []*prometheus.MetricVec
	byMoreLabels []*prometheus.MetricVec // these have further labels, so that removing a task's series takes a search
}

var taskLabels = []string{"connector", "task"}

// Counter returns a new counter.
func (s *Set) Counter(name, help string) *prometheus.CounterVec {
	counter := prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, taskLabels)
	s.add(counter, counter.MetricVec, nil)
	return counter
}

// Gauge returns a new gauge, which may have further labels.
func (s *Set) Gauge(name, help string, labels ...string) *prometheus.GaugeVec {
	gauge := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: name, Help: help}, slices.Concat(taskLabels, labels))
	s.add(gauge, gauge.MetricVec, labels)
	return gauge
}

// Seconds returns a new histogram of durations from 1 ms to 16 s.
func (s *Set) Seconds(name, help string) *prometheus.HistogramVec {
	options := prometheus.HistogramOpts{Name: name, Help: help, Buckets: prometheus.ExponentialBuckets(0.001, 4, 8)}
	histogram := prometheus.NewHistogramVec(options, taskLabels)
	s.add(histogram, histogram.MetricVec, nil)
	return histogram
}

func (s *Set) add(typed prometheus.Collector, metric *prometheus.MetricVec, furtherLabels []string) {
	s.Registry.MustRegister(typed) // the page of metrics tells a histogram by its type
	if len(furtherLabels) == 0 {
		s.byTask = append(s.byTask, metric)
	} else {
		s.byMoreLabels = append(s.byMoreLabels, metric)
	}
}

// Forget removes all series of a task.
func (s *Set) Forget(connector, task string) {
	for _, metric := range s.byTask {
		metric.DeleteLabelValues(connector, task)
	}
	for _, metric := range s.byMoreLabels {
		metric.DeletePartialMatch(prometheus.Labels{"connector": connector, "task": task})
	}
}
