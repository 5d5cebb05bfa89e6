package rest

import (
	"context"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/rest/api"
)

func (s *Server) listPlugins(ctx context.Context, c *gin.Context) (response, error) {
	connectorsOnly := true
	if _, isGiven := c.GetQuery("connectorsOnly"); isGiven {
		var err error
		if connectorsOnly, err = boolQuery(c, "connectorsOnly"); err != nil {
			return response{}, err
		}
	}

	return success(s.worker.Plugins(ctx, connectorsOnly)), nil
}

func (s *Server) getPluginConfig(ctx context.Context, c *gin.Context) (response, error) {
	keys, err := s.worker.PluginConfig(ctx, pathParam(c, "class"), c.Query("version"))
	return success(keys), err
}

func (s *Server) validateConfig(ctx context.Context, c *gin.Context) (response, error) {
	var config api.Config
	if err := decodeBody(c, &config); err != nil {
		return response{}, err
	}

	infos, err := s.worker.Validate(ctx, pathParam(c, "class"), config)
	return success(infos), err
}
