package grafana

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/golden"
)

type dashboard struct {
	file, title string
	connectors  string // a query for the connectors to choose from; "": there is no choice
	numbers     []panel
	graphs      []panel
}

type panel struct {
	title, unit string
	queries     []query
}

// query is PromQL in which the variables are still missing, see expand.
type query struct{ legend, promQL string }

func show(title, unit, legend, promQL string, more ...query) panel {
	return panel{title, unit, append([]query{{legend, promQL}}, more...)}
}

func rate(counter string) string { return "rate(" + counter + "[$__rate_interval])" }

func sum(by, promQL string) string { return "sum by (" + by + ") (" + promQL + ")" }

func p99(by, histogram string) string {
	return "histogram_quantile(0.99, " + sum(strings.TrimPrefix(by+", le", ", "), rate(histogram)) + ")"
}

func reported(metric string) string {
	return `penstock_plugin_report{metric="` + metric + `",target=""}`
}

const (
	byConnector = "{{connector}}"
	byTask      = "{{connector}} {{task}}"
	byTarget    = "{{pipeline}} {{target}}"
	byNode      = "{{instance}}"
)

var dashboards = []dashboard{
	{
		file:  "overview",
		title: "Penstock",
		numbers: []panel{
			show("Workers", "none", "", "sum(penstock_worker_joined)"),
			show("Connectors", "none", "", "sum(penstock_group_connectors)"),
			show("Tasks", "none", "{{state}}", sum("state", "penstock_group_tasks")),
			show("Warnings about data", "none", "", "sum(penstock_group_lasting_warnings)"),
		},
		graphs: []panel{
			show("Records from sources", "cps", byConnector, sum("connector", rate("penstock_source_records_written_total"))),
			show("Records to sinks", "cps", byConnector, sum("connector", rate("penstock_sink_records_sent_total"))),
			show("Records that sinks have not read", "short", byConnector, sum("connector", "penstock_sink_unread_records")),
			show("Longest wait of a task", "s", byConnector, "max by (connector) (penstock_task_waiting_seconds)"),
			show("Records that fail", "cps", byConnector, sum("connector", rate("penstock_task_record_failures_total"))),
			show("Failures of tasks in 10 minutes", "none", byConnector,
				sum("connector", "increase(penstock_task_failures_total[10m])")),
			show("Memory", "bytes", byNode, "process_resident_memory_bytes",
				query{byNode + " plugins", sum("instance", "penstock_plugin_resident_bytes")}),
			show("CPU", "percentunit", byNode, rate("process_cpu_seconds_total"),
				query{byNode + " plugins", sum("instance", rate("penstock_plugin_cpu_seconds_total"))}),
			show("Rebalances in 10 minutes", "none", byNode, "increase(penstock_worker_rebalance_seconds_count[10m])"),
			show("Requests to the REST interface", "reqps", "{{code}}", sum("code", rate("penstock_rest_calls_total"))),
		},
	},
	{
		file:  "pipelines",
		title: "Penstock: pipelines",
		numbers: []panel{
			show("Highest lag", "s", "", "max(penstock_pipeline_lag_seconds)"),
			show("Streaming tables", "none", "", `sum(penstock_pipeline_tables{state="streaming"})`),
			show("Paused or failed tables", "none", "", `sum(penstock_pipeline_tables{state=~"paused|failed"})`),
			show("Tables that differ", "none", "", "sum(penstock_pipeline_wrong_tables)"),
		},
		graphs: []panel{
			show("Lag of the streaming tables", "s", byTarget, "penstock_pipeline_streaming_lag_seconds"),
			show("Tables with the highest lag", "s", byTarget+" {{table}}", "topk(10, penstock_pipeline_table_lag_seconds)"),
			show("Tables", "none", byTarget+" {{state}}", "penstock_pipeline_tables > 0"),
			show("Changed rows", "cps", byConnector, sum("connector", rate(reported("replica_rows")))),
			show("Loaded rows", "cps", "{{pipeline}} "+byNode, rate("penstock_pipeline_loaded_rows_total")),
			show("The source's log", "bytes", byConnector+" not read", reported("bytes_behind_source"),
				query{byConnector + " kept for the slot", reported("slot_retained_bytes")}),
		},
	},
	{
		file:       "connector",
		title:      "Penstock: connectors",
		connectors: "penstock_task_state",
		numbers: []panel{
			show("Tasks", "none", "{{state}}", sum("state", "penstock_group_tasks")),
			show("Since the last record", "s", "", "time() - max(penstock_task_last_record_timestamp_seconds)"),
			show("Dead letters since the tasks started", "short", "", "sum(penstock_task_dead_letters_total)"),
			show("Warnings about data", "none", "", "sum(penstock_group_lasting_warnings)"),
		},
		graphs: []panel{
			show("Records", "cps", byTask+" written", rate("penstock_source_records_written_total"),
				query{byTask + " sent", rate("penstock_sink_records_sent_total")}),
			show("Bytes", "Bps", byTask+" polled", rate("penstock_source_polled_bytes_total"),
				query{byTask + " sent", rate("penstock_sink_sent_bytes_total")}),
			show("Lag of a sink", "short", byTask+" not committed", sum("connector, task", "penstock_sink_lag_records"),
				query{byTask + " not read", "penstock_sink_unread_records"}),
			show("Delay of a sink", "s", byTask, "penstock_sink_delay_seconds"),
			show("Waiting", "s", byTask, "penstock_task_waiting_seconds"),
			show("Conditions", "none", "{{code}} ({{severity}})", sum("code, severity", "penstock_group_conditions")),
			show("Records that fail", "cps", byTask, rate("penstock_task_record_failures_total"),
				query{byTask + " skipped", rate("penstock_task_records_skipped_total")}),
			show("Commits of offsets, 99th percentile", "s", byConnector,
				p99("connector", "penstock_source_offset_commit_seconds_bucket"),
				query{byConnector, p99("connector", "penstock_sink_offset_commit_seconds_bucket")}),
			show("Failures in 10 minutes", "none", byTask, "increase(penstock_task_failures_total[10m])",
				query{byConnector + " plugin", "increase(penstock_plugin_crashes_total[10m])"}),
			show("Memory of the plugin", "bytes", byConnector+" "+byNode, "penstock_plugin_resident_bytes"),
			show("CPU of the plugin", "percentunit", byConnector+" "+byNode, rate("penstock_plugin_cpu_seconds_total")),
		},
	},
	{
		file:       "cdc",
		title:      "Penstock: change data capture",
		connectors: reported("connected"),
		numbers: []panel{
			show("Connected", "bool", byConnector, reported("connected")),
			show("Since the last change", "s", byConnector, "time() - "+reported("last_change_time")),
			show("Until the log expires", "s", byConnector,
				"("+reported("log_retention_seconds")+" > 0) - ignoring(metric) (time() - "+reported("captured_until")+")"),
			show("Snapshot", "percentunit", byConnector, reported("snapshot_progress")),
		},
		graphs: []panel{
			show("Time behind the database", "s", byConnector, reported("seconds_behind_source")),
			show("Log that was not read", "bytes", byConnector, reported("bytes_behind_source")),
			show("Log that the slot keeps", "bytes", byConnector, reported("slot_retained_bytes")),
			show("Changes", "cps", byConnector+" created", rate(reported("creates")),
				query{byConnector + " updated", rate(reported("updates"))},
				query{byConnector + " deleted", rate(reported("deletes"))}),
			show("Transactions", "cps", byConnector, rate(reported("transactions"))),
			show("Rows of the snapshot", "short", byConnector+" read", reported("snapshot_rows"),
				query{byConnector + " estimated", reported("snapshot_total_rows")}),
			show("Time that the snapshot still takes", "s", byConnector, reported("snapshot_seconds_left")),
			show("Problems since the task started", "short", byConnector+" {{metric}}",
				`penstock_plugin_report{metric=~"disconnects|skipped_events|replaced_values|unlogged_changes"}`),
			show("Changes of definitions since the task started", "short", byConnector, reported("schema_changes")),
		},
	},
	{
		file:  "broker",
		title: "Penstock: broker",
		numbers: []panel{
			show("Storage is healthy", "bool", byNode, "penstock_store_healthy"),
			show("Free disk", "bytes", byNode, "penstock_store_disk_free_bytes"),
			show("Topics", "none", byNode, "penstock_broker_topics"),
			show("Connections", "none", byNode, "penstock_broker_connections"),
		},
		graphs: []panel{
			show("Records produced", "cps", "{{topic}}", "topk(20, "+rate("penstock_broker_produced_records_total")+")"),
			show("Bytes", "Bps", "produced", "sum("+rate("penstock_broker_produced_bytes_total")+")",
				query{"fetched", "sum(" + rate("penstock_broker_fetched_bytes_total") + ")"}),
			show("Lag of consumer groups", "short", "{{group}}",
				"topk(20, "+sum("group", "penstock_broker_group_lag_records")+")"),
			show("Requests", "reqps", "{{request}}", sum("request", rate("penstock_broker_request_seconds_count"))+" > 0"),
			show("Time to produce, 99th percentile", "s", "request",
				p99("", `penstock_broker_request_seconds_bucket{request="produce"}`),
				query{"fsync", p99("", "penstock_log_fdatasync_seconds_bucket")}),
			show("Disk", "bytes", "records", "penstock_store_queue_bytes", query{"free", "penstock_store_disk_free_bytes"}),
			show("Memory of requests", "bytes", "requests", "penstock_broker_request_memory_bytes",
				query{"fetches", "penstock_broker_fetch_memory_bytes"}),
			show("Oldest open transaction", "s", byNode, "penstock_broker_transactions_oldest_seconds"),
			show("Messages of share groups and RocketMQ consumers", "ops", "{{outcome}}",
				sum("outcome", rate("penstock_broker_share_messages_total"))),
			show("Delayed and transactional messages", "ops", "{{outcome}}",
				sum("outcome", rate("penstock_broker_parked_outcomes_total"))),
			show("Size of parked messages", "bytes", byNode, "penstock_broker_parked_bytes"),
			show("MQTT clients", "short", byNode+" connected", "penstock_mqtt_connections",
				query{byNode + " stored sessions", "penstock_mqtt_sessions"}),
			show("MQTT messages", "ops", "{{outcome}}", sum("outcome", rate("penstock_mqtt_messages_total"))),
			show("Refusals of MQTT clients", "ops", "{{reason}}", sum("reason", rate("penstock_mqtt_refusals_total"))),
		},
	},
}

