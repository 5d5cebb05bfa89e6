package rest

import (
	"context"
	"fmt"
	"net/http"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/rest/api"
)

// healthHandlers serve the node's health.
type healthHandlers struct {
	worker   Worker
	health   func(context.Context) (started bool, err error)
	access   *access.Store
	auth     *authenticator
	warnings func() []string
}

func (h healthHandlers) route(engine *gin.Engine) {
	engine.GET("/health", respond(h.getHealth))
	engine.GET("/health/ready", respond(h.getHealth))
	engine.GET("/health/live", respond(h.getLiveness))
}

// getLiveness always says that the process is alive. Orchestrators such as Kubernetes restart a process that does not
// answer.
func (h healthHandlers) getLiveness(*gin.Context) (response, error) {
	return success(api.Health{Status: "healthy", Message: "The process is alive."}), nil
}

// getHealth answers with 200 if the node works, with 503 while it starts, and with 500 if it has a problem.
func (h healthHandlers) getHealth(c *gin.Context) (response, error) {
	ctx, cancel := context.WithTimeout(c.Request.Context(), healthTimeout)
	defer cancel()

	started, err := h.health(ctx)
	status, health := judgeHealth(started, err)

	switch refusal := h.access.RefusalOf(sessionOf(c).Origin); {
	case refusal != nil && h.auth.knowsAccess():
		health.Message = "The details are hidden, since " + refusal.Error()
	case !h.maySeeHealth(sessionOf(c)):
		health.Message = "The details are for callers who have logged in, and may describe the cluster."
	case err != nil:
		health.Message, health.Warnings = err.Error(), h.warnings()
	default:
		health.Message, health.PipelineProblems = h.describeHealthy(), h.pipelineProblems(ctx)
		health.Warnings = append(h.warnings(), health.PipelineProblems...)
	}
	return response{status: status, body: health}, nil
}

// judgeHealth returns the status code and the status for the result of a health check.
func judgeHealth(started bool, err error) (int, api.Health) {
	switch {
	case err == nil:
		return http.StatusOK, api.Health{Status: "healthy"}
	case started:
		return http.StatusInternalServerError, api.Health{Status: "unhealthy"}
	}
	return http.StatusServiceUnavailable, api.Health{Status: "starting"}
}

// maySeeHealth reports whether a caller may know more about the node's health than its status. While the node does not know yet
// whether it has users, only callers on its machine may.
func (h healthHandlers) maySeeHealth(session *access.Session) bool {
	isRemote := session.Address.IsValid() && !session.Address.IsLoopback()
	lacksLogin := h.auth.needsLogin() && session.User == access.Anonymous && !h.auth.accepts(NoLogin)
	if lacksLogin || isRemote && !h.auth.knowsAccess() {
		return false
	}
	return session.IsAllowed(access.Describe, access.Cluster, access.ClusterName)
}

// pipelineProblems returns those of the pipelines that the caller may see. They leave the node healthy, since a restart would not help.
func (h healthHandlers) pipelineProblems(ctx context.Context) (problems []string) {
	if worker, runsPipelines := h.worker.(pipelineWorker); runsPipelines {
		for _, status := range worker.Pipelines(ctx) {
			for _, problem := range status.Problems {
				problems = append(problems, api.PipelineProblemPrefix+status.Name+": "+problem)
			}
		}
	}
	return problems
}

// describeHealthy returns the message of a healthy node. It says how many tasks of the group have failed or
// wait for something. They don't make the worker unhealthy, since restarting it would not help them.
func (h healthHandlers) describeHealthy() string {
	if h.worker == nil {
		return "The broker serves requests."
	}
	message := "Worker has completed startup and is ready to handle requests."

	failed, waiting := 0, 0
	for _, summary := range h.worker.Summaries() {
		failed, waiting = failed+summary.FailedTasks, waiting+summary.WaitingTasks
	}
	if failed+waiting > 0 {
		message += fmt.Sprintf(" Tasks that have failed: %d, that wait for something: %d; "+
			"GET /connectors?expand=status says why.", failed, waiting)
	}
	return message
}
