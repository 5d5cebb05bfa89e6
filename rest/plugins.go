package rest

import (
	"context"
	"slices"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/internal/pipeline/pipelineconnector"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
)

// pluginHandlers serve plugins and the validation of configurations.
type pluginHandlers struct {
	worker   Worker
	services connectorServices
}

func (h pluginHandlers) route(engine *gin.Engine) {
	plugins := engine.Group("/connector-plugins", requireReady(h.worker))
	plugins.GET("", respond(timed(h.listPlugins)))
	plugins.GET("/:class/config", respond(timed(h.getPluginConfig)))
	plugins.PUT("/:class/config/validate", respond(timed(h.validateConfig)))
}

func (h pluginHandlers) listPlugins(ctx context.Context, c *gin.Context) (response, error) {
	connectorsOnly := true
	if _, isGiven := c.GetQuery("connectorsOnly"); isGiven {
		var err error
		if connectorsOnly, err = boolQuery(c, "connectorsOnly"); err != nil {
			return response{}, err
		}
	}

	plugins := h.worker.Plugins(ctx, connectorsOnly)
	if h.services.pipelines != nil {
		at := slices.IndexFunc(plugins, func(p api.PluginInfo) bool { return p.Type != "sink" && p.Type != "source" })
		if at < 0 {
			at = len(plugins)
		}
		plugins = slices.Insert(plugins, at,
			api.PluginInfo{Class: pipelinefile.Class, Type: pipelineconnector.Type, Version: h.worker.ServerInfo().Penstock})
	}
	return success(plugins), nil
}

func (h pluginHandlers) getPluginConfig(ctx context.Context, c *gin.Context) (response, error) {
	if isForPipeline(c) {
		return success(pipelinefile.SettingKeys()), nil
	}

	keys, err := h.worker.PluginConfig(ctx, pathParam(c, "class"), c.Query("version"))
	return success(keys), err
}

func (h pluginHandlers) validateConfig(ctx context.Context, c *gin.Context) (response, error) {
	var config api.Config
	if err := decodeBody(c, &config); err != nil {
		return response{}, err
	}

	infos, err := h.services.connectorsOf(c).Validate(ctx, pathParam(c, "class"), config)
	return success(infos), err
}
