package topicreader

import (
	"cmp"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/runtime/waiting"
)

// The codes of the task's conditions.
const (
	codeDeadLettered  = "records-dead-lettered"
	codeResyncRefused = "resync-refused"
	codeTopicsDenied  = "topics-denied"
	codeUnmatched     = "pattern-unmatched"
)

// reporter keeps what the runtime asks a running task. It is safe for concurrent use.
type reporter struct {
	status *connectapi.Status

	last          atomic.Pointer[connectapi.StatusReport]
	changed       wait.Signal
	messageCount  atomic.Uint64
	secondsBehind atomic.Int64

	serverWaits, ownWaits waiting.Reasons
}

// statusContext is the context of the reporter's status.
type statusContext struct {
	reporter *reporter
	log      *slog.Logger
}

func (c statusContext) Log() *slog.Logger               { return c.log }
func (statusContext) Report(string, map[string]float64) {}
func (statusContext) ReportActivity(string)             {}

func (c statusContext) ReportStatus(status connectapi.StatusReport) {
	c.reporter.last.Store(&status)
	c.reporter.changed.Set()
}

func newReporter(log *slog.Logger) *reporter {
	r := &reporter{changed: wait.NewSignal()}
	r.status = connectapi.NewStatus(statusContext{r, log})
	r.last.Store(&connectapi.StatusReport{})
	return r
}

// Report returns the tables, the conditions and the lag.
func (r *reporter) Report() host.Report {
	metrics := map[string]float64{"seconds_behind_source": float64(r.secondsBehind.Load())}
	return host.Report{At: time.Now(), Status: *r.last.Load(), Metrics: metrics}
}

// TableReports returns a channel that receives when Report has changed.
func (r *reporter) TableReports() <-chan struct{} { return r.changed }

// LastingReports returns nil, since all conditions stay in Report.
func (*reporter) LastingReports() <-chan connectapi.StatusReport { return nil }

// Progress returns the number of messages so far.
func (r *reporter) Progress() uint64 { return r.messageCount.Load() }

// Waits returns what the task waits for.
func (r *reporter) Waits() waiting.Reason {
	if reason := r.serverWaits.Longest(); reason.For != "" {
		reason.IsForServer = true
		return reason
	}
	return r.ownWaits.Longest()
}

// warn shows a warning that has some sentences, or removes it if there are none.
func (r *reporter) warn(code string, sentences []string) {
	if len(sentences) == 0 {
		r.status.Clear(code, connectapi.Subject{})
		return
	}
	slices.Sort(sentences)
	r.status.Set(connectapi.Condition{
		Code:     code,
		Severity: connectapi.SeverityWarning,
		Message:  strings.Join(sentences, "; "),
	})
}

// listTables returns the status that the tables have once all records so far are written.
func (k *Task) listTables() []connectapi.TableStatus {
	tables := []connectapi.TableStatus{}
	for _, s := range k.streams {
		tables = append(tables, s.describe())
	}
	for _, u := range k.unused {
		if u.isPaused {
			topic := streamformat.TopicOf(k.Spec.Prefix, u.name)
			tables = append(tables, connectapi.TableStatus{
				Topic: topic,
				Table: u.name.String(),
				State: connectapi.TablePaused,
				Cause: u.reason,
			})
		}
	}

	slices.SortStableFunc(tables, func(a, b connectapi.TableStatus) int { return cmp.Compare(a.Topic, b.Topic) })
	return tables
}

func (s *stream) describe() connectapi.TableStatus {
	status := connectapi.TableStatus{
		Topic:   s.topic,
		Table:   s.Name.String(),
		State:   connectapi.TableStreaming,
		Barrier: s.barrier,
	}
	switch {
	case s.obstacle == nil && !s.needsLoad() && s.isAbandoned():
		// The sinks get no Drop record. They would need a load when the topic is selected again, which it may not allow.
		status.State, status.Cause = connectapi.TableDropped, "the pipeline no longer reads a topic into it"
	case s.obstacle != nil:
		status.State, status.Cause = connectapi.TablePaused, fmt.Sprintf("%.1000s", s.obstacle)
		status.Columns = s.Report(s.task.Settings).Encode()
	case s.needsLoad():
		if status.State, status.Cause = connectapi.TableResyncing, s.Load.Reason; s.loaded == 0 {
			status.State = connectapi.TableLoading
		}
		status.LoadsFor = cmp.Or(strings.Join(s.Load.Targets, ","), connectapi.AllTargets)
	}
	return status
}

// measureLag reports the age of the oldest message that was read last in a partition which has more.
func (k *Task) measureLag() {
	var seconds int64
	for _, in := range k.inputs {
		for _, p := range in.partitions {
			if in.isRead() && p.cursor.Next < p.end && p.sentMillis > 0 {
				seconds = max(seconds, (time.Now().UnixMilli()-p.sentMillis)/1000)
			}
		}
	}
	if k.secondsBehind.Swap(seconds) != seconds {
		k.changed.Set()
	}
}