var selector = regexp.MustCompile(`\b((?:penstock|process)_\w+)(?:\{(.*?)\})?`)

// expand lets each metric of a query select the job, and the connectors if there is a choice.
func expand(promQL string, hasConnectors bool) string {
	return selector.ReplaceAllStringFunc(promQL, func(found string) string {
		parts, labels := selector.FindStringSubmatch(found), `job="$job"`
		if hasConnectors {
			labels += `,connector=~"$connector"`
		}
		return parts[1] + "{" + strings.TrimSuffix(labels+","+parts[2], ",") + "}"
	})
}

type object = map[string]any

var datasource = object{"type": "prometheus", "uid": "${datasource}"}

func (d dashboard) json() object {
	variable := func(name, promQL string) object {
		return object{
			"name":       name,
			"type":       "query",
			"datasource": datasource,
			"query":      "label_values(" + promQL + ", " + name + ")",
			"refresh":    2, // when the range of time changes
			"sort":       1,
		}
	}
	variables := []object{
		{"name": "datasource", "type": "datasource", "query": "prometheus"},
		variable("job", "penstock_build_info"),
	}
	if d.connectors != "" {
		connector := variable("connector", expand(d.connectors, false))
		connector["multi"], connector["includeAll"] = true, true
		variables = append(variables, connector)
	}

	var panels []object
	for i, p := range d.numbers {
		panels = append(panels, d.panelJSON(p, "stat", object{"x": 6 * i, "y": 0, "w": 6, "h": 4}))
	}
	for i, p := range d.graphs {
		panels = append(panels, d.panelJSON(p, "timeseries", object{"x": i % 2 * 12, "y": 4 + i/2*8, "w": 12, "h": 8}))
	}
	for i, p := range panels {
		p["id"] = i + 1
	}

	return object{
		"uid":           "penstock-" + d.file,
		"title":         d.title,
		"tags":          []string{"penstock"},
		"links":         []object{{"type": "dashboards", "tags": []string{"penstock"}, "keepTime": true}},
		"schemaVersion": 39,
		"refresh":       "30s",
		"time":          object{"from": "now-1h", "to": "now"},
		"templating":    object{"list": variables},
		"panels":        panels,
	}
}

