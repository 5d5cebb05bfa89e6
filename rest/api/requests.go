package api

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/penstockio/penstock/internal/access"
)

// RequestKind is the kind of change that a user asks for.
type RequestKind string

// The kinds of requests.
const (
	RequestTopic      RequestKind = "topic"
	RequestPartitions RequestKind = "partitions"
	RequestAccess     RequestKind = "access"
	RequestOffsets    RequestKind = "offsets"
)

// RequestState is the state of a request.
type RequestState string

// The states of a request. Only a pending one can be decided.
const (
	RequestPending   RequestState = "pending"
	RequestApproving RequestState = "approving" // it is being carried out, or its worker has stopped meanwhile
	RequestApproved  RequestState = "approved"
	RequestFailed    RequestState = "failed"
	RequestRejected  RequestState = "rejected"
	RequestWithdrawn RequestState = "withdrawn"
	RequestExpired   RequestState = "expired"
)

// NewRequest is the body of POST /api/v1/requests.
type NewRequest struct {
	Kind       RequestKind        `json:"kind"`
	Reason     string             `json:"reason"`
	Topic      string             `json:"topic,omitempty"`
	Group      string             `json:"group,omitempty"`
	Partitions int32              `json:"partitions,omitempty"` // that the topic has afterwards
	Operations []access.Operation `json:"operations,omitempty"` // on either Topic or Group, for the requester
	Offsets    []GroupOffset      `json:"offsets,omitempty"`
}

// GroupOffset is the offset at which a group is to go on in a partition.
type GroupOffset struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
}

// Request is a change that a user has asked for.
type Request struct {
	ID string `json:"id"`
	NewRequest
	User    string    `json:"user"`
	Created time.Time `json:"created"`
	Expires time.Time `json:"expires"`
	RequestDecision
	MayDecide bool `json:"may_decide,omitempty"` // the caller has the permissions to approve or reject it
}

// RequestDecision records who has decided a request, and with which result.
type RequestDecision struct {
	State     RequestState `json:"state"`
	DecidedBy string       `json:"decided_by,omitempty"`
	Decided   time.Time    `json:"decided,omitzero"`
	Comment   string       `json:"comment,omitempty"`
	Error     string       `json:"error,omitempty"` // why it has failed
}

// RequestComment is the body of the calls that decide a request.
type RequestComment struct {
	Comment string `json:"comment,omitempty"`
}

// Resource returns the topic or the group that a request is about.
func (r NewRequest) Resource() (access.ResourceType, string) {
	if r.Group != "" {
		return access.Group, r.Group
	}
	return access.Topic, r.Topic
}

// Summary returns one line that describes all effects of an approval.
func (r NewRequest) Summary() string {
	var items []string
	switch r.Kind {
	case RequestTopic:
		return fmt.Sprintf("create topic %s with %d partition(s)", r.Topic, r.Partitions)
	case RequestPartitions:
		return fmt.Sprintf("grow topic %s to %d partitions", r.Topic, r.Partitions)
	case RequestAccess:
		for _, op := range r.Operations {
			items = append(items, op.String())
		}
		resourceType, name := r.Resource()
		return fmt.Sprintf("allow %s on %s %s", strings.Join(items, ", "), resourceType, name)
	}
	for _, o := range r.Offsets {
		items = append(items, fmt.Sprintf("%s:%d=%d", o.Topic, o.Partition, o.Offset))
	}
	return fmt.Sprintf("reset group %s to %s", r.Group, strings.Join(items, " "))
}

const requestsPath = "/api/v1/requests"

// SubmitRequest asks for a change.
func (c *Client) SubmitRequest(ctx context.Context, asked NewRequest) (Request, error) {
	return call[Request](ctx, c, http.MethodPost, requestsPath, asked)
}

// Requests returns a page of the requests that the caller has made or may decide: pending ones first, then the newest.
func (c *Client) Requests(ctx context.Context, offset int) (Page[Request], error) {
	return call[Page[Request]](ctx, c, http.MethodGet, fmt.Sprintf("%s?offset=%d", requestsPath, offset), nil)
}

// Request returns one request.
func (c *Client) Request(ctx context.Context, id string) (Request, error) {
	return call[Request](ctx, c, http.MethodGet, requestsPath+"/"+url.PathEscape(id), nil)
}

// DecideRequest decides a pending request. verb is approve, reject or withdraw.
func (c *Client) DecideRequest(ctx context.Context, id, verb, comment string) (Request, error) {
	return call[Request](ctx, c, http.MethodPost, requestsPath+"/"+url.PathEscape(id)+"/"+url.PathEscape(verb), RequestComment{comment})
}
