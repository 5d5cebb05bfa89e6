package rest

import (
	"context"
	"net/http"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/rest/api"
)

func (s *Server) startReload(ctx context.Context, c *gin.Context) (response, error) {
	var request api.ReloadRequest
	if err := decodeBody(c, &request); err != nil {
		return response{}, err
	}

	info, err := s.worker.StartReload(ctx, pathParam(c, "name"), request)
	return response{status: http.StatusAccepted, body: info}, err
}

func (s *Server) getReload(c *gin.Context) (response, error) {
	info, err := s.worker.Reload(pathParam(c, "name"))
	return success(info), err
}

func (s *Server) cancelReload(ctx context.Context, c *gin.Context) (response, error) {
	info, err := s.worker.CancelReload(ctx, pathParam(c, "name"))
	return success(info), err
}
