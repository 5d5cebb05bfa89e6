package jmxnames

import (
	"maps"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/series"
)

// addDebezium sends what our sources of database changes report.
func (s *scrape) addDebezium(beanOf func(connector string) Bean) {
	reports := map[string]map[string]float64{} // by connector and metric
	for _, sample := range s.ours["penstock_plugin_report"] {
		connector := sample.Labels["connector"]
		if sample.Labels["target"] != "" {
			continue
		}
		if reports[connector] == nil {
			reports[connector] = map[string]float64{}
		}
		reports[connector][sample.Labels["metric"]] = sample.Value
	}

	isTaken := map[string]bool{} // two series with the same labels would fail the whole scrape
	for _, connector := range slices.Sorted(maps.Keys(reports)) {
		report := reports[connector]
		if _, readsLog := report["connected"]; !readsLog {
			continue
		}
		bean := beanOf(connector)
		name, plugin := bean.Name, bean.Plugin
		if name == "" || plugin == "" || isTaken[name] {
			continue
		}
		isTaken[name] = true

		s.addBean(series.Labels{"plugin": plugin, "name": name, "context": "streaming"}, s.streaming(report))
		s.addBean(series.Labels{"plugin": plugin, "name": name, "context": "snapshot"}, snapshot(report))
	}
}

// Bean is how Debezium would name the beans of a connector. It is empty for one that is no source of database changes.
type Bean struct{ Plugin, Name string }

// BeanOf returns the bean of a connector with some capabilities.
func BeanOf(can *connectapi.Capabilities, config map[string]string) Bean {
	if can.Changes == nil {
		return Bean{}
	}
	return Bean{Plugin: can.Changes.JMXName.Of(config), Name: can.TopicPrefix(config)}
}

func (s *scrape) addBean(labels series.Labels, attributes map[string]float64) {
	for attribute, value := range attributes {
		s.add("debezium_metrics_"+attribute, labels, value)
	}
}

// streaming returns the attributes of Debezium's bean for streaming.
func (s *scrape) streaming(report map[string]float64) map[string]float64 {
	sinceLastEvent := -1.0
	if at := report["last_change_time"]; at > 0 {
		sinceLastEvent = s.millisSince(at)
	}

	return map[string]float64{
		"Connected":                     report["connected"],
		"NumberOfDisconnects":           report["disconnects"],
		"MilliSecondsBehindSource":      1000 * report["seconds_behind_source"],
		"MilliSecondsSinceLastEvent":    sinceLastEvent,
		"TotalNumberOfEventsSeen":       report["creates"] + report["updates"] + report["deletes"],
		"TotalNumberOfCreateEventsSeen": report["creates"],
		"TotalNumberOfUpdateEventsSeen": report["updates"],
		"TotalNumberOfDeleteEventsSeen": report["deletes"],
		"NumberOfCommittedTransactions": report["transactions"],
		"NumberOfSkippedEvents":         report["skipped_events"],
	}
}

// snapshot returns the attributes of Debezium's bean for snapshots.
func snapshot(report map[string]float64) map[string]float64 {
	tablesLeft, hasBegun := report["snapshot_tables_left"]
	values := map[string]float64{
		"RemainingTableCount":     tablesLeft,
		"TotalNumberOfEventsSeen": report["snapshot_rows"],
		"SnapshotRunning":         min(tablesLeft, 1),
		"SnapshotCompleted":       0,
	}
	if hasBegun && tablesLeft == 0 {
		values["SnapshotCompleted"] = 1
	}
	return values
}
