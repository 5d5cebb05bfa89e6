package service

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/limits/shorten"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/worker/topics"
)

// jobRunner runs the jobs of the pipelines whose source's task runs on this worker.
//
// A job changes many tables, and must not end half done. So it is stored in the status topic, and before its first
// change it adds a plan to that record. A worker that finds a stored job which it does not run carries out the plan.
type jobRunner struct {
	*environment
	verifier *verifier
	loads    *loader

	jobsMu   sync.Mutex                    // held while the stored jobs are changed
	cancels  map[string]context.CancelFunc // of the jobs that run here, by their ids
	jobGroup sync.WaitGroup
}

// job is a job that runs on this worker. It belongs to one goroutine.
type job struct {
	topics.Job
	runner   *jobRunner
	pipeline topics.Pipeline
	local    *localPipeline
}

// jobFunc does the work of a job, and fills in its report.
type jobFunc func(*job, context.Context) error

const (
	keptJobsOfKind  = 3
	maxProblemBytes = 4000
	maxPlanBytes    = 750_000 // the record of all jobs must fit into a batch of a Kafka cluster
)

var errTimeIsUp = errors.New("the time is up")

// refusedError is the error of a job that has changed nothing.
type refusedError struct{ error }

func refusef(format string, args ...any) error { return refusedError{fmt.Errorf(format, args...)} }

// parseTime reads a time in a request.
func parseTime(member, text, usual string) (time.Duration, error) {
	d, err := pipelinefile.ParseInterval(cmp.Or(text, usual))
	if err != nil {
		return 0, errs.Errorf(errs.Invalid, "%s %v", member, err)
	}
	return d, nil
}

// firstOf returns the first texts of a list, and then one that counts the others.
func firstOf(texts []string) []string {
	const maxListed = 20
	if more := len(texts) - maxListed; more > 0 {
		return append(texts[:maxListed:maxListed], fmt.Sprintf("and %d more", more))
	}
	return texts
}

func listOf(texts []string) string { return strings.Join(firstOf(texts), ", ") }

// findRunning returns a pipeline that can run a job for the caller.
func (r *jobRunner) findRunning(ctx context.Context, name string, op access.Operation) (topics.Pipeline, error) {
	p, err := r.verifier.pipelines.find(ctx, name, op)
	switch {
	case err != nil:
		return p, err
	case p.Cutover != nil:
		return p, errCutOver(name)
	case p.IsDeleting:
		return p, errs.Errorf(errs.Invalid, "Pipeline %s is being deleted", name)
	case p.IsPaused:
		return p, errs.Errorf(errs.Invalid, "Pipeline %s is paused: resume it first", name)
	}
	return p, nil
}

// PipelineJob returns one of the last jobs of a pipeline.
func (r *jobRunner) PipelineJob(ctx context.Context, name, id string) (api.PipelineJob, error) {
	p, err := r.verifier.pipelines.find(ctx, name, access.Describe)
	if err != nil {
		return api.PipelineJob{}, err
	}

	for _, stored := range r.statuses.Jobs(sourceOf(name)) {
		if stored.ID != id {
			continue
		}
		if stored.State == api.JobRunning && p.IsPaused {
			stored.Problem = "the pipeline was paused. The job goes on when you resume it"
		}
		return stored.PipelineJob, nil
	}
	return api.PipelineJob{}, errs.Errorf(errs.NotFound,
		"Pipeline %s has no such job. Only the last %d of each kind are kept", name, keptJobsOfKind)
}

// startJob stores a new job, and runs it.
func (r *jobRunner) startJob(
	ctx context.Context, p topics.Pipeline, report api.PipelineJob, work jobFunc,
) (api.PipelineJob, error) {
	r.jobsMu.Lock()
	defer r.jobsMu.Unlock()

	if r.workerCtx.Err() != nil || !r.verifier.runsSourceOf(p) {
		return report, errs.Errorf(errs.NotReady, "The source does not run: try again when it does; see the pipeline's status")
	}
	for _, other := range r.statuses.Jobs(sourceOf(p.File.Name)) {
		// Forgetting removes the versions and the uncommitted files that other jobs need.
		isInTheWay := other.Kind == report.Kind || other.Kind == api.JobForget || report.Kind == api.JobForget
		if other.State == api.JobRunning && isInTheWay {
			return report, errs.Errorf(errs.AlreadyExists,
				"Pipeline %s is busy with the %s job %s: try again when that has ended", p.File.Name, other.Kind, other.ID)
		}
	}

	report.ID, report.Pipeline = control.NewID(), p.File.Name
	report.State, report.StartedAt = api.JobRunning, time.Now().UnixMilli()
	if err := r.storeJobLocked(ctx, topics.Job{PipelineJob: report}); err != nil {
		return report, err
	}
	r.runJobLocked(p, topics.Job{PipelineJob: report}, work)
	return report, nil
}

