package searchtarget

import (
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"time"

	"github.com/elastic/go-elasticsearch/v8/esapi"
	"github.com/tidwall/gjson"

	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
)

const (
	idsInPage  = 2000
	scrollTime = 5 * time.Minute // how long the server waits for the request of the next page
)

// object is an object of JSON.
type object = map[string]any

func term(field string, value any) object { return object{"term": object{field: value}} }

type hit struct {
	ID     string                     `json:"_id"`
	Source map[string]json.RawMessage `json:"_source"`

	// These are set if the search asks for them.
	Sequence int64 `json:"_seq_no"`
	Term     int64 `json:"_primary_term"`
}

// callShards is like call, but it is an error if any shard has failed.
func (t *Target) callShards(ctx context.Context, doing string, request esapi.Request) (response gjson.Result, err error) {
	err = t.call(ctx, doing, request, &response)
	if failed := response.Get("_shards.failed").Int(); err == nil && failed > 0 {
		err = fmt.Errorf("%s: %d shards have failed. Check the health of the cluster", doing, failed)
	}
	return response, err
}

func (t *Target) refresh(ctx context.Context, name string) error {
	_, err := t.callShards(ctx, "refreshing index "+name, esapi.IndicesRefreshRequest{Index: cluster.InPath(name)})
	return err
}

// search yields all documents that match, of those that were written before it. An error ends the sequence.
func (t *Target) search(ctx context.Context, alias string, body object) iter.Seq2[hit, error] {
	return func(yield func(hit, error) bool) {
		for raw, err := range t.searchRaw(ctx, alias, body) {
			var h hit
			if err == nil {
				err = json.Unmarshal([]byte(raw.Raw), &h)
			}
			if !yield(h, err) || err != nil {
				return
			}
		}
	}
}

// searchRaw is like search, but does not decode the hits.
func (t *Target) searchRaw(ctx context.Context, alias string, body object) iter.Seq2[gjson.Result, error] {
	return func(yield func(gjson.Result, error) bool) {
		if err := t.refresh(ctx, alias); err != nil {
			yield(gjson.Result{}, err)
			return
		}

		var scrollID string
		defer func() { t.endScroll(ctx, scrollID) }()

		unsorted := object{"sort": "_doc"}
		maps.Copy(unsorted, body)
		var request esapi.Request = esapi.SearchRequest{
			Index:                     cluster.InPath(alias),
			Body:                      cluster.JSONBody(unsorted),
			Scroll:                    scrollTime,
			AllowPartialSearchResults: esapi.BoolPtr(false),
		}
		for count := int64(0); ; {
			page, err := t.callShards(ctx, "searching index "+alias, request)
			if err != nil {
				yield(gjson.Result{}, err)
				return
			}

			scrollID = page.Get("_scroll_id").Str
			earlier := count
			for _, h := range page.Get("hits.hits").ForEach {
				if count++; !yield(h, nil) {
					return
				}
			}
			if count == earlier || count >= page.Get("hits.total.value").Int() {
				return
			}
			request = esapi.ScrollRequest{Body: cluster.JSONBody(object{"scroll_id": scrollID}), Scroll: scrollTime}
		}
	}
}

// endScroll frees a search. If that fails, the server does so after scrollTime.
func (t *Target) endScroll(ctx context.Context, id string) {
	if id != "" {
		_ = t.call(ctx, "ending a search", esapi.ClearScrollRequest{Body: cluster.JSONBody(object{"scroll_id": id})}, nil)
	}
}
