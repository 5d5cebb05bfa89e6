package api

import (
	"context"
	"net/http"
	"net/url"
	"strconv"

	"github.com/penstockio/penstock/internal/brokerinfo/mqttsessions"
)

// The types of the requests for the sessions of MQTT clients.
type (
	// MQTTSessionKey names a session by ClientID and User. The user may be "" if only one has that client id.
	MQTTSessionKey = mqttsessions.Key
	// MQTTSession is the response to GET /api/v1/mqtt/session.
	MQTTSession = mqttsessions.Session
	// MQTTSessionPage is the response to GET /api/v1/mqtt/sessions.
	MQTTSessionPage = mqttsessions.Page
)

// MQTTSessions returns up to limit of the sessions whose client ids have a prefix. cursor is "", or Next of the page before.
func (c *Client) MQTTSessions(ctx context.Context, prefix, cursor string, limit int) (MQTTSessionPage, error) {
	query := encodeUnlessEmpty(map[string]string{"prefix": prefix, "cursor": cursor, "limit": strconv.Itoa(limit)})
	return call[MQTTSessionPage](ctx, c, http.MethodGet, "/api/v1/mqtt/sessions?"+query, nil)
}

// MQTTSession returns a session with its subscriptions, and with how many messages wait for it.
func (c *Client) MQTTSession(ctx context.Context, k MQTTSessionKey) (MQTTSession, error) {
	return call[MQTTSession](ctx, c, http.MethodGet, "/api/v1/mqtt/session?"+encodeMQTTKey(k), nil)
}

// DisconnectMQTTSession ends the connection of a session, if it has one.
func (c *Client) DisconnectMQTTSession(ctx context.Context, k MQTTSessionKey) error {
	return c.do(ctx, http.MethodPost, "/api/v1/mqtt/session/disconnect?"+encodeMQTTKey(k), nil, nil)
}

// DeleteMQTTSession ends a session with its connection, its subscriptions and the messages that wait for it.
func (c *Client) DeleteMQTTSession(ctx context.Context, k MQTTSessionKey) error {
	return c.do(ctx, http.MethodDelete, "/api/v1/mqtt/session?"+encodeMQTTKey(k), nil, nil)
}

func encodeMQTTKey(k MQTTSessionKey) string {
	return encodeUnlessEmpty(map[string]string{"client_id": k.ClientID, "user": k.User})
}

// encodeUnlessEmpty returns a query with the parameters that have a value.
func encodeUnlessEmpty(parameters map[string]string) string {
	query := url.Values{}
	for name, value := range parameters {
		if value != "" {
			query.Set(name, value)
		}
	}
	return query.Encode()
}
