package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/elastic/go-elasticsearch/v8/esapi"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Document identifies a document.
type Document struct {
	Index   string `json:"_index"`
	ID      string `json:"_id"`
	Routing string `json:"_routing"`
	Version int64  `json:"_version"`
}

// documentPage is the response to a search.
type documentPage struct {
	ScrollID string               `json:"_scroll_id"`
	Shards   struct{ Failed int } `json:"_shards"`
	Hits     struct {
		Total struct{ Value int64 }
		Hits  []Document
	}
}

const (
	pageDocuments = 1000
	scrollTime    = 5 * time.Minute
)

// EachDocument calls visit for all documents that an index or an alias has now. If it has missed some, its error is transient.
func (a *Admin) EachDocument(ctx context.Context, index string, visit func(Document) error) error {
	var page documentPage
	err := a.Call(ctx, "refreshing index "+index, func() esapi.Request { return esapi.IndicesRefreshRequest{Index: InPath(index)} }, &page)
	if err != nil {
		return err
	}

	var scrollID string
	defer func() { a.endScroll(ctx, scrollID) }()
	nextPage := func() esapi.Request {
		if scrollID != "" {
			return esapi.ScrollRequest{Body: JSONBody(map[string]any{"scroll_id": scrollID}), Scroll: scrollTime}
		}
		query := map[string]any{"sort": "_doc", "size": pageDocuments, "version": true, "_source": false}
		return esapi.SearchRequest{Index: InPath(index), Body: JSONBody(query), Scroll: scrollTime}
	}

	for count := int64(0); page.Shards.Failed == 0; {
		page = documentPage{}
		if err := a.Call(ctx, "searching index "+index, nextPage, &page); err != nil {
			return err
		}
		scrollID, count = page.ScrollID, count+int64(len(page.Hits.Hits))

		for _, document := range page.Hits.Hits {
			if err := visit(document); err != nil {
				return err
			}
		}
		if count >= page.Hits.Total.Value && page.Shards.Failed == 0 {
			return nil
		}
		if len(page.Hits.Hits) == 0 { // a request that was repeated has skipped a page
			break
		}
	}
	return connectapi.Retry(fmt.Errorf("the server has not listed all documents of index %s", index), 0)
}

// endScroll frees a search. If that fails, the server does so after scrollTime.
func (a *Admin) endScroll(ctx context.Context, id string) {
	if id != "" {
		_, _, _ = a.attempt(ctx, "ending a search", esapi.ClearScrollRequest{Body: JSONBody(map[string]any{"scroll_id": id})})
	}
}
