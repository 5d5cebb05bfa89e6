package control

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/rest/api"
)

// These are the codes of the conditions that [CostAdvice] returns.
const (
	CodeManyWrites    = "many-writes"
	CodeLargeRewrites = "large-rewrites"
)

const (
	// A lake commits at usualInterval by default. With freshness: auto, a table waits for at most longestAutoInterval.
	usualInterval, longestAutoInterval = 10 * time.Second, 5 * time.Minute

	// Advice is given above these.
	manyWrites   = 2 * WriteBudget // a minute
	largeRewrite = 16 << 20        // bytes in one commit

	autoAdvice = "With freshness: auto, the tables that cost most commit less often, at least every 5 minutes"
)

func isAuto(config map[string]string) bool {
	budget, _ := strconv.Atoi(config[streamspec.WriteBudgetKey]) // 0 if it is not set
	return budget > 0
}

// budgetOf returns the writes a minute at which all tasks of a sink aim with freshness: auto.
func budgetOf(config map[string]string) float64 {
	if !isAuto(config) {
		return WriteBudget
	}
	budget, _ := strconv.Atoi(config[streamspec.WriteBudgetKey])
	tasks, _ := strconv.Atoi(config["tasks.max"]) // 0 if it is not set
	return float64(budget * max(tasks, 1))
}

// CostAdvice returns conditions about a target whose commits cost much more than they would with another setting.
func CostAdvice(target Side, config map[string]string, can *connectapi.Capabilities) (conditions []api.ConditionGroup) {
	add := func(code, problem string, advice ...string) {
		if len(advice) > 0 {
			message := problem + ". " + strings.Join(advice, ". ")
			conditions = append(conditions, api.ConditionGroup{Code: code, Severity: connectapi.SeverityInfo.String(), Message: message})
		}
	}

	if writes := target.Traffic.WritesPerMinute; writes > manyWrites && !isAuto(config) {
		add(CodeManyWrites, fmt.Sprintf("it makes %d paid writes a minute", writes), autoAdvice)
	}

	var largest connectapi.TableStatus
	for _, table := range target.Tables {
		bySize := cmp.Compare(table.Commits.RewrittenBytes, largest.Commits.RewrittenBytes)
		if cmp.Or(bySize, cmp.Compare(largest.Table, table.Table)) > 0 {
			largest = table
		}
	}
	if bytes := largest.Commits.RewrittenBytes; bytes > largeRewrite {
		advice := can.AdviceOn(connectapi.OnRewrites, config)
		if !largest.Commits.IsPaced {
			advice = append(advice, autoAdvice)
		}
		problem := fmt.Sprintf("the last commit of %s has rewritten %d MB of unchanged rows", largest.Table, bytes/1e6)
		add(CodeLargeRewrites, problem, advice...)
	}
	return conditions
}

// addWrites says how many writes each target in an object store can make.
func (f Forecast) addWrites(plan *api.PipelinePlan) {
	if f.Resolved == nil || f.Resolved.IsCopy() {
		return
	}

	for _, sink := range f.Resolved.Targets {
		config := f.Connectors[pipelinefile.ConnectorName(f.File.Name, sink.Name)]
		if can := sink.Can(); can.PaysForRequests.Holds(config) && can.WritesPerCommit > 0 && f.Targets[sink.Name] != nil {
			plan.Writes = append(plan.Writes, f.planWrites(sink.Name, config, can))
		}
	}
}

func (f Forecast) planWrites(target string, config map[string]string, can *connectapi.Capabilities) api.PlannedWrites {
	rules, _ := streamspec.ParseFreshnessRules(config[streamspec.FreshnessRulesKey]) // the pipeline has written them
	perMinute := func(tables int, interval time.Duration) float64 {
		return float64(tables*can.WritesPerCommit) / interval.Minutes()
	}

	others, ofRules, hasLargeTable := 0, 0.0, false
	for _, t := range f.Source.Tables {
		if !keeps(f.File.Targets[target].Tables, t.Name) {
			continue
		}
		hasLargeTable = hasLargeTable || t.Size.Bytes > largeRewrite
		if own := streamspec.FreshnessOf(rules, t.Name); own > 0 {
			ofRules += perMinute(1, own)
		} else {
			others++
		}
	}

	interval := commitInterval(config, can)
	fixed := ofRules + perMinute(others, interval)
	auto := max(min(ofRules+perMinute(others, usualInterval), budgetOf(config)), ofRules+perMinute(others, longestAutoInterval))

	planned := api.PlannedWrites{Target: target, Freshness: interval.String(), PerMinute: int64(math.Ceil(fixed))}
	if isAuto(config) {
		planned.Freshness, planned.PerMinute = pipelinefile.AutoFreshness, int64(math.Ceil(auto))
	} else if fixed > max(manyWrites, 2*auto) {
		planned.Advice = []string{fmt.Sprintf("%s. That takes about %.0f writes a minute", autoAdvice, auto)}
	}
	if hasLargeTable && config[ModeKey] != "history" {
		planned.Advice = append(planned.Advice, can.AdviceOn(connectapi.OnRewrites, config)...)
	}
	return planned
}

// commitInterval returns how often a sink commits without freshness: auto.
func commitInterval(config map[string]string, can *connectapi.Capabilities) time.Duration {
	read := func(key string) time.Duration {
		number, _ := strconv.ParseInt(config[key], 10, 32) // 0 if it is not set
		if strings.HasSuffix(key, "secs") {
			return time.Duration(max(number, 0)) * time.Second
		}
		return time.Duration(max(number, 0)) * time.Millisecond
	}
	return cmp.Or(read(streamspec.FreshnessKey), read(can.CommitIntervalSetting), usualInterval)
}
