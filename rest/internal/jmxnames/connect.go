package jmxnames

import (
	"strings"

	"github.com/penstockio/penstock/internal/series"
)

const prefix = "kafka_connect_"

func (s *scrape) addTasks() {
	s.addTotalAndRate("penstock_source_records_polled_total", prefix+"source_task_source_record_poll")
	s.addTotalAndRate("penstock_source_records_written_total", prefix+"source_task_source_record_write")
	s.addTotalAndRate("penstock_sink_records_read_total", prefix+"sink_task_sink_record_read")
	s.addTotalAndRate("penstock_sink_records_sent_total", prefix+"sink_task_sink_record_send")
	s.addTotalAndRate("penstock_sink_offset_commit_seconds_count", prefix+"sink_task_offset_commit_completion")
	s.addAverage("penstock_source_offset_commit_seconds", prefix+"connector_task_offset_commit_avg_time_ms")
	s.addAverage("penstock_sink_offset_commit_seconds", prefix+"connector_task_offset_commit_avg_time_ms")

	s.rename("penstock_task_record_failures_total", prefix+"task_error_total_record_failures")
	s.rename("penstock_task_record_failures_total", prefix+"task_error_total_record_errors")
	s.rename("penstock_task_records_skipped_total", prefix+"task_error_total_records_skipped")
	s.rename("penstock_task_dead_letters_total", prefix+"task_error_deadletterqueue_produce_requests")

	lastSkips, partitions := map[task]float64{}, map[task]float64{}
	for _, sample := range s.ours["penstock_task_last_skip_timestamp_seconds"] {
		lastSkips[taskOf(sample)] = float64(int64(1000 * sample.Value))
	}
	for _, sample := range s.ours["penstock_task_record_failures_total"] {
		s.add(prefix+"task_error_last_error_timestamp", sample.Labels, lastSkips[taskOf(sample)])
	}

	for _, sample := range s.ours["penstock_sink_lag_records"] {
		partitions[taskOf(sample)]++
	}
	for _, sample := range s.ours["penstock_sink_records_read_total"] {
		s.add(prefix+"sink_task_partition_count", sample.Labels, partitions[taskOf(sample)])
	}
}

type task struct{ connector, id string }

func taskOf(s series.Sample) task { return task{s.Labels["connector"], s.Labels["task"]} }

// taskStates are the states by which Kafka Connect counts the tasks of a connector.
var taskStates = []string{"total", "running", "paused", "failed", "unassigned", "restarting", "destroyed"}

func (s *scrape) addConnectors() {
	for _, sample := range s.ours["penstock_connector_info"] {
		for _, what := range []string{"class", "type", "version"} {
			labels := series.Labels{"connector": sample.Labels["connector"], "connector_" + what: sample.Labels[what]}
			s.add(prefix+"connector_connector_"+what, labels, 1)
		}
	}

	var connectors, tasks float64
	taskCounts := map[string]map[string]float64{} // by connector and state
	for _, sample := range s.ours["penstock_task_state"] {
		t, state := taskOf(sample), strings.ToLower(sample.Labels["state"])
		if t.id == "" {
			connectors++
			s.add(prefix+"connector_status", series.Labels{"connector": t.connector, "status": state}, 1)
			continue
		}

		tasks++
		s.add(prefix+"connector_task_status", series.Labels{"connector": t.connector, "task": t.id, "status": state}, 1)
		if taskCounts[t.connector] == nil {
			taskCounts[t.connector] = map[string]float64{}
		}
		taskCounts[t.connector][state]++
		taskCounts[t.connector]["total"]++
	}

	s.add(prefix+"worker_connector_count", nil, connectors)
	s.add(prefix+"worker_task_count", nil, tasks)
	for connector, counts := range taskCounts {
		for _, state := range taskStates {
			s.add(prefix+"worker_connector_"+state+"_task_count", series.Labels{"connector": connector}, counts[state])
		}
	}
}

func (s *scrape) addWorker() {
	s.rename("penstock_worker_rebalance_seconds_count", prefix+"worker_rebalance_completed_rebalances_total")
	s.rename("penstock_worker_generation", prefix+"worker_rebalance_epoch")
	s.rename("penstock_worker_rebalancing", prefix+"worker_rebalance_rebalancing")
	s.addAverage("penstock_worker_rebalance_seconds", prefix+"worker_rebalance_rebalance_avg_time_ms")
	for _, sample := range s.ours["penstock_worker_last_rebalance_timestamp_seconds"] {
		if sample.Value > 0 {
			s.add(prefix+"worker_rebalance_time_since_last_rebalance_ms", nil, s.millisSince(sample.Value))
		}
	}

	attempts := 0.0
	for _, sample := range s.ours["penstock_worker_task_starts_total"] {
		attempts += sample.Value
	}
	s.add(prefix+"worker_task_startup_attempts_total", nil, attempts)
	for _, sample := range s.ours["penstock_worker_task_starts_total"] {
		name := prefix + "worker_task_startup_" + sample.Labels["result"]
		s.add(name+"_total", nil, sample.Value)
		s.add(name+"_percentage", nil, sample.Value/max(attempts, 1))
	}
}
