package rest

import (
	"errors"
	"net/http"
	"strconv"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/audit"
	"github.com/penstockio/penstock/internal/brokerinfo/messages"
	"github.com/penstockio/penstock/rest/api"
)

// messageHandlers serve the messages of RocketMQ clients.
type messageHandlers struct {
	worker   Worker
	messages messages.Finder
}

// route adds the calls that find messages on the broker of this node, and decide on parked ones.
func (h messageHandlers) route(engine *gin.Engine) {
	engine.GET("/api/v1/parked", h.requireMessages, respond(h.listParked))

	group := engine.Group("/api/v1/topics/:topic/messages", h.requireMessages, h.refuseInternalTopic)
	group.GET("", respond(h.findMessages))
	group.GET("/:location", respond(h.showMessage))
	for _, d := range []messages.Decision{messages.Commit, messages.Rollback, messages.Recall} {
		group.POST("/:location/"+string(d), respond(h.decideMessage(d)))
	}
}

func (h messageHandlers) requireMessages(c *gin.Context) {
	if h.messages == nil {
		abort(c, api.Errorf(http.StatusNotFound,
			"Only the bundled broker finds messages, and this node has none: ask the server that runs it"))
	}
}

// checkNotInternal refuses the topics that have the secrets of connectors. A node without a worker does not know them, but
// serves messages only to the owner of its data directory.
func (h messageHandlers) checkNotInternal(topic string) error {
	if h.worker == nil {
		return nil
	}
	return h.worker.Browser().RefuseInternal(topic)
}

func (h messageHandlers) refuseInternalTopic(c *gin.Context) {
	if err := h.checkNotInternal(pathParam(c, "topic")); err != nil {
		abort(c, toAPIError(err))
	}
}

func (h messageHandlers) findMessages(c *gin.Context) (response, error) {
	query, err := parseMessageQuery(c, "id", "key", "from", "to", "partition")
	if err != nil {
		return response{}, err
	}

	topic := pathParam(c, "topic")
	page, err := h.messages.Find(c.Request.Context(), topic, query)
	if err == nil {
		auditReading(c, topic)
	}
	return success(page), explainMessageError(err)
}

func (h messageHandlers) showMessage(c *gin.Context) (response, error) {
	if err := checkQuery(c); err != nil {
		return response{}, err
	}

	topic := pathParam(c, "topic")
	isVisible := func(group string) bool { return sessionOf(c).IsAllowed(access.Describe, access.Group, group) }
	details, err := h.messages.Show(c.Request.Context(), topic, pathParam(c, "location"), isVisible)
	if err == nil {
		auditReading(c, topic)
	}
	return success(details), explainMessageError(err)
}

func (h messageHandlers) listParked(c *gin.Context) (response, error) {
	query, err := parseMessageQuery(c, "topic", "state")
	if err != nil {
		return response{}, err
	}

	wanted := c.Query("topic")
	page, err := h.messages.Parked(c.Request.Context(), query, func(topic string) bool {
		isWanted := wanted == "" || wanted == topic
		return isWanted && sessionOf(c).IsAllowed(access.Read, access.Topic, topic) && h.checkNotInternal(topic) == nil
	})

	isAudited := map[string]bool{}
	for _, m := range page.Items {
		if !isAudited[m.Topic] {
			isAudited[m.Topic] = true
			auditReading(c, m.Topic)
		}
	}
	return success(page), explainMessageError(err)
}

func (h messageHandlers) decideMessage(d messages.Decision) handler {
	return func(c *gin.Context) (response, error) {
		if err := checkQuery(c); err != nil {
			return response{}, err
		}
		err := h.messages.Decide(c.Request.Context(), pathParam(c, "topic"), pathParam(c, "location"), d, sessionOf(c).User)
		return response{status: http.StatusNoContent}, explainMessageError(err)
	}
}

func auditReading(c *gin.Context, topic string) {
	sessionOf(c).Record(audit.Check, "topic:"+topic, "its records are read through the REST interface")
}

// parseMessageQuery parses the parameters of a page, and those that are named.
func parseMessageQuery(c *gin.Context, names ...string) (messages.Query, error) {
	q := messages.Query{ID: c.Query("id"), Key: c.Query("key"), State: c.Query("state"), Cursor: c.Query("cursor")}
	err := checkQuery(c, append(names, "limit", "cursor")...)
	if err != nil {
		return q, err
	}
	if q.Limit, err = strconv.Atoi(c.DefaultQuery("limit", "50")); err != nil || q.Limit < 1 || q.Limit > messages.MaxLimit {
		return q, api.Errorf(http.StatusBadRequest, "query parameter limit must be from 1 to %d", messages.MaxLimit)
	}

	if text, isGiven := c.GetQuery("partition"); isGiven {
		partition, err := strconv.ParseUint(text, 10, 31)
		if err != nil {
			return q, api.Errorf(http.StatusBadRequest, "query parameter partition=%.50q must be a number from 0 on", text)
		}
		q.Partition = new(int32(partition))
	}

	for name, t := range map[string]*time.Time{"from": &q.From, "to": &q.To} {
		if text, isGiven := c.GetQuery(name); isGiven && t.UnmarshalText([]byte(text)) != nil {
			return q, api.Errorf(http.StatusBadRequest,
				"query parameter %s=%.50q must be a time such as 2026-11-29T10:00:00Z; write the + of a zone as %%2B", name, text)
		}
	}
	if !q.To.IsZero() && q.To.Before(q.From) {
		return q, api.Errorf(http.StatusBadRequest, "the time in to is before that in from")
	}
	return q, nil
}

var messageStatuses = map[messages.ErrorKind]int{
	messages.Invalid:     http.StatusBadRequest,
	messages.NotFound:    http.StatusNotFound,
	messages.Conflict:    http.StatusConflict,
	messages.Unavailable: http.StatusServiceUnavailable,
}

func explainMessageError(err error) error {
	if e, isForUser := errors.AsType[*messages.Error](err); isForUser {
		return api.Errorf(messageStatuses[e.Kind], "%s", e.Text)
	}
	return err
}
