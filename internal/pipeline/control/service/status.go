package service

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/embedding"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/worker/topics"
)

// Pipelines returns the statuses of the pipelines that the caller may see, without their tables.
func (e *editor) Pipelines(ctx context.Context) []api.PipelineStatus {
	statuses := []api.PipelineStatus{}
	for _, name := range e.configs.PipelineNames() {
		if p, exists := e.configs.Pipeline(name); exists && e.maySee(ctx, p) {
			status := e.describePipeline(p)
			status.Tables = nil
			statuses = append(statuses, status)
		}
	}
	return statuses
}

// PipelineStatus returns the status of a pipeline. Only the leader knows of loads that do not converge.
func (e *editor) PipelineStatus(ctx context.Context, name string) (api.PipelineStatus, error) {
	p, err := e.find(ctx, name, access.Describe)
	if err != nil {
		return api.PipelineStatus{}, err
	}
	e.awaitPlugins(ctx, p)
	return e.describePipeline(p), nil
}

// pluginPatience is how long a worker waits for the plugins of a pipeline to be described.
const pluginPatience = 30 * time.Second

// awaitPlugins waits for the plugins of a pipeline if the worker has just started, and is still describing them. Without them,
// the first statuses would have their messages in other words than the later ones.
func (e *editor) awaitPlugins(ctx context.Context, p topics.Pipeline) {
	e.findPlugins(ctx, p, e.flows.started.Add(pluginPatience))
}

// findPlugins returns when each plugin of a pipeline is described or known to be missing, or at a deadline.
func (e *environment) findPlugins(ctx context.Context, p topics.Pipeline, deadline time.Time) {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()

	for _, config := range p.Connectors {
		if wanted := plugins.SelectorOf(config); ctx.Err() == nil && e.runtime.Plugins().Select(wanted) == nil {
			_, _ = e.runtime.Plugins().Find(ctx, wanted) // the status of its connector says if it is missing
		}
	}
}

func (e *editor) describePipeline(p topics.Pipeline) api.PipelineStatus {
	if p.Cutover != nil {
		return describeCutOver(p)
	}

	flow := e.flows.observe(e.flows.membersOf(p))
	status := e.describeServers(p, flow)
	status.Name, status.IsPaused, status.Targets = p.File.Name, p.IsPaused, []api.PipelineConnector{}
	for _, target := range flow.Targets {
		described := e.describeTarget(p, target)
		described.Conditions = append(described.Conditions, control.Unmatched(flow, target)...)
		config := p.Connectors[target.Connector]
		described.Conditions = append(described.Conditions, control.CostAdvice(target, config, e.herder.Capabilities(config))...)
		status.Targets = append(status.Targets, described)
	}

	e.addVerifications(status.Tables, flow.Targets)
	control.ExplainLoads(status.Tables, p.File, p.Connectors, e.herder.Capabilities)
	control.ExplainStatus(&status, p, e.runtime.Plugins().All())
	control.Summarize(&status)
	status.Problems = append(status.Problems, e.expiryProblems(p)...)
	if p.IsDeleting {
		status.State = api.PipelineDeleting
	}
	return status
}

// describeServer returns the part of a status that is about one server and its tables.
func (e *editor) describeServer(p topics.Pipeline, server string, flow control.Flow) (status api.PipelineStatus) {
	file := pipelinefile.ForServer(p.File, server)
	status.PollMillis = control.PollInterval(file).Milliseconds()
	status.Source = e.describeSide(flow.Source, file.Source.URL)
	status.Source.Conditions = append(status.Source.Conditions, control.BlockLoads(flow, p.File, p.Connectors, e.herder.Capabilities)...)
	e.addSourceConnector(&status.Source, p)
	if p.Problem != nil {
		status.Source.State, status.Source.Problem = api.Failed, p.Problem.Error()
	}
	if pacing := e.flows.pacingOf(flow.Source.Connector); !p.IsPaused && pacing.IsThrottled {
		if status.Source.Problem = "it waits for a target that has much left to read"; pacing.IsExhausted {
			status.Source.Problem += ", since the budget for waiting changes is used up (pipeline.backlog.budget.bytes)"
		}
	}
	if err := e.flows.brokerFailure(); err != nil && !p.IsPaused {
		status.Source.IsStalled, status.Source.Problem = true, "the broker takes no writes: "+err.Error()
	}
	status.Backlog = e.flows.backlogOf(flow.Source.Connector)

	status.Resources = e.resourcesOf(p.Connectors[flow.Source.Connector])
	if flow.HasConnector {
		status.Resources = e.resourcesOf(p.Connectors[sourceConnectorOf(p)])
	}
	lags, now := e.flows.lagsOf(flow.Source.Connector), time.Now()
	status.Source.LagMillis = lags.OfSource(now).Milliseconds()
	status.Source.UnreadBytes, status.Source.RetainedBytes = flow.Source.Log.UnreadBytes, flow.Source.Log.RetainedBytes
	status.Tables = control.Tables(flow, e.flows.stateOf(flow.Source.Connector), lags, now)
	return status
}

