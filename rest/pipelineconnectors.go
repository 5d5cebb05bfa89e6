package rest

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/pipeline/pipelineconnector"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
)

// A connector of the class pipeline is served by the same handlers as any other. The guard decides once whether a call is about such a
// connector. That decides both which ACLs the call needs and which [connectorService] its handler gets, so the two can't differ.

// connectorService is what the handlers of Kafka Connect's routes need of a kind of connectors. See [Worker] for the methods.
type connectorService interface {
	Info(ctx context.Context, name string) (api.ConnectorInfo, error)
	HasConfig(name string, config api.Config) bool
	Status(ctx context.Context, name string) (api.StateInfo, error)
	Tasks(ctx context.Context, name string) ([]api.TaskInfo, error)
	Offsets(ctx context.Context, name string) (api.OffsetsInfo, error)
	ActiveTopics(ctx context.Context, name string) ([]string, error)
	ResetActiveTopics(ctx context.Context, name string) error

	Validate(ctx context.Context, class string, config api.Config) (api.ConfigInfos, error)
	Create(ctx context.Context, request api.CreateRequest) (api.ConnectorInfo, error)
	PutConfig(ctx context.Context, name string, config api.Config) (info api.ConnectorInfo, created bool, err error)
	PatchConfig(ctx context.Context, name string, patch api.Patch) (api.ConnectorInfo, error)
	Delete(ctx context.Context, name string, options api.DeleteOptions) (api.DeleteResult, error)

	Pause(ctx context.Context, name string) error
	Resume(ctx context.Context, name string) error
	Stop(ctx context.Context, name string) error
	RestartConnector(ctx context.Context, name string) error
	RestartTask(ctx context.Context, id api.TaskID) error
	RequestRestart(ctx context.Context, name string, includeTasks, onlyFailed bool) (api.StateInfo, error)
}

// pluginConnectors is the [connectorService] of the connectors that a plugin runs.
type pluginConnectors struct{ Worker }

func (p pluginConnectors) Info(_ context.Context, name string) (api.ConnectorInfo, error) {
	return p.Worker.Info(name)
}

func (p pluginConnectors) Status(_ context.Context, name string) (api.StateInfo, error) {
	return p.Worker.Status(name)
}

func (p pluginConnectors) Tasks(_ context.Context, name string) ([]api.TaskInfo, error) {
	return p.Worker.Tasks(name)
}

func (p pluginConnectors) ActiveTopics(ctx context.Context, name string) ([]string, error) {
	topics, err := p.Worker.ActiveTopics(name)
	if !maySee(access.FromContext(ctx), name) {
		topics = []string{} // as for a connector that does not exist
	}
	return topics, err
}

// forPipelineKey is the key under which the guard notes that a call is about a connector that is a pipeline.
const forPipelineKey = "penstock.for.pipeline"

func isForPipeline(c *gin.Context) bool { return c.GetBool(forPipelineKey) }

// connectorServices has the services of both kinds of connectors.
type connectorServices struct {
	worker    Worker
	pipelines pipelineconnector.Worker // nil unless the worker runs pipelines
}

// connectorsOf returns the service of the connector that a call is about.
func (s connectorServices) connectorsOf(c *gin.Context) connectorService {
	if isForPipeline(c) {
		return pipelineconnector.Adapter{Worker: s.pipelines}
	}
	return pluginConnectors{s.worker}
}

// aclNameOf returns the connector whose ACLs a call needs. A pipeline has the same ACLs by either way: the guard checks those of
// its source, and the worker those of its other connectors.
func (g *guardedCall) aclNameOf(connector string) string {
	if isForPipeline(g.c) {
		return pipelinefile.ConnectorName(connector, pipelinefile.SourceName)
	}
	return connector
}

// resourceOf returns what the audit log calls the connector of a call.
func (g *guardedCall) resourceOf(connector string) string {
	if isForPipeline(g.c) {
		return "pipeline:" + connector
	}
	return "connector:" + connector
}

