package api

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"strconv"
)

// Values of [OffsetsRequest.To] besides a time.
const (
	Earliest = "earliest"
	Latest   = "latest"
)

// OffsetsRequest is the body of PATCH /connectors/{name}/offsets. It has either Offsets or To.
type OffsetsRequest struct {
	Offsets []OffsetInfo `json:"offsets,omitempty"` // an offset of null is deleted

	// Not in Kafka Connect: Earliest, Latest or a time in RFC 3339, for all partitions.
	To string `json:"to,omitempty"`

	// Not in Kafka Connect: limits To to one topic of a sink.
	Topic string `json:"topic,omitempty"`
}

// OffsetsOptions are the query parameters of the calls that change offsets. Kafka Connect has none.
type OffsetsOptions struct {
	DryRun bool // dry_run: only show what would change
	Stop   bool // stop: stop the connector for the change, and give it its former state afterwards
}

// OffsetsResult is the answer to PATCH and DELETE /connectors/{name}/offsets.
type OffsetsResult struct {
	Message string `json:"message"`

	// Not in Kafka Connect. They are left out unless the call used something that Kafka Connect does not have. The
	// message has the warnings then.
	Changes  []OffsetChange `json:"changes,omitempty"`
	Warnings []string       `json:"warnings,omitempty"`
}

// OffsetChange is what happens to the offset of one partition. Old or New is null if there is no offset.
type OffsetChange struct {
	Partition json.RawMessage `json:"partition"`
	Old       json.RawMessage `json:"old"`
	New       json.RawMessage `json:"new"`
	Effect    string          `json:"effect"`
}

// AlterOffsets changes offsets of a connector.
func (c *Client) AlterOffsets(
	ctx context.Context, name string, request OffsetsRequest, options OffsetsOptions,
) (OffsetsResult, error) {
	return call[OffsetsResult](ctx, c, http.MethodPatch, options.path(name), request)
}

// ResetOffsets deletes all offsets of a connector.
func (c *Client) ResetOffsets(ctx context.Context, name string, options OffsetsOptions) (OffsetsResult, error) {
	return call[OffsetsResult](ctx, c, http.MethodDelete, options.path(name), nil)
}

// path returns a path that Kafka Connect does not have if an option is set: it would ignore dry_run and make the change.
func (o OffsetsOptions) path(connector string) string {
	path := connectorPath(connector) + "/offsets"
	if o == (OffsetsOptions{}) {
		return path
	}

	query := url.Values{"dry_run": {strconv.FormatBool(o.DryRun)}, "stop": {strconv.FormatBool(o.Stop)}}
	return "/api/v1" + path + "?" + query.Encode()
}
