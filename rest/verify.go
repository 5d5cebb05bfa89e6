package rest

import (
	"cmp"
	"context"
	"net/http"
	"strings"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
)

// verifyingWorker is a [Worker] that verifies pipelines. It checks the caller's ACLs on their connectors, and on the topic of each
// table whose values it shows.
type verifyingWorker interface {
	StartVerification(ctx context.Context, name string, request api.VerifyRequest) (api.Verification, error)
	Verification(ctx context.Context, name, id string) (api.Verification, error)
	CancelVerification(ctx context.Context, name, id string) (api.Verification, error)
}

// routeVerifications adds the calls that verify a pipeline. The worker that runs its source's task answers them.
func (h pipelineHandlers) routeVerifications(root *gin.RouterGroup) {
	route := func(repeats repetition, status int, handle verifyHandler) gin.HandlerFunc {
		return respond(h.peers.forward(h.toSourceTask, repeats, timed(func(ctx context.Context, c *gin.Context) (response, error) {
			worker, verifies := h.worker.(verifyingWorker)
			if !verifies {
				return response{}, api.Errorf(http.StatusNotImplemented, "This worker runs no pipelines")
			}

			verification, err := handle(ctx, worker, c)
			return response{status: status, body: verification}, err
		})))
	}

	root.POST("/:name/verify", route(onlyOnce, http.StatusAccepted, startVerification))
	root.GET("/:name/verify", route(repeatable, http.StatusOK, byID(verifyingWorker.Verification)))
	root.DELETE("/:name/verify", route(repeatable, http.StatusOK, byID(verifyingWorker.CancelVerification)))
}

type verifyHandler func(context.Context, verifyingWorker, *gin.Context) (api.Verification, error)

func startVerification(ctx context.Context, worker verifyingWorker, c *gin.Context) (api.Verification, error) {
	request := api.VerifyRequest{Server: c.Query("server")}
	if c.Request.ContentLength != 0 {
		if err := decodeBody(c, &request); err != nil {
			return api.Verification{}, err
		}
	}
	return worker.StartVerification(ctx, pathParam(c, "name"), request)
}

func byID(do func(verifyingWorker, context.Context, string, string) (api.Verification, error)) verifyHandler {
	return func(ctx context.Context, worker verifyingWorker, c *gin.Context) (api.Verification, error) {
		return do(worker, ctx, pathParam(c, "name"), c.Query("id"))
	}
}

// toSourceTask is the route to the worker that runs the source of the pipeline in the path.
func (h pipelineHandlers) toSourceTask(ctx context.Context, c *gin.Context) (workerURL string, err error) {
	_, server, _ := strings.Cut(c.Query("id"), "@") // the id of a verification ends with its server
	return h.ownerOfServer(ctx, pathParam(c, "name"), cmp.Or(server, c.Query("server")))
}

func (h pipelineHandlers) ownerOfServer(ctx context.Context, pipeline, server string) (workerURL string, err error) {
	source := pipelinefile.ConnectorName(pipeline, pipelinefile.SourcePart(server))
	if tasks, err := h.worker.Tasks(source); err != nil || len(tasks) == 0 {
		return "", nil // this worker's handler says what is wrong
	}
	return h.worker.Owner(ctx, api.TaskID{Connector: source})
}
