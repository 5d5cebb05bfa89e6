package topics

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"strconv"
	"strings"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/kafka/table"
)

// The tables that a task replicates are one record of the status topic, so a reader never sees a part of a list. The key is
// "status-tables-<task>:connector-<connector>". Java's workers ignore it. See docs/internals/formats/pipelines.md.
const (
	tablesPrefix  = "status-tables-"
	tablesVersion = 1
)

// Limits of such a record.
const (
	maxPlainTablesBytes    = 2 << 10   // a longer list is compressed
	maxPackedTablesBytes   = 700 << 10 // in base64 that is less than a broker takes by default
	maxUnpackedTablesBytes = 32 << 20
)

// Author is the worker that has written a record.
type Author struct {
	WorkerID   string `json:"worker_id"`
	Generation int32  `json:"generation"`
}

type tablesRecord struct {
	Version int `json:"version"`
	Author
	At     int64  `json:"at_ms"`
	Config string `json:"config"`

	// These are for a source.
	BehindMillis    int64 `json:"behind_ms,omitempty"`
	UnreadBytes     int64 `json:"unread_bytes,omitempty"`
	RetainedBytes   int64 `json:"retained_bytes,omitempty"`
	RetentionMillis int64 `json:"retention_ms,omitempty"`

	Traffic storedTraffic `json:"traffic,omitzero"` // of a sink

	// A record has one of these.
	Tables  json.RawMessage `json:"tables,omitempty"`
	Gzip    []byte          `json:"gzip,omitempty"`
	TooMany int             `json:"too_many,omitempty"`
}

type storedTraffic struct {
	Writes          int64 `json:"writes"`
	Reads           int64 `json:"reads"`
	Deletes         int64 `json:"deletes"`
	BytesWritten    int64 `json:"bytes_written"`
	BytesRead       int64 `json:"bytes_read"`
	WritesPerMinute int64 `json:"writes_per_minute"`
}

type storedTable struct {
	Topic          string                 `json:"topic"`
	Table          string                 `json:"table"`
	State          connectapi.TableState  `json:"state"`
	Cause          string                 `json:"cause,omitempty"`
	NeedsLoad      bool                   `json:"needs_load,omitempty"`
	LoadsFor       string                 `json:"loads_for,omitempty"`
	Loads          string                 `json:"loads,omitempty"`
	Barrier        int64                  `json:"barrier,omitempty"`
	Approval       string                 `json:"approval,omitempty"`
	FailedAttempts int64                  `json:"failed_attempts,omitempty"`
	LeftOutRows    int64                  `json:"left_out_rows,omitempty"`
	WantedKeys     string                 `json:"wanted_keys,omitempty"`
	Columns        string                 `json:"columns,omitempty"`
	VisibleRows    connectapi.VisibleRows `json:"visible_rows,omitempty"`
	Remedy         connectapi.TableRemedy `json:"remedy,omitempty"`
	Rows           int64                  `json:"rows,omitempty"`
	ExpectedRows   int64                  `json:"expected_rows,omitempty"`
	Taken          int64                  `json:"taken,omitempty"`
	LagMillis      int64                  `json:"lag_ms,omitempty"`

	WaitingDocuments int64 `json:"waiting_documents,omitempty"`

	IntervalMillis int64       `json:"commit_interval_ms,omitempty"`
	IsPaced        bool        `json:"paced,omitempty"`
	RewrittenBytes int64       `json:"rewritten_bytes,omitempty"`
	Files          storedFiles `json:"files,omitzero"`
}

type storedFiles struct {
	DataFiles          int64 `json:"data,omitempty"`
	DeleteFiles        int64 `json:"delete,omitempty"`
	Rows               int64 `json:"rows,omitempty"`
	DeletedRows        int64 `json:"deleted_rows,omitempty"`
	MaintainedAtMillis int64 `json:"maintained_at_ms,omitempty"`
}

