package rest

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/rest/api"
)

// getLiveness always says that the process is alive. Orchestrators such as Kubernetes restart a process that does not
// answer.
func (s *Server) getLiveness(*gin.Context) (response, error) {
	return success(api.Health{Status: "healthy", Message: "The process is alive."}), nil
}

// getHealth answers with 200 if the node works, with 503 while it starts, and with 500 if it has a problem.
func (s *Server) getHealth(c *gin.Context) (response, error) {
	ctx, cancel := context.WithTimeout(c.Request.Context(), healthTimeout)
	defer cancel()

	started, err := s.health(ctx)
	status, health := judgeHealth(started, err)

	switch refusal := s.access.RefusalOf(sessionOf(c).Origin); {
	case refusal != nil && s.knowsAccess():
		health.Message = "The details are hidden, since " + refusal.Error()
	case !s.maySeeHealth(sessionOf(c)):
		health.Message = "The details are for callers who have logged in, and may describe the cluster."
	case err != nil:
		health.Message, health.Warnings = err.Error(), s.warnings()
	default:
		health.Message, health.PipelineProblems = s.describeHealthy(), s.pipelineProblems(ctx)
		health.Warnings = append(s.warnings(), health.PipelineProblems...)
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
func (s *Server) maySeeHealth(session *access.Session) bool {
	isRemote := session.Address.IsValid() && !session.Address.IsLoopback()
	lacksLogin := s.needsLogin() && session.User == access.Anonymous && !s.accepts(NoLogin)
	if lacksLogin || isRemote && !s.knowsAccess() {
		return false
	}
	return session.IsAllowed(access.Describe, access.Cluster, access.ClusterName)
}

// warnings returns what an operator has to look at, although the node works.
func (s *Server) warnings() (warnings []string) {
	for _, e := range s.endpoints {
		name := "REST listener " + e.listener.Addr().String() + ": "
		if !IsLoopback(e.listener) && s.knowsAccess() && s.access.IsOpen() {
			warnings = append(warnings, name+access.OpenWarning)
		}
		if e.tls != nil && e.tls.Warning() != "" {
			warnings = append(warnings, name+e.tls.Warning())
		}
	}

	if s.needsLogin() && slices.Contains(s.cfg.CrossOrigin.Origins, "*") {
		warnings = append(warnings, "access.control.allow.origin=* has no effect, since callers log in: name the origins")
	}
	if s.cfg.Warnings != nil {
		warnings = append(warnings, s.cfg.Warnings()...)
	}
	return warnings
}

// pipelineProblems returns those of the pipelines that the caller may see. They leave the node healthy, since a restart would not help.
func (s *Server) pipelineProblems(ctx context.Context) (problems []string) {
	if worker, runsPipelines := s.worker.(pipelineWorker); runsPipelines {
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
func (s *Server) describeHealthy() string {
	if s.worker == nil {
		return "The broker serves requests."
	}
	message := "Worker has completed startup and is ready to handle requests."

	failed, waiting := 0, 0
	for _, summary := range s.worker.Summaries() {
		failed, waiting = failed+summary.FailedTasks, waiting+summary.WaitingTasks
	}
	if failed+waiting > 0 {
		message += fmt.Sprintf(" Tasks that have failed: %d, that wait for something: %d; "+
			"GET /connectors?expand=status says why.", failed, waiting)
	}
	return message
}
