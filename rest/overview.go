package rest

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/sink"
	"github.com/penstockio/penstock/worker/browse"
)

// Limits of lists.
const (
	defaultPageSize = 50
	maxPageSize     = 500
	maxInOverview   = 10
	maxShownTopics  = 100
	maxNeighbors    = 20
)

// overviewHandlers serve the console's overviews of connectors and workers.
type overviewHandlers struct {
	worker  Worker
	views   *groupViews
	peers   *peerGroup
	started time.Time
}

// route adds the calls that tell how connectors and workers are doing. Any worker answers them.
func (h overviewHandlers) route(engine *gin.Engine) {
	group := engine.Group("/api/v1", requireReady(h.worker))
	group.GET("/overview", respond(h.getOverview))
	group.GET("/connectors", respond(h.listSummaries))
	group.GET("/connectors/:name", refusePipeline, respond(h.getDetails))
	group.GET("/series", respond(h.getSeries))
	group.GET("/node", respond(h.getNode))
	group.GET("/workers", respond(timed(h.listWorkers)))
	group.GET("/plugins", respond(timed(h.listPluginDetails)))
}

// parseSelection returns the part of a list that a call asks for. others are further parameters of the call.
func parseSelection(c *gin.Context, others ...string) (selection browse.Selection, err error) {
	if err := checkQuery(c, append(others, "q", "offset", "limit")...); err != nil {
		return selection, err
	}

	selection.Text = c.Query("q")
	if selection.Offset, err = strconv.Atoi(c.DefaultQuery("offset", "0")); err != nil || selection.Offset < 0 {
		return selection, api.Errorf(http.StatusBadRequest, "query parameter offset must be 0 or more")
	}
	selection.Limit, err = strconv.Atoi(c.DefaultQuery("limit", strconv.Itoa(defaultPageSize)))
	if err != nil || selection.Limit < 1 || selection.Limit > maxPageSize {
		return selection, api.Errorf(http.StatusBadRequest, "query parameter limit must be from 1 to %d", maxPageSize)
	}
	return selection, nil
}

// summaryOrders has the values of the parameter sort. Connectors that are equal stay in the order of their names.
var summaryOrders = map[string]func(a, b *api.ConnectorSummary) int{
	"name":   func(_, _ *api.ConnectorSummary) int { return 0 },
	"plugin": func(a, b *api.ConnectorSummary) int { return strings.Compare(a.Plugin, b.Plugin) },
	"health": func(a, b *api.ConnectorSummary) int {
		return slices.Index(api.Conditions, a.Health) - slices.Index(api.Conditions, b.Health)
	},
	"verdict": func(a, b *api.ConnectorSummary) int {
		return slices.Index(api.Verdicts, a.Verdict) - slices.Index(api.Verdicts, b.Verdict)
	},
	"rate":    func(a, b *api.ConnectorSummary) int { return cmp.Compare(orZero(b.Rate), orZero(a.Rate)) },
	"lag":     func(a, b *api.ConnectorSummary) int { return cmp.Compare(orZero(b.Lag), orZero(a.Lag)) },
	"delay":   func(a, b *api.ConnectorSummary) int { return cmp.Compare(orZero(b.Delay), orZero(a.Delay)) },
	"skipped": func(a, b *api.ConnectorSummary) int { return cmp.Compare(b.Skipped, a.Skipped) },
}

func orZero[T any](pointer *T) (value T) {
	if pointer != nil {
		return *pointer
	}
	return value
}

// connectorList is the answer to GET /api/v1/connectors.
type connectorList struct {
	api.Page[*api.ConnectorSummary]

	// These count by health and by verdict, without the filters by those.
	Counts   map[api.Condition]int `json:"counts"`
	Verdicts map[api.Condition]int `json:"verdicts"`
}