// describeCutOver returns the status of a pipeline that has stopped for good.
func describeCutOver(p topics.Pipeline) api.PipelineStatus {
	side := func(name, url string) api.PipelineConnector {
		return api.PipelineConnector{Name: name, Connector: pipelinefile.ConnectorName(p.File.Name, name), URL: url, State: api.Stopped}
	}

	status := api.PipelineStatus{Name: p.File.Name, State: api.PipelineCutOver, Counts: map[string]int{}}
	status.Source = side(pipelinefile.SourceName, p.File.Source.URL)
	for _, name := range pipelinefile.TargetNames(p.File) {
		status.Targets = append(status.Targets, side(name, p.File.Targets[name].URL))
	}
	if !p.HasEnded() {
		status.Problems = []string{"its cutover is not finished"}
	}
	return status
}

func (e *editor) addVerifications(tables []api.PipelineTable, targets []control.Side) {
	for _, target := range targets {
		verified := e.statuses.Verified(target.Connector)
		for _, table := range tables {
			state, isKept := table.Targets[target.Name]
			if last, exists := verified[table.Topic]; exists && isKept {
				state.Verified = &last
				table.Targets[target.Name] = state
			}
		}
	}
}

// resourcesOf returns what a source keeps in its database until it is deleted.
func (e *editor) resourcesOf(source map[string]string) (resources []api.PipelineResource) {
	shown := e.herder.AdviceConfig(source["name"], source)
	for _, resource := range e.herder.Capabilities(source).Resources {
		if name := resource.Name.Of(shown); resource.IsDeleted && name != "" {
			resources = append(resources, api.PipelineResource{Kind: resource.Kind, Name: name})
		}
	}
	return resources
}

// longWait is the time from which a task's wait for another part of Penstock is a problem. Each large write has a shorter one.
const longWait = time.Minute

func (e *editor) describeSide(side control.Side, url string) api.PipelineConnector {
	described := api.PipelineConnector{
		Name:      cmp.Or(side.Name, pipelinefile.SourceName),
		Connector: side.Connector,
		URL:       url,
		State:     api.Unassigned,
		Mode:      side.Mode,
		HasListed: side.Tables != nil,
		Problem:   side.Failure,
		Traffic:   api.StoreTraffic(side.Traffic),
	}
	info, err := e.herder.Status(side.Connector)
	if err != nil { // it has not started yet
		return described
	}

	described.Conditions = info.Conditions
	switch {
	case side.Failure != "":
		described.State = api.Failed
	case side.IsRunning || info.Connector.State != api.Running:
		described.State = info.Connector.State
	}
	for _, task := range info.Tasks {
		stored, _ := e.statuses.Task(side.Connector, task.ID)
		isOrdinary := !stored.WaitsForServer && time.Since(time.UnixMilli(stored.WaitingSince)) < longWait
		if task.WaitingFor != "" && !isOrdinary && !task.IsOutdated && stored.State == string(runtime.Running) {
			described.Problem = cmp.Or(described.Problem, "it waits for "+strings.TrimSpace(task.WaitingFor))
			described.IsUnreachable = described.IsUnreachable || stored.WaitsForServer
			described.IsStalled = side.Name == "" && !stored.WaitsForServer // a target that is slow only has a lag
		}
	}
	return described
}

// labelledConditions returns the conditions of a side's second connector with its name, under which they are acknowledged.
func labelledConditions(second api.PipelineConnector) (conditions []api.ConditionGroup) {
	for _, c := range second.Conditions {
		c.Connector = second.Connector
		conditions = append(conditions, c)
	}
	return conditions
}

