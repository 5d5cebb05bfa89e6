package elasticsearch

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

const (
	onMalformedKey = "behavior.on.malformed.documents"
	dropInvalidKey = "drop.invalid.message"
)

// invalid deals with a record that has no action. It returns the error for the toolkit.
func (t *task) invalid(r *connectapi.Record, err error) error {
	if errors.Is(err, errSkip) {
		return nil
	}
	if _, isUnfit := errors.AsType[*table.UnfitError](err); isUnfit {
		return err
	}
	if t.set.DropInvalid && !workerSkipsFailures(t.set.Raw) {
		t.logDropped(slog.LevelWarn, dropInvalidKey, r.Original, err)
		return nil
	}
	return table.Reject(err)
}

// failItem fails the record that an item came from.
func (t *task) failItem(it *item, err error) {
	t.count(it.Table, 0, 0, 1)

	r := t.anyRecord
	r.Original = it.Origin
	r.Topic, r.Partition, r.Offset = it.Origin.Topic, it.Origin.Partition, it.Origin.Offset
	r.Fail(connectapi.DataError(err))
	t.tellFailures()
}

// tellFailures asks for a commit soon, so that the worker learns of failed records before the next interval.
func (t *task) tellFailures() {
	const delay = 200 * time.Millisecond
	if !t.hasFailures.Swap(true) {
		t.failureTimer.Reset(delay)
	}
}

// malformed deals with a document that Elasticsearch refuses.
func (t *task) malformed(it *item, err error) {
	t.Meter.Add("", "malformed", 1)
	if t.set.onMalformed == "fail" || workerSkipsFailures(t.set.Raw) {
		t.failItem(it, err)
		return
	}

	level := slog.LevelInfo
	if t.set.onMalformed == "warn" {
		level = slog.LevelWarn
	}
	t.logDropped(level, onMalformedKey, it.Origin, err)
	t.count(it.Table, 0, 0, 1)
}

func (t *task) logDropped(level slog.Level, key string, origin connectapi.Origin, err error) {
	t.log.Log(context.Background(), level, "dropped a record ("+key+")",
		"topic", origin.Topic, "partition", origin.Partition, "offset", origin.Offset, "error", err.Error())

	t.warn(table.CodeRecordsDropped, connectapi.Subject{Topic: origin.Topic, Setting: key},
		"records of topic %s were dropped (%s), so documents are missing or old. The connector's log says which", origin.Topic, key)
}

// workerSkipsFailures reports whether the task goes on after a failed record, which the worker then queues or logs.
func workerSkipsFailures(values map[string]string) bool {
	return isWord(values["errors.tolerance"], "all")
}

func isWord(value, word string) bool { return strings.EqualFold(strings.TrimSpace(value), word) }
