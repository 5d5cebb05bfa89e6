package api

import (
	"context"
	"net/http"
)

// ReloadRequest is the body of POST /api/v1/connectors/{name}/reload.
type ReloadRequest struct {
	Topics       []string `json:"topics,omitempty"`        // none: all topics of the sink
	FromSnapshot string   `json:"from_snapshot,omitempty"` // the source that loads their tables again; empty: from the topics
	Force        bool     `json:"force,omitempty"`         // even if the new target may lack what the old one has

	// SkipBadRecords lets the reload skip the records that the sink would skip or drop. Otherwise it stops at the first.
	SkipBadRecords bool `json:"skip_bad_records,omitempty"`
}

// AutoSource as [ReloadRequest.FromSnapshot] stands for the one source that writes the topics of the reload. Connectors use it
// in their advice, since they know no other connector.
const AutoSource = "auto"

// ReloadState is how far a reload has come.
type ReloadState string

// The states of a reload.
const (
	ReloadSnapshotting ReloadState = "SNAPSHOTTING" // the source has not sent all rows yet
	ReloadLoading      ReloadState = "LOADING"
	ReloadFailing      ReloadState = "FAILING" // it goes on if the problem goes away
	ReloadDone         ReloadState = "DONE"
	ReloadCancelled    ReloadState = "CANCELLED"
)

// ReloadInfo is the answer to the calls of /api/v1/connectors/{name}/reload.
type ReloadInfo struct {
	ID      string      `json:"id"`
	Loader  string      `json:"loader"` // the connector that writes the new target
	State   ReloadState `json:"state"`
	Backlog int64       `json:"backlog"` // about how many records the loader has yet to write
	Problem string      `json:"problem,omitempty"`

	Warnings []string `json:"warnings,omitempty"` // of the start of a reload, or of its cancellation
}

// StartReload begins to build the target of a sink anew.
func (c *Client) StartReload(ctx context.Context, name string, request ReloadRequest) (ReloadInfo, error) {
	return call[ReloadInfo](ctx, c, http.MethodPost, reloadPath(name), request)
}

// Reload returns the state of a sink's last reload.
func (c *Client) Reload(ctx context.Context, name string) (ReloadInfo, error) {
	return call[ReloadInfo](ctx, c, http.MethodGet, reloadPath(name), nil)
}

// CancelReload gives a reload up.
func (c *Client) CancelReload(ctx context.Context, name string) (ReloadInfo, error) {
	return call[ReloadInfo](ctx, c, http.MethodDelete, reloadPath(name), nil)
}

// AcknowledgeWarnings removes the warnings about missing or wrong data from a connector's status.
func (c *Client) AcknowledgeWarnings(ctx context.Context, name string) error {
	return c.do(ctx, http.MethodDelete, "/api/v1"+connectorPath(name)+"/warnings", nil, nil)
}

func reloadPath(connector string) string { return "/api/v1" + connectorPath(connector) + "/reload" }
