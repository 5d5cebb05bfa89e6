package delivery

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/elastic/go-elasticsearch/v8/esapi"
	"github.com/tidwall/gjson"

	"github.com/penstockio/penstock/connect-api/backoff"
	"github.com/penstockio/penstock/connect-api/httpclient"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/action"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/conditions"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/document"
	"github.com/penstockio/penstock/internal/format/changeevent"
)

// KeepLeftOutValues makes an action keep the stored values of the fields that the source has left out of a
// document. An update leaves them alone. Before a document is replaced, its lane reads them.
func (d *Sender) KeepLeftOutValues(c *table.Change, a *action.Action, encoder *document.Encoder, text []byte) {
	if len(c.Unavailable) == 0 && len(encoder.Unavailable) == 0 && !d.env.Set.Scanner.Finds(text) {
		return
	}

	names := slices.Concat(c.Unavailable, encoder.Unavailable)
	for i, name := range names {
		names[i] = strings.TrimPrefix(encoder.PathOf("after."+encoder.PathOf(name)), "after.")
	}

	doc := gjson.ParseBytes(text)
	isEnvelope := changeevent.IsJSONEnvelope(func(name string) bool { return doc.Get(name).Exists() })
	lacks := document.LeftOut{Placeholders: d.env.Set.Documents.Placeholders, Names: names, IsEnvelope: isEnvelope}

	switch {
	case !lacks.IsIn(doc):
	case a.Op == cluster.OpUpdate:
		a.Changes = lacks.AppendWithout(nil, doc)
		if lacks.IsIn(gjson.ParseBytes(a.Changes)) {
			d.warnOfPlaceholder(a.Index)
		}
	case a.Op == cluster.OpIndex && a.ID != "" && !d.env.Set.IgnoresKey(c.Record):
		a.LeftOut = new(lacks)
	default: // each record has a document of its own
		d.warnOfPlaceholder(a.Index)
	}
}

func (d *Sender) warnOfPlaceholder(index string) {
	d.env.Warn(table.CodeUnavailable, conditions.SubjectOf(index, ""),
		"index %s has %s or null in the place of values that the source has left out, such as unchanged TOAST values, "+
			"because it had no earlier ones to keep. Have the database log whole rows (MySQL: binlog_row_image=FULL in all "+
			"sessions; PostgreSQL: REPLICA IDENTITY FULL), and rebuild the index from a snapshot",
		config.ServedNameOf(index), d.env.Set.Placeholder)
}

// INSERT replaces a whole document, and so would lose the values that the source has left out of a record. An update would keep
// them, but it takes no external version, so a replay could put older values back. Therefore the lane reads the stored document,
// fills in its values, and replaces it as usual.
//
// That is safe because a lane has all records of an id, and has finished its earlier requests (I1). If the stored document is
// newer than the record, the result is refused for its version.

const (
	// maxReadDocuments is how many documents are read with one request.
	maxReadDocuments = 500

	// maxDocumentReply limits the answer with a single document, in bytes. Elasticsearch takes 100 MB by default.
	maxDocumentReply = 128 << 20
)

// storedDocuments has the latest JSON of documents. It is nil for one that does not exist.
type storedDocuments map[documentID][]byte

// lacksValues reports whether some items of a chunk need values of stored documents.
func lacksValues(c *action.Chunk) bool {
	return slices.ContainsFunc(c.Items, func(it action.Item) bool { return it.Value.LeftOut != nil })
}

// deliverFilled delivers a chunk in which some items lack values.
func (l *lane) deliverFilled(ctx context.Context, c *action.Chunk) error {
	for items, limit := c.Items, maxReadDocuments; len(items) > 0; {
		count, wanted := documentsToRead(items, limit)
		stored, err := l.readStored(ctx, wanted)
		if errors.Is(err, httpclient.ErrTooLarge) && len(wanted) > 1 {
			limit = len(wanted) / 2
			continue
		}
		if err != nil {
			return err
		}

		for rest := items[:count]; len(rest) > 0; {
			filled := l.fill(c, rest, stored)
			if err := l.deliverAll(ctx, filled); err != nil {
				return err
			}
			rest = rest[len(filled.Items):]
		}
		items = items[count:]
	}
	return nil
}

