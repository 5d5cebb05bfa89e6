package policy

import (
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/limits/shorten"
)

// Stage is the step in which a record failed. The values are those of Kafka Connect.
type Stage string

// The stages.
const (
	KeyConverter    Stage = "KEY_CONVERTER"
	ValueConverter  Stage = "VALUE_CONVERTER"
	HeaderConverter Stage = "HEADER_CONVERTER"
	Transformation  Stage = "TRANSFORMATION"
	TaskPut         Stage = "TASK_PUT"
	KafkaProduce    Stage = "KAFKA_PRODUCE"
)

// ToleranceHint ends the error of a task that has failed because of a record.
const ToleranceHint = " (errors.tolerance=all would skip such records)"

// Policy is the error policy of one task.
type Policy struct {
	// HideSecrets replaces the secrets of the configuration in a text. It may be nil.
	HideSecrets func(string) string

	// Retry holds for transient errors of the connector, and for the wait for a schema registry.
	Retry Retry

	skipsFailures bool   // errors.tolerance=all
	logsFailures  bool   // see LogsFailures
	logsContent   bool   // errors.log.include.messages
	advice        string // where to find the skipped records
	hasQueue      bool   // for dead letters
	log           *slog.Logger

	detailedLines *rate.Limiter // of the log, see logFailure
	flood         floodLog

	listed map[RecordID]bool // errors.skip.records

	failures    prometheus.Counter
	skipped     prometheus.Counter
	deadLetters prometheus.Counter
	lastSkip    *prometheus.GaugeVec // by outcome

	skippedCount atomic.Int64
	lastReason   atomic.Pointer[string] // for skipping a record
}

// New returns the policy that a connector's validated configuration describes.
func New(cfg map[string]string, log *slog.Logger, m *Metrics, connector, task string) *Policy {
	advice := "To see which: penstock connector logs " + connector
	if !Is(cfg[DeadLetterTopicKey], "") {
		advice = "See penstock dlq list " + connector + ", fix the cause, and replay them"
	}

	return &Policy{
		Retry:         retryOf(cfg),
		skipsFailures: Is(cfg["errors.tolerance"], "all"),
		logsFailures:  LogsFailures(cfg),
		logsContent:   Is(cfg[LogContentKey], "true"),
		advice:        advice,
		hasQueue:      !Is(cfg[DeadLetterTopicKey], ""),
		log:           log,
		detailedLines: rate.NewLimiter(detailedLinesPerSecond, detailedLinesAtOnce),
		listed:        listedRecords(cfg),
		failures:      m.failures.WithLabelValues(connector, task),
		skipped:       m.skipped.WithLabelValues(connector, task),
		deadLetters:   m.deadLetters.WithLabelValues(connector, task),
		lastSkip:      m.lastSkip.MustCurryWith(prometheus.Labels{"connector": connector, "task": task}),
	}
}

// Is reports whether the value of a key is a word. Like validation, it ignores case and surrounding blanks.
func Is(value, word string) bool { return strings.EqualFold(strings.TrimSpace(value), word) }

// Describe returns the text of a record's error as others may read it.
func (p *Policy) Describe(err error) string {
	const maxBytes = 4 << 10 // an error may repeat names from a record
	text := err.Error()
	if p.HideSecrets != nil {
		text = p.HideSecrets(text)
	}
	return shorten.Middle(text, maxBytes, " […] ")
}

// Handle decides what happens to a record that failed because of its own content: nil skips it, and an error must fail
// the task. content are attributes for the log that show the record; they are used only if the user has asked for that.
//
// It is not for failures that have another cause, such as a broker that is down or a topic that was deleted. They would
// make a task skip good records. Those for which IsRecordAtFault returns false are returned unchanged.
func (p *Policy) Handle(stage Stage, origin connectapi.Origin, err error, content ...any) error {
	if !IsRecordAtFault(err) {
		return err
	}

	p.failures.Inc()
	if !p.skipsFailures {
		if p.logsFailures {
			p.logFailure("a record failed", stage, origin, err, content)
		}
		return connectapi.DataError(fmt.Errorf("%s failed for the record of %s: %w%s",
			stage, Location(origin), err, ToleranceHint))
	}

	p.countSkip()
	p.lastReason.Store(new(fmt.Sprintf("%s: %s", stage, CutAtWord(p.Describe(err), maxReasonBytes))))
	if p.logsFailures {
		p.logFailure("a record failed and was skipped", stage, origin, err, content)
	}
	return nil
}

