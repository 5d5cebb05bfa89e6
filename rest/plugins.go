package rest

import (
	"context"
	"slices"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/internal/pipeline/pipelineconnector"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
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

	plugins := s.worker.Plugins(ctx, connectorsOnly)
	if s.pipelines != nil {
		at := slices.IndexFunc(plugins, func(p api.PluginInfo) bool { return p.Type != "sink" && p.Type != "source" })
		if at < 0 {
			at = len(plugins)
		}
		plugins = slices.Insert(plugins, at,
			api.PluginInfo{Class: pipelinefile.Class, Type: pipelineconnector.Type, Version: s.worker.ServerInfo().Penstock})
	}
	return success(plugins), nil
}

func (s *Server) getPluginConfig(ctx context.Context, c *gin.Context) (response, error) {
	if isForPipeline(c) {
		return success(pipelinefile.SettingKeys()), nil
	}

	keys, err := s.worker.PluginConfig(ctx, pathParam(c, "class"), c.Query("version"))
	return success(keys), err
}

func (s *Server) validateConfig(ctx context.Context, c *gin.Context) (response, error) {
	var config api.Config
	if err := decodeBody(c, &config); err != nil {
		return response{}, err
	}

	infos, err := s.connectorsOf(c).Validate(ctx, pathParam(c, "class"), config)
	return success(infos), err
}
