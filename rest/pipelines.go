package rest

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"strconv"

	"github.com/gin-gonic/gin"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/requests/plans"
	"github.com/penstockio/penstock/rest/api"
)

// pipelineWorker is a [Worker] that runs pipelines. It checks the caller's ACLs on each of their connectors.
type pipelineWorker interface {
	Pipelines(ctx context.Context) []api.PipelineStatus
	Pipeline(ctx context.Context, name string) (api.Pipeline, error)
	PipelineStatus(ctx context.Context, name string) (api.PipelineStatus, error)

	CreatePipeline(ctx context.Context, file api.Pipeline) (api.PipelineResult, error)
	ApplyPipeline(ctx context.Context, file api.Pipeline) (api.PipelineResult, error)
	PausePipeline(ctx context.Context, name string, request api.PipelineRequest) (api.PipelineResult, error)
	ApproveColumns(ctx context.Context, name string, request api.PipelineRequest) (api.PipelineResult, error)
	ResumePipeline(ctx context.Context, name string, request api.PipelineRequest) (api.PipelineResult, error)
	ResyncPipeline(ctx context.Context, name string, request api.PipelineRequest) (api.PipelineResult, error)
	DeletePipeline(ctx context.Context, name string, request api.PipelineRequest) (api.PipelineResult, error)
	StartCutover(ctx context.Context, name string, request api.CutoverRequest) (api.Cutover, error)
	Cutover(ctx context.Context, name string) (api.Cutover, error)
	CancelCutover(ctx context.Context, name string) (api.Cutover, error)
	SendBarrier(ctx context.Context, name string) (api.BarrierInfo, error)
	PreviewPipeline(ctx context.Context, name string, file *api.Pipeline, count int) (api.PipelinePreview, error)
	PlanPipeline(ctx context.Context, file api.Pipeline) (api.PipelinePlan, error)
}

type pipelineHandler func(ctx context.Context, worker pipelineWorker, c *gin.Context) (response, error)

// pipelineHandlers serve pipelines.
type pipelineHandlers struct {
	worker Worker
	peers  *peerGroup
	views  *groupViews
}

// route adds the calls for pipelines. The leader answers all of them, since only it knows how their loads get on.
func (h pipelineHandlers) route(engine *gin.Engine) {
	leader := func(repeats repetition, handle pipelineHandler) gin.HandlerFunc {
		return respond(h.peers.forward(h.peers.toLeader, repeats, timed(func(ctx context.Context, c *gin.Context) (response, error) {
			worker, runsPipelines := h.worker.(pipelineWorker)
			if isList := c.Request.Method == http.MethodGet && c.Param("name") == ""; !runsPipelines && isList {
				return success([]api.PipelineStatus{}), nil
			}
			if !runsPipelines {
				return response{}, api.Errorf(http.StatusNotImplemented, "This worker runs no pipelines")
			}
			return handle(ctx, worker, c)
		})))
	}

	root := engine.Group("/pipelines", requireReady(h.worker))
	root.GET("", leader(repeatable, listPipelines))
	root.POST("", leader(onlyOnce, applyPipeline))
	root.GET("/:name", leader(repeatable, getOfPipeline(pipelineWorker.Pipeline)))
	root.PUT("/:name", leader(repeatable, applyPipeline))
	root.DELETE("/:name", leader(onlyOnce, changePipeline(pipelineWorker.DeletePipeline)))
	root.GET("/:name/status", leader(repeatable, getOfPipeline(pipelineWorker.PipelineStatus)))
	root.GET("/:name/tables", leader(repeatable, listPipelineTables))
	root.GET("/:name/series", respond(timed(h.getPipelineSeries)))
	root.POST("/:name/pause", leader(repeatable, changePipeline(pipelineWorker.PausePipeline)))
	root.POST("/:name/approve", leader(onlyOnce, changePipeline(pipelineWorker.ApproveColumns)))
	root.POST("/:name/resume", leader(onlyOnce, changePipeline(pipelineWorker.ResumePipeline)))
	root.POST("/:name/resync", leader(onlyOnce, changePipeline(pipelineWorker.ResyncPipeline)))
	root.POST("/:name/barrier", leader(repeatable, getOfPipeline(pipelineWorker.SendBarrier)))
	root.POST("/:name/cutover", leader(repeatable, startCutover))
	root.GET("/:name/cutover", leader(repeatable, getOfPipeline(pipelineWorker.Cutover)))
	root.DELETE("/:name/cutover", leader(repeatable, getOfPipeline(pipelineWorker.CancelCutover)))
	root.GET("/:name/preview", leader(repeatable, previewPipeline))
	root.POST("/:name/preview", leader(repeatable, previewPipeline))
	root.POST("/:name/plan", leader(repeatable, planPipeline))
	h.routeVerifications(root)
	h.routeJobs(root)
	root.POST("/:name/loads", respond(timed(h.serveLoads)))

	engine.GET("/api/v1/table-events", requireReady(h.worker), leader(repeatable, listTableEvents))
}