// TableReport is the last list of tables of a task.
type TableReport struct {
	Author
	At      time.Time
	Config  string // see [runtime.Fingerprint]
	Log     runtime.LogReport
	Traffic runtime.TrafficReport

	// Tables returns the list, which must not be changed. Most records are replaced before anybody asks, so the first call
	// decodes it.
	Tables func() ([]connectapi.TableStatus, error)
}

func tablesKey(connector string, task int) []byte {
	return []byte(tablesPrefix + strconv.Itoa(task) + activeTopicSeparator + connector)
}

// PutTables writes the tables of a task, or deletes them if they are nil.
func (s *Statuses) PutTables(ctx context.Context, report runtime.TableReport, author Author) error {
	record := table.Record{Key: tablesKey(report.Connector, report.Task)}
	if report.Tables != nil {
		record.Value = encodeTables(report, author, time.Now())
	}
	return s.table.WriteApplied(ctx, record)
}

// encodeTables returns the value of a record. If that would be too large, it shortens the causes.
func encodeTables(report runtime.TableReport, author Author, now time.Time) []byte {
	record := tablesRecord{Version: tablesVersion, Author: author, At: now.UnixMilli(), Config: report.Config}
	record.BehindMillis, record.RetentionMillis = report.Log.Behind.Milliseconds(), report.Log.Retention.Milliseconds()
	record.UnreadBytes, record.RetainedBytes = report.Log.UnreadBytes, report.Log.RetainedBytes
	record.Traffic = storedTraffic(report.Traffic)
	for _, maxCauseBytes := range []int{2 * connectapi.MaxConditionBytes, 100, 0} {
		list := encodeTableList(report.Tables, maxCauseBytes)
		if len(list) <= maxPlainTablesBytes {
			record.Tables = list
			return encodeJSON(record)
		}

		var packed bytes.Buffer
		writer := gzip.NewWriter(&packed)
		_, _ = writer.Write(list) // a buffer takes everything
		_ = writer.Close()
		if packed.Len() <= maxPackedTablesBytes {
			record.Gzip = packed.Bytes()
			return encodeJSON(record)
		}
	}

	record.TooMany = len(report.Tables)
	return encodeJSON(record)
}

func encodeTableList(tables []connectapi.TableStatus, maxCauseBytes int) []byte {
	list := make([]storedTable, len(tables))
	for i, t := range tables {
		list[i] = storedTable{
			Topic:          t.Topic,
			Table:          t.Table,
			State:          t.State,
			Cause:          strings.ToValidUTF8(t.Cause[:min(len(t.Cause), maxCauseBytes)], ""),
			NeedsLoad:      t.NeedsLoad,
			LoadsFor:       t.LoadsFor,
			Loads:          t.Loads,
			Barrier:        t.Barrier,
			Approval:       t.Approval,
			FailedAttempts: t.FailedAttempts,
			VisibleRows:    t.VisibleRows,
			Remedy:         t.Remedy,
			Rows:           t.Rows,
			ExpectedRows:   t.ExpectedRows,
			Taken:          t.Taken,
			LeftOutRows:    t.LeftOutRows,
			WantedKeys:     t.WantedKeys,
			Columns:        t.Columns,
			LagMillis:      t.Lag.Milliseconds(),
			IntervalMillis: t.Commits.Interval.Milliseconds(),
			IsPaced:        t.Commits.IsPaced,
			RewrittenBytes: t.Commits.RewrittenBytes,
			Files:          storedFiles(t.Files),

			WaitingDocuments: t.WaitingDocuments,
		}
	}
	return encodeJSON(list)
}

