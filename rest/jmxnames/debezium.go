package jmxnames

import (
	"maps"
	"slices"
	"strings"

	"github.com/penstockio/penstock/rest/series"
	"github.com/penstockio/penstock/runtime"
)

// addDebezium sends what our sources of database changes report.
func (s *scrape) addDebezium(configOf func(connector string) map[string]string) {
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
		config := configOf(connector)
		name, plugin := runtime.TopicPrefixOf(config), debeziumPlugin(config["connector.class"])
		if name == "" || plugin == "" || isTaken[name] {
			continue
		}
		isTaken[name] = true

		s.addBean(series.Labels{"plugin": plugin, "name": name, "context": "streaming"}, s.streaming(report))
		s.addBean(series.Labels{"plugin": plugin, "name": name, "context": "snapshot"}, snapshot(report))
	}
}

// debeziumPlugin returns the name that Debezium's beans have for a connector class, or "" for any other class.
func debeziumPlugin(class string) string {
	for _, plugin := range []string{"mysql", "mariadb", "postgres"} {
		if strings.Contains(strings.ToLower(class), plugin) {
			return plugin
		}
	}
	return ""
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
