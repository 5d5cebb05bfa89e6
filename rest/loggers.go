package rest

import (
	"log/slog"
	"net/http"
	"strings"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/rest/logging"
)

// loggerHandlers serve the levels of loggers.
type loggerHandlers struct {
	worker Worker
	levels *logging.Levels
	log    *slog.Logger
}

// route adds the calls for administrators. They are answered even before the worker is ready, except for changes
// on all workers of the group.
func (h loggerHandlers) route(engine *gin.Engine) {
	engine.GET("/admin/loggers", respond(h.listLoggers))
	engine.GET("/admin/loggers/:logger", respond(h.getLogger))
	engine.PUT("/admin/loggers/:logger", respond(h.putLogger))
}

// listLoggers answers with the loggers that have a level of their own.
func (h loggerHandlers) listLoggers(*gin.Context) (response, error) {
	levels := map[string]api.LoggerLevel{}
	for name, level := range h.levels.Explicit() {
		levels[name] = describeLevel(level)
	}
	return success(levels), nil
}

func (h loggerHandlers) getLogger(c *gin.Context) (response, error) {
	name := pathParam(c, "logger")
	if !h.levels.Exists(name) {
		return response{}, api.Errorf(http.StatusNotFound, "Logger %s not found.", name)
	}
	return success(describeLevel(h.levels.Get(name))), nil
}

func describeLevel(level logging.Level) api.LoggerLevel {
	described := api.LoggerLevel{Level: logging.LevelName(level.Level)}
	if !level.Changed.IsZero() {
		described.Modified = new(level.Changed.UnixMilli())
	}
	return described
}

// putLogger changes the level of a logger and its descendants: on all workers with ?scope=cluster, and on
// this one with any other scope, as in Kafka Connect. With scope=cluster the request is only written to the config
// topic, and workers that have no such logger ignore it.
func (h loggerHandlers) putLogger(c *gin.Context) (response, error) {
	var body api.Config
	if err := decodeBody(c, &body); err != nil {
		return response{}, err
	}
	levelName, isGiven := body["level"]
	if !isGiven {
		return response{}, api.Errorf(http.StatusBadRequest, "Desired 'level' parameter was not specified in request.")
	}

	isForAll := strings.EqualFold(c.Query("scope"), "cluster")
	if isForAll {
		if err := checkReady(c, h.worker); err != nil {
			return response{}, err
		}
	}
	level, isLevel := logging.ParseLevel(levelName)
	if !isLevel {
		return response{}, api.Errorf(http.StatusNotFound,
			"invalid log level '%s': TRACE, DEBUG, INFO, WARN, ERROR, FATAL and OFF are known.", levelName)
	}

	logger := pathParam(c, "logger")
	if isForAll {
		ctx, cancel := requestContext(c)
		defer cancel()
		return response{status: http.StatusNoContent}, h.worker.RequestLogLevel(ctx, logger, levelName)
	}
	return h.setLevel(logger, level)
}

func (h loggerHandlers) setLevel(logger string, level slog.Level) (response, error) {
	h.log.Info("the level of a logger and its descendants changes", "name", logger, "level", logging.LevelName(level))
	if !h.levels.IsUsed(logger) && logging.Counterpart(logger, level) == "" {
		h.log.Warn("nothing logs under this name, so its level has no effect; for a connector, use connector.NAME", "name", logger)
	}
	changed, err := h.levels.Set(logger, level)
	if err != nil {
		return response{}, api.Errorf(http.StatusBadRequest, "Logger %s: %v", logger, err)
	}
	return success(changed), nil
}
