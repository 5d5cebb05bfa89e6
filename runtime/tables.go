package runtime

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/policy"
)

// IsReplica reports whether a connector writes or reads a table stream.
func IsReplica(cfg map[string]string) bool { return policy.Is(cfg[tablestream.EnabledKey], "true") }

// consumerOverrides returns the settings of a sink's consumer. One of a table stream reads a new topic from its start, whatever
// the worker's default is, and its tasks learn soon that they have to share the topic out.
func consumerOverrides(cfg map[string]string) map[string]string {
	overrides := kafka.Overrides(cfg, "consumer")
	if IsReplica(cfg) {
		overrides["auto.offset.reset"] = "earliest"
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
}

// Fingerprint returns a text that tells a stored configuration from others.
func Fingerprint(cfg map[string]string) string {
	encoded, _ := json.Marshal(cfg) // texts always can be
	sum := sha256.Sum256(encoded)
	return hex.EncodeToString(sum[:4])
}

// tableReportPause returns the least time between two reports of a task's tables. Each is a record in the status topic with all
// of them, so it grows with their number. Programs wait for states, and only people for rows and lag.
func tableReportPause(last, now []connectapi.TableStatus) time.Duration {
	count := time.Duration(len(now))
	hasSameRows := func(a, b connectapi.TableStatus) bool { return a.Rows == b.Rows && a.Loads == b.Loads }

	switch {
	case !connectapi.SameTableStates(last, now):
		return 20*time.Millisecond + count*100*time.Microsecond
	case !slices.EqualFunc(last, now, hasSameRows):
		return 400*time.Millisecond + count*time.Millisecond
	}
	return activityInterval + count*5*time.Millisecond
}

// followTables passes the tables that a task reports to the runner's caller, until stop is called.
func (r *Runner) followTables(t *task, running runningTask, o *observer) (stop func()) {
	if r.callbacks.Tables == nil || !IsReplica(t.spec.Connector) {
		return func() {}
	}

	fingerprint := Fingerprint(t.spec.Connector)
	send := func(tables []connectapi.TableStatus) {
		tables = slices.Clone(tables)
		for i := range tables {
			if cause := &tables[i].Cause; *cause != "" {
				*cause = o.hideSecrets(*cause)
			}
		}
		r.callbacks.Tables(TableReport{Connector: r.name, Task: t.id, Config: fingerprint, Tables: tables})
	}

	stopped, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		send(nil) // an earlier task may have been killed
		defer send(nil)

		var last []connectapi.TableStatus
		var sentAt time.Time
		var due <-chan time.Time
		for {
			select {
			case <-running.TableReports():
			case <-due:
			case <-stopped:
				return
			}

			tables := running.Report().Status.Tables
			if tables == nil || last != nil && slices.Equal(tables, last) {
				continue
			}
			if pause := tableReportPause(last, tables) - time.Since(sentAt); pause > 0 {
				due = time.After(pause)
				continue
			}
			o.tablesSent.Set()
			send(tables)
			last, sentAt = tables, time.Now()
		}
	}()

	return func() {
		close(stopped)
		<-done
	}
}
