package control

import (
	"cmp"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/requests/comparisons"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/rest/api"
)

// maxComparisons is how many comparisons in a row may leave a table in need of a resync. The next one is a load.
const maxComparisons = 2

// WhyOnlyLoads returns why no resync of a target is a comparison, as a clause, or "" if some may be.
func WhyOnlyLoads(file api.Pipeline, target string, configs map[string]map[string]string, capabilitiesOf CapabilitiesFunc) string {
	t, kind := file.Targets[target], pipelinefile.KindOf(file)
	switch {
	case t.Resyncs == pipelinefile.ResyncsByLoad:
		return "the target has resyncs: load"
	case pipelinefile.GetsEvents(t):
		return "the target gets change events"
	case t.Mode == "history":
		return comparisons.WhyHistory
	case t.Consistency == streamspec.Transactional, file.IsWayBack:
		return comparisons.WhyTransactions
	case hasFullSchema(t):
		return comparisons.WhyFullSchema
	case kind.HasServers:
		return "the pipeline has several sources"
	case kind.Reading != pipelinefile.FromLog:
		return "the pipeline reads no binlog or WAL"
	}
	return whyBlocks(file, configs, capabilitiesOf)
}

// AllowComparisons marks the targets in the settings of loads whose resyncs may be comparisons.
func AllowComparisons(s *load.Settings, file api.Pipeline, configs map[string]map[string]string, capabilitiesOf CapabilitiesFunc) {
	for i, target := range s.Targets {
		if WhyOnlyLoads(file, target.Name, configs, capabilitiesOf) == "" {
			s.Targets[i].MayCompare, s.Targets[i].Adopts = true, file.Targets[target.Name].Adopt
		}
	}
}

// ExplainLoads adds to the tables that are resynced in a target why that is a load, if the target has only loads.
func ExplainLoads(tables []api.PipelineTable, file api.Pipeline, configs map[string]map[string]string, can CapabilitiesFunc) {
	for _, target := range pipelinefile.TargetNames(file) {
		why := WhyOnlyLoads(file, target, configs, can)
		for _, table := range tables {
			if state := table.Targets[target]; state.State == api.TableResyncing && !state.IsCompared {
				state.WhyLoaded = cmp.Or(why, state.WhyLoaded)
				table.Targets[target] = state
			}
		}
	}
}

// mayCompare reports whether the next resync of a table should be a comparison.
func (t tableState) mayCompare(sink connectapi.TableStatus) bool {
	p, _ := load.ProgressOf(sink.Loads, "")
	return p.MayCompare && t.loads <= maxComparisons
}
