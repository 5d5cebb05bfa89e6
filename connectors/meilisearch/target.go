package meilisearch

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"net/http"

	"golang.org/x/sync/errgroup"

	"github.com/penstockio/penstock/connect-api/httpclient"
	"github.com/penstockio/penstock/connect-api/tabletarget"
)

const (
	stateIndex      = "penstock_state"
	batchBytes      = 16 << 20 // a server takes requests of 100 MB by default
	pageRows        = 1000
	concurrentReads = 8
)

type target struct {
	client       *client
	embedderKeys map[string]string
}

var (
	_ tabletarget.Reader    = target{}
	_ tabletarget.Swapper   = target{}
	_ tabletarget.Truncater = target{}
	_ tabletarget.Alterer   = target{}
)

func (t target) Exists(ctx context.Context, name string) (bool, error) {
	if err := t.client.awaitQueue(ctx, name); err != nil {
		return false, err
	}
	err := t.client.get(ctx, "/indexes/"+name, &struct{}{})
	return err == nil, unlessMissing(err)
}

func (t target) Create(ctx context.Context, table tabletarget.Table) error {
	err := t.client.write(ctx, http.MethodPost, "/indexes", map[string]string{"uid": table.Name, "primaryKey": idField})
	if err != nil || table.FormerName == "" {
		return err
	}
	return t.copySettings(ctx, table.FormerName, table.Name)
}

// Truncate keeps the index, and so the API keys of its embedders.
func (t target) Truncate(ctx context.Context, table tabletarget.Table) error {
	return t.client.write(ctx, http.MethodDelete, documentsPath(table.Name), nil)
}

// Drop looks for the index first, since deleting a missing one would leave a failed task in the server's history.
func (t target) Drop(ctx context.Context, name string) error {
	if exists, err := t.Exists(ctx, name); !exists {
		return err
	}
	return unlessMissing(t.client.write(ctx, http.MethodDelete, "/indexes/"+name, nil))
}

// Swap copies the settings first, since Meilisearch exchanges them along with the documents.
func (t target) Swap(ctx context.Context, staging tabletarget.Table, name string) error {
	if err := t.copySettings(ctx, name, staging.Name); err != nil {
		return err
	}
	return t.client.write(ctx, http.MethodPost, "/swap-indexes", []map[string][]string{{"indexes": {name, staging.Name}}})
}

func (t target) Alter(_ context.Context, _ tabletarget.Table, change tabletarget.Alteration) error {
	if len(change.Renamed) > 0 || len(change.Dropped) > 0 {
		return errors.ErrUnsupported
	}
	return nil
}

func (t target) Put(ctx context.Context, table tabletarget.Table, rows []tabletarget.Row) error {
	for len(rows) > 0 {
		var batch []map[string]any
		for total := 0; len(rows) > 0 && total < batchBytes; rows = rows[1:] {
			document, size := documentOf(table.Columns, rows[0])
			batch, total = append(batch, document), total+size
		}
		if err := t.replace(ctx, table.Name, batch); err != nil {
			return err
		}
	}
	return nil
}

// replace stores whole documents, and creates their index if it is missing.
func (t target) replace(ctx context.Context, index string, documents []map[string]any) error {
	return t.client.write(ctx, http.MethodPost, documentsPath(index)+"?primaryKey="+idField, documents)
}

func (t target) Delete(ctx context.Context, table tabletarget.Table, keys []string) error {
	ids := make([]string, len(keys))
	for i, key := range keys {
		ids[i] = idOf(key)
	}
	return t.client.write(ctx, http.MethodPost, documentsPath(table.Name)+"/delete-batch", ids)
}

// Get sends a request for each key. A filter on the ids would depend on the index's settings, which belong to the user.
func (t target) Get(ctx context.Context, table tabletarget.Table, keys []string) (map[string]tabletarget.Fields, error) {
	documents := make([]tabletarget.Fields, len(keys))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(concurrentReads)
	for i, key := range keys {
		group.Go(func() error {
			return unlessMissing(t.client.get(ctx, documentsPath(table.Name)+"/"+idOf(key), &documents[i]))
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}

	rows := map[string]tabletarget.Fields{}
	for i, document := range documents {
		if document != nil {
			rows[keys[i]] = fieldsOf(document)
		}
	}
	return rows, nil
}

// Scan reads pages by their offsets, since Meilisearch has no snapshots and no cursors. A delete moves all later documents to lower
// offsets, where the next page would miss them. So each page has to begin with a document that was read before. If it does not,
// the scan steps back.
func (t target) Scan(ctx context.Context, table tabletarget.Table, emit func(tabletarget.Fields) error) error {
	seed, isRead := maphash.MakeSeed(), map[uint64]bool{}
	hashOf := func(document tabletarget.Fields) uint64 { return maphash.Bytes(seed, document[idField]) }

	for offset, limit := 0, pageRows; ; {
		var page struct{ Results []tabletarget.Fields }
		err := t.client.get(ctx, fmt.Sprintf("%s?offset=%d&limit=%d", documentsPath(table.Name), offset, limit), &page)
		if errors.Is(err, httpclient.ErrTooLarge) && limit > 1 {
			limit /= 2
			continue
		}
		if err != nil {
			return err
		}

		overlaps := len(page.Results) > 0 && isRead[hashOf(page.Results[0])]
		if mustOverlap := offset > 0 && limit > 1; mustOverlap && !overlaps {
			offset = max(offset-limit/2, 0)
			continue
		}

		for _, document := range page.Results {
			if hash := hashOf(document); !isRead[hash] {
				isRead[hash] = true
				if err := emit(fieldsOf(document)); err != nil {
					return err
				}
			}
		}
		if len(page.Results) < limit {
			return nil
		}
		offset += max(limit-1, 1)
	}
}

func (t target) State(ctx context.Context, name string) ([]byte, error) {
	if err := t.client.awaitQueue(ctx, stateIndex); err != nil {
		return nil, err
	}
	var document struct{ State hexBytes }
	err := t.client.get(ctx, documentsPath(stateIndex)+"/"+idOf(name), &document)
	return document.State, unlessMissing(err)
}

func (t target) SetState(ctx context.Context, name string, state []byte) error {
	return t.replace(ctx, stateIndex, []map[string]any{{idField: idOf(name), "state": hexBytes(state)}})
}

func (t target) Close() error {
	t.client.close()
	return nil
}

func documentsPath(index string) string { return "/indexes/" + index + "/documents" }
