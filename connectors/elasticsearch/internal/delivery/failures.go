package delivery

import (
	"context"
	"errors"
	"log/slog"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/action"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/document"
)

// Invalid deals with a record that has no action. It returns the error for the toolkit.
func (d *Sender) Invalid(r *connectapi.Record, err error) error {
	if errors.Is(err, action.ErrSkip) {
		return nil
	}
	if _, isUnfit := errors.AsType[*table.UnfitError](err); isUnfit {
		return err
	}
	if d.env.Set.DropInvalid && !config.WorkerSkipsFailures(d.env.Set.Raw) {
		d.logDropped(slog.LevelWarn, config.DropInvalidKey, r.Original, err)
		return nil
	}

	isReload := d.env.Set.ReloadID != "" // it must end, and would wait for the partition
	if errors.Is(err, document.ErrNoKey) && !isReload && d.base.SuspendKeyless(r, err) {
		return nil
	}
	return table.Reject(err)
}

// failItem fails the record that an item came from.
func (d *Sender) failItem(it *action.Item, err error) {
	d.count(it.Table, 0, 0, 1)

	r := d.anyRecord
	r.Original = it.Origin
	r.Topic, r.Partition, r.Offset = it.Origin.Topic, it.Origin.Partition, it.Origin.Offset
	r.Fail(connectapi.DataError(err))
	d.TellFailures()
}

// TellFailures asks for a commit soon, so that the worker learns of failed records before the next interval.
func (d *Sender) TellFailures() {
	const delay = 200 * time.Millisecond
	if !d.hasFailures.Swap(true) {
		d.failureTimer.Reset(delay)
	}
}

// malformed deals with a document that Elasticsearch refuses.
func (d *Sender) malformed(it *action.Item, err error) {
	d.env.Meter.Add("", "malformed", 1)
	if d.env.Set.OnMalformed == "fail" || config.WorkerSkipsFailures(d.env.Set.Raw) {
		d.failItem(it, err)
		return
	}

	level := slog.LevelInfo
	if d.env.Set.OnMalformed == "warn" {
		level = slog.LevelWarn
	}
	d.logDropped(level, config.OnMalformedKey, it.Origin, err)
	d.count(it.Table, 0, 0, 1)
}

func (d *Sender) logDropped(level slog.Level, key string, origin connectapi.Origin, err error) {
	d.env.Log.Log(context.Background(), level, "dropped a record ("+key+")",
		"topic", origin.Topic, "partition", origin.Partition, "offset", origin.Offset, "error", err.Error())

	d.env.Warn(table.CodeRecordsDropped, connectapi.Subject{Topic: origin.Topic, Setting: key},
		"records of topic %s were dropped (%s), so documents are missing or old. The connector's log says which",
		origin.Topic, key)
}
