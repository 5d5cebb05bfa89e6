package alerts

import (
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.yaml.in/yaml/v4"

	"github.com/penstockio/penstock/internal/series"
	"github.com/penstockio/penstock/internal/test/golden"
	"github.com/penstockio/penstock/internal/test/keypage"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// history has the values of some series in each minute from the Unix time 0 on. A negative value is none.
type history map[string]func(minute float64) float64

// minutes is when the alerts are looked at.
const minutes = 40

func always(value float64) func(float64) float64 { return func(float64) float64 { return value } }

// change returns values that change in a minute.
func change(at, before, after float64) func(float64) float64 {
	return func(minute float64) float64 {
		if minute < at {
			return before
		}
		return after
	}
}

func line(start, slope float64) func(float64) float64 {
	return func(minute float64) float64 { return start + slope*minute }
}

func ofTask(name string, labels ...string) string {
	return name + "{" + strings.Join(append(labels, `connector="c"`, `task="0"`), ",") + "}"
}

var (
	running   = ofTask("penstock_task_state", `state="RUNNING"`)
	paused    = ofTask("penstock_task_state", `state="PAUSED"`)
	failed    = ofTask("penstock_task_state", `state="FAILED"`)
	failures  = ofTask("penstock_task_failures_total")
	waiting   = ofTask("penstock_task_waiting_seconds")
	behind    = ofTask("penstock_sink_unread_records")
	commits   = ofTask("penstock_sink_failed_offset_commits")
	letter    = ofTask("penstock_task_last_skip_timestamp_seconds", `outcome="dead_letter"`)
	dropped   = ofTask("penstock_task_last_skip_timestamp_seconds", `outcome="dropped"`)
	connected = ofTask("penstock_plugin_report", `metric="connected"`)
	captured  = ofTask("penstock_plugin_report", `metric="captured_until"`)
	slotLeft  = ofTask("penstock_plugin_report", `metric="slot_seconds_left"`)
	retention = ofTask("penstock_plugin_report", `metric="log_retention_seconds"`)
	wrong     = `penstock_pipeline_wrong_tables{pipeline="p",target="t"}`
)

const (
	free, size      = "penstock_store_disk_free_bytes{}", "penstock_store_disk_size_bytes{}"
	syncTime, syncs = "penstock_log_fdatasync_seconds_sum{}", "penstock_log_fdatasync_seconds_count{}"
	rebalances      = "penstock_worker_rebalance_seconds_count{}"
	failedConnector = `penstock_task_state{connector="c",state="FAILED"}`
	unassigned      = `penstock_group_unassigned_units{connector="c"}`
	warnings        = `penstock_group_lasting_warnings{connector="c"}`
	failedTables    = `penstock_pipeline_failing_tables{pipeline="p",target="t"}`
	budgetUsed      = `penstock_pipeline_backlog_budget_used_ratio{pipeline="p"}`
	pausedTables    = `penstock_pipeline_tables{pipeline="p",state="paused",target="t"}`
	lag             = `penstock_pipeline_streaming_lag_seconds{pipeline="p",target="t"}`
	retentionUsed   = `penstock_pipeline_log_retention_used_ratio{connector="c",pipeline="p"}`
	unwatched       = `penstock_pipeline_slot_unwatched{connector="c",pipeline="p"}`
	refusing        = `penstock_store_refusing{reason="full"}`
)

// cases has some histories for each rule. The first makes it fire, and the others do not.
var cases = map[string][]history{
	"PenstockDown": {
		{`up{job="a/penstock"}`: change(30, 1, 0)},
		{`up{job="penstock"}`: change(39, 1, 0)},
		{`up{job="other"}`: always(0)},
	},
	"PenstockStorageFails": {{refusing: change(38, 0, 1)}, {refusing: change(38, 1, 0)}},
	"PenstockDiskWillFill": {
		{free: line(2000, -2), size: always(10000)},
		{free: line(2000, -1), size: always(10000)},  // it takes longer than a day
		{free: line(9000, -20), size: always(10000)}, // a first load into an empty disk
	},
	"PenstockSlowDisk": {
		{syncTime: line(0, 30), syncs: line(0, 100)},
		{syncTime: line(0, 30), syncs: line(0, 10000)},
		{syncTime: change(33, 0, 9), syncs: change(33, 0, 1)}, // one slow fsync of an idle broker
	},
	"PenstockTierBehind": {
		{"penstock_tier_upload_lag_seconds{}": line(0, 60)},
		{"penstock_tier_upload_lag_seconds{}": always(5)},
		{"penstock_tier_upload_lag_seconds{}": change(39, 5, 130)},
	},
	"PenstockTierLostObjects": {{"penstock_tier_lost_objects{}": change(35, 0, 1)}, {"penstock_tier_lost_objects{}": always(0)}},
	"PenstockWorkerOutOfGroup": {
		{"penstock_worker_joined{}": change(35, 1, 0)},
		{"penstock_worker_joined{}": change(39, 1, 0)},
	},
	"PenstockRebalanceStorm":  {{rebalances: line(0, 3)}, {rebalances: change(37, 1, 2000)}, {rebalances: line(0, 1)}},
	"PenstockTasksUnassigned": {{unassigned: change(35, 0, 2)}, {unassigned: change(39, 0, 2)}},
	"PenstockConnectorFailed": {{failedConnector: always(1)}, {failed: always(1)}, {failedConnector: change(38, -1, 1)}},
	"PenstockTaskFailed":      {{failed: always(1)}, {failedConnector: always(1)}, {failed: change(38, 1, -1)}},
	"PenstockTaskFlapping": {
		{failures: change(30, 0, 4)},
		{failures: change(30, 0, 3)},
		{failures: change(5, 0, 100)},
		{failures: func(minute float64) float64 { return change(38, minute, -1)(minute) }}, // it was deleted
	},
	"PenstockTaskStalled": {
		{waiting: line(0, 60), running: always(1), connected: always(1)},
		{waiting: always(0), running: always(1)},
		{waiting: line(0, 60), paused: always(1)},
		{waiting: line(0, 60), running: always(1), connected: always(0)}, // another rule says more
	},
	"PenstockLagGrowing": {
		{behind: line(0, 500), running: always(1)},
		{behind: line(1e6, -500), running: always(1)},
		{behind: line(0, 500), paused: always(1)},
		{behind: line(0, 5), running: always(1)},
		{behind: change(20, 0, 1e6), running: always(1)},
	},
	"PenstockOffsetCommitsFail":  {{commits: line(0, 6)}, {commits: change(38, 0, 3)}},
	"PenstockDeadLetters":        {{letter: change(39, -1, 39*60)}, {dropped: always(60)}},
	"PenstockRecordsDropped":     {{dropped: always(60)}, {letter: always(60)}},
	"PenstockDataMissingOrWrong": {{warnings: always(1)}, {warnings: change(39, 1, 0)}},
	"PenstockTablesDiffer":       {{wrong: always(1)}, {wrong: change(39, 1, 0)}},
	"PenstockTablesFailed":       {{failedTables: change(35, 0, 1)}, {failedTables: change(39, 0, 1)}, {pausedTables: always(1)}},
	"PenstockTablesPaused":       {{pausedTables: change(35, 0, 1)}, {pausedTables: change(39, 1, 0)}, {failedTables: always(1)}},
	"PenstockPipelineBehind": {
		{lag: line(0, 60)},
		{lag: line(9000, -60)}, // it catches up
		{lag: line(0, 1)},
		{lag: change(10, 0, -1)}, // a user has paused it
	},
	"PenstockSourceDisconnected": {{connected: change(35, 1, 0)}, {connected: change(39, 1, 0)}},
	"PenstockSourceLogExpiring": {
		{captured: always(0), retention: always(45 * 60)},
		{captured: line(0, 60), retention: always(10 * 60)},
		{captured: always(0), retention: always(0)},
		{retentionUsed: always(0.5)},
	},
	"PenstockBacklogBudgetHalfUsed": {
		{budgetUsed: change(35, 0.4, 0.6)},
		{budgetUsed: always(0.4)},
		{budgetUsed: change(39, 0.6, 0.1)},
	},
	"PenstockSlotUnwatched": {{unwatched: change(20, 0, 1)}, {unwatched: change(30, 0, 1)}},
	"PenstockSlotInDanger":  {{slotLeft: always(0)}, {slotLeft: always(-1)}, {slotLeft: always(2 * 60 * 60)}},
	"PenstockShareGroupDeadLetters": {
		{`penstock_broker_group_dead_letters{group="g"}`: change(39, 0, 1)},
		{`penstock_broker_group_dead_letters{group="g"}`: change(39, 1, 0)},
	},
	"PenstockTransactionsUndecided": {
		{`penstock_broker_parked_messages{state="orphaned",topic="orders"}`: always(1)},
		{`penstock_broker_parked_messages{state="orphaned",topic="orders"}`: change(30, 0, 1)},
		{`penstock_broker_parked_messages{state="undecided",topic="orders"}`: always(1)},
	},
	"PenstockWebhookFails": {
		{"penstock_alerts_webhook_failing{}": always(1)},
		{"penstock_alerts_webhook_failing{}": change(38, 0, 1)},
	},
}

var labelPair = regexp.MustCompile(`(\w+)="(.*?)"`)

func (h history) at(minute int) series.Snapshot {
	values := series.Snapshot{}
	for text, valueAt := range h {
		name, _, _ := strings.Cut(text, "{")
		sample := series.Sample{Labels: series.Labels{}, Value: valueAt(float64(minute))}
		for _, pair := range labelPair.FindAllStringSubmatch(text, -1) {
			sample.Labels[pair[1]] = pair[2]
		}
		if sample.Value >= 0 {
			values[name] = append(values[name], sample)
		}
	}
	return values
}

func newMonitor(cfg Config) *Monitor {
	return New(cfg, prometheus.NewRegistry(), slog.New(slog.DiscardHandler))
}

func TestRulesFireInTheirFirstCaseOnly(t *testing.T) {
	for _, r := range rules {
		if len(cases[r.name]) < 2 {
			t.Errorf("%s needs a firing and a silent case", r.name)
		}

		for i, h := range cases[r.name] {
			m := newMonitor(Config{})
			m.rules = []*rule{r}
			for round := range 4*minutes + 1 {
				m.evaluate("node", h.at(round/4), time.Unix(0, 0).Add(time.Duration(round)*interval))
			}

			if fires := len(m.Firing()) > 0; fires != (i == 0 && !r.needsPrometheus) {
				t.Errorf("%s, case %d: %v", r.name, i, m.Firing())
			}
		}
	}
}

type object = map[string]any

func TestPrometheusAgreesInEveryCase(t *testing.T) {
	tier.In(t, tier.Oracle)
	var tests []object
	for _, r := range rules {
		for i, h := range cases[r.name] {
			tests = append(tests, promtoolTest(r, h, i == 0))
		}
	}
	dir := t.TempDir()
	text, _ := yaml.Marshal(object{"rule_files": []string{"rules.yml"}, "evaluation_interval": "1m", "tests": tests})
	for name, content := range map[string]string{"rules.yml": PrometheusRules(1), "tests.yml": string(text)} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	promtool := testenv.Program(t, "prometheus", "promtool")
	output, err := exec.Command(promtool, "test", "rules", filepath.Join(dir, "tests.yml")).CombinedOutput()
	if err != nil {
		t.Errorf("promtool: %v\n%s", err, output)
	}
}

// promtoolTest returns a test for promtool. It expects the labels and the message that we compute.
func promtoolTest(r *rule, h history, fires bool) object {
	var inputs []object
	for text, valueAt := range h {
		var values []string
		for minute := range minutes + 1 {
			if value := valueAt(float64(minute)); value >= 0 {
				values = append(values, fmt.Sprint(value))
			} else {
				values = append(values, "stale")
			}
		}
		text = strings.Replace(text, "{", `{instance="node",`, 1)
		inputs = append(inputs, object{"series": text, "values": strings.Join(values, " ")})
	}

	expected := []object{}
	if fires {
		current := &round{speed: 1, kept: histories{}}
		var results []series.Sample
		for minute := range minutes + 1 {
			current.now, current.values = time.Unix(int64(60*minute), 0), h.at(minute)
			current.earlier, current.kept = current.kept, histories{}
			results = r.when.evaluate(current)
		}
		for _, result := range results {
			message := newAlert(r, "node", result.Labels).Message
			result.Labels["instance"], result.Labels["severity"] = "node", string(r.severity)
			expected = append(expected, object{
				"exp_labels":      result.Labels,
				"exp_annotations": object{"summary": r.summary, "description": message, "advice": r.advice},
			})
		}
		if len(expected) == 0 {
			expected = append(expected, object{"exp_labels": object{"missing": "in our own result"}})
		}
	}

	check := object{"alertname": r.name, "eval_time": fmt.Sprint(minutes, "m"), "exp_alerts": expected}
	return object{"interval": "1m", "input_series": inputs, "alert_rule_test": []object{check}}
}

func TestFilesHaveTheRules(t *testing.T) {
	golden.Compare(t, "../../../deploy/prometheus/penstock.rules.yml", []byte(PrometheusRules(1)))

	var page keypage.Page
	page.AddTable("The rules", "rule", "severity", "fires if", "for", "what to do")
	for _, r := range rules {
		lasting := strings.TrimPrefix(Speed(1).promQL(r.lasting), "0s")
		page.AddRow("`"+r.name+"`", string(r.severity), r.summary, lasting, r.advice)
	}
	page.AddKeys("Settings", Keys())
	page.Compare(t, "reference/alerts.md", "go test ./rest/alerts -update")
}

func TestAMonitorRemembersLittleAndForgetsWhatHasEnded(t *testing.T) {
	m := newMonitor(Config{})
	h := history{failures: line(0, 1), free: line(1e9, -1), behind: always(1)}
	for round := range 4 * 60 * 7 {
		m.evaluate("node", h.at(round/4), time.Unix(0, 0).Add(time.Duration(round)*interval))
	}
	for key, points := range m.histories {
		if len(points) > pointsInWindow+1 {
			t.Errorf("%v has %d values", key, len(points))
		}
	}

	m.evaluate("node", nil, time.Now())

	if len(m.histories)+len(m.pendingSince)+len(m.Firing()) > 0 {
		t.Errorf("left are %v, %v and %v", m.histories, m.pendingSince, m.Firing())
	}
}

func TestAMonitorGathersOnlyWhatTheRulesRead(t *testing.T) {
	all := prometheus.NewRegistry()
	m := New(Config{}, all, slog.New(slog.DiscardHandler))
	m.Registerer().MustRegister(
		prometheus.NewGauge(prometheus.GaugeOpts{Name: "penstock_worker_joined_not"}),
		prometheus.NewHistogram(prometheus.HistogramOpts{Name: "penstock_log_fdatasync_seconds"}))

	chosen, _ := series.Gather(m.metrics)
	scraped, _ := series.Gather(all)

	if len(chosen) != 3 || len(scraped) != 4 || chosen["penstock_log_fdatasync_seconds_sum"] == nil {
		t.Errorf("the monitor gathers %v of %v", chosen, scraped)
	}
}

func TestWrongKeysAreRefusedWithoutShowingTheWebhook(t *testing.T) {
	for key, value := range map[string]string{WebhookKey: "host/canary", disabledKey: "PenstockDown, Up", speedKey: "0"} {
		_, err := ParseConfig(map[string]string{key: value})
		if err == nil || !strings.Contains(err.Error(), key) || strings.Contains(err.Error(), "canary") {
			t.Errorf("%s=%s: %v", key, value, err)
		}
	}

	cfg, err := ParseConfig(map[string]string{disabledKey: "PenstockDown, PenstockSlowDisk"})
	if left := newMonitor(cfg).rules; err != nil || len(left) != len(rules)-2 || slices.Contains(left, rules[0]) {
		t.Errorf("%d rules are left, %v", len(left), err)
	}
}