func (p *Policy) countSkip() {
	p.skipped.Inc()
	p.skippedCount.Add(1)

	outcome := outcomeDropped
	if p.hasQueue {
		outcome = outcomeDeadLetter
		p.deadLetters.Inc()
	}
	p.lastSkip.WithLabelValues(outcome).SetToCurrentTime()
}

// SkipsFailures reports whether a task goes on after a record that fails.
func (p *Policy) SkipsFailures() bool { return p.skipsFailures }

// LogsContent reports whether Handle writes the content of a record to the log.
func (p *Policy) LogsContent() bool { return p.logsFailures && p.logsContent }

// These limit the lines of a task's log that have the content of a record and the whole error.
const (
	detailedLinesAtOnce    = 1000
	detailedLinesPerSecond = 10
)

// logFailure writes a line that says where a record is. When many records are skipped, they share lines.
func (p *Policy) logFailure(message string, stage Stage, origin connectapi.Origin, err error, content []any) {
	reason := p.Describe(err)
	if p.skipsFailures && !p.detailedLines.Allow() {
		p.noteInFlood(stage, origin, reason)
		return
	}

	args := []any{"stage", string(stage), "error", reason, "topic", origin.Topic}
	if hasOffset(origin) {
		args = append(args, "partition", origin.Partition, "offset", origin.Offset)
	}
	if p.logsContent {
		args = append(args, content...)
	}
	p.log.Warn(message, args...)
}

// LogsFailures reports whether the records that fail in a connector are logged. They are if the user has asked for that,
// and if nothing else would say why they were skipped.
func LogsFailures(cfg map[string]string) bool {
	hasReasons := !Is(cfg[DeadLetterTopicKey], "") && Is(cfg[ContextHeadersKey], "true")
	return Is(cfg["errors.log.enable"], "true") || Is(cfg["errors.tolerance"], "all") && !hasReasons
}

// SkippedCount returns the number of records that were skipped.
func (p *Policy) SkippedCount() int64 { return p.skippedCount.Load() }

// Skipped describes the records that were skipped, for the task's status. It returns "" if there are none.
func (p *Policy) Skipped() string {
	reason := p.lastReason.Load()
	if reason == nil {
		return ""
	}
	return fmt.Sprintf("skipped %d record(s) since its start, the last one in %s. %s",
		p.skippedCount.Load(), strings.TrimSuffix(*reason, "."), p.advice)
}

// Conditions returns the conditions of a task that has skipped records: a warning with the last reason, and one of data loss.
func (p *Policy) Conditions() []connectapi.Condition {
	if p.lastReason.Load() == nil {
		return nil
	}

	lost := connectapi.Condition{
		Code:     "records-discarded",
		Severity: connectapi.SeverityDataLoss,
		Message:  "the skipped records are in no dead letter queue, so only the worker's log names them",
	}
	if p.hasQueue {
		lost.Code = "records-dead-lettered"
		lost.Message = "records went to the dead letter queue, and are missing unless they have been replayed"
	}

	skipped := connectapi.Condition{
		Code:     "records-skipped",
		Severity: connectapi.SeverityWarning,
		Message:  p.Skipped(),
		Count:    p.SkippedCount(),
	}
	return []connectapi.Condition{skipped, lost}
}

// maxReasonBytes limits the error of a skipped record in the task's status.
const maxReasonBytes = 700

// CutAtWord returns a text of at most limit bytes. A longer one is cut after a word, and ends with a mark. It is only cut
// within a word if more than half of it would be lost otherwise.
func CutAtWord(text string, limit int) string {
	const mark = " […]"
	if len(text) <= limit {
		return text
	}

	end := max(limit-len(mark), 0)
	if blank := strings.LastIndexAny(text[:end+1], " \t\n"); blank > end/2 {
		end = blank
	}
	return strings.ToValidUTF8(text[:end], "") + mark
}

// IsRecordAtFault reports whether an error from a transform or a converter can be the fault of the record. It is not if a
// server can't be reached, or if the configuration is wrong.
func IsRecordAtFault(err error) bool {
	switch connectapi.KindOf(err) {
	case connectapi.NotConnected, connectapi.Transient, connectapi.Config:
		return false
	}
	return true
}

// hasOffset reports whether a record comes from a topic. A record of a source has neither partition nor offset yet.
func hasOffset(origin connectapi.Origin) bool { return origin.Offset >= 0 }

// Location returns where a record is, as text. A record that has no offset yet is only known by its topic.
func Location(origin connectapi.Origin) string {
	if !hasOffset(origin) {
		return fmt.Sprintf("topic %s", origin.Topic)
	}
	return fmt.Sprintf("topic %s, partition %d, offset %d", origin.Topic, origin.Partition, origin.Offset)
}