func (d dashboard) panelJSON(p panel, kind string, position object) object {
	var targets []object
	for i, q := range p.queries {
		targets = append(targets, object{
			"refId":        fmt.Sprintf("%c", 'A'+i),
			"expr":         expand(q.promQL, d.connectors != ""),
			"legendFormat": q.legend,
			"instant":      kind == "stat",
		})
	}

	result := object{
		"type":        kind,
		"title":       p.title,
		"gridPos":     position,
		"datasource":  datasource,
		"targets":     targets,
		"fieldConfig": object{"defaults": object{"unit": p.unit, "min": 0}},
	}
	if kind == "stat" {
		textMode := "value_and_name"
		if p.queries[0].legend == "" {
			textMode = "value"
		}
		result["options"] = object{"colorMode": "none", "textMode": textMode}
	}
	return result
}

func TestFilesHaveTheDashboards(t *testing.T) {
	for _, d := range dashboards {
		text, err := json.MarshalIndent(d.json(), "", "  ")
		if err != nil {
			t.Fatal(err)
		}
		golden.Compare(t, "../"+d.file+".json", append(text, '\n'))
	}
}

func TestDashboardsNameOnlyDocumentedMetrics(t *testing.T) {
	document, err := os.ReadFile("../../docs/reference/metrics.md")
	if err != nil {
		t.Fatal(err)
	}

	names := regexp.MustCompile(`(penstock_\w+?)(?:_bucket|_count)?\b|metric=\\"(\w+)`)
	for _, d := range dashboards {
		text, _ := json.Marshal(d.json())
		for _, found := range names.FindAllStringSubmatch(string(text), -1) {
			if name := found[1] + found[2]; !strings.Contains(string(document), "`"+name+"`") {
				t.Errorf("%s names %s, which is not in docs/reference/metrics.md", d.file, name)
			}
		}
	}
}
