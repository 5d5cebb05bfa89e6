package api

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"strconv"
)

// MaxDeadLetters is how many dead letters one call lists or replays at most.
const MaxDeadLetters = 1000

// DeadLetters is the answer to GET /api/v1/connectors/{name}/dlq.
type DeadLetters struct {
	Topic string       `json:"topic"`
	Items []DeadLetter `json:"items"`
	Next  string       `json:"next,omitempty"` // the cursor of the next page

	// NotCompared says why a page that was to be compared with its topics does not tell which dead letters are superseded.
	NotCompared string `json:"not_compared,omitempty"`
}

// DeadLetter describes a record that failed. What its headers do not say is left out.
type DeadLetter struct {
	ID        string `json:"id"` // partition:offset in the queue
	Timestamp string `json:"timestamp"`
	Replayed  bool   `json:"replayed"`
	Discarded bool   `json:"discarded,omitempty"`

	// Superseded says that its topic has a later record with its key, or a later truncation. Only a compared page tells that.
	Superseded bool `json:"superseded,omitempty"`

	Topic     string `json:"topic,omitempty"`
	Partition *int32 `json:"partition,omitempty"`
	Offset    *int64 `json:"offset,omitempty"`
	Stage     string `json:"stage,omitempty"`
	Error     string `json:"error,omitempty"`
}

// IsWaiting reports whether a dead letter was neither replayed nor discarded.
func (l DeadLetter) IsWaiting() bool { return !l.Replayed && !l.Discarded }

// DeadLetterRecord is the answer to GET /api/v1/connectors/{name}/dlq/records/{id}.
type DeadLetterRecord struct {
	DeadLetter
	Key     json.RawMessage `json:"key"`
	Value   json.RawMessage `json:"value"`
	Headers []RecordHeader  `json:"headers"`

	OmittedHeaders int `json:"omitted_headers,omitempty"` // because the answer would be too large
}

// RecordHeader is a header of a record.
type RecordHeader struct {
	Name  string          `json:"name"`
	Value json.RawMessage `json:"value"`
}

// ReplayRequest is the body of POST /api/v1/connectors/{name}/dlq/replay.
type ReplayRequest struct {
	IDs   []string `json:"ids"`
	Topic string   `json:"topic,omitempty"` // instead of the original one
	Again bool     `json:"again,omitempty"` // also dead letters that were replayed or discarded before
	Force bool     `json:"force,omitempty"` // also those whose topic has a later record with the same key
}

// DiscardRequest is the body of POST /api/v1/connectors/{name}/dlq/discard.
type DiscardRequest struct {
	IDs []string `json:"ids"`
}

// ReplayResult is the answer to a ReplayRequest or a DiscardRequest.
type ReplayResult struct {
	Items []ReplayOutcome `json:"items"`
}

// ReplayOutcome is what became of one dead letter.
type ReplayOutcome struct {
	ID     string `json:"id"`
	Result string `json:"result"`
	Topic  string `json:"topic,omitempty"`
	Error  string `json:"error,omitempty"`
}

// DeadLetters returns a page of a connector's dead letters. The cursor of the first one is empty.
func (c *Client) DeadLetters(ctx context.Context, name, cursor string, limit int) (DeadLetters, error) {
	query := encodeUnlessEmpty(map[string]string{"limit": strconv.Itoa(limit), "cursor": cursor})
	return call[DeadLetters](ctx, c, http.MethodGet, queuePath(name)+"?"+query, nil)
}

// ComparedDeadLetters is like [Client.DeadLetters], and also tells which are superseded. The worker reads their topics for that.
func (c *Client) ComparedDeadLetters(ctx context.Context, name, cursor string, limit int) (DeadLetters, error) {
	query := encodeUnlessEmpty(map[string]string{"limit": strconv.Itoa(limit), "cursor": cursor, "compare": "true"})
	return call[DeadLetters](ctx, c, http.MethodGet, queuePath(name)+"?"+query, nil)
}

// DeadLetter returns a dead letter with its content.
func (c *Client) DeadLetter(ctx context.Context, name, id string) (DeadLetterRecord, error) {
	return call[DeadLetterRecord](ctx, c, http.MethodGet, queuePath(name)+"/records/"+url.PathEscape(id), nil)
}

// Replay produces dead letters again.
func (c *Client) Replay(ctx context.Context, name string, request ReplayRequest, isDryRun bool) (ReplayResult, error) {
	return call[ReplayResult](ctx, c, http.MethodPost, queuePath(name)+"/replay?dry_run="+strconv.FormatBool(isDryRun), request)
}

// Discard marks dead letters as dealt with.
func (c *Client) Discard(ctx context.Context, name string, ids []string, isDryRun bool) (ReplayResult, error) {
	path := queuePath(name) + "/discard?dry_run=" + strconv.FormatBool(isDryRun)
	return call[ReplayResult](ctx, c, http.MethodPost, path, DiscardRequest{IDs: ids})
}

func queuePath(connector string) string { return "/api/v1" + connectorPath(connector) + "/dlq" }
