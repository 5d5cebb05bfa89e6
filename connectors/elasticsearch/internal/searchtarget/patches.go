package searchtarget

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/elastic/go-elasticsearch/v8/esapi"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
)

// In a partial update the server merges an object with the one that the document has, so a member that was removed would stay. A
// patch with such a column therefore reads its documents, and writes them whole (I3). Only this task writes them.

// needsWholeDocuments reports whether a batch is a patch that the server would not apply exactly.
func needsWholeDocuments(batch *replica.Batch) bool {
	return batch.Op == replica.Patch && slices.ContainsFunc(batch.Columns, func(c replica.Column) bool {
		return hasOwnForm(c.Type) && formOf(c.Type) != setForm
	})
}

func addPatchedDocuments(b *bulk, t *replica.Table, batch *replica.Batch) error {
	const documentsPerRequest = 100 // they may be large

	e := newEncoder(t, batch.Columns)
	for rows := range slices.Chunk(batch.Rows, documentsPerRequest) {
		ids, patches := make([]string, len(rows)), make([]map[string]json.RawMessage, len(rows))
		for i, row := range rows {
			err := e.encode(cluster.OpUpdate, row)
			if err == nil {
				ids[i], err = string(e.id), json.Unmarshal(e.source, &patches[i])
			}
			if err != nil {
				return table.Reject(err)
			}
		}

		documents, err := b.readDocuments(ids)
		if err != nil {
			return err
		}
		for i, document := range documents {
			for _, c := range batch.Columns { // a patch has no member for a null vector
				delete(document, c.Name)
				delete(document, c.Name+unindexedSuffix)
			}
			maps.Copy(document, patches[i])
			source, _ := json.Marshal(document) // its members have been decoded
			if err := b.add(cluster.OpIndex, []byte(ids[i]), source); err != nil {
				return err
			}
		}
	}
	return nil
}

// readDocuments returns the latest _source for each id. That of a missing document is empty.
func (b *bulk) readDocuments(ids []string) (documents []map[string]json.RawMessage, err error) {
	var found struct {
		Docs []struct {
			Source map[string]json.RawMessage `json:"_source"`
			Error  json.RawMessage
		}
	}
	doing := "reading documents of " + b.alias
	request := esapi.MgetRequest{Index: cluster.InPath(b.alias)[0], Body: cluster.JSONBody(object{"ids": ids})}
	if err := b.target.call(b.ctx, doing, request, &found); err != nil {
		return nil, err
	}
	if len(found.Docs) != len(ids) {
		return nil, fmt.Errorf("%s: the response has %d documents for %d ids", doing, len(found.Docs), len(ids))
	}

	for _, d := range found.Docs {
		if d.Error != nil {
			if cause := cluster.ErrorOf(fmt.Appendf(nil, `{"error":%s}`, d.Error)); cause.Type != cluster.TypeNoIndex {
				return nil, fmt.Errorf("%s: %s", doing, b.target.client.Redact(cause.String()))
			}
			return nil, fmt.Errorf("%s: %w", doing, errNoIndex)
		}
		if d.Source == nil {
			d.Source = map[string]json.RawMessage{}
		}
		documents = append(documents, d.Source)
	}
	return documents, nil
}
