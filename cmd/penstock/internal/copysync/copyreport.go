package copysync

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/pipelineclient"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/rest/api"
)

// failureKind tells a scheduler why a copy has failed. docs/pipelines/copy.md lists the kinds.
type failureKind string

const (
	failedUsage       failureKind = "usage"
	failedSelection   failureKind = "selection"
	failedLogin       failureKind = "login"
	failedSource      failureKind = "source"
	failedTarget      failureKind = "target"
	failedConflict    failureKind = "conflict"
	failedLoad        failureKind = "load"
	failedSwap        failureKind = "swap"
	failedCommit      failureKind = "commit"
	failedInterrupted failureKind = "interrupted"
	failedOther       failureKind = "other"
)

// failureOfPlan returns the kind of the first obstacle in a plan that has some.
func failureOfPlan(plan api.PipelinePlan) failureKind {
	switch {
	case pipelineclient.HasRefusedLogin(plan):
		return failedLogin
	case len(plan.Problems) > 0:
		if strings.Contains(plan.Problems[0].Subject, ".") { // one of several servers
			return failedSource
		}
		return cmp.Or(map[string]failureKind{"": failedUsage, pipelinefile.SourceName: failedSource}[plan.Problems[0].Subject], failedTarget)
	case len(plan.Tables) == 0:
		return failedSelection
	case slices.ContainsFunc(plan.Tables, func(t api.PlannedTable) bool { return t.Problem != "" }):
		return failedSource
	}
	return failedConflict
}

// copyReport is what a copy prints for scripts: the last status of its pipeline, with times and the failure.
type copyReport struct {
	api.PipelineStatus
	Tables  []copiedTable   `json:"tables,omitempty"`
	Seconds float64         `json:"seconds"`
	Failure *copyFailure    `json:"failure,omitempty"`
	Added   []api.AddedRows `json:"added,omitempty"`

	began, notedAt time.Time
	loadTimes      map[string]time.Duration // by table
	isLoaded       map[string]bool
}

type copiedTable struct {
	api.PipelineTable
	Seconds float64 `json:"seconds"`
}

type copyFailure struct {
	Kind    failureKind `json:"kind"`
	Message string      `json:"message"`
}

func newCopyReport(now time.Time) *copyReport {
	return &copyReport{began: now, loadTimes: map[string]time.Duration{}, isLoaded: map[string]bool{}}
}

// note adds the time since the last status to each table that a target has begun, and that was not loaded by then.
func (r *copyReport) note(status api.PipelineStatus, now time.Time) {
	passed := now.Sub(cmp.Or(r.notedAt, now))
	r.PipelineStatus, r.Tables, r.notedAt = status, r.Tables[:0], now

	for _, t := range status.Tables {
		hasBegun, isLoaded := false, true
		for _, state := range t.Targets {
			hasBegun, isLoaded = hasBegun || state.Table != "", isLoaded && state.State == api.TableStreaming
		}
		if hasBegun && !r.isLoaded[t.Name] {
			r.loadTimes[t.Name] += passed
			r.isLoaded[t.Name] = isLoaded
		}
		r.Tables = append(r.Tables, copiedTable{t, inSeconds(r.loadTimes[t.Name])})
	}
}

func inSeconds(d time.Duration) float64 { return float64(d.Milliseconds()) / 1000 }

// printReport prints the result of a copy that has ended with an error, or with nil.
func (r *copyRun) printReport(err error) error {
	report, took := r.report, time.Since(r.report.began)
	if report.Seconds = inSeconds(took); err != nil {
		report.Failure = &copyFailure{cmp.Or(r.failure, failedOther), err.Error()}
	}

	switch {
	case err != nil && (r.Format == client.TableFormat || r.Format == client.NameFormat):
		return nil
	case r.Format != client.TableFormat:
		return r.Print(report, pipelineclient.PipelinesTable(report.PipelineStatus))
	}
	return r.PrintText(summarizeCopy(report.PipelineStatus, took) + r.describeExports() + describeAdded(report.Added))
}

func summarizeCopy(status api.PipelineStatus, took time.Duration) string {
	var rows int64
	tables := map[string]bool{}
	for _, t := range status.Tables {
		var most int64
		for _, state := range t.Targets {
			most = max(most, state.Rows)
		}
		rows += most
		if len(t.Targets) > 0 { // the parts of several servers count as one table
			tables[strings.TrimSuffix(t.Name, streamspec.PartName("", t.Server))] = true
		}
	}
	return fmt.Sprintf("Copied %s with %s in %.1f s.\n", english.Plural(len(tables), "table", ""), english.Plural(int(rows), "row", ""),
		took.Seconds())
}
