package runtime

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/host"
	"github.com/penstockio/penstock/runtime/policy"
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

	LastingActivities() <-chan string // those that change the plugin's lasting warnings
}

// activity is what a task is doing, and what went wrong without making it fail.
type activity struct {
	text    string
	warning string
}

// observer shows how a running task gets on, in its status, in metrics and in the log: what it is doing, what it
// waits for, and when its last record got through.
type observer struct {
	task            observable
	declaredMetrics []connectapi.Metric    // that the plugin may report; each name is a series in Prometheus
	onWait          func(waiting.Reason)   // called when what the task waits for changes
	onActivity      func(activity)         // called when what the task is doing changes
	onLasting       func(warning string)   // called with each new warning that is to outlast the task
	onMended        func(beginning string) // called when the lasting warnings that begin so are to be deleted
	otherWarnings   []func() string        // besides those of the plugin; each returns "" if it has none
	hideSecrets     func(string) string
	metrics         *taskMetrics
	log             *slog.Logger

	// onReport is called at each look, with the metrics of the plugin. It may be nil.
	onReport func(now time.Time, reported map[string]float64)

	hasWarnedOfMetric  bool
	shownMetrics       map[string]float64 // of the last report
	pluginWaitingSince time.Time          // zero: the plugin does not report that it waits
	progress           uint64
	progressAt         time.Time
	reportedWait       waiting.Reason
	reportedAt         time.Time
	reportedActivity   activity
	reportedLasting    []string
	reportedMended     []string
	activityReportedAt time.Time
}

// start observes the task in a goroutine, until stop is called. When ctx has ended, the task drains, and only its lasting
// warnings are still reported.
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
			case activity := <-o.task.LastingActivities():
				o.keepWarnings(activity)

			case now := <-tick.C:
				if o.keepWaitingWarnings(); ctx.Err() == nil {
					o.update(now)
				}
				if o.pluginWaitingSince.Equal(now) {
					secondLook = time.After(minPluginWait)
				}

			case now := <-secondLook:
				if ctx.Err() == nil {
					o.update(now)
				}

			case <-stopped:
				o.keepWaitingWarnings()
				o.keepWarnings(o.task.Report().Activity) // for those of the worker's own parts
				return
			}
		}
	}()

	return func() {
		close(stopped)
		<-done
	}
}

// keepWarnings stores and deletes the lasting warnings that an activity names.
func (o *observer) keepWarnings(activity string) {
	o.reportLasting(o.reportMended(o.warningsOf(activity)))
}

// keepWaitingWarnings calls keepWarnings with the activities that have arrived, so that none comes after a newer report.
func (o *observer) keepWaitingWarnings() {
	for range len(o.task.LastingActivities()) {
		o.keepWarnings(<-o.task.LastingActivities())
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
	o.reportActivity(report.Activity, now)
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
		reason = waiting.Reason{For: pluginWaitsFor, Since: since}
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
func (o *observer) reportActivity(text string, now time.Time) {
	warnings := o.reportMended(o.warningsOf(text))
	o.reportLasting(warnings)
	if strings.HasPrefix(text, connectapi.WarningPrefix) {
		_, text, _ = strings.Cut(text, connectapi.ActivitySeparator)
	}

	current := activity{text: o.forStatus(text), warning: o.forStatus(strings.Join(warnings, "\n"))}
	if current != o.reportedActivity && now.Sub(o.activityReportedAt) >= activityInterval {
		o.reportedActivity, o.activityReportedAt = current, now
		o.onActivity(current)
	}
}

// warningsOf returns the warnings in a plugin's activity, and then all others.
func (o *observer) warningsOf(text string) (warnings []string) {
	if lines, isWarning := strings.CutPrefix(text, connectapi.WarningPrefix); isWarning {
		lines, _, _ = strings.Cut(lines, connectapi.ActivitySeparator)
		warnings = strings.Split(lines, "\n")
	}

	for _, warn := range o.otherWarnings {
		if warning := warn(); warning != "" {
			warnings = append(warnings, strings.Split(warning, "\n")...)
		}
	}
	return warnings
}

// reportMended passes on the lines that withdraw warnings, unless it did so before, and returns the other lines.
func (o *observer) reportMended(lines []string) (warnings []string) {
	const maxMended = 50 // at a time

	var mended []string
	for _, line := range lines {
		if beginning, isMended := strings.CutPrefix(line, connectapi.MendedPrefix); !isMended {
			warnings = append(warnings, line)
		} else if beginning != "" && len(mended) < maxMended {
			mended = append(mended, o.forStatus(beginning))
		}
	}

	for _, beginning := range mended {
		if !slices.Contains(o.reportedMended, beginning) {
			o.onMended(beginning)
		}
	}
	o.reportedMended = mended
	return warnings
}

// reportLasting passes on the warnings that are to last, unless it did so before, and removes their prefix.
func (o *observer) reportLasting(warnings []string) {
	const maxLasting = 20 // at a time

	var lasting []string
	for i := range warnings {
		var isLasting bool
		if warnings[i], isLasting = strings.CutPrefix(warnings[i], connectapi.LastingPrefix); isLasting && len(lasting) < maxLasting {
			lasting = append(lasting, o.forStatus(warnings[i]))
		}
	}

	for _, warning := range lasting {
		if !slices.Contains(o.reportedLasting, warning) {
			o.onLasting(warning)
		}
	}
	o.reportedLasting = lasting
}

// forStatus returns a text without secrets, and cut to the size that a status takes.
func (o *observer) forStatus(text string) string {
	return policy.CutAtWord(o.hideSecrets(text), maxActivityBytes)
}
