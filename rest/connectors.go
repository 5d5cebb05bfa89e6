package rest

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"strconv"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/internal/peer"
	"github.com/penstockio/penstock/internal/pipeline/pipelineconnector"
	"github.com/penstockio/penstock/rest/api"
)

// connectorHandlers serve connectors and their tasks.
type connectorHandlers struct {
	worker       Worker
	services     connectorServices
	peers        *peerGroup
	hidesConsole bool
}

func (h connectorHandlers) route(engine *gin.Engine) {
	p := h.peers
	leader := func(handle handler) gin.HandlerFunc { return p.atLeader(repeatable, handle) }
	owner := func(handle handler) gin.HandlerFunc { return respond(p.forward(p.toOwner, repeatable, handle)) }
	changingPipeline := func(handle handler) gin.HandlerFunc { return p.atLeaderIf(isForPipeline, p.toLeader, handle) }
	readingPipeline := func(handle handler) gin.HandlerFunc { return p.atLeaderIf(isForPipeline, p.toKnownLeader, handle) }

	getServerInfo := func(*gin.Context) (response, error) { return success(h.worker.ServerInfo()), nil }
	engine.GET("/", h.leadBrowsersToConsole, requireReady(h.worker), respond(getServerInfo))

	root := engine.Group("", requireReady(h.worker))
	root.GET("/connectors", p.atLeaderIf(h.listsPipelineStatuses, p.toKnownLeader, h.listConnectors))
	root.POST("/connectors", leader(h.createConnector))

	connector := root.Group("/connectors/:name")
	connector.GET("", respond(h.getConnector))
	connector.POST("", leader(h.createFlatConnector))
	connector.DELETE("", leader(timed(h.deleteConnector)))
	connector.GET("/config", respond(h.getConfig))
	connector.PUT("/config", leader(timed(h.putConfig)))
	connector.PATCH("/config", leader(timed(h.patchConfig)))
	connector.GET("/status", readingPipeline(h.getStatus))
	connector.GET("/topics", respond(h.getActiveTopics))
	connector.PUT("/topics/reset", respond(h.changeBy(http.StatusAccepted, connectorService.ResetActiveTopics)))
	connector.POST("/signals", refusePipeline, respond(timed(h.sendSignal)))
	connector.PUT("/pause", changingPipeline(h.changeBy(http.StatusAccepted, connectorService.Pause)))
	connector.PUT("/resume", changingPipeline(h.changeBy(http.StatusAccepted, connectorService.Resume)))
	connector.PUT("/stop", leader(h.changeBy(http.StatusNoContent, connectorService.Stop)))
	connector.POST("/stop", leader(h.changeBy(http.StatusNoContent, connectorService.Stop)))
	connector.POST("/restart", owner(timed(h.restartConnector)))

	connector.GET("/tasks", respond(h.getTasks))
	connector.GET("/tasks-config", respond(h.getTaskConfigs))
	connector.GET("/tasks/:task/status", readingPipeline(h.getTaskStatus))
	connector.POST("/tasks/:task/restart", owner(timed(h.restartTask)))
	connector.POST("/tasks", respond(fromWorker(h.worker.PutTasks)))
	connector.PUT("/fence", respond(fromWorker(h.worker.FenceTasks)))

	ours := root.Group("/api/v1/connectors/:name", refusePipeline)
	ours.DELETE("/warnings", leader(change(http.StatusNoContent, h.worker.AcknowledgeWarnings)))
	ours.DELETE("/conditions/:code", leader(timed(h.acknowledgeConditions)))
	ours.POST("/resync", respond(timed(h.resync)))
	ours.POST("/reload", p.atLeader(onlyOnce, timed(h.startReload)))
	ours.GET("/reload", leader(h.getReload))
	ours.DELETE("/reload", p.atLeader(onlyOnce, timed(h.cancelReload)))
}

// listConnectors answers with the names of the connectors that the caller may see. With ?expand=status or ?expand=info it answers
// with their states or configurations.
func (h connectorHandlers) listConnectors(c *gin.Context) (response, error) {
	listed := h.listedConnectors(c)
	expand, isExpanded := c.GetQueryArray("expand")
	if !isExpanded {
		return success(append([]string{}, slices.Sorted(maps.Keys(listed))...)), nil
	}

	expand = slices.Compact(slices.Sorted(slices.Values(expand)))
	expand = slices.DeleteFunc(expand, func(part string) bool { return part != "status" && part != "info" })
	expanded := map[string]api.Expanded{}
	for name, service := range listed {
		if e, exists := expandConnector(c.Request.Context(), service, name, expand); exists {
			expanded[name] = e
		}
	}
	return success(expanded), nil
}