func listPipelines(ctx context.Context, worker pipelineWorker, _ *gin.Context) (response, error) {
	return success(worker.Pipelines(ctx)), nil
}

func getOfPipeline[T any](get func(pipelineWorker, context.Context, string) (T, error)) pipelineHandler {
	return func(ctx context.Context, worker pipelineWorker, c *gin.Context) (response, error) {
		result, err := get(worker, ctx, pathParam(c, "name"))
		return success(result), err
	}
}

func changePipeline(
	do func(pipelineWorker, context.Context, string, api.PipelineRequest) (api.PipelineResult, error),
) pipelineHandler {
	return func(ctx context.Context, worker pipelineWorker, c *gin.Context) (response, error) {
		request := api.PipelineRequest{IsForced: isQueryTrue(c, "force")}
		if c.Request.ContentLength != 0 {
			if err := decodeBody(c, &request); err != nil {
				return response{}, err
			}
		}
		result, err := do(worker, ctx, pathParam(c, "name"), request)
		return success(result), err
	}
}

func startCutover(ctx context.Context, worker pipelineWorker, c *gin.Context) (response, error) {
	var request api.CutoverRequest
	if c.Request.ContentLength != 0 {
		if err := decodeBody(c, &request); err != nil {
			return response{}, err
		}
	}
	report, err := worker.StartCutover(ctx, pathParam(c, "name"), request)
	return success(report), err
}

// applyPipeline answers PUT, and POST, which only creates.
func applyPipeline(ctx context.Context, worker pipelineWorker, c *gin.Context) (response, error) {
	file, err := readPipeline(c)
	if err != nil {
		return response{}, err
	}

	apply := worker.ApplyPipeline
	if c.Request.Method == http.MethodPost {
		apply = worker.CreatePipeline
	}
	result, err := apply(ctx, file)
	if result.Result == "created" {
		return response{status: http.StatusCreated, body: result}, err
	}
	return success(result), err
}

// previewPipeline responds to GET for the stored pipeline, and to POST for the one in the body.
func previewPipeline(ctx context.Context, worker pipelineWorker, c *gin.Context) (response, error) {
	count, err := strconv.Atoi(c.DefaultQuery("count", "1"))
	if err != nil || count < 1 || count > plans.MaxSamples {
		return response{}, api.Errorf(http.StatusBadRequest, "count must be a number from 1 to %d", plans.MaxSamples)
	}

	var file *api.Pipeline
	if c.Request.Method == http.MethodPost {
		parsed, err := readPipeline(c)
		if err != nil {
			return response{}, err
		}
		file = &parsed
	}
	preview, err := worker.PreviewPipeline(ctx, pathParam(c, "name"), file, count)
	return success(preview), err
}

