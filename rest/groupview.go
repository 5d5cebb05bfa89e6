package rest

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"runtime/metrics"
	"slices"
	"sync"
	"time"

	"github.com/gin-gonic/gin"
	"golang.org/x/sync/errgroup"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/peer"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/traffic"
)

const (
	// maxViewAge is how long all callers share a view. So its cost does not grow with the number of open consoles.
	maxViewAge = 900 * time.Millisecond

	// maxNumbersAge is how old the view may be for the page of one connector, which gets its health elsewhere.
	maxNumbersAge = maxViewAge + time.Second

	// peerViewTimeout is how long a view waits for the numbers of another worker.
	peerViewTimeout = 700 * time.Millisecond
	maxPeerCalls    = 16 // at a time
)

// groupView has the health and the traffic of all connectors of the group at one time. It is not changed once it is made.
type groupView struct {
	at        time.Time
	summaries []api.ConnectorSummary       // sorted by name
	tasks     map[string][]api.TaskTraffic // by connector, sorted by task
	groupLags map[string]int64             // of the sinks that have no running task to tell their lag
	workers   []string                     // the others that have a running or a failed task
	warnings  []string                     // about numbers that are missing

	byTopic func() map[string][]*api.ConnectorSummary
}

// sharedView is the last view that was made.
type sharedView struct {
	mu   sync.Mutex
	view *groupView
}

func (s *Server) currentView() *groupView { return s.viewNotOlderThan(maxViewAge) }

// viewNotOlderThan returns the shared view, or makes a new one. None is made while nobody asks.
func (s *Server) viewNotOlderThan(maxAge time.Duration) *groupView {
	shared := &s.sharedView
	shared.mu.Lock()
	defer shared.mu.Unlock()

	if shared.view == nil || time.Since(shared.view.at) > maxAge {
		shared.view = s.newView()
	}
	return shared.view
}

func (s *Server) newView() *groupView {
	v := &groupView{summaries: s.worker.Summaries(), tasks: map[string][]api.TaskTraffic{}}
	others := map[string]bool{}
	for _, summary := range v.summaries {
		for worker := range summary.Workers {
			hasHistory := summary.RunningTasks+summary.FailedTasks > 0
			if hasHistory && worker != s.cfg.WorkerID && worker != "" {
				others[worker] = true
			}
		}
	}
	v.workers = slices.Sorted(maps.Keys(others))

	tasks := s.worker.Traffic()
	asWorker := access.NewContext(s.running, s.access.LocalSession(peer.Self.User))
	for _, answer := range askPeers[api.Node](asWorker, s, v.workers, "/api/v1/node?tasks=true") {
		tasks, v.warnings = append(tasks, answer.value.Tasks...), answer.warn(v.warnings)
	}
	slices.SortFunc(tasks, func(a, b api.TaskTraffic) int { return a.Task - b.Task })
	for _, task := range tasks {
		v.tasks[task.Connector] = append(v.tasks[task.Connector], task)
	}
	for i := range v.summaries {
		for _, task := range v.tasks[v.summaries[i].Name] {
			v.summaries[i].Add(task.Traffic)
		}
	}
	s.addGroupLags(v)

	v.byTopic = sync.OnceValue(func() map[string][]*api.ConnectorSummary {
		byTopic := map[string][]*api.ConnectorSummary{}
		for i, summary := range v.summaries {
			topics, _ := s.worker.ActiveTopics(summary.Name) // there are none if they are not tracked
			for _, topic := range slices.Concat(topics, summary.OwnTopics) {
				byTopic[topic] = append(byTopic[topic], &v.summaries[i])
			}
		}
		return byTopic
	})
	v.at = time.Now()
	return v
}

// lagMeasurer is a [Worker] that can tell the lag of sinks without their tasks.
type lagMeasurer interface {
	SinkLags(ctx context.Context, sinks []string) map[string]int64
}

// addGroupLags sets the lag of the sinks whose tasks tell none, since they have failed, are stopped, or wait for their target.
func (s *Server) addGroupLags(v *groupView) {
	var sinks []string
	for _, summary := range v.summaries {
		if summary.Type == "sink" && summary.Lag == nil && summary.Verdict != api.Healthy && summary.Verdict != api.Starting {
			sinks = append(sinks, summary.Name)
		}
	}
	worker, canMeasure := s.worker.(lagMeasurer)
	if !canMeasure || len(sinks) == 0 {
		return
	}

	ctx, cancel := context.WithTimeout(s.running, peerViewTimeout)
	defer cancel()
	v.groupLags = worker.SinkLags(ctx, sinks)

	for i := range v.summaries {
		if lag, isKnown := v.groupLags[v.summaries[i].Name]; isKnown {
			v.summaries[i].Lag = &lag
		}
	}
	if len(v.groupLags) < len(sinks) {
		v.warnings = append(v.warnings, "the lag of some sinks that do not run is not known")
	}
}

// visibleTo returns a new list of the connectors that a session may see.
func (v *groupView) visibleTo(session *access.Session) []*api.ConnectorSummary {
	visible := make([]*api.ConnectorSummary, 0, len(v.summaries))
	for i := range v.summaries {
		if maySee(session, v.summaries[i].Name) {
			visible = append(visible, &v.summaries[i])
		}
	}
	return visible
}

