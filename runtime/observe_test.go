package runtime

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/runtime/waiting"
)

// fakeTask waits for what a test says.
type fakeTask struct {
	pluginWaitsFor string
	taskWaits      waiting.Reason
	status         connectapi.StatusReport
	lasting        chan connectapi.StatusReport
}

func (f *fakeTask) LastingReports() <-chan connectapi.StatusReport { return f.lasting }

func (f *fakeTask) Report() host.Report {
	return host.Report{WaitingFor: f.pluginWaitsFor, Status: f.status}
}

func (f *fakeTask) Waits() waiting.Reason { return f.taskWaits }
func (f *fakeTask) Progress() uint64      { return 0 }

// observeWaits runs an observer over a task. It returns what the observer reports, and a function that sets what the
// plugin and the task wait for at a time, given in seconds.
func observeWaits(t *testing.T) (reported *[]waiting.Reason, at func(second int, plugin, task string, since int)) {
	t.Helper()
	start := time.Unix(1_700_000_000, 0).UTC()
	task := &fakeTask{}
	reported = &[]waiting.Reason{}
	o := &observer{
		task:            task,
		onWait:          func(reason waiting.Reason) { *reported = append(*reported, reason) },
		hideSecrets:     strings.NewReplacer("5ecret", "${env:X}").Replace,
		hideLongSecrets: strings.NewReplacer("5ecret", "${env:X}").Replace,
		metrics:         newMetrics(prometheus.NewRegistry()).task("c", 0),
		log:             slog.New(slog.DiscardHandler),
	}

	return reported, func(second int, plugin, waitsFor string, since int) {
		task.pluginWaitsFor, task.taskWaits = plugin, waiting.Reason{For: waitsFor}
		if waitsFor != "" {
			task.taskWaits.Since = start.Add(time.Duration(since) * time.Second)
		}
		o.update(start.Add(time.Duration(second) * time.Second))
	}
}

func TestAConditionThatReplacesAnotherIsReportedBeforeTheTables(t *testing.T) {
	var reported []string
	task, now := &fakeTask{}, time.Unix(1_700_000_000, 0)
	o := &observer{
		task:            task,
		onActivity:      func(a activity) { reported = append(reported, a.warning) },
		hideSecrets:     func(text string) string { return text },
		hideLongSecrets: func(text string) string { return text },
	}

	for _, c := range []connectapi.Condition{
		{Code: "a", Message: "first"},
		{Code: "a", Message: "only reworded"},
		{Code: "b", Message: "second"},
	} {
		c.Severity = connectapi.SeverityWarning
		task.status.Conditions = []connectapi.Condition{c}
		o.reportNewConditions(now)
	}

	if d := cmp.Diff([]string{"first", "second"}, reported); d != "" {
		t.Error(d)
	}
}

func TestShortWaitsAreNotReported(t *testing.T) {
	reported, at := observeWaits(t)

	at(0, "", "the plugin", 0)
	at(1, "", "", 0)

	if len(*reported) != 0 {
		t.Fatalf("reported %v", *reported)
	}
}

// TestChangingReasonsOfAWaitAreReportedNowAndThen lets a plugin report another reason with each attempt. The wait keeps
// its beginning.
func TestChangingReasonsOfAWaitAreReportedNowAndThen(t *testing.T) {
	reported, at := observeWaits(t)

	at(10, "the server, attempt 1", "the plugin", 10)
	at(13, "the server, attempt 1", "the plugin", 10)
	at(14, "the server, attempt 2", "the plugin", 10)
	at(24, "the server, attempt 3", "the plugin", 10)
	at(25, "", "", 0)

	since := time.Unix(1_700_000_010, 0).UTC()
	want := []waiting.Reason{
		{For: "the server, attempt 1", Since: since, IsForServer: true},
		{For: "the server, attempt 3", Since: since, IsForServer: true},
		{},
	}
	if d := cmp.Diff(want, *reported); d != "" {
		t.Error(d)
	}
}

func TestReasonsOfWaitsShowNoSecret(t *testing.T) {
	reported, at := observeWaits(t)

	at(60, "", "the file 5ecret", 0)

	if len(*reported) != 1 || (*reported)[0].For != "the file ${env:X}" {
		t.Fatalf("reported %v", *reported)
	}
}

// observeActivities returns what an observer reports of a task that has one of the activities in each second.
func observeActivities(activities ...string) (reported []string) {
	o := &observer{
		onActivity:      func(a activity) { reported = append(reported, a.text) },
		hideSecrets:     strings.NewReplacer("5ecret", "${env:X}").Replace,
		hideLongSecrets: strings.NewReplacer("5ecret", "${env:X}").Replace,
	}

	for second, text := range activities {
		o.reportActivity(connectapi.StatusReport{Activity: text}, time.Unix(int64(second), 0))
	}
	return reported
}

func TestOnlyChangedActivitiesAreReportedEveryThreeSeconds(t *testing.T) {
	reported := observeActivities("", "a", "b", "c", "d", "e", "e", "e", "e", "e", "e", "e", "")

	if d := cmp.Diff([]string{"a", "d", "e", ""}, reported); d != "" {
		t.Error(d)
	}
}