// documentsToRead returns how many of the first items need at most limit stored documents, and an item for each of those.
func documentsToRead(items []action.Item, limit int) (count int, wanted []*action.Item) {
	isWanted := map[documentID]bool{}
	for i := range items {
		it := &items[i]
		if doc := (documentID{it.Table, it.Key}); it.Value.LeftOut != nil && !isWanted[doc] {
			if len(wanted) == limit {
				return i, wanted
			}
			isWanted[doc], wanted = true, append(wanted, it)
		}
	}
	return len(items), wanted
}

// fill returns as many of the items of a chunk as fit into one request, with the values that they lack. Each item replaces
// its document in stored, because later items need its values.
func (l *lane) fill(c *action.Chunk, items []action.Item, stored storedDocuments) *action.Chunk {
	filled := &action.Chunk{}
	for _, it := range items {
		if !l.Queue.HasRoom(filled, it.Size()) {
			break
		}

		lines, doc := c.DataOf(&it), documentID{it.Table, it.Key}
		actionSize := bytes.IndexByte(lines, '\n') + 1
		body := lines[actionSize:] // empty for a delete
		if it.Value.LeftOut != nil {
			var isComplete bool
			body, isComplete = it.Value.LeftOut.AppendFilled(nil, gjson.ParseBytes(body), gjson.ParseBytes(stored[doc]))
			body, it.Value.IsIncomplete = append(body, '\n'), !isComplete
		}
		if _, isWanted := stored[doc]; isWanted {
			stored[doc] = body
		}

		filled.Append(&it, slices.Concat(lines[:actionSize], body))
	}
	return filled
}

// storedReply is the answer for one document that was asked for.
type storedReply struct {
	Source json.RawMessage `json:"_source"`
	Error  struct{ Type, Reason string }
}

// readStored returns the documents of items. It waits for as long as their shards don't answer.
func (l *lane) readStored(ctx context.Context, items []*action.Item) (storedDocuments, error) {
	var delays backoff.Backoff
	for len(items) > 0 {
		replies, err := l.requestStored(ctx, items)
		if err != nil {
			return nil, err
		}

		stored, reason, err := l.judgeStored(items, replies)
		if reason == "" {
			return stored, err
		}
		l.admin.OnWait(reason)
		if err := l.env.Client.Pause(ctx, &delays, true); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// requestStored returns an answer for each item.
func (l *lane) requestStored(ctx context.Context, items []*action.Item) ([]storedReply, error) {
	type address struct {
		Index   string `json:"_index"`
		ID      string `json:"_id"`
		Routing string `json:"routing,omitempty"`
	}
	var addresses []address
	for _, it := range items {
		addresses = append(addresses, address{it.Table, it.Key, it.Value.Routing})
	}

	reader := *l.admin
	if len(items) == 1 {
		reader.MaxReply = maxDocumentReply
	}

	var reply struct{ Docs []storedReply }
	request := func() esapi.Request {
		return esapi.MgetRequest{Body: cluster.JSONBody(map[string]any{"docs": addresses})}
	}
	switch err := reader.Call(ctx, "reading documents for values that the source has left out", request, &reply); {
	case cluster.HasStatus(err, http.StatusForbidden):
		return nil, missingReadError(items[0].Table)
	case err != nil:
		return nil, err
	case len(reply.Docs) != len(items):
		return nil, fmt.Errorf("reading %d documents at %s: the response has %d", len(items), l.env.Client.Hosts(), len(reply.Docs))
	}
	return reply.Docs, nil
}

// judgeStored returns the documents in the answers for items, or else why they have to be read again.
func (l *lane) judgeStored(items []*action.Item, replies []storedReply) (_ storedDocuments, reason string, _ error) {
	stored := storedDocuments{}
	for i, it := range items {
		switch reply := replies[i]; reply.Error.Type {
		case "", cluster.TypeNoIndex, "routing_missing_exception", "illegal_argument_exception": // the last: an alias of several indices
			var compact bytes.Buffer
			_ = json.Compact(&compact, reply.Source) // others may have written line feeds; it only fails without a document
			stored[documentID{it.Table, it.Key}] = compact.Bytes()
		case "security_exception":
			return nil, "", missingReadError(it.Table)
		default:
			return nil, fmt.Sprintf("Elasticsearch at %s, which can't read documents of index %s for now: %s",
				l.env.Client.Hosts(), it.Table, l.env.Client.Redact(reply.Error.Type+": "+reply.Error.Reason)), nil
		}
	}
	return stored, "", nil
}

func missingReadError(index string) error {
	return fmt.Errorf("the source has left out values that must be read from index %s, and Elasticsearch refuses that. "+
		"Give the connector's user the privilege read on it, or set write.method=UPSERT", index)
}
