package rest

import (
	"errors"
	"io"
	"net/http"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/internal/eventbus"
	"github.com/penstockio/penstock/internal/eventbus/cloudevent"
	"github.com/penstockio/penstock/internal/eventbus/webhook"
	"github.com/penstockio/penstock/rest/api"
)

// eventBody is the body of a request with events, which the guard has read. Handlers use its bytes without a copy.
type eventBody struct {
	io.ReadCloser
	bytes []byte
}

func (h busHandlers) publishEvents(c *gin.Context) (response, error) {
	events, err := cloudevent.ParseRequest(c.Request.Header, bodyOfEvents(c))
	if err != nil {
		return response{}, refuseEvent(c, err)
	}
	return h.publish(c, events)
}

func (h busHandlers) receiveWebhook(c *gin.Context) (response, error) {
	buses, err := h.buses()
	if err != nil {
		return response{}, err
	}

	r := c.Request
	events, err := buses.ParseWebhook(r.Context(), pathParam(c, "bus"), pathParam(c, "webhook"), r.Header, bodyOfEvents(c))
	if errors.Is(err, webhook.ErrUnverified) {
		h.refusals.count(badLogin)
		c.Header("Connection", "close")
	}
	if err != nil {
		return response{}, refuseEvent(c, err)
	}

	if conn := connectionOf(connOf(r)); conn != nil {
		conn.ticket.EndLogin()
	}
	return h.publish(c, events)
}

// publish responds when the events are durable. For a batch, the response lists those that were refused.
func (h busHandlers) publish(c *gin.Context, events []cloudevent.Parsed) (response, error) {
	buses, err := h.buses()
	if err == nil {
		err = buses.Publish(c.Request.Context(), pathParam(c, "bus"), events)
	}
	if errors.Is(err, eventbus.ErrUnavailable) {
		return response{}, refuseEvent(c, err)
	}
	if err != nil {
		return response{}, err
	}

	var failures []api.PublishFailure
	for i, e := range events {
		if e.Err == nil {
			continue
		}
		// Many clients take 207 for a success, so an event that they should send again fails the whole request.
		refusal := refuseEvent(c, e.Err)
		if refusal.ErrorCode == http.StatusServiceUnavailable || !cloudevent.IsBatch(c.Request.Header) {
			return response{}, refusal
		}
		failures = append(failures, api.PublishFailure{Index: i, Status: refusal.ErrorCode, Message: refusal.Message})
	}

	if conn := connectionOf(connOf(c.Request)); conn != nil {
		conn.publishesTo = c.Request.URL.Path
	}
	if len(failures) > 0 {
		return response{status: http.StatusMultiStatus, body: api.PublishResult{Failures: failures}}, nil
	}
	return response{status: http.StatusAccepted}, nil
}

// isFromPublisher reports whether a request comes over a connection that has published events to the same path. Such a
// client has logged in or signed a request, so the rate limit for anonymous requests does not apply to it.
func isFromPublisher(r *http.Request) bool {
	conn := connectionOf(connOf(r))
	return conn != nil && conn.publishesTo != "" && conn.publishesTo == r.URL.Path
}

func refuseEvent(c *gin.Context, err error) *api.Error {
	status := http.StatusBadRequest
	switch {
	case errors.Is(err, eventbus.ErrUnavailable):
		status = http.StatusServiceUnavailable
		c.Header("Retry-After", "1")
	case errors.Is(err, eventbus.ErrSchema):
		status = http.StatusUnprocessableEntity
	case errors.Is(err, cloudevent.ErrTooLarge):
		status = http.StatusRequestEntityTooLarge
	case errors.Is(err, cloudevent.ErrFormat):
		status = http.StatusUnsupportedMediaType
	case errors.Is(err, webhook.ErrUnverified):
		status = http.StatusUnauthorized
	}
	return api.Errorf(status, "%v", err)
}

func bodyOfEvents(c *gin.Context) []byte { return c.Request.Body.(eventBody).bytes }
