package mysql

import (
	"context"
	"fmt"
	"time"

	"github.com/penstockio/penstock/connectors/internal/relational"
)

// warnOfEarlierRun warns if a connector without an offset finds a schema history of its topic.prefix. Its topics then have
// older rows, as when it was deleted and created under a new name, and a snapshot says nothing of those that are gone.
func (t *task) warnOfEarlierRun(ctx context.Context) {
	if !t.isNew || t.replicas != nil || t.settings.SnapshotMode == "never" { // that mode reads the deletes from the log
		return
	}
	t.isNew = false

	hasRun, err := t.hasRunBefore(ctx)
	if err != nil && ctx.Err() == nil {
		t.log.Warn("it is not known whether the topics have rows of an earlier connector", "error", err)
	}
	if !hasRun {
		return
	}

	advice := deletedRowsStay
	if !t.settings.ReadsRows {
		advice = "With snapshot.mode=" + t.settings.SnapshotMode + ", no change in between is sent. " + advice
	}
	t.status.ShowTaskLoss(relational.CodeEarlierRun, relational.Rebuild,
		"the connector begins without an offset, but topic %s shows an earlier run with topic.prefix=%s. %s",
		t.settings.HistoryTopic, t.settings.Prefix, advice)
}

// hasRunBefore reports whether rows may have been sent with the connector's topic.prefix.
//
// A first start that fails, such as at a converter, leaves a history too. But it leaves the topic of the schema changes empty,
// and these are sent before any row.
func (t *task) hasRunBefore(ctx context.Context) (bool, error) {
	const usualRetention = 7 * 24 * time.Hour

	began, err := t.startOfHistory(ctx)
	if err != nil || began.IsZero() {
		return false, err
	}
	if !t.settings.SendsSchemaChanges || time.Since(began) > usualRetention {
		return true, nil
	}

	for _, err := range t.host.ReadTopic(ctx, t.settings.Prefix, false) {
		return ctx.Err() == nil, err // a topic that can't be read counts as one with records
	}
	return false, nil
}

// startOfHistory returns when the first record of the schema history was written, or the zero time if there is none.
func (t *task) startOfHistory(ctx context.Context) (time.Time, error) {
	for stored, err := range t.host.ReadTopic(ctx, t.settings.HistoryTopic, false) {
		if err != nil {
			return time.Time{}, fmt.Errorf("reading the schema history from topic %s: %w", t.settings.HistoryTopic, err)
		}

		record, err := t.conn.Dialect.ParseRecord(stored.Value.Encoded())
		if err == nil && record.Server == t.settings.Prefix {
			return stored.Time, nil
		}
	}
	return time.Time{}, nil
}