func (h overviewHandlers) listSummaries(c *gin.Context) (response, error) {
	selection, err := parseSelection(c, "health", "verdict", "plugin", "worker", "owner", "sort")
	if err != nil {
		return response{}, err
	}
	order, isKnown := summaryOrders[c.DefaultQuery("sort", "name")]
	if !isKnown {
		return response{}, api.Errorf(http.StatusBadRequest, "sort must be name, plugin, health, verdict, rate, lag, delay or skipped")
	}
	health, plugin, worker := api.Condition(c.Query("health")), c.Query("plugin"), c.Query("worker")
	if health != "" && !slices.Contains(api.Conditions, health) {
		return response{}, api.Errorf(http.StatusBadRequest, "health must be one of %v", api.Conditions)
	}
	verdict := api.Condition(c.Query("verdict"))
	if verdict != "" && !slices.Contains(api.Verdicts, verdict) {
		return response{}, api.Errorf(http.StatusBadRequest, "verdict must be one of %v", api.Verdicts)
	}

	view, session, owner := h.views.currentView(), sessionOf(c), c.Query("owner")
	list := connectorList{Counts: map[api.Condition]int{}, Verdicts: map[api.Condition]int{}}
	list.Items = slices.DeleteFunc(view.visibleTo(session), func(summary *api.ConnectorSummary) bool {
		if owner != "" && shownOwner(session, summary) != owner {
			return true
		}
		_, isOnWorker := summary.Workers[worker]
		if !selection.Matches(summary.Name) || plugin != "" && summary.Plugin != plugin || worker != "" && !isOnWorker {
			return true
		}
		list.Counts[summary.Health]++
		list.Verdicts[summary.Verdict]++
		return health != "" && summary.Health != health || verdict != "" && summary.Verdict != verdict
	})

	slices.SortStableFunc(list.Items, order)
	list.Items, list.Total, list.Warnings = browse.Cut(selection, list.Items), len(list.Items), view.warnings
	return success(list), nil
}

func (h overviewHandlers) getOverview(c *gin.Context) (response, error) {
	view := h.views.currentView()
	visible := view.visibleTo(sessionOf(c))
	overview := api.Overview{
		Connectors: map[api.Condition]int{},
		Verdicts:   map[api.Condition]int{},
		Events:     []api.Event{},
		Warnings:   view.warnings,
	}
	for _, summary := range visible {
		overview.Connectors[summary.Health]++
		overview.Verdicts[summary.Verdict]++
		overview.Lag += orZero(summary.Lag)
		if summary.Type == "sink" {
			overview.RateOut += orZero(summary.Rate)
		} else {
			overview.RateIn += orZero(summary.Rate)
		}
	}

	overview.Troubled = firstOf(visible, summaryOrders["health"], func(summary *api.ConnectorSummary) bool {
		return summary.Reason != "" || summary.Warning != ""
	})
	overview.Behind = firstOf(visible, summaryOrders["lag"], func(summary *api.ConnectorSummary) bool {
		return orZero(summary.Lag) > 0
	})

	latestFirst := func(a, b *api.ConnectorSummary) int { return strings.Compare(b.Since, a.Since) }
	for _, summary := range firstOf(visible, latestFirst, func(*api.ConnectorSummary) bool { return true }) {
		overview.Events = append(overview.Events, h.worker.Events(summary.Name)...)
	}
	slices.SortStableFunc(overview.Events, func(a, b api.Event) int { return b.At.Compare(a.At) })
	overview.Events = overview.Events[:min(len(overview.Events), maxInOverview)]
	return success(overview), nil
}

// firstOf returns the first few of the wanted connectors in an order.
func firstOf(
	all []*api.ConnectorSummary, order func(a, b *api.ConnectorSummary) int, isWanted func(*api.ConnectorSummary) bool,
) []api.ConnectorSummary {
	wanted := slices.DeleteFunc(slices.Clone(all), func(summary *api.ConnectorSummary) bool { return !isWanted(summary) })
	slices.SortStableFunc(wanted, order)

	first := []api.ConnectorSummary{}
	for _, summary := range wanted[:min(len(wanted), maxInOverview)] {
		first = append(first, *summary)
	}
	return first
}

