package sink

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/policy"
)

// handleFailed writes a failed record to the dead letter queue, if there is one, and lets the error policy decide
// whether the task fails.
func (t *Task) handleFailed(stage policy.Stage, r *kgo.Record, cause error) error {
	if !policy.IsRecordAtFault(cause) {
		return cause
	}

	id := policy.IDOf(r)
	if queue := t.cfg.DeadLetterQueue; queue != nil {
		err := queue.Write(t.work, r, stage, t.cfg.ErrorPolicy.Describe(cause))
		if errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge) { // trying again would not help
			return &policy.RecordError{Record: id, Err: connectapi.DataError(fmt.Errorf(
				"the record of %s has failed, and with %d bytes it is too large for the dead letter queue. Raise both "+
					"max.message.bytes of topic %s and producer.override.max.request.size of this connector. It has failed with: %w",
				policy.Location(id.Origin()), len(r.Key)+len(r.Value), queue.topic, cause))}
		}
		if err != nil {
			return err
		}
	}

	if err := t.cfg.ErrorPolicy.Handle(stage, id.Origin(), cause, t.cfg.ErrorPolicy.Content(r)...); err != nil {
		return &policy.RecordError{Record: id, Err: err}
	}
	return nil
}

// handleRejected handles a record that the plugin could not write. The plugin reports it before any durable offset that
// passes it (I1). The task has not kept it, so it is read again for the dead letter queue, for the log, or for the id in the
// status of the failed task. Only the queue can't do without it.
func (t *Task) handleRejected(ctx context.Context, e *host.Failed) error {
	if !policy.IsRecordAtFault(e.Err) {
		return e.Err
	}

	origin := connectapi.Origin{Topic: e.Record.Topic, Partition: e.Record.Partition, Offset: e.Offset}
	hasQueue := t.cfg.DeadLetterQueue != nil
	needsRecord := hasQueue || t.cfg.ErrorPolicy.LogsContent() || !t.cfg.ErrorPolicy.SkipsFailures()
	if !needsRecord {
		return t.cfg.ErrorPolicy.Handle(policy.TaskPut, origin, e.Err)
	}

	record, err := t.readAgain(ctx, origin)
	switch {
	case err == nil:
		return t.handleFailed(policy.TaskPut, record, e.Err)
	case hasQueue:
		return err
	}
	return t.cfg.ErrorPolicy.Handle(policy.TaskPut, origin, e.Err, "content_error", err.Error())
}

const readAgainTimeout = 30 * time.Second

// readAgain reads one record from its topic again.
func (t *Task) readAgain(ctx context.Context, origin connectapi.Origin) (*kgo.Record, error) {
	ctx, cancel := context.WithTimeout(ctx, readAgainTimeout)
	defer cancel()

	connect := func(opts ...kgo.Opt) (*kgo.Client, error) {
		return t.cfg.Clients.ConsumerCluster("failed-record-fetch", t.cfg.ConsumerOverrides, opts...)
	}
	record, err := kafka.ReadRecord(ctx, connect, origin)
	if err == nil {
		_, err = t.screen(ctx, record) // it has been kept before
	}
	if err != nil {
		return nil, fmt.Errorf("reading the failed record of %s again: %w", policy.Location(origin), err)
	}
	return record, nil
}
