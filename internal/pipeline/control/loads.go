package control

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/rest/api"
)

// CapabilitiesFunc returns the capabilities of the plugin that a configuration names.
type CapabilitiesFunc func(config map[string]string) *connectapi.Capabilities

// whyBlocks returns why a pipeline can't load its tables in ranges, or "" if it can.
func whyBlocks(file api.Pipeline, configs map[string]map[string]string, capabilitiesOf CapabilitiesFunc) string {
	kind := pipelinefile.KindOf(file)
	if features.StampsSharedTables(file) {
		return "the rows of several servers have to appear in the order of _synced_at"
	}
	if kind.IsConsistent {
		return "the source's task has to read all rows itself"
	}
	if file.Topics == "debezium" {
		return "with topics: debezium, all rows have to pass through topics"
	}

	for _, name := range slices.Sorted(maps.Keys(withoutFollowers(configs))) {
		if can := capabilitiesOf(configs[name]); can == nil || !can.LoadsRanges {
			return fmt.Sprintf("the plugin %s can't load tables in ranges", configs[name]["connector.class"])
		}
	}
	return ""
}

// WithLoads returns the configuration of a pipeline's source, with the way of loading that the plugins of all its connectors
// allow. A user who has set that way keeps it.
func WithLoads(file api.Pipeline, source map[string]string, all map[string]map[string]string, can CapabilitiesFunc) map[string]string {
	own := pipelinefile.ForServer(file, source[streamspec.ServerKey]).Source
	if _, isChosen := own.Config[streamspec.LoadsKey]; isChosen {
		return source
	}

	source = maps.Clone(source)
	delete(source, streamspec.LoadsKey)
	if whyBlocks(file, all, can) == "" {
		source[streamspec.LoadsKey] = streamspec.InRanges
	}
	return source
}

// WithOriginals returns the configuration of a pipeline's source, which sends originals if its plugin can. All sinks read them.
func WithOriginals(source map[string]string, capabilitiesOf CapabilitiesFunc) map[string]string {
	source = maps.Clone(source)
	delete(source, streamspec.OriginalsKey)
	if can := capabilitiesOf(source); can != nil && can.KnowsOriginals {
		source[streamspec.OriginalsKey] = "true"
	}
	return source
}

// LoadsRanges reports whether the configuration of a source makes it load tables in ranges.
func LoadsRanges(source map[string]string) bool {
	return strings.EqualFold(strings.TrimSpace(source[streamspec.LoadsKey]), streamspec.InRanges)
}

// IsLoading reports whether a source has queued or begun a load.
func IsLoading(source Side) bool {
	for _, table := range source.Tables {
		if table.LoadsFor != "" {
			return true
		}
	}
	return false
}

// BlockLoads returns a condition while a pipeline loads tables in blocks, since that holds up its other tables.
func BlockLoads(f Flow, file api.Pipeline, configs map[string]map[string]string, can CapabilitiesFunc) []api.ConditionGroup {
	hasNoChoice := pipelinefile.KindOf(file).IsCopy() || f.ReadsTopics
	if LoadsRanges(configs[f.Source.Connector]) || !IsLoading(f.Source) || hasNoChoice {
		return nil
	}

	return []api.ConditionGroup{{
		Code:     api.CodeLoadsInBlocks,
		Severity: connectapi.SeverityInfo.String(),
		Message: "the changes of all tables wait while a table is loaded, and loads.readers has no effect, because " +
			cmp.Or(whyBlocks(file, configs, can), "the source has the setting replica.loads: blocks"),
	}}
}

// LoadSettings returns the settings for the loads of a pipeline, without their version.
func LoadSettings(file api.Pipeline, source map[string]string, limits Limits) load.Settings {
	threads, _ := strconv.Atoi(strings.TrimSpace(source["snapshot.max.threads"])) // 0 unless it is set
	rangeTime, _ := pipelinefile.ParseInterval(file.Loads.MaxRangeTime)           // the same
	s := load.Settings{
		Readers:       min(cmp.Or(file.Loads.Readers, max(threads, 0)), load.MaxReaders),
		RowsPerSecond: file.Loads.RowsPerSecond,
		BacklogBytes:  cmp.Or(limits.Bytes, MaxBacklogBytes),
		MaxRangeTime:  cmp.Or(rangeTime, load.DefaultRangeTime),
	}

	for _, name := range pipelinefile.TargetNames(file) {
		s.Targets = append(s.Targets, load.Target{Name: name, Patterns: file.Targets[name].Tables})
	}
	return s
}
