package api

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// Limits of the number of lines in one answer to GET /api/v1/logs.
const (
	DefaultLogLimit = 200
	MaxLogLimit     = 10_000
)

// LogQuery has the query parameters of GET /api/v1/logs, which Kafka Connect does not have. Only Connector is required.
type LogQuery struct {
	Connector string
	Task      *int
	Level     string    // the lowest level
	Since     time.Time // only later lines
	Limit     int       // only the last so many lines
	Cursor    string    // of an earlier answer: only lines that were logged after it
	IsLocal   bool      // local: the worker does not ask the others
}

// Logs is the answer to GET /api/v1/logs.
type Logs struct {
	Lines       []LogLine `json:"lines"` // the newest last
	Cursor      string    `json:"cursor"`
	IsTruncated bool      `json:"truncated"`          // earlier lines are over the limit, or no longer kept
	Warnings    []string  `json:"warnings,omitempty"` // about workers that did not answer
}

// LogLine is a line of a connector's log.
type LogLine struct {
	Time      time.Time         `json:"time"`
	Level     string            `json:"level"`
	Worker    string            `json:"worker"`
	Connector string            `json:"connector"`
	Task      *int              `json:"task,omitempty"`
	Message   string            `json:"message"`
	Fields    map[string]string `json:"fields,omitempty"`
}

// Logs returns recent lines of a connector's log.
func (c *Client) Logs(ctx context.Context, query LogQuery) (Logs, error) {
	return call[Logs](ctx, c, http.MethodGet, "/api/v1/logs?"+query.values().Encode(), nil)
}

func (q LogQuery) values() url.Values {
	values := url.Values{"connector": {q.Connector}}
	if q.Task != nil {
		values.Set("task", strconv.Itoa(*q.Task))
	}
	if q.Level != "" {
		values.Set("level", q.Level)
	}
	if !q.Since.IsZero() {
		values.Set("since", q.Since.Format(time.RFC3339Nano))
	}
	if q.Limit != 0 {
		values.Set("limit", strconv.Itoa(q.Limit))
	}
	if q.Cursor != "" {
		values.Set("cursor", q.Cursor)
	}
	if q.IsLocal {
		values.Set("local", "true")
	}
	return values
}
