package cluster

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/elastic/go-elasticsearch/v8/esapi"
)

// Op is what an item of a bulk request does.
type Op uint8

// The operations.
const (
	OpIndex Op = iota
	OpUpdate
	OpDelete
	OpCreate // the only one that a data stream takes
)

// String returns the name in a bulk request.
func (o Op) String() string { return [...]string{"index", "update", "delete", "create"}[o] }

// maxBulkReply returns how many bytes the answer to a bulk request can need. Each item may have its id and an error, which may
// quote the document again in its cause.
func maxBulkReply(items, bodyBytes int) int { return 1<<20 + items<<10 + 2*bodyBytes }

// bulkReplyParts are the parts of the answer to a bulk request that are read.
var bulkReplyParts = []string{"errors", "items.*.status", "items.*._id", "items.*.error", "items.*.failure_store"}

// Bulk sends a bulk request with so many items.
func (c *Client) Bulk(ctx context.Context, timeout time.Duration, body []byte, items int) (int, []byte, error) {
	return c.Do(ctx, timeout, maxBulkReply(items, len(body)), esapi.BulkRequest{
		Body:       bytes.NewReader(body),
		FilterPath: bulkReplyParts,
		Header:     http.Header{"Content-Type": {"application/x-ndjson"}},
	})
}

// BulkToAlias sends a bulk request whose items name no index. They fail unless the alias exists.
func (c *Client) BulkToAlias(ctx context.Context, alias string, body []byte, items int) (int, []byte, error) {
	return c.Do(ctx, c.ReadTimeout, maxBulkReply(items, len(body)), esapi.BulkRequest{
		Index:        InPath(alias)[0],
		RequireAlias: esapi.BoolPtr(true),
		Body:         bytes.NewReader(body),
		FilterPath:   bulkReplyParts,
		Header:       http.Header{"Content-Type": {"application/x-ndjson"}},
	})
}

// Cause is the error of an answer or of an item in it.
type Cause struct {
	Type     string `json:"type"`
	Reason   string `json:"reason"`
	CausedBy *Cause `json:"caused_by"`
}

// String is the reason with what is behind it.
func (c *Cause) String() string {
	if c == nil {
		return ""
	}
	text := strings.TrimPrefix(c.Type+": "+c.Reason, ": ")
	if c.CausedBy != nil && c.CausedBy.Reason != "" {
		text += " (" + c.CausedBy.String() + ")"
	}
	return text
}

// ItemReply is what became of one item.
type ItemReply struct {
	ID     string `json:"_id"`
	Status int    `json:"status"`
	Error  *Cause `json:"error"`

	FailureStore string `json:"failure_store"`
}

// IsInFailureStore reports whether a data stream has refused the document, and kept it in its failure store. The status
// is then that of a success, and the id is a new one.
func (r *ItemReply) IsInFailureStore() bool { return r.FailureStore == "used" }

// ParseReply reads a bulk answer of n items in the order they were sent.
func ParseReply(reply []byte, n int) ([]ItemReply, error) {
	var r struct {
		Errors *bool `json:"errors"`
		Items  []struct {
			Index  *ItemReply `json:"index"`
			Update *ItemReply `json:"update"`
			Delete *ItemReply `json:"delete"`
			Create *ItemReply `json:"create"`
		} `json:"items"`
	}
	if err := json.Unmarshal(reply, &r); err != nil {
		return nil, fmt.Errorf("reading the response to a bulk request: %w", err)
	}
	if r.Errors == nil || len(r.Items) != n {
		return nil, fmt.Errorf("the response to a bulk request has %d items where %d were sent", len(r.Items), n)
	}
	out := make([]ItemReply, n)
	for i := range r.Items {
		it := cmp.Or(r.Items[i].Index, r.Items[i].Update, r.Items[i].Delete, r.Items[i].Create)
		if it == nil || it.Status == 0 {
			return nil, fmt.Errorf("item %d of the response to a bulk request has no status", i)
		}
		out[i] = *it
	}
	return out, nil
}

// IsAllIndexed reports whether reply is the usual answer to a request of count items: it has each of their ids, without
// an escape, and says that the document was indexed. Any other answer needs ParseReply, which is much slower.
func IsAllIndexed(reply []byte, count int, idOf func(i int) string) bool {
	skip := func(text string) bool {
		if len(reply) < len(text) || string(reply[:len(text)]) != text {
			return false
		}
		reply = reply[len(text):]
		return true
	}

	opening := `{"errors":false,"items":[{"index":{"_id":"`
	for i := range count {
		id := idOf(i)
		if strings.IndexByte(id, '\\') >= 0 || strings.IndexByte(id, '"') >= 0 {
			return false
		}
		if !skip(opening) || !skip(id) {
			return false
		}
		if !skip(`","status":201}}`) && !skip(`","status":200}}`) {
			return false
		}
		opening = `,{"index":{"_id":"`
	}
	return string(reply) == "]}"
}

// ErrorOf reads the error of an answer that is none to its request; empty if there is nothing to read.
func ErrorOf(reply []byte) Cause {
	var r struct {
		Error   json.RawMessage `json:"error"`
		Message string          `json:"message"`
	}
	if json.Unmarshal(reply, &r) != nil {
		return Cause{}
	}
	if r.Error == nil { // AWS has refused the request. The further lines of its message may quote the session token
		reason, _, _ := strings.Cut(r.Message, "\n")
		return Cause{Reason: reason}
	}
	var c Cause
	if json.Unmarshal(r.Error, &c) != nil {
		_ = json.Unmarshal(r.Error, &c.Reason) // some answers hold but a text
	}
	return c
}

// Text returns the status of an item with its error.
func (r *ItemReply) Text() string {
	if r.IsInFailureStore() {
		return fmt.Sprintf("the reason is in document %s of the data stream's failure store", r.ID)
	}
	return fmt.Sprintf("status %d, %s", r.Status, r.Error)
}

var currentVersion = regexp.MustCompile(`current version \[(\d+)\]`)

// CurrentVersion returns the version that a document has, by the reply to an item that was left out for a version conflict. It
// is 0 if that does not tell.
func (r *ItemReply) CurrentVersion() (version int64) {
	if found := currentVersion.FindStringSubmatch(r.Error.String()); found != nil {
		version, _ = strconv.ParseInt(found[1], 10, 64)
	}
	return version
}