func (h overviewHandlers) getDetails(c *gin.Context) (response, error) {
	name, session := pathParam(c, "name"), sessionOf(c)
	details, err := h.worker.Details(name)
	if err != nil {
		return response{}, err
	}

	view := h.views.viewNotOlderThan(maxNumbersAge)
	details.TaskTraffic, details.Warnings = append([]api.TaskTraffic{}, view.tasks[name]...), view.warnings
	for _, task := range details.TaskTraffic {
		details.Add(task.Traffic)
	}
	if lag, isKnown := view.groupLags[name]; isKnown {
		details.Lag = &lag
	}
	details.Rights = rightsOn(session, access.Connector, name)
	details.ShownOwner = shownOwner(session, &details.ConnectorSummary)

	topics, _ := h.worker.ActiveTopics(name) // there are none if they are not tracked
	details.Topics, details.TotalTopics = append([]string{}, topics[:min(len(topics), maxShownTopics)]...), len(topics)
	if len(topics) == 0 && details.Type == "sink" {
		topics = h.subscribedTopics(name, view)
	}
	details.Neighbors = []api.ConnectorSummary{}
	for _, other := range view.connectorsUsing(session, topics) {
		if other.Type != details.Type && len(details.Neighbors) < maxNeighbors {
			details.Neighbors = append(details.Neighbors, *other)
		}
	}
	return success(details), nil
}

// subscribedTopics returns the topics of other connectors that a sink's configuration selects. A sink has no active topics until
// a record passes, which takes long if it goes on at the offsets of an earlier sink with its name.
func (h overviewHandlers) subscribedTopics(name string, view *groupView) []string {
	info, err := h.worker.Info(name)
	if err != nil { // it has just been deleted
		return nil
	}

	reads := sink.Guess(info.Config)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(view.byTopic())), func(topic string) bool { return !reads(topic) })
}

// shownOwner returns the owner of a connector, or "" if the caller may not learn the names of other users.
func shownOwner(session *access.Session, summary *api.ConnectorSummary) string {
	if summary.Owner == session.User || session.IsAllowed(access.Describe, access.Cluster, access.ClusterName) {
		return summary.Owner
	}
	return ""
}

// connectorsUsing returns the connectors that the caller may see, and that have used one of the topics.
func (v *groupView) connectorsUsing(session *access.Session, topics []string) (users []*api.ConnectorSummary) {
	byTopic := v.byTopic()
	isSeen := map[*api.ConnectorSummary]bool{}
	for _, topic := range topics {
		for _, summary := range byTopic[topic] {
			if !isSeen[summary] && maySee(session, summary.Name) {
				users = append(users, summary)
			}
			isSeen[summary] = true
		}
	}
	return users
}

// rightsOn returns the operations that a session may do on a resource.
func rightsOn(session *access.Session, t access.ResourceType, name string) []string {
	allowed := []string{}
	for _, op := range t.Operations() {
		if session.IsAllowed(op, t, name) {
			allowed = append(allowed, op.String())
		}
	}
	return allowed
}

func (h overviewHandlers) listPluginDetails(ctx context.Context, c *gin.Context) (response, error) {
	page := h.worker.PluginDetails(ctx)
	if session := sessionOf(c); !session.IsAllowed(access.Describe, access.Cluster, access.ClusterName) {
		page.Items = slices.DeleteFunc(page.Items, func(plugin api.PluginDetails) bool {
			mayUse := func(name string) bool { return session.IsAllowed(access.Describe, access.Plugin, name) }
			return !mayUse(plugin.Name) && !slices.ContainsFunc(plugin.Aliases, mayUse)
		})
		for i := range page.Items {
			page.Items[i].Path = ""
		}
		page.Total, page.Warnings = len(page.Items), nil
	}
	return success(page), nil
}
