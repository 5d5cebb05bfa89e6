package runtime

import (
	"time"

	"github.com/penstockio/penstock/runtime/traffic"
)

// sourceDelayMetric is the metric with which the plugin of a source reports how far it is behind.
const sourceDelayMetric = "seconds_behind_source"

// meteredSink is what a sink task has besides the methods of an observable.
type meteredSink interface {
	SentRecords() uint64
	Lag() int64
	LastRecordTime() time.Time
}

// trafficMeter passes the numbers of a running task to the store of traffic.
type trafficMeter struct {
	*traffic.Meter
	task    observable
	skipped func() int64

	// Of a sink, as they were when records were last stored.
	progress uint64
	delay    float64
	storedAt time.Time
}

func (s *supervisor) openMeter(connector string, id int, task observable, skipped func() int64) *trafficMeter {
	m := &trafficMeter{task: task, skipped: skipped, storedAt: time.Now()}
	if _, isSink := task.(meteredSink); isSink {
		m.Meter = s.traffic.Sink(connector, id)
	} else {
		m.Meter = s.traffic.Source(connector, id)
	}
	return m
}

// read takes a reading. reported has the metrics of the plugin.
func (m *trafficMeter) read(now time.Time, reported map[string]float64) {
	reading := traffic.Reading{
		At:       now,
		Records:  m.task.Progress(),
		Skipped:  uint64(m.skipped()),
		Lag:      traffic.Unknown,
		Delay:    traffic.Unknown,
		Reported: reported,
	}
	if delay, isReported := reported[sourceDelayMetric]; isReported && delay >= 0 {
		reading.Delay = min(delay, 1<<31)
	}
	if sink, isSink := m.task.(meteredSink); isSink {
		reading.Records, reading.Lag, reading.Delay = sink.SentRecords(), sink.Lag(), m.delayOf(sink, now)
	}
	m.Note(reading)
}

// delayOf returns the age of the records that a sink has stored last. While it stores none of those that wait, the age
// grows.
func (m *trafficMeter) delayOf(sink meteredSink, now time.Time) float64 {
	switch progress := m.task.Progress(); {
	case progress != m.progress && !sink.LastRecordTime().IsZero():
		m.progress, m.delay, m.storedAt = progress, max(now.Sub(sink.LastRecordTime()).Seconds(), 0), now
	case sink.Lag() <= 0:
		m.delay, m.storedAt = 0, now
	}
	return m.delay + now.Sub(m.storedAt).Seconds()
}

// Traffic returns the store with the numbers of the tasks on this worker.
func (s *supervisor) Traffic() *traffic.Store { return &s.traffic }
