package rest

import (
	"context"
	"errors"
	"net/http"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/rest/api"
)

// ErrStandby is the health of a process that waits for another one to end.
var ErrStandby = errors.New("another run uses the data directory")

// NewProbes returns a server for the probes of an orchestrator and for a scraper. Its listeners have only /health, /health/ready,
// /health/live and /metrics. They need no login, so the health has no details. For health see [Worker].
func NewProbes(cfg Config, health func(context.Context) (started bool, err error)) *Server {
	s := newServer(cfg, health)
	for _, listener := range cfg.Listeners {
		s.addEndpoint(&endpoint{listener: listener}, s.healthHandlers().routeProbes, s.metricsHandlers().route)
	}
	return s
}

func (h healthHandlers) routeProbes(engine *gin.Engine) {
	engine.GET("/health", respond(h.getReadiness))
	engine.GET("/health/ready", respond(h.getReadiness))
	engine.GET("/health/live", respond(h.getLiveness))
}

func (h healthHandlers) getReadiness(c *gin.Context) (response, error) {
	ctx, cancel := context.WithTimeout(c.Request.Context(), healthTimeout)
	defer cancel()

	started, err := h.health(ctx)
	status, health := judgeHealth(started, err)
	health.Message = "The details are in /health of the REST API."
	if errors.Is(err, ErrStandby) {
		status = http.StatusServiceUnavailable
		health = api.Health{Status: "standby", Message: "This process is a standby, since " + ErrStandby.Error() + "."}
	}
	return response{status: status, body: health}, nil
}