// storeJobLocked stores a job as the latest one, and forgets the oldest of its kind.
func (r *jobRunner) storeJobLocked(ctx context.Context, latest topics.Job) error {
	const timeout = 30 * time.Second
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	source, kept, counts := sourceOf(latest.Pipeline), []topics.Job{latest}, map[api.JobKind]int{latest.Kind: 1}
	for _, other := range slices.Backward(r.statuses.Jobs(source)) {
		if other.ID != latest.ID && counts[other.Kind] < keptJobsOfKind {
			kept = append(kept, other)
			counts[other.Kind]++
		}
	}
	slices.Reverse(kept)
	return r.statuses.PutJobs(ctx, source, kept)
}

func (r *jobRunner) runJobLocked(p topics.Pipeline, stored topics.Job, work jobFunc) {
	ctx, cancel := context.WithCancel(r.workerCtx)
	r.cancels[stored.ID] = cancel
	j := &job{Job: stored, runner: r, pipeline: p, local: r.verifier.openLocal(p)}

	r.jobGroup.Go(func() {
		defer cancel()
		j.end(work(j, ctx))
		j.local.close()

		r.jobsMu.Lock()
		defer r.jobsMu.Unlock()
		if delete(r.cancels, j.ID); ctx.Err() != nil { // the next worker of the source goes on
			return
		}
		r.log.Info("a job has ended", "pipeline", j.Pipeline, "kind", j.Kind, "id", j.ID, "state", j.State, "problem", j.Problem)
		if err := r.storeJobLocked(ctx, j.Job); err != nil {
			r.log.Warn("storing the end of a job failed, so it counts as interrupted", "id", j.ID, "error", err)
		}
	})
}

// end notes the result of the job's work.
func (j *job) end(err error) {
	j.Plan = nil
	switch _, isRefused := errors.AsType[refusedError](err); {
	case err == nil:
		j.State = api.JobDone
		return
	case isRefused:
		j.State = api.JobRefused
	case errors.Is(err, errTimeIsUp):
		j.State = api.JobTimedOut
	default:
		j.State = api.JobFailed
	}
	j.Problem = shorten.End(err.Error(), maxProblemBytes)
}

// storePlan stores what has to be done if the job is interrupted from now on.
func (j *job) storePlan(ctx context.Context, plan any) (err error) {
	if j.Plan, err = json.Marshal(plan); err != nil {
		return err
	}
	if len(j.Plan) > maxPlanBytes {
		return refusef("the job has %d kB, and at most %d kB can be stored. Split it up", len(j.Plan)/1000, maxPlanBytes/1000)
	}

	j.runner.jobsMu.Lock()
	defer j.runner.jobsMu.Unlock()
	return j.runner.storeJobLocked(ctx, j.Job)
}

// resume goes on with a job that was interrupted.
func (j *job) resume(ctx context.Context) error {
	switch {
	case j.Kind == api.JobExpire:
		return j.expire(ctx)
	case j.Plan == nil:
		return errors.New("it was interrupted before it had changed anything. Run the command again")
	case j.Kind == api.JobForget:
		return j.resumeForget(ctx)
	case j.Kind == api.JobTag:
		return j.resumeTag(ctx)
	}
	return errors.New("a later release has begun it. Upgrade this worker, and run the command again")
}

// followJobs takes over interrupted jobs and starts those that are due until ctx ends, and then waits for those that run.
func (r *jobRunner) followJobs(ctx context.Context) {
	for checkedAt := time.Now(); !r.onlyPlans && wait.Sleep(ctx, time.Second); {
		if r.takeOverJobs(); time.Since(checkedAt) >= expiryCheckInterval {
			r.startDueExpiries(ctx)
			checkedAt = time.Now()
		}
	}

	r.jobsMu.Lock()
	for _, cancel := range r.cancels {
		cancel()
	}
	r.jobsMu.Unlock()
	r.jobGroup.Wait()
}

// takeOverJobs resumes the jobs that should run here, and interrupts all others.
func (r *jobRunner) takeOverJobs() {
	r.jobsMu.Lock()
	defer r.jobsMu.Unlock()

	belongsHere := map[string]bool{}
	for _, name := range r.configs.PipelineNames() {
		p, _ := r.configs.Pipeline(name)
		for _, stored := range r.statuses.Jobs(sourceOf(name)) {
			if stored.State != api.JobRunning || !r.verifier.runsSourceOf(p) || r.lease() != nil {
				continue
			}
			if belongsHere[stored.ID] = true; r.cancels[stored.ID] == nil {
				r.runJobLocked(p, stored, (*job).resume)
			}
		}
	}

	for id, cancel := range r.cancels {
		if !belongsHere[id] {
			cancel()
		}
	}
}
