package rest

import (
	"context"
	"net/http"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/rest/api"
)

// conditionWorker is a Worker that acts on single conditions.
type conditionWorker interface {
	AcknowledgeConditions(ctx context.Context, name, code string) error
	Resync(ctx context.Context, name string, request api.ResyncRequest) (api.ResyncInfo, error)
}

var errNoConditions = api.Errorf(http.StatusNotImplemented, "this worker knows no conditions")

func (h connectorHandlers) acknowledgeConditions(ctx context.Context, c *gin.Context) (response, error) {
	worker, knowsConditions := h.worker.(conditionWorker)
	if !knowsConditions {
		return response{}, errNoConditions
	}

	return response{status: http.StatusNoContent}, worker.AcknowledgeConditions(ctx, pathParam(c, "name"), pathParam(c, "code"))
}

func (h connectorHandlers) resync(ctx context.Context, c *gin.Context) (response, error) {
	worker, knowsConditions := h.worker.(conditionWorker)
	if !knowsConditions {
		return response{}, errNoConditions
	}
	var request api.ResyncRequest
	if err := decodeBody(c, &request); err != nil {
		return response{}, err
	}

	info, err := worker.Resync(ctx, pathParam(c, "name"), request)
	return response{status: http.StatusAccepted, body: info}, err
}
