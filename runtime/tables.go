package runtime

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"math"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/runtime/policy"
)

// IsReplica reports whether a connector writes or reads a table stream.
func IsReplica(cfg map[string]string) bool { return policy.Is(cfg[streamspec.EnabledKey], "true") }

// commitsSeldom reports whether a sink keeps replicas in an object store.
func commitsSeldom(class *plugins.ConnectorClass, cfg map[string]string) bool {
	return IsReplica(cfg) && class != nil && class.Capabilities != nil && class.Capabilities.PaysForRequests.Holds(cfg)
}

// noticesGaps reports whether a sink deals with records that it has missed. A mirror is resynced. A table with past rows also has to
// report its gap, which the plugins do that can skip records.
func noticesGaps(class *plugins.ConnectorClass, cfg map[string]string) bool {
	if !IsReplica(cfg) {
		return false
	}
	_, reportsGaps := class.Config.Key(streamspec.SkippedKey)
	return reportsGaps || cmp.Or(cfg["replica.mode"], "mirror") == "mirror"
}

// consumerOverrides returns the settings of a sink's consumer. One of a table stream reads a new topic from its start, whatever
// the worker's default is, and its tasks learn soon that they have to share the topic out.
func consumerOverrides(cfg map[string]string) map[string]string {
	overrides := kafka.Overrides(cfg, "consumer")
	if IsReplica(cfg) || followsEvents(cfg) {
		overrides["auto.offset.reset"] = "earliest"
		overrides["metadata.max.age.ms"] = cmp.Or(overrides["metadata.max.age.ms"], "60000") // its topics get no more partitions
		overrides["heartbeat.interval.ms"] = cmp.Or(overrides["heartbeat.interval.ms"], "500")
	}
	return overrides
}

// TableReport has the tables that a task replicates.
type TableReport struct {
	Connector string
	Task      int
	Config    string                   // the [Fingerprint] of the connector's configuration with which the task runs
	Tables    []connectapi.TableStatus // nil: the task has ended
	Log       LogReport
	Traffic   TrafficReport
}

// LogReport says how far a source's task is behind the log of its database.
type LogReport struct {
	Behind        time.Duration // in whole seconds
	UnreadBytes   int64
	RetainedBytes int64         // that the database keeps for the task
	Retention     time.Duration // for how long the database keeps its log; 0: it does not say
}

// TrafficReport has the requests that a sink's task has sent to an object store since its start.
type TrafficReport struct {
	Writes, Reads, Deletes  int64
	BytesWritten, BytesRead int64
	WritesPerMinute         int64 // of late
}

// Plus returns the sum of two reports.
func (r TrafficReport) Plus(other TrafficReport) TrafficReport {
	return TrafficReport{
		Writes:          r.Writes + other.Writes,
		Reads:           r.Reads + other.Reads,
		Deletes:         r.Deletes + other.Deletes,
		BytesWritten:    r.BytesWritten + other.BytesWritten,
		BytesRead:       r.BytesRead + other.BytesRead,
		WritesPerMinute: r.WritesPerMinute + other.WritesPerMinute,
	}
}

// trafficReportOf reads the metrics of replica.TrafficMetrics.
func trafficReportOf(metrics map[string]float64) TrafficReport {
	return TrafficReport{
		Writes:          wholeNumber(metrics["replica_store_writes"]),
		Reads:           wholeNumber(metrics["replica_store_reads"]),
		Deletes:         wholeNumber(metrics["replica_store_deletes"]),
		BytesWritten:    wholeNumber(metrics["replica_store_sent"]),
		BytesRead:       wholeNumber(metrics["replica_store_received"]),
		WritesPerMinute: wholeNumber(metrics["replica_store_writes_per_minute"]),
	}
}

// wholeNumber returns 0 for a value that is negative, too large or not a number.
func wholeNumber(value float64) int64 {
	if value > 0 && value < 1<<53 {
		return int64(value)
	}
	return 0
}

func logReportOf(metrics map[string]float64) LogReport {
	whole := func(name string) int64 { return wholeNumber(metrics[name]) }
	return LogReport{
		Behind:        time.Duration(min(whole(sourceDelayMetric), math.MaxInt32)) * time.Second,
		UnreadBytes:   whole("bytes_behind_source"),
		RetainedBytes: whole("slot_retained_bytes"),
		Retention:     time.Duration(min(whole("log_retention_seconds"), math.MaxInt32)) * time.Second,
	}
}

