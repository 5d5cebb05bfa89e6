package service

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/limits/shorten"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/requests/erasures"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/worker/topics"
)

const (
	expiryCheckInterval = time.Minute
	maxExpiryInterval   = 24 * time.Hour
	expiryRetryInterval = time.Hour
	expiriesPerKeep     = 10
	maxReportedTables   = 50
	maxTableProblem     = 500 // bytes
)

// keepsOf returns for how long the targets keep past rows, unless that is for ever.
func keepsOf(p topics.Pipeline) map[string]time.Duration {
	keeps := map[string]time.Duration{}
	for name, target := range p.File.Targets {
		if keep, err := pipelinefile.ParseInterval(target.Keep); err == nil {
			keeps[name] = keep
		}
	}
	return keeps
}

// lastExpiry returns the latest job that applies keep. It is zero if there has been none.
func (e *environment) lastExpiry(p topics.Pipeline) api.PipelineJob {
	for _, stored := range slices.Backward(e.statuses.Jobs(sourceOf(p.File.Name))) {
		if stored.Kind == api.JobExpire {
			return stored.PipelineJob
		}
	}
	return api.PipelineJob{}
}

// expiryProblems returns what the status of a pipeline says about keep.
func (e *environment) expiryProblems(p topics.Pipeline) []string {
	if last := e.lastExpiry(p); last.Problem != "" && len(keepsOf(p)) > 0 {
		return []string{"past rows stay longer than keep allows: " + last.Problem}
	}
	return nil
}

// ExpireRows starts a job that applies the keep of all targets. If none is due, it returns the last one.
func (r *jobRunner) ExpireRows(ctx context.Context, name string) (api.PipelineJob, error) {
	p, err := r.findRunning(ctx, name, access.Alter)
	if err != nil {
		return api.PipelineJob{}, err
	}
	if len(keepsOf(p)) == 0 {
		return api.PipelineJob{}, errs.Errorf(errs.Invalid, "No target of pipeline %s has keep", name)
	}
	return r.expireIfDue(ctx, p, 0)
}

func (r *jobRunner) startDueExpiries(ctx context.Context) {
	for _, name := range r.configs.PipelineNames() {
		if p, _ := r.configs.Pipeline(name); len(keepsOf(p)) > 0 && r.verifier.runsSourceOf(p) {
			if _, err := r.expireIfDue(ctx, p, expiryRetryInterval); err != nil {
				r.log.Info("the removal of past rows has to wait", "pipeline", name, "cause", err)
			}
		}
	}
}

// expireIfDue starts an expiry, or returns the last one. If that has left a table out, the next is due after retryAfter.
func (r *jobRunner) expireIfDue(ctx context.Context, p topics.Pipeline, retryAfter time.Duration) (api.PipelineJob, error) {
	last, interval := r.lastExpiry(p), maxExpiryInterval
	if last.Problem != "" || slices.ContainsFunc(last.Erasure.Tables, hasProblem) {
		interval = retryAfter
	}
	for _, keep := range keepsOf(p) {
		interval = min(interval, keep/expiriesPerKeep)
	}

	if last.State == api.JobRunning || time.Since(time.UnixMilli(last.StartedAt)).Abs() < interval {
		return last, nil
	}
	return r.startJob(ctx, p, api.PipelineJob{Kind: api.JobExpire}, (*job).expire)
}

func hasProblem(t api.ErasedTable) bool { return t.Problem != "" }

func erasedTable(target string, f erasures.Finding) api.ErasedTable {
	return api.ErasedTable{
		Target:   target,
		Table:    f.Table,
		Rows:     f.Rows,
		Files:    f.Files,
		Versions: f.Versions,
		Problem:  shorten.End(f.Problem, maxTableProblem),
	}
}

// expire removes the past rows that are older than the keep of their targets.
func (j *job) expire(ctx context.Context) error {
	flow, err := j.awaitListing(ctx)
	if err != nil {
		return err
	}

	var problems []string
	for _, target := range flow.Targets {
		for topic, table := range flow.AllTables() {
			now, _ := j.runner.configs.Pipeline(j.Pipeline) // a user may have raised the keep meanwhile
			keep := keepsOf(now)[target.Name]
			if keep == 0 || !flow.Keeps(target, table) {
				continue
			}

			request := erasures.Expiry{BeforeMillis: time.Now().Add(-keep).UnixMilli()}
			request.Topic, request.Name = topic, flow.NameOf(table)
			findings, err := askTarget(ctx, j, target.Name, erasures.Expire, request)
			if err != nil { // the error of one table would be a finding
				problems = append(problems, err.Error())
				break
			}
			problems = append(problems, j.noteExpired(target.Name, findings)...)
		}
	}

	if len(problems) > 0 {
		return errors.New(strings.Join(firstOf(problems), "; "))
	}
	return nil
}

// noteExpired adds findings to the report, and returns the problems that a user has to solve.
func (j *job) noteExpired(target string, findings erasures.Findings) (problems []string) {
	for _, f := range findings.Tables {
		if f.Rows == 0 && f.Problem == "" {
			continue
		}

		j.runner.log.Info("keep was applied", "pipeline", j.Pipeline, "target", target, "table", f.Table, "rows",
			f.Rows, "problem", f.Problem)
		if len(j.Erasure.Tables) < maxReportedTables {
			j.Erasure.Tables = append(j.Erasure.Tables, erasedTable(target, f))
		}
		if f.Problem != "" && !f.IsLoading {
			problems = append(problems, fmt.Sprintf("table %s in target %s: %s", f.Table, target, f.Problem))
		}
	}
	return problems
}
