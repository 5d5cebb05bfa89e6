package runtime

import (
	"context"
	"log/slog"
	"reflect"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/conditionid"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/runtime/waiting"
)

const (
	observeInterval = time.Second

	// minReportedWait is how long a wait must last to be reported. Short ones are part of the work.
	minReportedWait = 3 * time.Second

	// minPluginWait is the same for a wait that the plugin names, if no record gets through meanwhile. That is mostly a
	// system that is down, of which a user wants to know soon.
	minPluginWait = 500 * time.Millisecond

	// waitReportInterval is the least time between two reports of a wait whose reason changes, for example with each
	// attempt.
	waitReportInterval = 10 * time.Second

	// activityInterval is the least time between two reports of an activity. Each is a record in the status topic.
	activityInterval = 3 * time.Second

	// maxActivityBytes limits the activity in a status.
	maxActivityBytes = 4 << 10
)

// observable is a running task that can be asked how it gets on.
type observable interface {
	Report() host.Report   // what the plugin last reported
	Waits() waiting.Reason // what the task itself waits for
	Progress() uint64      // grows when records get through

	LastingReports() <-chan connectapi.StatusReport // those of the plugin that change what is stored
}

// activity is what a task is doing, and what went wrong without making it fail.
type activity struct {
	text       string
	warning    string                  // the conditions as text
	conditions *[]connectapi.Condition // nil if there are none; never changed
	signals    *connectapi.SignalOutcomes
}

// observer shows how a running task gets on, in its status, in metrics and in the log: what it is doing, what it
// waits for, and when its last record got through.
type observer struct {
	task            observable
	declaredMetrics []connectapi.Metric  // that the plugin may report; each name is a series in Prometheus
	onWait          func(waiting.Reason) // called when what the task waits for changes
	onActivity      func(activity)       // called when what the task is doing changes
	keeper          conditionKeeper
	ownConditions   []func() []connectapi.Condition // of the worker's parts of the task
	hideSecrets     func(string) string
	hideLongSecrets func(string) string
	metrics         *taskMetrics
	log             *slog.Logger

	// onReport is called at each look, with the metrics of the plugin. It may be nil.
	onReport func(now time.Time, reported map[string]float64)

	// tablesDue gets a function before the states of tables are reported, and before a follower commits the offsets from which
	// those states follow. Whoever waits for the tables must see the conditions too. The function is called once the new
	// conditions are reported. The channel may be nil.
	tablesDue chan func()

	hasWarnedOfMetric  bool
	shownMetrics       map[string]float64 // of the last report
	pluginWaitingSince time.Time          // zero: the plugin does not report that it waits
	progress           uint64
	progressAt         time.Time
	reportedWait       waiting.Reason
	reportedAt         time.Time
	reportedActivity   activity
	activityReportedAt time.Time
}

// start observes the task in a goroutine, until stop is called. When ctx has ended, the task drains, and only its
// conditions of data loss are still reported.
func (o *observer) start(ctx context.Context) (stop func()) {
	stopped, done := make(chan struct{}), make(chan struct{})

	go func() {
		defer close(done)
		defer o.metrics.forget()
		tick := time.NewTicker(observeInterval)
		defer tick.Stop()
		var secondLook <-chan time.Time // at a wait that has just begun

		for {
			select {
			case status := <-o.task.LastingReports():
				o.keeper.keep(o.complete(status), false)

			case now := <-tick.C:
				if o.keepWaitingReports(); ctx.Err() == nil {
					o.update(now)
				}
				if o.pluginWaitingSince.Equal(now) {
					secondLook = time.After(minPluginWait)
				}

			case now := <-secondLook:
				if ctx.Err() == nil {
					o.update(now)
				}

			case proceed := <-o.tablesDue:
				if o.keepWaitingReports(); ctx.Err() == nil {
					o.reportNewConditions(time.Now())
				}
				proceed()

			case <-stopped:
				o.keepWaitingReports()
				o.keeper.keep(o.complete(o.task.Report().Status), true) // for the last counts, and the worker's own parts
				return
			}
		}
	}()

	return func() {
		close(stopped)
		<-done
	}
}

// keepWaitingReports deals with the lasting reports that have arrived, so that none comes after a newer report.
func (o *observer) keepWaitingReports() {
	for range len(o.task.LastingReports()) {
		o.keeper.keep(o.complete(<-o.task.LastingReports()), false)
	}
}

func (o *observer) update(now time.Time) {
	report := o.task.Report()
	o.showPluginMetrics(report.Metrics)
	if o.onReport != nil {
		o.onReport(now, report.Metrics)
	}

	if progress := o.task.Progress(); progress != o.progress {
		o.progress, o.progressAt = progress, now
		o.showProgress(now)
	}

	o.reportWait(o.currentWait(report.WaitingFor, now), now)
	o.reportActivity(report.Status, now)
}

