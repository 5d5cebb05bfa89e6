package serve

import (
	"cmp"
	"reflect"
	"strings"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
	"github.com/penstockio/penstock/internal/plugin/wire"
)

// reportInterval is the shortest time between two reports that give the same reason for waiting.
const reportInterval = 500 * time.Millisecond

// tableReportInterval is used instead of reportInterval after the state of a table has changed.
// It is shorter because the worker may be waiting for that state, and it only holds on average.
const tableReportInterval = 20 * time.Millisecond

// tableReportBurst is how far such reports may be ahead of their interval. States often change in a short series, in which each
// change waits for the worker's response to the one before it.
const tableReportBurst = 200 * time.Millisecond

// A report has all tables. So each hundred of them add one of these to the time before a report, depending on whether it has news.
const newsDelayPerHundredTables, delayPerHundredTables = 5 * time.Millisecond, 50 * time.Millisecond

// metricsDelayPerHundredTables is added instead if only metrics have changed, as some do each second in an idle source.
const metricsDelayPerHundredTables = 200 * time.Millisecond

// reporter sends the worker what a task reports about itself. Of reports that follow each other closely, only the last
// one is sent. A change of the conditions that the worker stores is sent at once, and so is a new reason for waiting
// unless the task has many tables.
//
// Each report contains the status and the last value of every metric, since the worker keeps only the last report.
type reporter struct {
	send func(*connectpb.Report)

	mu             sync.Mutex
	metrics        metricValues
	waitingFor     string
	retryReason    string // replaces waitingFor while a method of the task is retried
	status         connectapi.StatusReport
	sentAt         time.Time
	newsDueAt      time.Time   // the earliest for the next report with news of tables
	sentWaitingFor string      // of the last report that was sent
	hasTableNews   bool        // that was not sent yet
	hasNewStatus   bool        // the same
	isPending      bool        // there is a report that was not sent yet
	timer          *time.Timer // sends the pending report; nil if it does not run
	isClosed       bool
}

// report sends a report, now or soon. Metrics that are not given keep their values.
func (r *reporter) report(waitingFor string, metrics map[string]float64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	isRepeated := len(metrics) == 0 && waitingFor == r.waitingFor && !r.sentAt.IsZero() // as after each commit of an idle sink
	if r.isClosed || isRepeated {
		return
	}

	for key, value := range metrics {
		r.metrics.set(key, value)
	}
	r.waitingFor = validText(waitingFor)
	r.sendSoon()
}

// reportActivity sends a report with a new activity and no conditions, now or soon.
func (r *reporter) reportActivity(text string) {
	r.reportStatus(connectapi.StatusReport{Activity: text})
}

// reportStatus sends a report with a new status, now or soon.
func (r *reporter) reportStatus(status connectapi.StatusReport) {
	status.Activity = validText(status.Activity[:min(len(status.Activity), connectpb.MaxActivityBytes)])

	r.mu.Lock()
	defer r.mu.Unlock()
	if r.isClosed || status.Activity == r.status.Activity && reflect.DeepEqual(status, r.status) {
		return
	}

	isUrgent := wire.ChangesStored(r.status, status)
	if !r.hasTableNews && !connectapi.SameTableStates(r.status.Tables, status.Tables) {
		r.hasTableNews = true
		r.stopTimer() // it may be set for later
	}
	if !r.hasNewStatus {
		r.stopTimer() // it may be set for later
	}
	r.status, r.hasNewStatus = status, true
	r.sendSoon()
	if isUrgent { // it must reach the worker before the offset that passes its cause
		r.sendPending()
	}
}

// reportRetry sends a report that says why a method of the task is retried. An empty reason ends that.
func (r *reporter) reportRetry(reason string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.isClosed {
		return
	}

	r.retryReason = validText(reason)
	r.sendSoon()
}

// validText returns a text as valid UTF-8. Protobuf refuses other strings, which ends the stream.
func validText(text string) string {
	return strings.ToValidUTF8(text, "\uFFFD")
}

// sendSoon sends a report as soon as reportInterval allows. The caller holds the lock.
func (r *reporter) sendSoon() {
	waitingFor := cmp.Or(r.retryReason, r.waitingFor)
	r.isPending = true

	hundreds := time.Duration(len(r.status.Tables) / 100)
	due := r.sentAt.Add(reportInterval + hundreds*delayPerHundredTables)
	if waitingFor != r.sentWaitingFor {
		due = r.sentAt.Add(hundreds * newsDelayPerHundredTables)
		r.stopTimer() // it may be set for later
	} else if r.hasTableNews {
		due = r.sentAt.Add(max(r.newsDueAt.Sub(r.sentAt), 0) + hundreds*newsDelayPerHundredTables)
	} else if !r.hasNewStatus {
		due = r.sentAt.Add(reportInterval + hundreds*metricsDelayPerHundredTables)
	}

	delay := time.Until(due)
	if delay <= 0 {
		r.sendPending()
		return
	}
	if r.timer == nil {
		r.timer = time.AfterFunc(delay, func() {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.sendPending()
		})
	}
}

func (r *reporter) stopTimer() {
	if r.timer != nil {
		r.timer.Stop()
		r.timer = nil
	}
}

// sendPending sends the pending report, if there is one. The caller holds the lock.
func (r *reporter) sendPending() {
	r.stopTimer()
	if !r.isPending || r.isClosed {
		return
	}

	report := &connectpb.Report{
		WaitingFor: cmp.Or(r.retryReason, r.waitingFor),
		Metrics:    r.metrics.forReport(),
		Activity:   r.status.Activity,
	}
	wire.EncodeStatus(report, r.status)
	r.isPending, r.hasNewStatus, r.sentAt, r.sentWaitingFor = false, false, time.Now(), report.WaitingFor
	if r.hasTableNews {
		r.hasTableNews = false
		r.newsDueAt = r.sentAt.Add(max(r.newsDueAt.Sub(r.sentAt), -tableReportBurst) + tableReportInterval)
	}
	r.send(report)
}

// close makes the reporter ignore further reports.
func (r *reporter) close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.isClosed = true
	r.stopTimer()
}