var (
	pipelineTables = prometheus.NewDesc("penstock_pipeline_tables",
		"Tables of a pipeline in a target, by their state.", []string{"pipeline", "target", "state"}, nil)
	pipelineFailingTables = prometheus.NewDesc("penstock_pipeline_failing_tables",
		"Tables in a target that have failed, and have not streamed since. They may be in a resync.", []string{"pipeline", "target"}, nil)
	pipelineLag = prometheus.NewDesc("penstock_pipeline_lag_seconds",
		"Age of the oldest change that a target lacks. A table that is being loaded counts from the start of its load.",
		[]string{"pipeline", "target"}, nil)
	pipelineStreamingLag = prometheus.NewDesc("penstock_pipeline_streaming_lag_seconds",
		"Age of the oldest change that a streaming table lacks in a target, minus its intervals of polling and of commits. "+
			"It is missing while a user has paused the pipeline.",
		[]string{"pipeline", "target"}, nil)
	pipelineTableLag = prometheus.NewDesc("penstock_pipeline_table_lag_seconds",
		"Lag of a table in a target. Of a pipeline with more than 1,000 tables, only the first by name are shown.",
		[]string{"pipeline", "target", "table"}, nil)
	pipelineWrongTables = prometheus.NewDesc("penstock_pipeline_wrong_tables",
		"Tables in a target that verify has found to differ from their source, and has not found equal since.",
		[]string{"pipeline", "target"}, nil)
	pipelineTableVerified = prometheus.NewDesc("penstock_pipeline_table_verified_timestamp_seconds",
		"When verify last found a table in a target equal, or repaired it; 0 if it never has. Only the first 1,000 tables are shown.",
		[]string{"pipeline", "target", "table"}, nil)
)

const maxTablesInMetrics = 1000

// collector shows the tables of all pipelines, on the leader.
type collector struct{ service *Service }

// Describe implements [prometheus.Collector].
func (collector) Describe(descs chan<- *prometheus.Desc) {
	newLoadedRows().Describe(descs)
	embedding.NewMetrics().Describe(descs)
	descs <- pipelineTables
	descs <- pipelineFailingTables
	descs <- pipelineBacklog
	descs <- pipelineBudgetUsed
	descs <- pipelineLag
	descs <- pipelineStreamingLag
	descs <- pipelineTableLag
	descs <- pipelineWrongTables
	descs <- pipelineTableVerified
	descs <- pipelineRetentionUsed
	descs <- pipelineSlotUnwatched
	describeStorage(descs)
}

// Collect implements [prometheus.Collector].
func (c collector) Collect(values chan<- prometheus.Metric) {
	if !c.service.isOpen.Load() {
		return
	}
	c.service.vectors.metrics.Collect(values)
	if c.service.loadedRows.Collect(values); !c.service.editor.herder.Leads() {
		return
	}

	e := &c.service.editor
	for _, name := range e.configs.PipelineNames() {
		if p, exists := e.configs.Pipeline(name); exists && p.Cutover == nil {
			status := e.describePipeline(p)
			for _, source := range status.AllSources() {
				e.collectSource(values, status, source)
			}
			collectBacklog(values, status)
			for _, target := range status.Targets {
				collectTarget(values, status, target)
			}
		}
	}
}

func collectTarget(values chan<- prometheus.Metric, status api.PipelineStatus, side api.PipelineConnector) {
	target, counts, wrong := side.Name, map[string]int{}, 0
	for i, table := range status.Tables {
		state, isKept := table.Targets[target]
		if !isKept {
			continue
		}

		counts[state.State]++
		verified := cmp.Or(state.Verified, &api.LastVerified{})
		if verified.IsWrong && state.State != api.TableDropped {
			wrong++
		}
		if isRepeated := i > 0 && status.Tables[i-1].Name == table.Name; i < maxTablesInMetrics && !isRepeated {
			values <- seconds(pipelineTableLag, state.LagMillis, status.Name, target, table.Name)
			values <- gauge(pipelineTableVerified, int(verified.EqualAt/1000), status.Name, target, table.Name)
			collectTableStorage(values, state, status.Name, target, table.Name)
		}
	}

	collectTraffic(values, side.Traffic, status.Name, target)
	values <- gauge(pipelineFailingTables, side.FailedTables, status.Name, target)
	values <- gauge(pipelineWrongTables, wrong, status.Name, target)
	values <- seconds(pipelineLag, side.LagMillis, status.Name, target)
	if !status.IsPaused {
		values <- seconds(pipelineStreamingLag, status.OverdueMillis(target), status.Name, target)
	}
	for _, state := range []string{
		api.TableLoading, api.TableStreaming, api.TableResyncing, api.TablePaused, api.TableFailed, api.TableDropped,
	} {
		values <- gauge(pipelineTables, counts[state], status.Name, target, state)
	}
}

func seconds(desc *prometheus.Desc, millis int64, labels ...string) prometheus.Metric {
	return gauge(desc, float64(millis)/1000, labels...)
}

// gauge returns a series. The library panics if a label is not UTF-8.
func gauge[Number int | float64](desc *prometheus.Desc, value Number, labels ...string) prometheus.Metric {
	for i := range labels {
		labels[i] = strings.ToValidUTF8(labels[i], "?")
	}
	return prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, float64(value), labels...)
}