func decodeTableReport(value []byte) (*TableReport, error) {
	var record tablesRecord
	if err := json.Unmarshal(value, &record); err != nil {
		return nil, err
	}
	return &TableReport{
		Author: record.Author,
		At:     time.UnixMilli(record.At),
		Config: record.Config,
		Log: runtime.LogReport{
			Behind:        time.Duration(record.BehindMillis) * time.Millisecond,
			UnreadBytes:   record.UnreadBytes,
			RetainedBytes: record.RetainedBytes,
			Retention:     time.Duration(record.RetentionMillis) * time.Millisecond,
		},
		Traffic: runtime.TrafficReport(record.Traffic),
		Tables:  sync.OnceValues(record.tables),
	}, nil
}

func (r tablesRecord) tables() ([]connectapi.TableStatus, error) {
	var in io.Reader = bytes.NewReader(r.Tables)
	switch {
	case r.Version != tablesVersion:
		return nil, fmt.Errorf("its tables are reported in version %d of the format: upgrade this worker", r.Version)
	case r.TooMany > 0:
		return nil, fmt.Errorf("the states of its %d tables do not fit into a record: divide them among several pipelines", r.TooMany)
	case r.Gzip != nil:
		unpacked, err := gzip.NewReader(bytes.NewReader(r.Gzip))
		if err != nil {
			return nil, fmt.Errorf("reading the states of its tables: %w", err)
		}
		in = io.LimitReader(unpacked, maxUnpackedTablesBytes)
	}

	var list []storedTable
	if err := json.NewDecoder(in).Decode(&list); err != nil {
		return nil, fmt.Errorf("reading the states of its tables: %w", err)
	}
	tables := make([]connectapi.TableStatus, len(list))
	for i, t := range list {
		tables[i] = connectapi.TableStatus{
			Topic:          t.Topic,
			Table:          t.Table,
			State:          t.State,
			Cause:          t.Cause,
			NeedsLoad:      t.NeedsLoad,
			LoadsFor:       t.LoadsFor,
			Loads:          t.Loads,
			Barrier:        t.Barrier,
			Approval:       t.Approval,
			FailedAttempts: t.FailedAttempts,
			VisibleRows:    t.VisibleRows,
			Remedy:         t.Remedy,
			Rows:           t.Rows,
			ExpectedRows:   t.ExpectedRows,
			Taken:          t.Taken,
			LeftOutRows:    t.LeftOutRows,
			WantedKeys:     t.WantedKeys,
			Columns:        t.Columns,
			Lag:            time.Duration(t.LagMillis) * time.Millisecond,
			Commits: connectapi.TableCommits{
				Interval:       time.Duration(t.IntervalMillis) * time.Millisecond,
				IsPaced:        t.IsPaced,
				RewrittenBytes: t.RewrittenBytes,
			},
			Files: connectapi.TableFiles(t.Files),

			WaitingDocuments: t.WaitingDocuments,
		}
	}
	return tables, nil
}

// TableReports returns the last reports of a connector, by task. Those of a worker that was killed are among them.
func (s *Statuses) TableReports(connector string) map[int]*TableReport {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.tables[connector])
}

// applyTables takes a record of tables into the view. key is the record's key without the prefix.
func (s *Statuses) applyTables(key string, value []byte) {
	number, connector, _ := strings.Cut(key, activeTopicSeparator)
	task, err := strconv.Atoi(number)
	if err != nil {
		return
	}
	report, err := decodeTableReport(value)

	s.mu.Lock()
	defer s.mu.Unlock()

	switch present := s.tables[connector][task]; {
	case err != nil: // a tombstone, mostly
		delete(s.tables[connector], task)
		if len(s.tables[connector]) == 0 {
			delete(s.tables, connector)
		}
	case s.tables[connector] == nil:
		s.tables[connector] = map[int]*TableReport{task: report}
	case present == nil || report.Generation >= present.Generation:
		s.tables[connector][task] = report
	}
}

// Changed returns a channel that is closed when the next state or list of tables has been read.
func (s *Statuses) Changed() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.changed == nil {
		s.changed = make(chan struct{})
	}
	return s.changed
}

func (s *Statuses) notify() {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.changed != nil {
		close(s.changed)
		s.changed = nil
	}
}
