package rest

import (
	"log/slog"
	"net/http"
	"strings"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/rest/logging"
)

// listLoggers answers with the loggers that have a level of their own.
func (s *Server) listLoggers(*gin.Context) (response, error) {
	levels := map[string]api.LoggerLevel{}
	for name, level := range s.levels.Explicit() {
		levels[name] = describeLevel(level)
	}
	return success(levels), nil
}

func (s *Server) getLogger(c *gin.Context) (response, error) {
	name := pathParam(c, "logger")
	if !s.levels.Exists(name) {
		return response{}, api.Errorf(http.StatusNotFound, "Logger %s not found.", name)
	}
	return success(describeLevel(s.levels.Get(name))), nil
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
func (s *Server) putLogger(c *gin.Context) (response, error) {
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
		if err := s.checkReady(c); err != nil {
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
		return response{status: http.StatusNoContent}, s.worker.RequestLogLevel(ctx, logger, levelName)
	}
	return s.setLevel(logger, level)
}

func (s *Server) setLevel(logger string, level slog.Level) (response, error) {
	s.log.Info("the level of a logger and its descendants changes", "name", logger, "level", logging.LevelName(level))
	if !s.levels.IsUsed(logger) && logging.Counterpart(logger, level) == "" {
		s.log.Warn("nothing logs under this name, so its level has no effect; for a connector, use connector.NAME", "name", logger)
	}
	changed, err := s.levels.Set(logger, level)
	if err != nil {
		return response{}, api.Errorf(http.StatusBadRequest, "Logger %s: %v", logger, err)
	}
	return success(changed), nil
}
