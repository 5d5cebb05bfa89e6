package elasticsearch

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/elastic/go-elasticsearch/v8/esapi"
	"github.com/tidwall/gjson"

	"github.com/penstockio/penstock/connect-api/httpclient"
)

// INSERT replaces a whole document, and so would lose the values that the source has left out of a record. An update would keep
// them, but it takes no external version, so a replay could put older values back. Therefore the lane reads the stored document,
// fills in its values, and replaces it as usual.
//
// That is safe because a lane has all records of an id, and has finished its earlier requests (I2). If the stored document is
// newer than the record, the result is refused for its version.

const (
	// maxReadDocuments is how many documents are read with one request.
	maxReadDocuments = 500

	// maxDocumentReply limits the answer with a single document, in bytes. Elasticsearch takes 100 MB by default.
	maxDocumentReply = 128 << 20
)

// storedDocuments has the latest JSON of documents. It is nil for one that does not exist.
type storedDocuments map[document][]byte

// deliverFilled delivers a chunk in which some items lack values.
func (l *lane) deliverFilled(ctx context.Context, c *chunk) error {
	for items, limit := c.items, maxReadDocuments; len(items) > 0; {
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
			rest = rest[len(filled.items):]
		}
		items = items[count:]
	}
	return nil
}

// documentsToRead returns how many of the first items need at most limit stored documents, and an item for each of those.
func documentsToRead(items []item, limit int) (count int, wanted []*item) {
	isWanted := map[document]bool{}
	for i := range items {
		it := &items[i]
		if doc := (document{it.index, it.id}); it.leftOut != nil && !isWanted[doc] {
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
func (l *lane) fill(c *chunk, items []item, stored storedDocuments) *chunk {
	filled := &chunk{lacksValues: true}
	for _, it := range items {
		if l.full(filled, it.to-it.from) {
			break
		}

		lines, doc := c.lines[it.from:it.to], document{it.index, it.id}
		actionSize := bytes.IndexByte(lines, '\n') + 1
		body := lines[actionSize:] // empty for a delete
		if it.leftOut != nil {
			var isComplete bool
			body, isComplete = it.leftOut.appendFilled(nil, gjson.ParseBytes(body), gjson.ParseBytes(stored[doc]))
			body, it.isIncomplete = append(body, '\n'), !isComplete
		}
		if _, isWanted := stored[doc]; isWanted {
			stored[doc] = body
		}

		it.from = len(filled.lines)
		filled.lines = append(append(filled.lines, lines[:actionSize]...), body...)
		it.to = len(filled.lines)
		filled.items = append(filled.items, it)
	}
	return filled
}

// storedReply is the answer for one document that was asked for.
type storedReply struct {
	Source json.RawMessage `json:"_source"`
	Error  struct{ Type, Reason string }
}

// readStored returns the documents of items. It waits for as long as their shards don't answer.
func (l *lane) readStored(ctx context.Context, items []*item) (storedDocuments, error) {
	for pause := l.t.pause(); len(items) > 0; {
		replies, err := l.requestStored(ctx, items)
		if err != nil {
			return nil, err
		}

		stored, reason, err := l.judgeStored(items, replies)
		if reason == "" {
			return stored, err
		}
		l.t.waits(l.number, reason)
		if err := pause.wait(ctx, true); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// requestStored returns an answer for each item.
func (l *lane) requestStored(ctx context.Context, items []*item) ([]storedReply, error) {
	type address struct {
		Index   string `json:"_index"`
		ID      string `json:"_id"`
		Routing string `json:"routing,omitempty"`
	}
	var addresses []address
	for _, it := range items {
		addresses = append(addresses, address{it.index, it.id, it.routing})
	}

	reader := *l.t.admin
	reader.reportWait = func(why string) { l.t.waits(l.number, why) }
	reader.watchAnswer = func(doing string) func() { return l.t.watchAnswer(l.number, doing) }
	if len(items) == 1 {
		reader.maxReply = maxDocumentReply
	}

	var reply struct{ Docs []storedReply }
	request := func() esapi.Request { return esapi.MgetRequest{Body: jsonBody(map[string]any{"docs": addresses})} }
	switch err := reader.call(ctx, "reading documents for values that the source has left out", request, &reply); {
	case hasStatus(err, http.StatusForbidden):
		return nil, missingReadError(items[0].index)
	case err != nil:
		return nil, err
	case len(reply.Docs) != len(items):
		return nil, fmt.Errorf("reading %d documents at %s: the answer has %d", len(items), l.t.set.hosts(), len(reply.Docs))
	}
	return reply.Docs, nil
}

// judgeStored returns the documents in the answers for items, or else why they have to be read again.
func (l *lane) judgeStored(items []*item, replies []storedReply) (_ storedDocuments, reason string, _ error) {
	stored := storedDocuments{}
	for i, it := range items {
		switch reply := replies[i]; reply.Error.Type {
		case "", typeNoIndex, "routing_missing_exception", "illegal_argument_exception": // the last: an alias of several indices
			var compact bytes.Buffer
			_ = json.Compact(&compact, reply.Source) // others may have written line feeds (I4); it only fails without a document
			stored[document{it.index, it.id}] = compact.Bytes()
		case "security_exception":
			return nil, "", missingReadError(it.index)
		default:
			return nil, fmt.Sprintf("Elasticsearch at %s, which can't read documents of index %s for now: %s",
				l.t.set.hosts(), it.index, l.t.set.redact(reply.Error.Type+": "+reply.Error.Reason)), nil
		}
	}
	return stored, "", nil
}

func missingReadError(index string) error {
	return fmt.Errorf("the source has left out values that must be read from index %s, and Elasticsearch refuses that. "+
		"Give the connector's user the privilege read on it, or set write.method=UPSERT", index)
}
