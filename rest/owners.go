package rest

import (
	"context"
	"net/http"
	"strings"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/rest/api"
)

// checkOwnsNothingActive returns an error if connectors or pipelines would fail because their owner is deleted. A node without
// a worker knows of none.
func (h accessHandlers) checkOwnsNothingActive(c *gin.Context, user string) error {
	if h.worker == nil {
		return nil
	}
	if err := checkReady(c, h.worker); err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(c.Request.Context(), requestTimeout)
	defer cancel()
	if err := h.worker.CatchUp(ctx); err != nil {
		return err
	}

	if work := h.worker.ActiveWorkOf(user); len(work) > 0 {
		return api.Errorf(http.StatusConflict, "the user %.300q owns %.1000s. Stop each connector and pause each pipeline first, "+
			"or hand them over as docs/operation/security.md describes. To lock the user out at once, use penstock user disable",
			user, strings.Join(work, ", "))
	}
	return nil
}