func TestLongActivityIsCutAndShowsNoSecret(t *testing.T) {
	text := observeActivities(strings.Repeat("5ecret", 1000))[0]

	if len(text) > maxActivityBytes || strings.Contains(text, "5") {
		t.Errorf("reported %d bytes: %s", len(text), text)
	}
}

// reportOf returns a report that has a condition with a code of its own for each message.
func reportOf(severity connectapi.Severity, messages ...string) (report connectapi.StatusReport) {
	for _, message := range messages {
		code, _, _ := strings.Cut(message, " ")
		report.Conditions = append(report.Conditions, connectapi.Condition{Code: code, Severity: severity, Message: message})
	}
	return report
}

func TestWarningOfAPluginIsReportedApartFromItsActivity(t *testing.T) {
	var got activity
	hide := strings.NewReplacer("5ecret", "x").Replace
	o := &observer{onActivity: func(a activity) { got = a }, hideSecrets: hide, hideLongSecrets: hide}

	o.reportActivity(reportOf(connectapi.SeverityWarning, "index 5ecret was deleted"), time.Now())

	if got.text != "" || got.warning != "index x was deleted" {
		t.Errorf("reported %+v", got)
	}
}

func TestPluginReportsAWarningAndAnActivityTogether(t *testing.T) {
	var got activity
	hide := strings.NewReplacer().Replace
	o := &observer{onActivity: func(a activity) { got = a }, hideSecrets: hide, hideLongSecrets: hide}

	report := reportOf(connectapi.SeverityWarning, "two", "lines")
	report.Activity = "streaming"

	o.reportActivity(report, time.Now())

	if got.text != "streaming" || got.warning != "two\nlines" {
		t.Errorf("reported %+v", got)
	}
}

func TestOnlyTheTargetsOfTheLastReportAreShown(t *testing.T) {
	registry := prometheus.NewRegistry()
	o := &observer{
		declaredMetrics: []connectapi.Metric{{Name: "rows"}},
		metrics:         newMetrics(registry).task("c", 0),
		log:             slog.New(slog.DiscardHandler),
	}

	o.showPluginMetrics(map[string]float64{"rows": 1, "rows@gone": 1})
	o.showPluginMetrics(map[string]float64{"rows": 5, "rows@shop.orders": 4, "undeclared@shop.orders": 1})

	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]float64{}
	for _, family := range families {
		for _, series := range family.GetMetric() {
			for _, label := range series.GetLabel() {
				if label.GetName() == "target" {
					got[label.GetValue()] += series.GetGauge().GetValue()
				}
			}
		}
	}
	if d := cmp.Diff(map[string]float64{"": 5, "shop.orders": 4}, got); d != "" {
		t.Error(d)
	}
}

func TestLastingWarningsOfADrainingTaskAreKept(t *testing.T) {
	task := &fakeTask{lasting: make(chan connectapi.StatusReport, 2)}
	var kept []string
	o := &observer{
		task:            task,
		keeper:          conditionKeeper{store: func(c connectapi.Condition) { kept = append(kept, c.Message) }},
		hideSecrets:     func(text string) string { return text },
		hideLongSecrets: func(text string) string { return text },
		metrics:         newMetrics(prometheus.NewRegistry()).task("c", 0),
	}
	ctx, drain := context.WithCancel(t.Context())
	drain()
	stop := o.start(ctx)

	task.lasting <- reportOf(connectapi.SeverityDataLoss, "one")
	task.lasting <- reportOf(connectapi.SeverityDataLoss, "two")
	stop()

	if diff := cmp.Diff([]string{"one", "two"}, kept); diff != "" {
		t.Error(diff)
	}
}

func TestOutcomesOfSignalsAreShownWithoutSecrets(t *testing.T) {
	reported := &connectapi.SignalOutcomes{Accepted: []string{"a"}, Failed: map[string]string{"b": "no login with 5ecret"}}

	shown := withoutSecrets(connectapi.StatusReport{Signals: reported}, strings.NewReplacer("5ecret", "***").Replace, nil).Signals

	if !slices.Equal(shown.Accepted, []string{"a"}) || shown.Failed["b"] != "no login with ***" {
		t.Errorf("the outcomes are shown as %+v", shown)
	}
}

func TestEachChangeOfADataLossIsReportedBeforeTheTables(t *testing.T) {
	var reported []string
	task, now := &fakeTask{}, time.Unix(1_700_000_000, 0)
	o := &observer{
		task:            task,
		onActivity:      func(a activity) { reported = append(reported, "shown "+a.warning) },
		hideSecrets:     func(text string) string { return text },
		hideLongSecrets: func(text string) string { return text },
		keeper:          conditionKeeper{store: func(c connectapi.Condition) { reported = append(reported, "stored "+c.Message) }},
	}
	refused := func(count int64, message string) []connectapi.Condition {
		return []connectapi.Condition{{Code: "rows-refused", Severity: connectapi.SeverityDataLoss, Count: count, Message: message}}
	}

	for _, task.status.Conditions = range [][]connectapi.Condition{refused(1, "one"), refused(1, "one"), refused(2, "two"), nil} {
		o.reportNewConditions(now)
	}

	if d := cmp.Diff([]string{"stored one", "shown one", "stored two", "shown two", "shown "}, reported); d != "" {
		t.Error(d)
	}
}