// notePipeline finds out whether a call is about a connector that is a pipeline, or that is to become one. It also turns the lists and
// objects among the settings of such a connector into texts, so that all checks and handlers see flat settings.
func (g *guardedCall) notePipeline() {
	s, c, route := g.server, g.c, g.c.FullPath()
	isOfConnectors := strings.HasPrefix(route, "/connector") || strings.HasPrefix(route, "/api/v1/connectors/") || route == "/api/v1/logs"
	if s.services.pipelines == nil || !isOfConnectors || g.right.isPublic || !s.worker.Ready() {
		return
	}

	name := pathParam(c, "name")
	var request, settings map[string]json.RawMessage // the handler says what is wrong with a body
	switch rowOf(c.Request.Method, route) {
	case "GET /api/v1/logs":
		name = c.Query("connector")
	case "POST /connectors":
		_ = json.Unmarshal(g.body, &request)
		_ = json.Unmarshal(request["config"], &settings)
	case "PUT /connectors/:name/config", "PATCH /connectors/:name/config", "POST /connectors/:name",
		"PUT /connector-plugins/:class/config/validate":
		_ = json.Unmarshal(g.body, &settings)
	case "PUT /connectors/:name/pause", "PUT /connectors/:name/resume":
		g.catchUpIfUnknown(name)
	}

	var class string
	_ = json.Unmarshal(settings[pipelinefile.ClassKey], &class)
	isOfClass := pipelinefile.IsClassOf(map[string]string{pipelinefile.ClassKey: class})
	if c.Param("class") != "" {
		isOfClass = pathParam(c, "class") == pipelinefile.Class
	}
	if !isOfClass && !s.services.pipelines.IsConnectorPipeline(name) {
		return
	}

	c.Set(forPipelineKey, true)
	if !flatten(settings) || checkUTF8(g.body) != nil {
		return
	}
	g.body, _ = json.Marshal(settings) // it has just been decoded
	if request != nil {
		request["config"] = g.body
		g.body, _ = json.Marshal(request)
	}
	g.rewind()
}

// catchUpIfUnknown reads the config topic if this worker knows no connector by a name. The leader may just have created it, and
// the call would not go there.
func (g *guardedCall) catchUpIfUnknown(name string) {
	if _, err := g.server.worker.Info(name); err == nil || g.server.services.pipelines.IsConnectorPipeline(name) {
		return
	}

	ctx, cancel := context.WithTimeout(g.c.Request.Context(), healthTimeout)
	defer cancel()
	_ = g.server.worker.CatchUp(ctx) // the handler fails in the same way
}

// flatten replaces each list and object among some settings by a string with its JSON. It reports whether there were any.
func flatten(settings map[string]json.RawMessage) (hasChanged bool) {
	for name, value := range settings {
		var compact bytes.Buffer
		if (value[0] == '[' || value[0] == '{') && json.Compact(&compact, value) == nil {
			settings[name], _ = json.Marshal(compact.String()) // a text always can be
			hasChanged = true
		}
	}
	return hasChanged
}

// atLeaderIf is like a handler that is forwarded to the leader, but only for some calls. This worker responds to the others.
func (p *peerGroup) atLeaderIf(needsLeader func(*gin.Context) bool, to route, handle handler) gin.HandlerFunc {
	forwarded := p.forward(to, repeatable, handle)
	return respond(func(c *gin.Context) (response, error) {
		if needsLeader(c) {
			return forwarded(c)
		}
		return handle(c)
	})
}

// toKnownLeader is the route of the statuses of pipelines, since only the leader knows all their problems. No read fails for the
// lack of a leader, so this worker responds then.
func (p *peerGroup) toKnownLeader(ctx context.Context, _ *gin.Context) (workerURL string, _ error) {
	ctx, cancel := context.WithTimeout(ctx, peerViewTimeout)
	defer cancel()
	if leader, err := p.worker.Leader(ctx); err == nil {
		return leader, nil
	}
	return "", nil
}

// listsPipelineStatuses reports whether the list of connectors has the status of a pipeline.
func (h connectorHandlers) listsPipelineStatuses(c *gin.Context) bool {
	return h.services.pipelines != nil && slices.Contains(c.QueryArray("expand"), "status") && !isQueryTrue(c, "parts") &&
		len(h.services.pipelines.ConnectorPipelines(c.Request.Context())) > 0
}

// refusePipeline is the first step of the routes that make no sense for a connector that is a pipeline.
func refusePipeline(c *gin.Context) {
	if isForPipeline(c) {
		name := pathParam(c, "name")
		if name == "" {
			name = c.Query("connector")
		}
		abort(c, api.Errorf(http.StatusBadRequest, "Connector %s is a pipeline. To resync it, verify it or acknowledge a condition, use "+
			"penstock pipeline or /pipelines/%[1]s. Its logs and details are those of the connectors %[1]s.source and %[1]s.TARGET", name))
	}
}
