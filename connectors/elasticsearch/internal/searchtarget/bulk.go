package searchtarget

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net/http"
	"sync"

	"github.com/tidwall/gjson"
	"golang.org/x/sync/errgroup"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/backoff"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/internal/inflight"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

// bulk sends the operations that it gets in bounded requests. They are applied in any order.
//
// A failure stops new requests, but those in flight finish. The server could apply a canceled one after newer writes.
type bulk struct {
	target   *Target
	alias    string
	ctx      context.Context // of the requests
	sending  context.Context // ends when a request has failed
	requests *errgroup.Group
	next     *request // nil until it gets an item

	refused *refusedDocuments // nil: a refused document is a failure
}

// request is the body of a bulk request.
type request struct {
	body []byte
	ends []int // of its items

	// A server may refuse a request before it has read the body, which the HTTP client then still sends in the background.
	mayBeRead bool
}

// spareRequests has empty requests. A body of vectors has megabytes, and would be copied many times while it grows.
var spareRequests = sync.Pool{New: func() any { return &request{} }}

// copyItem appends an item of another request.
func (r *request) copyItem(from *request, i int) {
	start := 0
	if i > 0 {
		start = from.ends[i-1]
	}
	r.body = append(r.body, from.body[start:from.ends[i]]...)
	r.ends = append(r.ends, len(r.body))
}

// bulk returns when the server has all operations that fill adds.
func (t *Target) bulk(ctx context.Context, alias string, fill func(*bulk) error) error {
	b := &bulk{target: t, alias: alias, ctx: ctx}
	b.requests, b.sending = errgroup.WithContext(ctx)
	b.requests.SetLimit(t.options.InFlight)

	err := fill(b)
	if err == nil {
		err = b.flush()
	}
	return cmp.Or(b.requests.Wait(), err)
}

// add adds an operation. An update has some fields of a document, and creates it if necessary.
func (b *bulk) add(op cluster.Op, id, source []byte) error { return b.addIf(op, id, source, "") }

// addIf is like add with a condition, which is further members of the operation, each after a comma.
func (b *bulk) addIf(op cluster.Op, id, source []byte, condition string) error {
	if b.next == nil {
		b.next = spareRequests.Get().(*request)
	}

	body := append(append(b.next.body, `{"`...), op.String()...)
	body = jsonvalue.AppendString(append(body, `":{"_id":`...), id)
	body = append(append(body, condition...), "}}\n"...)
	switch op {
	case cluster.OpIndex:
		body = append(append(body, source...), '\n')
	case cluster.OpUpdate:
		body = append(append(append(body, `{"doc_as_upsert":true,"doc":`...), source...), "}\n"...)
	}
	b.next.body, b.next.ends = body, append(b.next.ends, len(body))

	if len(b.next.ends) < b.target.options.BulkItems && len(body) < b.target.options.BulkBytes {
		return nil
	}
	return b.flush()
}

func (b *bulk) flush() error {
	if err := b.sending.Err(); err != nil || b.next == nil {
		return err
	}

	full := b.next
	b.next = nil
	b.requests.Go(func() error {
		err := b.deliver(full)
		if err == nil && !full.mayBeRead {
			full.body, full.ends = full.body[:0], full.ends[:0]
			spareRequests.Put(full)
		}
		return err
	})
	return nil
}

// deliver sends a request, and again those of its items for which the server was too busy.
func (b *bulk) deliver(r *request) error {
	client := b.target.client
	var delays backoff.Backoff
	for attempt := int32(0); ; attempt++ {
		if err := b.sending.Err(); err != nil {
			return err
		}

		left, err := b.send(r)
		switch {
		case err != nil || len(left.ends) == 0:
			return err
		case attempt >= client.MaxRetries:
			return connectapi.Retry(fmt.Errorf("writing to %s: Elasticsearch at %s is overloaded", b.alias, client.Hosts()), 0)
		}

		if err := client.Pause(b.sending, &delays, false); err != nil {
			return err
		}
		r = left
	}
}

// send sends a request once, and returns the items for which the server was too busy.
func (b *bulk) send(r *request) (*request, error) {
	ctx, cancel := inflight.WithGrace(b.ctx)
	defer cancel()

	t, doing := b.target, "writing to "+b.alias
	status, reply, err := t.client.BulkToAlias(ctx, b.alias, r.body, len(r.ends))
	r.mayBeRead = r.mayBeRead || status != http.StatusOK
	switch {
	case err != nil:
		return nil, t.unanswered(doing, err)
	case status == http.StatusOK && bytes.HasPrefix(reply, []byte(`{"errors":false`)):
		return &request{}, nil
	case status == http.StatusOK:
		return b.judgeItems(r, reply)
	case status == http.StatusRequestEntityTooLarge:
		return &request{}, b.deliverHalves(r)
	case status == http.StatusTooManyRequests && cluster.ErrorOf(reply).Type != cluster.TypeBlocked:
		return r, nil
	}
	return nil, t.refused(doing, status, cluster.ErrorOf(reply))
}

func (b *bulk) deliverHalves(r *request) error {
	if len(r.ends) == 1 {
		action, _, _ := bytes.Cut(r.body, []byte("\n"))
		reason := fmt.Sprintf("has %d bytes. Raise the server's http.max_content_length", len(r.body))
		return b.refuse(gjson.GetBytes(action, "*._id").Str, "it "+reason, fmt.Errorf("the request %s %s", action, reason))
	}

	var halves [2]request
	for i := range r.ends {
		halves[2*i/len(r.ends)].copyItem(r, i)
	}
	if err := b.deliver(&halves[0]); err != nil {
		return err
	}
	return b.deliver(&halves[1])
}

// judgeItems returns the items for which the server was too busy, or the error of another.
func (b *bulk) judgeItems(r *request, reply []byte) (*request, error) {
	replies, err := cluster.ParseReply(reply, len(r.ends))
	if err != nil {
		return nil, err
	}

	left := &request{}
	for i, item := range replies {
		if item.Error == nil { // also a delete of a document that does not exist
			continue
		}

		doing := fmt.Sprintf("writing document %q to %s", item.ID, b.alias)
		switch verdict := cluster.JudgeItem(cluster.OpIndex, false, &item); {
		case verdict == cluster.Wait:
			left.copyItem(r, i)
		case verdict == cluster.Refused && isAboutValues(item.Error):
			reason := b.target.client.Redact(item.Error.String())
			if err := b.refuse(item.ID, reason, b.target.describe(doing, item.Status, *item.Error)); err != nil {
				return nil, err
			}
		case verdict == cluster.Refused:
			return nil, table.Reject(b.target.describe(doing, item.Status, *item.Error))
		case item.Status >= http.StatusInternalServerError: // a shard of this table is missing, and others may go on
			return nil, b.target.describe(doing, item.Status, *item.Error)
		default:
			return nil, b.target.refused(doing, item.Status, *item.Error)
		}
	}
	return left, nil
}
