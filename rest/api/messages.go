package api

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/penstockio/penstock/internal/brokerinfo/messages"
)

// The types of the requests for the messages of the bundled broker.
type (
	// MessageQuery selects messages by ID, Key, From, To and Partition, or parked ones by State. Limit and Cursor choose a page.
	MessageQuery = messages.Query
	// MessagePage is the response to GET /api/v1/topics/{topic}/messages and to GET /api/v1/parked.
	MessagePage = messages.Page
	// MessageDetails is the response to GET /api/v1/topics/{topic}/messages/{location}.
	MessageDetails = messages.Details
	// MessageDecision is "commit", "rollback" or "recall".
	MessageDecision = messages.Decision
)

// FindMessages returns a page of the messages of a topic.
func (c *Client) FindMessages(ctx context.Context, topic string, q MessageQuery) (MessagePage, error) {
	return call[MessagePage](ctx, c, http.MethodGet, messagesPath(topic)+"?"+encodeMessageQuery(q, ""), nil)
}

// ParkedMessages returns a page of the delayed and transactional messages that wait in a topic, or in all if that is "".
func (c *Client) ParkedMessages(ctx context.Context, topic string, q MessageQuery) (MessagePage, error) {
	return call[MessagePage](ctx, c, http.MethodGet, "/api/v1/parked?"+encodeMessageQuery(q, topic), nil)
}

// Message returns the message at a location, with its trace.
func (c *Client) Message(ctx context.Context, topic, location string) (MessageDetails, error) {
	return call[MessageDetails](ctx, c, http.MethodGet, messagesPath(topic)+"/"+url.PathEscape(location), nil)
}

// DecideMessage commits, rolls back or recalls a parked message.
func (c *Client) DecideMessage(ctx context.Context, topic, location string, d MessageDecision) error {
	return c.do(ctx, http.MethodPost, messagesPath(topic)+"/"+url.PathEscape(location)+"/"+string(d), nil, nil)
}

func messagesPath(topic string) string {
	return "/api/v1/topics/" + url.PathEscape(topic) + "/messages"
}

func encodeMessageQuery(q MessageQuery, topic string) string {
	query := url.Values{}
	for name, value := range map[string]string{"topic": topic, "id": q.ID, "key": q.Key, "state": q.State, "cursor": q.Cursor} {
		if value != "" {
			query.Set(name, value)
		}
	}
	for name, t := range map[string]time.Time{"from": q.From, "to": q.To} {
		if !t.IsZero() {
			query.Set(name, t.Format(time.RFC3339Nano))
		}
	}

	if q.Partition != nil {
		query.Set("partition", strconv.Itoa(int(*q.Partition)))
	}
	if q.Limit != 0 {
		query.Set("limit", strconv.Itoa(q.Limit))
	}
	return query.Encode()
}
