package rest

import (
	"context"
	"net/http"
	"net/url"
	"slices"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/traffic"
)

// recordingWorker is a [Worker] that keeps a history of each pipeline. It checks the caller's ACLs on their connectors.
type recordingWorker interface {
	PipelineSeries(ctx context.Context, name string, span traffic.Span) (api.PipelineSeries, error)
}

// getPipelineSeries responds with the history of a pipeline. Any worker may have a part of it: the lag from the time when it was
// the leader, the traffic of its tasks, and the rows that it has loaded.
func (h pipelineHandlers) getPipelineSeries(ctx context.Context, c *gin.Context) (response, error) {
	if err := checkQuery(c, "span", "local"); err != nil {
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
	worker, records := h.worker.(recordingWorker)
	if !records {
		return response{}, api.Errorf(http.StatusNotImplemented, "This worker runs no pipelines")
	}

	name := pathParam(c, "name")
	series, err := worker.PipelineSeries(ctx, name, span)
	if err != nil || isLocal {
		return success(series), err
	}

	path := "/pipelines/" + url.PathEscape(name) + "/series?" + localQuery(c)
	for _, answer := range askPeers[api.PipelineSeries](ctx, h.peers, h.otherWorkers(ctx), path) {
		series.Add(answer.value)
		series.Warnings = answer.warn(series.Warnings)
	}
	return success(series), nil
}

// otherWorkers returns the ids of the other members of the group. If the group can't be described, it returns those that
// run a task.
func (h pipelineHandlers) otherWorkers(ctx context.Context) (ids []string) {
	ctx, cancel := context.WithTimeout(ctx, peerViewTimeout)
	defer cancel()
	members, err := h.worker.Browser().Workers(ctx)
	if err != nil {
		return h.views.viewNotOlderThan(maxNumbersAge).workers
	}

	for _, member := range members {
		if id := h.peers.workerIDOf(member); id != h.peers.ownID {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}