// listedConnectors returns the connectors that the caller may see, each with its service. Tools delete whatever is listed and not
// theirs. So the list has only the pipelines that were created as connectors, and none of the connectors to which pipelines
// compile. With ?parts=true it has those in the place of the pipelines.
func (h connectorHandlers) listedConnectors(c *gin.Context) map[string]connectorService {
	hasPipelines := h.services.pipelines != nil && !isQueryTrue(c, "parts")

	listed := map[string]connectorService{}
	for _, name := range h.worker.Connectors() {
		if isPart := hasPipelines && h.services.pipelines.IsPartOfPipeline(name); !isPart && maySee(sessionOf(c), name) {
			listed[name] = pluginConnectors{h.worker}
		}
	}
	if hasPipelines {
		for _, name := range h.services.pipelines.ConnectorPipelines(c.Request.Context()) {
			listed[name] = pipelineconnector.Adapter{Worker: h.services.pipelines}
		}
	}
	return listed
}

// expandConnector returns the status and the configuration of a connector, as far as they were asked for. exists is false if the
// connector was deleted meanwhile, or has no status yet.
func expandConnector(ctx context.Context, service connectorService, name string, what []string) (e api.Expanded, exists bool) {
	for _, part := range what {
		switch part {
		case "status":
			status, err := service.Status(ctx, name)
			if err != nil {
				return e, false
			}
			e.Status = &status
		case "info":
			info, err := service.Info(ctx, name)
			if err != nil {
				return e, false
			}
			e.Info = &info
		}
	}
	return e, true
}

func (h connectorHandlers) createConnector(c *gin.Context) (response, error) {
	var request api.CreateRequest
	if err := decodeBody(c, &request); err != nil {
		return response{}, err
	}
	if request.Config == nil {
		return response{}, api.Errorf(http.StatusBadRequest, `the request has no "config" object`)
	}
	return h.create(c, request)
}

func (h connectorHandlers) create(c *gin.Context, request api.CreateRequest) (response, error) {
	ctx, cancel := requestContext(c)
	defer cancel()
	info, err := h.services.connectorsOf(c).Create(ctx, request)
	if err != nil {
		return response{}, err
	}
	return created(c, info), nil
}

func (h connectorHandlers) getConnector(c *gin.Context) (response, error) {
	info, err := h.services.connectorsOf(c).Info(c.Request.Context(), pathParam(c, "name"))
	return success(info), err
}

func (h connectorHandlers) getConfig(c *gin.Context) (response, error) {
	info, err := h.services.connectorsOf(c).Info(c.Request.Context(), pathParam(c, "name"))
	return success(info.Config), err
}

func (h connectorHandlers) putConfig(ctx context.Context, c *gin.Context) (response, error) {
	var config api.Config
	if err := decodeBody(c, &config); err != nil {
		return response{}, err
	}
	if config == nil {
		return response{}, api.Errorf(http.StatusBadRequest, "the body must be the configuration, a flat JSON object")
	}

	info, isNew, err := h.services.connectorsOf(c).PutConfig(ctx, pathParam(c, "name"), config)
	if err != nil {
		return response{}, err
	}
	if isNew {
		return created(c, info), nil
	}
	return success(info), nil
}

func (h connectorHandlers) patchConfig(ctx context.Context, c *gin.Context) (response, error) {
	var patch api.Patch
	if err := decodeBody(c, &patch); err != nil {
		return response{}, err
	}

	info, err := h.services.connectorsOf(c).PatchConfig(ctx, pathParam(c, "name"), patch)
	return success(info), err
}

// deleteConnector answers without a body, as Kafka Connect does, unless the user has to learn that something is left.
func (h connectorHandlers) deleteConnector(ctx context.Context, c *gin.Context) (response, error) {
	options := api.DeleteOptions{KeepResources: isQueryTrue(c, "keep_resources")}
	result, err := h.services.connectorsOf(c).Delete(ctx, pathParam(c, "name"), options)
	if len(result.Warnings) > 0 {
		return success(result), err
	}
	return response{status: http.StatusNoContent}, err
}

// change returns a handler that calls do with the name of the connector in the path. If that succeeds, the answer has the
// status and no body.
func change(status int, do func(ctx context.Context, connector string) error) handler {
	return timed(func(ctx context.Context, c *gin.Context) (response, error) {
		return response{status: status}, do(ctx, pathParam(c, "name"))
	})
}

