package jmxnames

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/internal/series"
)

func TestRatesCoverAWindowHoweverOftenTheyAreScraped(t *testing.T) {
	var now time.Time
	var records float64
	ours, theirs := prometheus.NewRegistry(), prometheus.NewRegistry()
	ours.MustRegister(prometheus.NewCounterFunc(
		prometheus.CounterOpts{Name: "penstock_sink_records_read_total"}, func() float64 { return records }))
	theirs.MustRegister(&translator{ours: ours, now: func() time.Time { return now }})

	for _, step := range []struct{ second, records, rate float64 }{
		{0, 1000, 0},
		{10, 1100, 10},
		{30, 1600, 20},
		{32, 1640, 20}, // still since the first scrape
		{90, 1660, 1},
		{120, 60, 2}, // the task has started again
	} {
		now, records = time.Unix(int64(step.second), 0), step.records

		got, err := series.Gather(theirs)

		if rate := got["kafka_connect_sink_task_sink_record_read_rate"]; err != nil || rate[0].Value != step.rate {
			t.Errorf("%+v: %v, %v", step, rate, err)
		}
	}
}

func TestConnectorsWithOneTopicPrefixDoNotFailTheScrape(t *testing.T) {
	ours := prometheus.NewRegistry()
	reports := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "penstock_plugin_report"}, []string{"connector", "metric"})
	ours.MustRegister(reports)
	reports.WithLabelValues("a", "connected")
	reports.WithLabelValues("b", "connected")

	config := map[string]string{"connector.class": "io.debezium.connector.postgresql.PostgresConnector", "topic.prefix": "shop"}

	got, err := series.Gather(New(ours, func(string) map[string]string { return config }))

	if connected := got["debezium_metrics_Connected"]; err != nil || len(connected) != 1 ||
		connected[0].Labels["plugin"] != "postgres" {
		t.Errorf("%v, %v", connected, err)
	}
}
