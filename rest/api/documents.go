package api

import (
	"context"
	"encoding/json"
	"net/http"
	"strconv"
)

// Document describes a table whose rows join those of several source tables. See docs/pipelines/documents.md.
type Document struct {
	Root    string                       `json:"root"`
	Columns []string                     `json:"columns,omitempty"` // none: all
	Embed   map[string]Embedding         `json:"embed,omitempty"`
	Mapping map[string]map[string]string `json:"mapping,omitempty"` // settings of a search index, by field

	IndexSettings map[string]string `json:"index_settings,omitempty"`
	MaxBytes      int               `json:"max_bytes,omitempty"`

	Vectors map[string]VectorRule `json:"vectors,omitempty"` // embeddings, by the names of new fields
}

// Embedding is a field of a document that has the rows of another table, or an aggregate of them.
type Embedding struct {
	Table     string            `json:"table"`
	On        map[string]string `json:"on,omitempty"` // a column of Table or Through for each one of the enclosing table
	Through   string            `json:"through,omitempty"`
	ThroughOn map[string]string `json:"through_on,omitempty"` // a column of Table for each one of Through

	Columns []string                     `json:"columns,omitempty"`
	OrderBy []string                     `json:"order_by,omitempty"`
	Embed   map[string]Embedding         `json:"embed,omitempty"`
	Mapping map[string]map[string]string `json:"mapping,omitempty"`

	// With one of these, the field has an aggregate in the place of the rows. All but Count name a column of Table.
	Count bool   `json:"count,omitempty"`
	Sum   string `json:"sum,omitempty"`
	Min   string `json:"min,omitempty"`
	Max   string `json:"max,omitempty"`
	Avg   string `json:"avg,omitempty"`
	List  string `json:"list,omitempty"`
}

// PipelinePreview is the response to POST /pipelines/{name}/preview.
type PipelinePreview struct {
	Samples  []DocumentSample `json:"samples"` // sorted by name
	Warnings []string         `json:"warnings,omitempty"`
}

// DocumentSample has the first documents of one kind.
type DocumentSample struct {
	Name      string            `json:"name"`
	Documents []json.RawMessage `json:"documents"`
}

// PreviewPipeline returns up to count documents of each kind that a pipeline would write. It stores nothing.
func (c *Client) PreviewPipeline(ctx context.Context, p Pipeline, count int) (PipelinePreview, error) {
	return call[PipelinePreview](ctx, c, http.MethodPost, pipelinePath(p.Name)+"/preview?count="+strconv.Itoa(count), p)
}
