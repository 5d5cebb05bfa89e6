package rest

import (
	"context"
	"net/http"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/worker/browse"
)

// tableFilter reports whether a table is listed.
type tableFilter func(api.TableInTarget) bool

// tableFilters has the values of the parameter show.
var tableFilters = map[string]tableFilter{
	"all":      func(api.TableInTarget) bool { return true },
	"problems": api.TableInTarget.IsTroubled,
	"loads":    api.TableInTarget.IsBeingLoaded,
}

func listPipelineTables(ctx context.Context, worker pipelineWorker, c *gin.Context) (response, error) {
	selection, err := parseSelection(c, "show")
	if err != nil {
		return response{}, err
	}
	isShown, isKnown := tableFilters[c.DefaultQuery("show", "all")]
	if !isKnown {
		return response{}, api.Errorf(http.StatusBadRequest, "show must be all, problems or loads")
	}

	status, err := worker.PipelineStatus(ctx, pathParam(c, "name"))
	if err != nil {
		return response{}, err
	}
	return success(selectTables(status, selection, isShown)), nil
}

// selectTables returns a page of the tables of a pipeline, with the totals of all of them.
func selectTables(status api.PipelineStatus, selection browse.Selection, isShown tableFilter) api.PipelineTables {
	var list api.PipelineTables
	selected := []api.TableInTarget{}
	for _, item := range status.TablesInTargets() {
		if item.IsTroubled() {
			list.Troubled++
		}
		if item.IsBeingLoaded() {
			addLoad(&list.Loads, item.TableState)
		}
		if isShown(item) && (selection.Matches(item.Name) || selection.Matches(item.Target)) {
			selected = append(selected, item)
		}
	}

	list.Items, list.Total = browse.Cut(selection, selected), len(selected)
	list.Pipeline = status
	list.Pipeline.Tables = nil
	return list
}

func addLoad(totals *api.LoadTotals, state api.TableState) {
	totals.Tables++
	if state.IsWaiting {
		totals.Waiting++
	}

	totals.Rows += state.Rows
	totals.ExpectedRows += max(state.ExpectedRows, state.Rows)
	totals.Ranges += state.Ranges
	totals.ExpectedRanges += state.ExpectedRanges
}
