package searchtarget

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/elastic/go-elasticsearch/v8/esapi"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
)

// isAboutValues reports whether the error of a bulk item says that a field can't take a value of the document. Other errors, such
// as a missing ingest pipeline or a limit of the mapping, would concern the next document too.
func isAboutValues(cause *cluster.Cause) bool {
	text := cause.String()
	mentions := func(phrases ...string) bool {
		return slices.ContainsFunc(phrases, func(phrase string) bool { return strings.Contains(text, phrase) })
	}

	switch cause.Type {
	case "mapper_parsing_exception", "document_parsing_exception":
		return !mentions("Limit of total fields", "Limit of mapping depth")
	case "strict_dynamic_mapping_exception": // within a column, the members differ from row to row
		return !mentions("within [_doc]")
	case "illegal_argument_exception":
		return mentions("immense term", "startOffset must be", "is too large, must be", "cannot be changed from type")
	}
	return false
}

// refusedDocuments collects the documents of a bulk that the server has refused for their values.
type refusedDocuments struct {
	mu      sync.Mutex
	reasons map[string]string // by id
}

var errTooManyRefused = errors.New("the server has refused too many documents")

// refuse notes a document that can't be written for its values. Unless the bulk leaves such documents out, it returns the error.
func (b *bulk) refuse(id, reason string, err error) error {
	refused := b.refused
	if refused == nil {
		return table.Reject(err)
	}

	refused.mu.Lock()
	defer refused.mu.Unlock()
	if refused.reasons[id] = reason; len(refused.reasons) > replica.MaxLeftOutRows {
		return errTooManyRefused
	}
	return nil
}

// writeBatches writes rows into a table through an alias. With mayLeaveOut, a refusal is a [replica.RefusalError].
func (t *Target) writeBatches(
	ctx context.Context, alias string, into *replica.Table, batches []*replica.Batch, mayLeaveOut bool,
) error {
	var refused *refusedDocuments
	if mayLeaveOut {
		refused = &refusedDocuments{reasons: map[string]string{}}
	}

	err := t.bulk(ctx, alias, func(b *bulk) error {
		b.refused = refused
		for _, batch := range batches {
			if err := addBatch(b, into, batch); err != nil {
				return err
			}
		}
		return nil
	})
	switch {
	case !mayLeaveOut:
		return err
	case table.IsRejection(err):
		return &replica.RefusalError{Err: err}
	case err != nil && !errors.Is(err, errTooManyRefused), len(refused.reasons) == 0:
		return err
	}
	return &replica.RefusalError{Err: errors.New("the server has refused some documents"), Rows: refused.among(into, batches)}
}

// among returns the rows of the refused documents.
func (r *refusedDocuments) among(of *replica.Table, batches []*replica.Batch) (rows []replica.RefusedRow) {
	for _, batch := range batches {
		e := newEncoder(of, batch.Columns)
		for _, row := range batch.Rows {
			if e.encode(cluster.OpDelete, row) != nil { // that only sets the id
				continue
			}
			if reason, isRefused := r.reasons[string(e.id)]; isRefused {
				rows = append(rows, replica.RefusedRow{Batch: batch, Row: row, ID: string(e.id), Reason: reason})
			}
		}
	}
	return rows
}

// checkAbsent returns a [replica.RefusalError] if readers see documents with some of the ids.
func (t *Target) checkAbsent(ctx context.Context, name string, ids []string) error {
	if len(ids) == 0 {
		return nil
	}

	var reply struct {
		Docs []struct {
			ID    string `json:"_id"`
			Found bool
			Error *cluster.Cause
		}
	}
	doing := "looking for refused documents in " + name
	request := esapi.MgetRequest{Index: cluster.InPath(name)[0], Source: []string{"false"}, Body: cluster.JSONBody(object{"ids": ids})}
	if err := t.call(ctx, doing, request, &reply); err != nil {
		return err
	}

	present := &replica.RefusalError{Err: fmt.Errorf("index %s has documents that its successor refuses", name)}
	for _, d := range reply.Docs {
		switch {
		case d.Error != nil && d.Error.Type != cluster.TypeNoIndex:
			return table.Reject(fmt.Errorf("%s: %s", doing, t.client.Redact(d.Error.String())))
		case d.Found:
			present.Rows = append(present.Rows, replica.RefusedRow{ID: d.ID})
		}
	}
	if present.Rows == nil {
		return nil
	}
	return present
}
