package elasticsearch

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

const (
	onMalformedKey = "behavior.on.malformed.documents"
	dropInvalidKey = "drop.invalid.message"
)

// invalid deals with a record that cannot become a document.
func (t *task) invalid(r *connectapi.Record, err error) {
	if t.set.DropInvalid && !workerSkipsFailures(t.set.Raw) {
		t.logDropped(slog.LevelWarn, dropInvalidKey, r.Original, err)
		return
	}

	r.Fail(connectapi.DataError(err))
	t.anyFailed.Store(true)
}

// malformed deals with a document that Elasticsearch refuses.
func (t *task) malformed(it *item, err error) {
	t.counters.malformed.Add(1)
	if t.set.onMalformed == "fail" || workerSkipsFailures(t.set.Raw) {
		t.failItem(it, err)
		return
	}

	level := slog.LevelInfo
	if t.set.onMalformed == "warn" {
		level = slog.LevelWarn
	}
	t.logDropped(level, onMalformedKey, it.origin, err)
	t.indexCounts.addFailed(it)
}

func droppedWarning(topic string) string { return "records of topic " + topic + " were dropped" }

func (t *task) logDropped(level slog.Level, key string, origin connectapi.Origin, err error) {
	t.log.Log(context.Background(), level, "dropped a record ("+key+")",
		"topic", origin.Topic, "partition", origin.Partition, "offset", origin.Offset, "error", err.Error())

	t.warnings.setQuietly("dropped from "+origin.Topic, fmt.Sprintf("%s%s (%s), so documents are "+
		"missing or old. To see which: penstock connector logs %s", connectapi.LastingPrefix, droppedWarning(origin.Topic), key, t.set.sinkName()))
}

// workerSkipsFailures reports whether the task goes on after a failed record, which the worker then queues or logs.
func workerSkipsFailures(values map[string]string) bool {
	return isWord(values["errors.tolerance"], "all")
}

func isWord(value, word string) bool { return strings.EqualFold(strings.TrimSpace(value), word) }

// warnOfBypassedQueue warns if there is a dead letter queue that will not get the records that the task drops.
func warnOfBypassedQueue(values map[string]string) []connectapi.Finding {
	queue := strings.TrimSpace(values["errors.deadletterqueue.topic.name"])
	if queue == "" || workerSkipsFailures(values) {
		return nil
	}

	warnings := []string{"records that this key drops are only logged; " +
		"set errors.tolerance=all in its place to get them into the dead letter queue " + queue}
	var findings []connectapi.Finding
	if mode := values[onMalformedKey]; isWord(mode, "warn") || isWord(mode, "ignore") {
		findings = append(findings, connectapi.Finding{Key: onMalformedKey, Warnings: warnings})
	}
	if isWord(values[dropInvalidKey], "true") {
		findings = append(findings, connectapi.Finding{Key: dropInvalidKey, Warnings: warnings})
	}
	return findings
}

// conflictLogInterval is the least time between two warnings of version conflicts.
const conflictLogInterval = 10 * time.Second

// noteConflict counts a record that Elasticsearch has left out because of its version, and warns now and then.
func (t *task) noteConflict(it *item) {
	count := t.counters.conflicts.Add(1)

	now, last := time.Now().UnixNano(), t.conflictLoggedAt.Load()
	if now-last < int64(conflictLogInterval) || !t.conflictLoggedAt.CompareAndSwap(last, now) {
		return
	}
	t.log.Warn("a record was left out, because its document is as new or newer. That is right if the record was sent "+
		"before. Otherwise its key may be in several partitions or topics: see external.version.type",
		"topic", it.origin.Topic, "partition", it.origin.Partition, "offset", it.origin.Offset,
		"index", it.index, "version_conflicts", count)
}
