package control

import (
	"strconv"

	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/rest/api"
)

// WriteBudget is the number of paid writes a minute at which a target with freshness: auto aims.
const WriteBudget = 300

// addFreshness adds the intervals that the file gives a target and its tables to the settings of its sink.
func (in Input) addFreshness(fixed map[string]string, sink *features.Part) {
	if freshness, err := pipelinefile.ParseFreshness(sink.Target.Freshness); err == nil { // else it is auto, or left out
		fixed[streamspec.FreshnessKey] = strconv.FormatInt(freshness.Milliseconds(), 10)
	}

	if sink.HasSetting(streamspec.FreshnessKey) {
		hasFreshness := func(r api.TableRule) bool { return r.Freshness != "" }
		fixed[streamspec.FreshnessRulesKey] = encodeForSink(in.File.Tables, hasFreshness, func(match string, r api.TableRule) any {
			freshness, _ := pipelinefile.ParseFreshness(r.Freshness) // 0 if it is left out
			return streamspec.FreshnessRule{Match: match, Millis: freshness.Milliseconds()}
		})
	}
}

// addWriteBudget divides the budget among the tasks of a sink with freshness: auto, unless a user has chosen another one.
func (in Input) addWriteBudget(config map[string]string, sink *features.Part) {
	if in.hasAutoFreshness(config, sink) && config[streamspec.WriteBudgetKey] == "" {
		tasks, _ := strconv.Atoi(config["tasks.max"]) // the validation refuses anything else
		config[streamspec.WriteBudgetKey] = strconv.Itoa(max(WriteBudget/max(tasks, 1), 1))
	}
}

// hasAutoFreshness reports whether a target has freshness: auto. That is the default in an object store. But a target that an
// earlier release has stored without an interval keeps its 10 seconds, also when its file is applied again.
func (in Input) hasAutoFreshness(config map[string]string, sink *features.Part) bool {
	can := sink.Can()
	hasInterval := func(t api.PipelineTarget) bool {
		return t.Freshness != "" || t.Config[can.CommitIntervalSetting] != "" || t.Config[streamspec.FreshnessKey] != ""
	}
	if hasInterval(sink.Target) || in.File.Copy.Step != "" || !can.PaysForRequests.Holds(config) {
		return sink.Target.Freshness == pipelinefile.AutoFreshness
	}

	stored := in.Stored[config["name"]]
	hadFixedDefault := can.PaysForRequests.Holds(stored) && !hasInterval(in.StoredFile.Targets[sink.Name]) &&
		stored[streamspec.WriteBudgetKey] == ""
	return !hadFixedDefault
}