func planPipeline(ctx context.Context, worker pipelineWorker, c *gin.Context) (response, error) {
	file, err := readPipeline(c)
	if err != nil {
		return response{}, err
	}

	plan, err := worker.PlanPipeline(ctx, file)
	return success(plan), err
}

// readPipeline reads the body of a call, and parses it.
func readPipeline(c *gin.Context) (api.Pipeline, error) {
	body, err := readBody(c)
	if err != nil {
		return api.Pipeline{}, err
	}
	return parsePipeline(c, body)
}

// parsePipeline returns the file in the body of a call. Without a name, it has that in the path. For a plan it needs no targets.
func parsePipeline(c *gin.Context, body []byte) (api.Pipeline, error) {
	if !json.Valid(body) {
		return api.Pipeline{}, api.Errorf(http.StatusBadRequest,
			"the body must be a pipeline as JSON; penstock pipeline apply takes YAML too")
	}
	file, err := pipelinefile.Parse(body)
	if err != nil {
		return file, api.Errorf(http.StatusBadRequest, "%v", err)
	}

	inPath := pathParam(c, "name")
	if file.Name = cmp.Or(file.Name, inPath); inPath != "" && file.Name != inPath {
		return file, api.Errorf(http.StatusBadRequest, "the name in the body differs from that in the path")
	}

	check := pipelinefile.Check
	if c.FullPath() == "/pipelines/:name/plan" {
		check = pipelinefile.CheckDraft
	}
	if err := check(file); err != nil {
		return file, api.Errorf(http.StatusBadRequest, "%v", err)
	}
	return file, nil
}

// onPipeline needs an operation on the source of the pipeline in the path. The worker checks its other connectors.
func onPipeline(op access.Operation) check {
	return func(g *guardedCall) error {
		name := pathParam(g.c, "name")
		source := pipelinefile.ConnectorName(name, pipelinefile.SourceName)
		g.resource = "pipeline:" + name

		err := g.require(op, access.Connector, source)
		if err != nil && !maySee(g.session, source) {
			return api.Errorf(http.StatusNotFound, "Pipeline %.100s not found", name)
		}
		return err
	}
}

// mayApplyPipeline needs the right to create or to configure the source. The worker checks which, and the other connectors.
func mayApplyPipeline(g *guardedCall) error {
	var named struct{ Name string }
	_ = json.Unmarshal(g.body, &named) // what is wrong is told to those who have the right
	name := cmp.Or(pathParam(g.c, "name"), named.Name)

	source := pipelinefile.ConnectorName(name, pipelinefile.SourceName)
	if !g.session.IsAllowed(access.AlterConfigs, access.Connector, source) {
		if err := g.require(access.Create, access.Connector, source); err != nil {
			return err
		}
	}

	file, err := parsePipeline(g.c, g.body) // it refuses a second name in another case
	if err != nil {
		return err
	}
	g.resource, g.isAboutConfigs, g.after = "pipeline:"+file.Name, true, auditedPipeline(file)
	if worker, runsPipelines := g.server.worker.(pipelineWorker); runsPipelines && g.server.worker.Ready() {
		if before, err := worker.Pipeline(g.c.Request.Context(), file.Name); err == nil {
			g.before = auditedPipeline(before)
		}
	}
	return nil
}

// auditedPipeline returns a pipeline for the audit log. It hides the values of all settings, since only the plugins know which
// are secret.
func auditedPipeline(file api.Pipeline) api.Pipeline {
	file = pipelinefile.Masked(file, nil) // a copy
	configs := []map[string]string{file.Source.Config, file.Source.Connector}
	for _, source := range file.Sources {
		configs = append(configs, source.Config)
	}
	for _, target := range file.Targets {
		configs = append(configs, target.Config, target.Connector)
	}

	for _, config := range configs {
		for key := range config {
			if key != pipelinefile.ClassKey {
				config[key] = connectapi.Hidden
			}
		}
	}
	return file
}