// Fingerprint returns a text that tells a stored configuration from others.
func Fingerprint(cfg map[string]string) string {
	encoded, _ := json.Marshal(cfg) // texts always can be
	sum := sha256.Sum256(encoded)
	return hex.EncodeToString(sum[:4])
}

// tablePacer limits how often the tables of a task are reported. Each report is a record in the status topic with all of them, so
// the pauses grow with their number. Programs wait for states, and only people for rows and lag. The zero value is ready to use.
type tablePacer struct {
	sentAt     time.Time
	statePause time.Duration // what is left of stateReportInterval after sentAt; negative while a burst may go on
}

const (
	// stateReportInterval is the least average time between two reports of new states.
	stateReportInterval = 20 * time.Millisecond

	// stateReportBurst is how far those reports may be ahead of their interval. States often change in a short series, in which
	// each change waits for the response to the one before it.
	stateReportBurst = 200 * time.Millisecond
)

// noteSent is called with the time of each report.
func (p *tablePacer) noteSent(now time.Time) {
	quiet := min(now.Sub(p.sentAt), time.Hour) // the first report comes after the zero time
	p.sentAt, p.statePause = now, max(p.statePause-quiet, -stateReportBurst)+stateReportInterval
}

// dueAt returns the earliest time for a report of some tables. last has those of the report before it.
func (p *tablePacer) dueAt(last, now []connectapi.TableStatus) time.Time {
	count := time.Duration(len(now))
	hasSameRows := func(a, b connectapi.TableStatus) bool {
		return a.Rows == b.Rows && a.Loads == b.Loads && a.Taken == b.Taken && a.WaitingDocuments == b.WaitingDocuments
	}

	switch {
	case !connectapi.SameTableStates(last, now):
		return p.sentAt.Add(max(p.statePause, 0) + count*100*time.Microsecond)
	case !slices.EqualFunc(last, now, hasSameRows):
		return p.sentAt.Add(400*time.Millisecond + count*time.Millisecond)
	}
	return p.sentAt.Add(activityInterval + count*5*time.Millisecond)
}

// awaitConditions waits until the runner has passed on a task's new conditions, or the task has stopped.
// penstock sync --once ends when the tables have caught up, so it would never print a condition that came after them. The
// time limit is only for a runner that is stuck, and has to outlast the stalls of a busy machine.
func (r *Runner) awaitConditions(tablesDue chan<- func(), stopped <-chan struct{}) {
	const patience = 5 * time.Second
	timeout, passed := time.After(patience), make(chan struct{})

	select {
	case tablesDue <- func() { r.schedule(func() { close(passed) }) }:
	case <-stopped:
		return
	case <-timeout:
		return
	}

	select {
	case <-passed:
	case <-stopped:
	case <-timeout:
	}
}

// followTables passes the tables that a task reports to the runner's caller, until stop is called.
func (r *Runner) followTables(t *task, running runningTask, o *observer) (stop func()) {
	if r.callbacks.Tables == nil || !IsReplica(t.spec.Connector) {
		return func() {}
	}

	fingerprint := Fingerprint(t.spec.Connector)
	send := func(tables []connectapi.TableStatus, log LogReport, traffic TrafficReport) {
		r.tableCount.Store(int64(len(tables)))
		tables = slices.Clone(tables)
		for i := range tables {
			if cause := &tables[i].Cause; *cause != "" {
				*cause = o.hideSecrets(*cause)
			}
		}
		r.callbacks.Tables(TableReport{Connector: r.name, Task: t.id, Config: fingerprint, Tables: tables, Log: log, Traffic: traffic})
	}

	stopped, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		send(nil, LogReport{}, TrafficReport{}) // an earlier task may have been killed
		defer send(nil, LogReport{}, TrafficReport{})

		var last []connectapi.TableStatus
		var lastLog LogReport
		var lastTraffic TrafficReport
		var pacer tablePacer
		var due <-chan time.Time
		for {
			select {
			case <-running.TableReports():
			case <-due:
			case <-stopped:
				return
			}

			report := running.Report()
			tables, log, traffic := report.Status.Tables, logReportOf(report.Metrics), trafficReportOf(report.Metrics)
			if tables == nil || last != nil && slices.Equal(tables, last) && log == lastLog && traffic == lastTraffic {
				continue
			}
			if pause := time.Until(pacer.dueAt(last, tables)); pause > 0 {
				due = time.After(pause)
				continue
			}
			r.awaitConditions(o.tablesDue, stopped)
			send(tables, log, traffic)
			last, lastLog, lastTraffic = tables, log, traffic
			pacer.noteSent(time.Now())
		}
	}()

	return func() {
		close(stopped)
		<-done
	}
}
