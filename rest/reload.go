package rest

import (
	"context"
	"net/http"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/rest/api"
)

func (h connectorHandlers) startReload(ctx context.Context, c *gin.Context) (response, error) {
	var request api.ReloadRequest
	if err := decodeBody(c, &request); err != nil {
		return response{}, err
	}

	info, err := h.worker.StartReload(ctx, pathParam(c, "name"), request)
	return response{status: http.StatusAccepted, body: info}, err
}

func (h connectorHandlers) getReload(c *gin.Context) (response, error) {
	info, err := h.worker.Reload(pathParam(c, "name"))
	return success(info), err
}

func (h connectorHandlers) cancelReload(ctx context.Context, c *gin.Context) (response, error) {
	info, err := h.worker.CancelReload(ctx, pathParam(c, "name"))
	return success(info), err
}
