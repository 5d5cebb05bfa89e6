package rest

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/peer"
	"github.com/penstockio/penstock/rest/api"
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

// groupViews makes the views, and shares the last one among all callers.
type groupViews struct {
	worker  Worker
	peers   *peerGroup
	access  *access.Store
	running context.Context // of the server

	mu   sync.Mutex
	last *groupView
}

func (g *groupViews) currentView() *groupView { return g.viewNotOlderThan(maxViewAge) }

// viewNotOlderThan returns the shared view, or makes a new one. None is made while nobody asks.
func (g *groupViews) viewNotOlderThan(maxAge time.Duration) *groupView {
	g.mu.Lock()
	defer g.mu.Unlock()

	if g.last == nil || time.Since(g.last.at) > maxAge {
		g.last = g.newView()
	}
	return g.last
}

func (g *groupViews) newView() *groupView {
	v := &groupView{summaries: g.worker.Summaries(), tasks: map[string][]api.TaskTraffic{}}
	others := map[string]bool{}
	for _, summary := range v.summaries {
		for worker := range summary.Workers {
			hasHistory := summary.RunningTasks+summary.FailedTasks > 0
			if hasHistory && worker != g.peers.ownID && worker != "" {
				others[worker] = true
			}
		}
	}
	v.workers = slices.Sorted(maps.Keys(others))

	tasks := g.worker.Traffic()
	asWorker := access.NewContext(g.running, g.access.LocalSession(peer.Self.User))
	for _, answer := range askPeers[api.Node](asWorker, g.peers, v.workers, "/api/v1/node?tasks=true") {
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
	g.addGroupLags(v)

	v.byTopic = sync.OnceValue(func() map[string][]*api.ConnectorSummary {
		byTopic := map[string][]*api.ConnectorSummary{}
		for i, summary := range v.summaries {
			topics, _ := g.worker.ActiveTopics(summary.Name) // there are none if they are not tracked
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
func (g *groupViews) addGroupLags(v *groupView) {
	var sinks []string
	for _, summary := range v.summaries {
		if summary.Type == "sink" && summary.Lag == nil && summary.Verdict != api.Healthy && summary.Verdict != api.Starting {
			sinks = append(sinks, summary.Name)
		}
	}
	worker, canMeasure := g.worker.(lagMeasurer)
	if !canMeasure || len(sinks) == 0 {
		return
	}

	ctx, cancel := context.WithTimeout(g.running, peerViewTimeout)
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
