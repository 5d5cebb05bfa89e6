package runtime

import (
	"maps"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

var unfitValuesKey = connectapi.ConfigKey{
	Name:       table.UnfitValuesKey,
	Type:       connectapi.StringConfig,
	Importance: connectapi.Low,
	Group:      "Common",
	Order:      13,
	Width:      connectapi.ShortWidth,
	Display:    "Values that the target can't hold",
	Doc: "With warn, a sink replaces a value that its target can't hold, such as NaN, and reports a condition. Without it, or " +
		"with fail, the record fails.",
}

// withUnfitValuesMode returns the configuration of a sink's task with the connector's choice about values that its target can't
// hold. A sink that delivers the change events of a pipeline replaces them by default, and the pipeline reports that.
func withUnfitValuesMode(task, connector map[string]string) map[string]string {
	mode := connector[table.UnfitValuesKey]
	if mode == "" && followsEvents(connector) {
		mode = "warn"
	}
	if mode == "" {
		return task
	}

	task = maps.Clone(task)
	task[table.UnfitValuesKey] = mode
	return task
}