// peerAnswer is what another worker has answered.
type peerAnswer[T any] struct {
	worker string
	value  T
	err    error
}

// warn adds a warning if there was no answer.
func (a peerAnswer[T]) warn(warnings []string) []string {
	if a.err == nil {
		return warnings
	}
	return append(warnings, fmt.Sprintf("the numbers of worker %s are missing: %v", a.worker, a.err))
}

// askPeers makes the same GET call to other workers, in the name of the session in ctx.
func askPeers[T any](ctx context.Context, s *Server, workers []string, path string) []peerAnswer[T] {
	ctx, cancel := context.WithTimeout(ctx, peerViewTimeout)
	defer cancel()

	answers := make([]peerAnswer[T], len(workers))
	var calls errgroup.Group
	calls.SetLimit(maxPeerCalls)
	for i, worker := range workers {
		calls.Go(func() error {
			answer := &answers[i]
			answer.worker, answer.err = worker, s.clientOf(worker).Get(ctx, path, &answer.value)
			return nil
		})
	}
	_ = calls.Wait() // the errors are in the answers
	return answers
}

var spans = map[string]traffic.Span{"5m": traffic.FiveMinutes, "1h": traffic.Hour, "24h": traffic.Day}

func spanQuery(c *gin.Context) (traffic.Span, error) {
	span, isKnown := spans[c.DefaultQuery("span", "5m")]
	if !isKnown {
		return 0, api.Errorf(http.StatusBadRequest, "span must be 5m, 1h or 24h")
	}
	return span, nil
}

// localQuery returns the query with which another worker is asked for its own part of a response.
func localQuery(c *gin.Context) string {
	query := c.Request.URL.Query()
	query.Set("local", "true")
	return query.Encode()
}

// getSeries answers with the history of a connector, or with the sum of all that the caller may see.
func (s *Server) getSeries(c *gin.Context) (response, error) {
	if err := checkQuery(c, "connector", "span", "local"); err != nil {
		return response{}, err
	}
	span, err := spanQuery(c)
	if err != nil {
		return response{}, err
	}
	isLocal, err := boolQuery(c, "local")
	if err != nil {
		return response{}, err
	}

	wanted := c.Query("connector")
	series := s.worker.Series(span, func(name string) bool {
		return (wanted == "" || name == wanted) && maySee(sessionOf(c), name)
	})
	if isLocal {
		return success(series), nil
	}

	workers := s.viewNotOlderThan(maxNumbersAge).workers
	for _, answer := range askPeers[api.Series](c.Request.Context(), s, workers, "/api/v1/series?"+localQuery(c)) {
		series.Add(answer.value)
		series.Warnings = answer.warn(series.Warnings)
	}
	return success(series), nil
}

func (s *Server) getNode(c *gin.Context) (response, error) {
	if err := checkQuery(c, "tasks"); err != nil {
		return response{}, err
	}
	hasTasks, err := boolQuery(c, "tasks")

	node := s.describeNode()
	if hasTasks {
		node.Tasks = slices.DeleteFunc(s.worker.Traffic(), func(task api.TaskTraffic) bool {
			return !maySee(sessionOf(c), task.Connector)
		})
	}
	return success(node), err
}

func (s *Server) describeNode() api.Node {
	memory := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(memory)
	return api.Node{
		Version:     s.worker.ServerInfo().Penstock,
		Started:     s.started,
		MemoryBytes: memory[0].Value.Uint64() - memory[1].Value.Uint64(),
	}
}

// workerIDOf returns the id of the worker that has a URL. A URL without a host stands for this worker.
func (s *Server) workerIDOf(address string) string {
	if parsed, err := url.Parse(address); err == nil && parsed.Host != "" {
		return parsed.Host
	}
	return s.cfg.WorkerID
}

func (s *Server) listWorkers(ctx context.Context, c *gin.Context) (response, error) {
	var page api.Page[*api.WorkerInfo]
	byID := map[string]*api.WorkerInfo{}
	info := func(id string) *api.WorkerInfo {
		if byID[id] == nil {
			byID[id] = &api.WorkerInfo{ID: id}
		}
		return byID[id]
	}

	members, err := s.worker.Browser().Workers(ctx)
	if err != nil {
		page.Warnings = []string{"workers without work may be missing: " + err.Error()}
	}
	for _, member := range members {
		info(s.workerIDOf(member))
	}
	if leader, err := s.worker.Leader(ctx); err == nil {
		info(s.workerIDOf(leader)).IsLeader = true
	}
	for _, summary := range s.currentView().visibleTo(sessionOf(c)) {
		for worker, tasks := range summary.Workers {
			info(worker).Connectors++
			info(worker).Tasks += tasks
		}
	}
	delete(byID, "") // of connectors that have not started yet

	info(s.cfg.WorkerID).Node = new(s.describeNode())
	ids := slices.Sorted(maps.Keys(byID))
	others := slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return id == s.cfg.WorkerID })
	for _, answer := range askPeers[*api.Node](ctx, s, others, "/api/v1/node") {
		if byID[answer.worker].Node = answer.value; answer.err != nil {
			byID[answer.worker].Problem = answer.err.Error()
		}
	}

	for _, id := range ids {
		page.Items = append(page.Items, byID[id])
	}
	page.Total = len(ids)
	return success(page), nil
}