// changeBy is like change for a method of the connector's service.
func (h connectorHandlers) changeBy(status int, do func(connectorService, context.Context, string) error) handler {
	return timed(func(ctx context.Context, c *gin.Context) (response, error) {
		return response{status: status}, do(h.services.connectorsOf(c), ctx, pathParam(c, "name"))
	})
}

// fromWorker returns a handler for calls that only other workers make. do has to verify the signature of the body.
func fromWorker(do func(ctx context.Context, connector string, signed peer.SignedBody) error) handler {
	return timed(func(ctx context.Context, c *gin.Context) (response, error) {
		body, err := readBody(c)
		if err != nil {
			return response{}, err
		}

		return response{status: http.StatusNoContent}, do(ctx, pathParam(c, "name"), peer.NewSignedBody(c.Request.Header, body))
	})
}

func (h connectorHandlers) getStatus(c *gin.Context) (response, error) {
	status, err := h.services.connectorsOf(c).Status(c.Request.Context(), pathParam(c, "name"))
	return success(status), err
}

func (h connectorHandlers) getActiveTopics(c *gin.Context) (response, error) {
	name := pathParam(c, "name")
	topics, err := h.services.connectorsOf(c).ActiveTopics(c.Request.Context(), name)
	return success(map[string]api.TopicsInfo{name: {Topics: topics}}), err
}

// maxSignalBytes limits the body of a signal.
const maxSignalBytes = 64 << 10

func (h connectorHandlers) sendSignal(ctx context.Context, c *gin.Context) (response, error) {
	var signal api.Signal
	c.Request.Body = http.MaxBytesReader(c.Writer, c.Request.Body, maxSignalBytes)
	if err := decodeBody(c, &signal); err != nil {
		return response{}, err
	}
	if err := signal.Check(); err != nil {
		return response{}, api.Errorf(http.StatusBadRequest, "%v", err)
	}

	info, err := h.worker.Signal(ctx, pathParam(c, "name"), signal)
	return response{status: http.StatusAccepted, body: info}, err
}

// restartConnector restarts a connector without its tasks. If the query parameter includeTasks or onlyFailed is set, it
// instead asks all workers to restart their parts of the connector, as far as the parameters say.
func (h connectorHandlers) restartConnector(ctx context.Context, c *gin.Context) (response, error) {
	includeTasks, err := optionQuery(c, "includeTasks")
	if err != nil {
		return response{}, err
	}
	onlyFailed, err := optionQuery(c, "onlyFailed")
	if err != nil {
		return response{}, err
	}

	name := pathParam(c, "name")
	if !includeTasks && !onlyFailed {
		return response{status: http.StatusNoContent}, h.services.connectorsOf(c).RestartConnector(ctx, name)
	}
	status, err := h.services.connectorsOf(c).RequestRestart(ctx, name, includeTasks, onlyFailed)
	return response{status: http.StatusAccepted, body: status}, err
}

func (h connectorHandlers) getTasks(c *gin.Context) (response, error) {
	tasks, err := h.services.connectorsOf(c).Tasks(c.Request.Context(), pathParam(c, "name"))
	return success(tasks), err
}

func (h connectorHandlers) getTaskConfigs(c *gin.Context) (response, error) {
	tasks, err := h.services.connectorsOf(c).Tasks(c.Request.Context(), pathParam(c, "name"))
	configs := map[string]map[string]string{}
	for _, task := range tasks {
		configs[task.ID.String()] = task.Config
	}
	return success(configs), err
}

// taskParam returns the task in the path. If the path has no number there, the error is that of an unknown path.
func taskParam(c *gin.Context) (api.TaskID, error) {
	task, err := strconv.Atoi(pathParam(c, "task"))
	if err != nil {
		return api.TaskID{}, errNoSuchPath
	}
	return api.TaskID{Connector: pathParam(c, "name"), Task: task}, nil
}

func (h connectorHandlers) getTaskStatus(c *gin.Context) (response, error) {
	id, err := taskParam(c)
	if err != nil {
		return response{}, err
	}
	status, err := h.services.connectorsOf(c).Status(c.Request.Context(), id.Connector)
	if err != nil {
		return response{}, err
	}
	for _, task := range status.Tasks {
		if task.ID == id.Task {
			return success(task), nil
		}
	}
	return response{}, api.Errorf(http.StatusNotFound, "No status found for task %s", id)
}

func (h connectorHandlers) restartTask(ctx context.Context, c *gin.Context) (response, error) {
	id, err := taskParam(c)
	if err != nil {
		return response{}, err
	}

	return response{status: http.StatusNoContent}, h.services.connectorsOf(c).RestartTask(ctx, id)
}
