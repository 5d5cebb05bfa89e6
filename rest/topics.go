package rest

import (
	"context"
	"fmt"
	"net/http"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/brokerinfo/producers"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/worker/browse"
)

// topicHandlers serve topics and consumer groups.
type topicHandlers struct {
	worker    Worker
	producers *producers.Tracker
	views     *groupViews
}

// route adds the calls for topics and consumer groups. Any worker answers them.
func (h topicHandlers) route(engine *gin.Engine) {
	type browser = *browse.Browser

	group := engine.Group("/api/v1", requireReady(h.worker))
	group.GET("/topics", respond(listWith(h.worker, browser.Topics)))
	group.GET("/topics/:topic", respond(timed(h.getTopic)))
	group.POST("/topics/:topic", respond(h.changeTopic(http.StatusCreated, browser.CreateTopic)))
	group.PATCH("/topics/:topic", respond(h.changeTopic(http.StatusNoContent, browser.AlterTopic)))
	group.DELETE("/topics/:topic", respond(h.deleteWith("topic", browser.DeleteTopic)))
	group.POST("/topics/:topic/search", respond(timed(h.searchTopic)))

	group.GET("/groups", respond(listWith(h.worker, browser.Groups)))
	group.GET("/groups/:group", respond(timed(h.getGroup)))
	group.PATCH("/groups/:group/offsets", respond(timed(h.resetGroup)))
	group.DELETE("/groups/:group", respond(h.deleteWith("group", browser.DeleteGroup)))
}

func listWith[T any](worker Worker, list func(*browse.Browser, context.Context, browse.Selection) (T, error)) handler {
	return timed(func(ctx context.Context, c *gin.Context) (response, error) {
		selection, err := parseSelection(c)
		if err != nil {
			return response{}, err
		}

		page, err := list(worker.Browser(), ctx, selection)
		return success(page), err
	})
}

// deleteWith returns a handler that deletes what a parameter of the path names.
func (h topicHandlers) deleteWith(param string, remove func(*browse.Browser, context.Context, string) error) handler {
	return timed(func(ctx context.Context, c *gin.Context) (response, error) {
		if err := checkQuery(c); err != nil {
			return response{}, err
		}

		return response{status: http.StatusNoContent}, remove(h.worker.Browser(), ctx, pathParam(c, param))
	})
}

func (h topicHandlers) getTopic(ctx context.Context, c *gin.Context) (response, error) {
	details, err := h.worker.Browser().Topic(ctx, pathParam(c, "topic"))

	details.Producers = hideOtherProducers(sessionOf(c), h.producers.Of(details.Name))
	details.Connectors = []string{}
	for _, user := range h.views.currentView().connectorsUsing(sessionOf(c), []string{details.Name}) {
		details.Connectors = append(details.Connectors, user.Name)
	}
	return success(details), err
}

// hideOtherProducers leaves only the figures of other users' producers, unless the caller administers the cluster. A client id
// may name a connector that the caller must not see.
func hideOtherProducers(caller *access.Session, all []producers.Producer) []producers.Producer {
	if caller.IsAllowed(access.Alter, access.Cluster, access.ClusterName) {
		return all
	}

	for i := range all {
		if p := &all[i]; p.User != caller.User {
			p.ID, p.User, p.LastError = fmt.Sprintf("(hidden %d)", i+1), "", ""
		}
	}
	return all
}

func (h topicHandlers) changeTopic(status int, apply func(*browse.Browser, context.Context, string, api.TopicChange) error) handler {
	return timed(func(ctx context.Context, c *gin.Context) (response, error) {
		var change api.TopicChange
		if err := decodeOnlyBody(c, &change); err != nil {
			return response{}, err
		}

		return response{status: status}, apply(h.worker.Browser(), ctx, pathParam(c, "topic"), change)
	})
}

// decodeOnlyBody is decodeBody for a call without query parameters.
func decodeOnlyBody(c *gin.Context, v any) error {
	if err := checkQuery(c); err != nil {
		return err
	}
	return decodeBody(c, v)
}

func (h topicHandlers) searchTopic(ctx context.Context, c *gin.Context) (response, error) {
	var search api.Search
	if err := decodeOnlyBody(c, &search); err != nil {
		return response{}, err
	}
	topic := pathParam(c, "topic")

	result, err := h.worker.Browser().Search(ctx, topic, search)
	if err == nil {
		auditReading(c, topic)
	}
	return success(result), err
}

func (h topicHandlers) getGroup(ctx context.Context, c *gin.Context) (response, error) {
	details, err := h.worker.Browser().Group(ctx, pathParam(c, "group"))
	return success(details), err
}

func (h topicHandlers) resetGroup(ctx context.Context, c *gin.Context) (response, error) {
	var reset api.GroupReset
	if err := decodeOnlyBody(c, &reset); err != nil {
		return response{}, err
	}

	moves, err := h.worker.Browser().ResetGroup(ctx, pathParam(c, "group"), reset)
	return success(moves), err
}
