package mysql

import (
	"context"
	"fmt"
)

// warnOfEarlierRun warns if a connector without an offset finds a schema history of its topic.prefix. Its topics then have
// older rows, as when it was deleted and created under a new name, and a snapshot says nothing of those that are gone.
func (t *task) warnOfEarlierRun(ctx context.Context) {
	if !t.isNew || t.settings.SnapshotMode == "never" { // that mode reads the deletes from the log
		return
	}
	t.isNew = false

	hasHistory, err := t.hasEarlierHistory(ctx)
	if err != nil && ctx.Err() == nil {
		t.log.Warn("it is not known whether the topics have rows of an earlier connector", "error", err)
	}
	if !hasHistory {
		return
	}

	advice := fmt.Sprintf(deletedRowsAdvice, t.settings.name())
	if !t.settings.ReadsRows {
		advice = "With snapshot.mode=" + t.settings.SnapshotMode + ", no change in between is sent. " + advice
	}
	t.status.warnOfData("the connector begins without an offset, but topic %s shows an earlier run with topic.prefix=%s. %s",
		t.settings.HistoryTopic, t.settings.Prefix, advice)
}

func (t *task) hasEarlierHistory(ctx context.Context) (bool, error) {
	for stored, err := range t.host.ReadTopic(ctx, t.settings.HistoryTopic, false) {
		if err != nil {
			return false, fmt.Errorf("reading the schema history from topic %s: %w", t.settings.HistoryTopic, err)
		}

		record, err := t.conn.Dialect.ParseRecord(stored.Value.Encoded())
		if err == nil && record.Server == t.settings.Prefix {
			return true, nil
		}
	}
	return false, nil
}