// showPluginMetrics shows the values of a report. It removes those that the report no longer has, so that the limits of
// one report also bound the series of a plugin that names new targets all the time.
func (o *observer) showPluginMetrics(values map[string]float64) {
	for key := range o.shownMetrics {
		if _, isReported := values[key]; !isReported {
			o.metrics.reports.DeleteLabelValues(connectapi.SplitTargetMetric(key))
		}
	}
	o.shownMetrics = values

	for key, value := range values {
		name, target := connectapi.SplitTargetMetric(key)
		isDeclared := slices.ContainsFunc(o.declaredMetrics, func(m connectapi.Metric) bool { return m.Name == name })
		if isDeclared {
			o.metrics.reports.WithLabelValues(name, target).Set(value)
		} else if !o.hasWarnedOfMetric {
			o.hasWarnedOfMetric = true
			o.log.Warn("the plugin reports a metric that its description does not declare; such metrics are left out",
				"metric", name)
		}
	}
}

func (o *observer) showProgress(now time.Time) {
	o.metrics.lastRecord().Set(float64(now.Unix()))

	sink, isSink := o.task.(interface{ LastRecordTime() time.Time })
	if isSink && !sink.LastRecordTime().IsZero() {
		o.metrics.delay().Set(max(now.Sub(sink.LastRecordTime()).Seconds(), 0))
	}
}

// currentWait returns what the task waits for, if it has waited long enough to be reported. What the plugin says comes
// first, since it knows the reason best. The task's own waits show when the plugin itself hangs.
func (o *observer) currentWait(pluginWaitsFor string, now time.Time) waiting.Reason {
	if pluginWaitsFor == "" {
		o.pluginWaitingSince = time.Time{}
	} else if o.pluginWaitingSince.IsZero() {
		o.pluginWaitingSince = now
	}

	reason := o.task.Waits()
	if pluginWaitsFor != "" {
		since := o.pluginWaitingSince
		if reason.For != "" && reason.Since.Before(since) {
			since = reason.Since
		}
		reason = waiting.Reason{For: pluginWaitsFor, Since: since, IsForServer: true}
	}

	isStuck := pluginWaitsFor != "" && now.Sub(o.pluginWaitingSince) >= minPluginWait && !o.progressAt.After(o.pluginWaitingSince)
	if now.Sub(reason.Since) < minReportedWait && !isStuck {
		return waiting.Reason{}
	}
	reason.For = o.hideSecrets(reason.For)
	return reason
}

// reportWait reports what the task waits for, if that has changed.
func (o *observer) reportWait(reason waiting.Reason, now time.Time) {
	seconds := 0.0
	if reason.For != "" {
		seconds = now.Sub(reason.Since).Seconds()
	}
	o.metrics.waiting.Set(seconds)

	last := o.reportedWait
	switch {
	case reason.For == last.For:
		return
	case reason.For == "":
		o.log.Info("the task goes on", "waited_for", last.For, "seconds", now.Sub(last.Since).Seconds())
	case last.For == "":
		o.log.Warn("the task waits", "for", reason.For, "since", reason.Since.UTC().Format(time.RFC3339))
	case now.Sub(o.reportedAt) < waitReportInterval:
		return
	default:
		reason.Since = last.Since // it is still the same wait, for another reason
	}

	o.reportedWait, o.reportedAt = reason, now
	o.onWait(reason)
}

// reportActivity reports what the task is doing, if that has changed. A change that comes too early is found again by
// a later update.
func (o *observer) reportActivity(status connectapi.StatusReport, now time.Time) {
	status = o.complete(status)
	isDue := now.Sub(o.activityReportedAt) >= activityInterval
	o.keeper.keep(status, isDue)

	current := activity{text: status.Activity, warning: warningOf(status.Conditions), signals: status.Signals}
	if conditions := fitting(status.Conditions); len(conditions) > 0 {
		current.conditions = &conditions
	}
	if isDue && !reflect.DeepEqual(current, o.reportedActivity) {
		o.reportedActivity, o.activityReportedAt = current, now
		o.onActivity(current)
	}
}

// reportNewConditions reports at once if the plugin has a condition that the status lacks. It also does if the conditions of data
// loss have changed in any way, since commands fail for one that is shown, and an acknowledgement has to cover its last count.
func (o *observer) reportNewConditions(now time.Time) {
	var shown []connectapi.Condition
	if o.reportedActivity.conditions != nil {
		shown = *o.reportedActivity.conditions
	}
	isShown := map[conditionid.ID]bool{}
	for _, c := range shown {
		isShown[conditionid.Of(c)] = true
	}
	isNew := func(c connectapi.Condition) bool { return !isShown[conditionid.Of(c)] }

	status := o.task.Report().Status
	current := fitting(o.complete(status).Conditions)
	if slices.ContainsFunc(current, isNew) || !reflect.DeepEqual(dataLosses(current), dataLosses(shown)) {
		o.activityReportedAt = time.Time{}
		o.reportActivity(status, now)
	}
}

func dataLosses(conditions []connectapi.Condition) (losses []connectapi.Condition) {
	for _, c := range conditions {
		if c.Severity == connectapi.SeverityDataLoss {
			losses = append(losses, c)
		}
	}
	return losses
}

// complete returns the status of the plugin with the worker's own conditions added, and without secrets.
func (o *observer) complete(status connectapi.StatusReport) connectapi.StatusReport {
	status.Conditions = slices.Clip(status.Conditions) // they belong to the plugin's report
	for _, conditions := range o.ownConditions {
		status.Conditions = append(status.Conditions, conditions()...)
	}
	return withoutSecrets(status, o.hideSecrets, o.hideLongSecrets)
}
