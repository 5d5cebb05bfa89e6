package wire

import (
	"fmt"
	"time"
	"unicode/utf8"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
)

// Limits of the texts in a list of tables. With them, a report of connectapi.MaxTables fits into a message.
const (
	maxTableTextBytes = 256     // of a topic, a name and an approval
	maxCausesBytes    = 1 << 20 // of all causes and loads; further ones are cut to shortCauseBytes
	shortCauseBytes   = 100
	maxColumnsBytes   = 8 << 10 // see streamformat.ColumnReport
)

// encodeTables returns the message of a list. Of one that is too long it has enough for the worker to refuse it, since a
// list that lacks tables must not pass for complete.
func encodeTables(tables []connectapi.TableStatus) *connectpb.TableList {
	if tables == nil {
		return nil
	}

	m, room := &connectpb.TableList{}, maxCausesBytes
	for _, t := range tables[:min(len(tables), connectapi.MaxTables+1)] {
		t = boundedTable(t, &room)
		m.Tables = append(m.Tables, &connectpb.TableStatus{
			Topic:          t.Topic,
			Table:          t.Table,
			State:          string(t.State),
			Cause:          t.Cause,
			NeedsLoad:      t.NeedsLoad,
			LoadsFor:       t.LoadsFor,
			Loads:          t.Loads,
			Barrier:        t.Barrier,
			Approval:       t.Approval,
			FailedAttempts: t.FailedAttempts,
			VisibleRows:    string(t.VisibleRows),
			Remedy:         string(t.Remedy),
			Rows:           t.Rows,
			ExpectedRows:   t.ExpectedRows,
			Taken:          t.Taken,
			LeftOutRows:    t.LeftOutRows,
			WantedKeys:     t.WantedKeys,
			Columns:        t.Columns,
			LagMs:          t.Lag.Milliseconds(),

			WaitingDocuments: t.WaitingDocuments,

			CommitIntervalMs: t.Commits.Interval.Milliseconds(),
			Paced:            t.Commits.IsPaced,
			RewrittenBytes:   t.Commits.RewrittenBytes,
			DataFiles:        t.Files.DataFiles,
			DeleteFiles:      t.Files.DeleteFiles,
			FileRows:         t.Files.Rows,
			DeletedRows:      t.Files.DeletedRows,
			MaintainedAtMs:   t.Files.MaintainedAtMillis,
		})
	}
	return m
}

func decodeTables(m *connectpb.TableList) ([]connectapi.TableStatus, error) {
	if m == nil {
		return nil, nil
	}
	if len(m.Tables) > connectapi.MaxTables {
		return nil, fmt.Errorf("it replicates more than %d tables: divide them among several pipelines", connectapi.MaxTables)
	}

	tables, room := make([]connectapi.TableStatus, len(m.Tables)), maxCausesBytes
	for i, t := range m.Tables {
		tables[i] = boundedTable(connectapi.TableStatus{
			Topic:          t.Topic,
			Table:          t.Table,
			State:          connectapi.TableState(t.State),
			Cause:          t.Cause,
			NeedsLoad:      t.NeedsLoad,
			LoadsFor:       t.LoadsFor,
			Loads:          t.Loads,
			Barrier:        t.Barrier,
			Approval:       t.Approval,
			FailedAttempts: t.FailedAttempts,
			VisibleRows:    connectapi.VisibleRows(t.VisibleRows),
			Remedy:         connectapi.TableRemedy(t.Remedy),
			Rows:           t.Rows,
			ExpectedRows:   t.ExpectedRows,
			Taken:          t.Taken,
			LeftOutRows:    t.LeftOutRows,
			WantedKeys:     t.WantedKeys,
			Columns:        t.Columns,
			Lag:            time.Duration(t.LagMs) * time.Millisecond,

			WaitingDocuments: t.WaitingDocuments,

			Commits: connectapi.TableCommits{
				Interval:       time.Duration(t.CommitIntervalMs) * time.Millisecond,
				IsPaced:        t.Paced,
				RewrittenBytes: t.RewrittenBytes,
			},
			Files: connectapi.TableFiles{
				DataFiles:          t.DataFiles,
				DeleteFiles:        t.DeleteFiles,
				Rows:               t.FileRows,
				DeletedRows:        t.DeletedRows,
				MaintainedAtMillis: t.MaintainedAtMs,
			},
		}, &room)
	}
	return tables, nil
}

// boundedTable returns a status within the limits. It takes the bytes of its cause from room.
func boundedTable(t connectapi.TableStatus, room *int) connectapi.TableStatus {
	t.Topic, t.Table = prefixOf(t.Topic, maxTableTextBytes), prefixOf(t.Table, maxTableTextBytes)
	t.Approval = prefixOf(t.Approval, maxTableTextBytes)
	t.LoadsFor = prefixOf(t.LoadsFor, maxTableTextBytes-len(t.Approval)) // only a sink has the one, and a source the other
	t.Cause = prefixOf(t.Cause, min(max(*room, shortCauseBytes), connectapi.MaxConditionBytes))
	if *room -= len(t.Cause); len(t.Loads) > *room || !utf8.ValidString(t.Loads) {
		t.Loads = ""
	}
	if *room -= len(t.Loads); len(t.WantedKeys) > *room || !utf8.ValidString(t.WantedKeys) {
		t.WantedKeys = ""
	}
	*room -= len(t.WantedKeys)
	t.Columns = prefixOf(t.Columns, maxColumnsBytes)
	t.Rows, t.ExpectedRows, t.Lag = max(t.Rows, 0), max(t.ExpectedRows, 0), max(t.Lag, 0)
	t.Commits.Interval, t.WaitingDocuments = max(t.Commits.Interval, 0), max(t.WaitingDocuments, 0)

	switch t.State {
	case connectapi.TableLoading, connectapi.TableStreaming, connectapi.TableResyncing,
		connectapi.TablePaused, connectapi.TableFailed, connectapi.TableDropped:
	default: // of a later release
		t.State = connectapi.TableLoading
	}
	if t.VisibleRows != connectapi.RowsComplete && t.VisibleRows != connectapi.RowsIncomplete {
		t.VisibleRows = ""
	}
	if t.Remedy != connectapi.RemedyResync && t.Remedy != connectapi.RemedySkipWaiting {
		t.Remedy = ""
	}
	return t
}
