package rest

import (
	"context"
	"net/http"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/internal/peer"
	"github.com/penstockio/penstock/rest/api"
)

// loadingWorker is a [Worker] that loads the tables of pipelines together with the other workers of its group.
type loadingWorker interface {
	// ServeLoads passes a message from another worker to the source of a pipeline. It verifies the signature.
	ServeLoads(ctx context.Context, pipeline string, signed peer.SignedBody) (peer.LoadMessage, error)
}

// serveLoads is not forwarded, since the worker that calls knows where the source runs.
func (h pipelineHandlers) serveLoads(ctx context.Context, c *gin.Context) (response, error) {
	worker, loads := h.worker.(loadingWorker)
	if !loads {
		return response{}, api.Errorf(http.StatusNotImplemented, "This worker runs no pipelines")
	}
	body, err := readBody(c)
	if err != nil {
		return response{}, err
	}

	result, err := worker.ServeLoads(ctx, pathParam(c, "name"), peer.NewSignedBody(c.Request.Header, body))
	return success(result), err
}
