package rest

import (
	"context"
	"maps"
	"net/http"
	"runtime/metrics"
	"slices"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/traffic"
)

var spans = map[string]traffic.Span{"5m": traffic.FiveMinutes, "1h": traffic.Hour, "24h": traffic.Day}

func spanQuery(c *gin.Context) (traffic.Span, error) {
	span, isKnown := spans[c.DefaultQuery("span", "5m")]
	if !isKnown {
		return 0, api.Errorf(http.StatusBadRequest, "span must be 5m, 1h or 24h")
	}
	return span, nil
}

// localQuery returns the query with which another worker is asked for its own part of a response.
func localQuery(c *gin.Context) string {
	query := c.Request.URL.Query()
	query.Set("local", "true")
	return query.Encode()
}

// getSeries answers with the history of a connector, or with the sum of all that the caller may see.
func (h overviewHandlers) getSeries(c *gin.Context) (response, error) {
	if err := checkQuery(c, "connector", "span", "local"); err != nil {
		return response{}, err
	}
	span, err := spanQuery(c)
	if err != nil {
		return response{}, err
	}
	isLocal, err := boolQuery(c, "local")
	if err != nil {
		return response{}, err
	}

	wanted := c.Query("connector")
	series := h.worker.Series(span, func(name string) bool {
		return (wanted == "" || name == wanted) && maySee(sessionOf(c), name)
	})
	if isLocal {
		return success(series), nil
	}

	workers := h.views.viewNotOlderThan(maxNumbersAge).workers
	for _, answer := range askPeers[api.Series](c.Request.Context(), h.peers, workers, "/api/v1/series?"+localQuery(c)) {
		series.Add(answer.value)
		series.Warnings = answer.warn(series.Warnings)
	}
	return success(series), nil
}

func (h overviewHandlers) getNode(c *gin.Context) (response, error) {
	if err := checkQuery(c, "tasks"); err != nil {
		return response{}, err
	}
	hasTasks, err := boolQuery(c, "tasks")

	node := h.describeNode()
	if hasTasks {
		node.Tasks = slices.DeleteFunc(h.worker.Traffic(), func(task api.TaskTraffic) bool {
			return !maySee(sessionOf(c), task.Connector)
		})
	}
	return success(node), err
}

func (h overviewHandlers) describeNode() api.Node {
	memory := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(memory)
	return api.Node{
		Version:     h.worker.ServerInfo().Penstock,
		Started:     h.started,
		MemoryBytes: memory[0].Value.Uint64() - memory[1].Value.Uint64(),
	}
}

func (h overviewHandlers) listWorkers(ctx context.Context, c *gin.Context) (response, error) {
	var page api.Page[*api.WorkerInfo]
	byID := map[string]*api.WorkerInfo{}
	info := func(id string) *api.WorkerInfo {
		if byID[id] == nil {
			byID[id] = &api.WorkerInfo{ID: id}
		}
		return byID[id]
	}

	members, err := h.worker.Browser().Workers(ctx)
	if err != nil {
		page.Warnings = []string{"workers without work may be missing: " + err.Error()}
	}
	for _, member := range members {
		info(h.peers.workerIDOf(member))
	}
	if leader, err := h.worker.Leader(ctx); err == nil {
		info(h.peers.workerIDOf(leader)).IsLeader = true
	}
	for _, summary := range h.views.currentView().visibleTo(sessionOf(c)) {
		for worker, tasks := range summary.Workers {
			info(worker).Connectors++
			info(worker).Tasks += tasks
		}
	}
	delete(byID, "") // of connectors that have not started yet

	info(h.peers.ownID).Node = new(h.describeNode())
	ids := slices.Sorted(maps.Keys(byID))
	others := slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return id == h.peers.ownID })
	for _, answer := range askPeers[*api.Node](ctx, h.peers, others, "/api/v1/node") {
		if byID[answer.worker].Node = answer.value; answer.err != nil {
			byID[answer.worker].Problem = answer.err.Error()
		}
	}

	for _, id := range ids {
		page.Items = append(page.Items, byID[id])
	}
	page.Total = len(ids)
	return success(page), nil
}
