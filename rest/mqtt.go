package rest

import (
	"context"
	"encoding/base64"
	"errors"
	"net/http"
	"strconv"
	"strings"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/internal/brokerinfo/mqttsessions"
	"github.com/penstockio/penstock/rest/api"
)

const maxMQTTSessionsOfPage = 1000

// mqttHandlers serve the sessions of MQTT clients.
type mqttHandlers struct {
	sessions mqttsessions.Admin
}

// route adds the calls for the sessions of MQTT clients. A session is named in the query, since browsers and proxies
// would rewrite a path with a client id such as "..".
func (h mqttHandlers) route(engine *gin.Engine) {
	group := engine.Group("/api/v1/mqtt", h.requireMQTT)
	group.GET("/sessions", respond(h.listMQTTSessions))
	group.GET("/session", respond(h.onMQTTSession(h.showMQTTSession)))
	group.DELETE("/session", respond(h.onMQTTSession(h.deleteMQTTSession)))
	group.POST("/session/disconnect", respond(h.onMQTTSession(h.disconnectMQTTSession)))
}

func (h mqttHandlers) requireMQTT(c *gin.Context) {
	if h.sessions == nil {
		abort(c, api.Errorf(http.StatusNotFound,
			"This node does not serve MQTT: ask the server that runs the bundled broker, and start that with --mqtt-listen"))
	}
}

func (h mqttHandlers) listMQTTSessions(c *gin.Context) (response, error) {
	if err := checkQuery(c, "prefix", "limit", "cursor"); err != nil {
		return response{}, err
	}
	limit, err := strconv.Atoi(c.DefaultQuery("limit", "50"))
	if err != nil || limit < 1 || limit > maxMQTTSessionsOfPage {
		return response{}, api.Errorf(http.StatusBadRequest, "query parameter limit must be from 1 to %d", maxMQTTSessionsOfPage)
	}

	// A cursor is the key of the first session of its page. No client id has U+0000.
	cursor, err := base64.RawURLEncoding.DecodeString(c.Query("cursor"))
	if err != nil {
		return response{}, api.Errorf(http.StatusBadRequest, "query parameter cursor must be the member next of a page")
	}
	var from mqttsessions.Key
	from.ClientID, from.User, _ = strings.Cut(string(cursor), "\x00")

	found, err := h.sessions.Sessions(c.Query("prefix"), from, limit+1)
	page := mqttsessions.Page{Items: append([]mqttsessions.Session{}, found[:min(limit, len(found))]...)}
	if len(found) > limit {
		page.Next = base64.RawURLEncoding.EncodeToString([]byte(found[limit].ClientID + "\x00" + found[limit].User))
	}
	return success(page), err
}

// onMQTTSession returns a handler that calls another with the session that the query names.
func (h mqttHandlers) onMQTTSession(handle func(context.Context, mqttsessions.Key) (response, error)) handler {
	return timed(func(ctx context.Context, c *gin.Context) (r response, err error) {
		if err := checkQuery(c, "client_id", "user"); err != nil {
			return r, err
		}
		key := mqttsessions.Key{ClientID: c.Query("client_id"), User: c.Query("user")}
		if key.ClientID == "" {
			return r, api.Errorf(http.StatusBadRequest, "query parameter client_id is missing")
		}

		if key.User == "" {
			key.User, err = h.userOfMQTTClient(key.ClientID)
		}
		if err == nil {
			r, err = handle(ctx, key)
		}

		switch isMissing := errors.Is(err, mqttsessions.ErrNoSession); {
		case isMissing && key.User != "":
			err = api.Errorf(http.StatusNotFound, "User %.200q has no MQTT session with the client id %.200q", key.User, key.ClientID)
		case isMissing:
			err = api.Errorf(http.StatusNotFound, "No MQTT session has the client id %.200q", key.ClientID)
		}
		return r, err
	})
}

// userOfMQTTClient returns the one user that has a session with a client id.
func (h mqttHandlers) userOfMQTTClient(clientID string) (string, error) {
	switch found, err := h.sessions.Sessions(clientID, mqttsessions.Key{}, 2); {
	case err != nil:
		return "", err
	case len(found) == 0 || found[0].ClientID != clientID:
		return "", mqttsessions.ErrNoSession
	case len(found) > 1 && found[1].ClientID == clientID:
		return "", api.Errorf(http.StatusBadRequest, "Several users have the client id %.200q: name one, such as %q or %q",
			clientID, found[0].User, found[1].User)
	default:
		return found[0].User, nil
	}
}

func (h mqttHandlers) showMQTTSession(ctx context.Context, k mqttsessions.Key) (response, error) {
	session, err := h.sessions.Session(ctx, k)
	return success(session), err
}

func (h mqttHandlers) deleteMQTTSession(ctx context.Context, k mqttsessions.Key) (response, error) {
	return response{status: http.StatusNoContent}, h.sessions.Delete(ctx, k)
}

func (h mqttHandlers) disconnectMQTTSession(ctx context.Context, k mqttsessions.Key) (response, error) {
	return response{status: http.StatusNoContent}, h.sessions.Disconnect(ctx, k)
}
