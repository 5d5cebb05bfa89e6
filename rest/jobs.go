package rest

import (
	"context"
	"net/http"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
)

// jobWorker is a [Worker] that runs the jobs of pipelines. It checks the caller's ACLs on their connectors.
type jobWorker interface {
	TagPipeline(ctx context.Context, name string, request api.TagRequest) (api.PipelineJob, error)
	ForgetKeys(ctx context.Context, name string, request api.ForgetRequest) (api.PipelineJob, error)
	ExpireRows(ctx context.Context, name string) (api.PipelineJob, error)
	PipelineJob(ctx context.Context, name, id string) (api.PipelineJob, error)
}

type jobHandler func(context.Context, jobWorker, *gin.Context) (response, error)

// routeJobs adds the requests for jobs. The worker that runs the source's task responds to them.
func (h pipelineHandlers) routeJobs(root *gin.RouterGroup) {
	route := func(repeats repetition, handle jobHandler) gin.HandlerFunc {
		return respond(h.peers.forward(h.toFirstSource, repeats, timed(func(ctx context.Context, c *gin.Context) (response, error) {
			worker, runsJobs := h.worker.(jobWorker)
			if !runsJobs {
				return response{}, api.Errorf(http.StatusNotImplemented, "This worker runs no pipelines")
			}
			return handle(ctx, worker, c)
		})))
	}

	root.POST("/:name/tag", route(onlyOnce, startJob(jobWorker.TagPipeline)))
	root.POST("/:name/forget", route(onlyOnce, startJob(jobWorker.ForgetKeys)))
	root.POST("/:name/expire", route(repeatable, expireRows))
	root.GET("/:name/jobs/:id", route(repeatable, getJob))
}

// toFirstSource finds the worker that runs the task of a pipeline's source, or that of its first server.
func (h pipelineHandlers) toFirstSource(ctx context.Context, c *gin.Context) (workerURL string, err error) {
	var file api.Pipeline
	if worker, hasPipelines := h.worker.(pipelineWorker); hasPipelines {
		file, _ = worker.Pipeline(ctx, pathParam(c, "name")) // the handler says what is wrong
	}
	return h.ownerOfServer(ctx, pathParam(c, "name"), pipelinefile.Servers(file)[0])
}

func startJob[Request any](start func(jobWorker, context.Context, string, Request) (api.PipelineJob, error)) jobHandler {
	return func(ctx context.Context, worker jobWorker, c *gin.Context) (response, error) {
		var request Request
		if err := decodeBody(c, &request); err != nil {
			return response{}, err
		}
		job, err := start(worker, ctx, pathParam(c, "name"), request)
		return response{status: http.StatusAccepted, body: job}, err
	}
}

func getJob(ctx context.Context, worker jobWorker, c *gin.Context) (response, error) {
	job, err := worker.PipelineJob(ctx, pathParam(c, "name"), pathParam(c, "id"))
	return success(job), err
}

func expireRows(ctx context.Context, worker jobWorker, c *gin.Context) (response, error) {
	job, err := worker.ExpireRows(ctx, pathParam(c, "name"))
	return response{status: http.StatusAccepted, body: job}, err
}

// mayForget needs the permission to delete the pipeline. The audit log gets the number of the keys instead of their values.
func mayForget(g *guardedCall) error {
	g.isAboutConfigs = true
	if err := onPipeline(access.Delete)(g); err != nil {
		return err
	}

	var r api.ForgetRequest
	if err := g.decode(&r); err != nil {
		return err
	}
	g.after = map[string]any{
		"table":             r.Table,
		"keys":              len(r.Keys),
		"confirmed":         r.IsConfirmed,
		"remove_tags":       r.RemovesTags,
		"accept_unsearched": r.AcceptsUnsearched,
	}
	return nil
}
