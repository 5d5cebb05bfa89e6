package pipelineclient

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
)

func hasStatus(err error, status int) bool {
	response, ok := errors.AsType[*api.Error](err)
	return ok && response.ErrorCode == status
}

// RunJob starts a job, and returns it when it has ended. Until a deadline, it waits for the source to start and for
// other jobs to end.
func (s *Session) RunJob(
	ctx context.Context, deadline time.Time, start func() (api.PipelineJob, error),
) (api.PipelineJob, error) {
	job, err := start()
	for pauses := (wait.Backoff{First: 100 * time.Millisecond, Max: 5 * time.Second}); err != nil; job, err = start() {
		switch {
		case !hasStatus(err, http.StatusConflict) && !hasStatus(err, http.StatusServiceUnavailable):
			return job, err
		case time.Now().After(deadline):
			return job, exit.Errorf(exit.TimedOut, "the time is up: %w", err)
		case !wait.Sleep(ctx, pauses.Next()):
			return job, ctx.Err()
		}
	}
	return s.awaitJob(ctx, job)
}

// awaitJob follows a job, also across a restart of its worker.
func (s *Session) awaitJob(ctx context.Context, job api.PipelineJob) (api.PipelineJob, error) {
	for began, answered := time.Now(), time.Now(); job.State == api.JobRunning && job.Problem == ""; {
		if !wait.Sleep(ctx, min(20*time.Millisecond+time.Since(began)/50, time.Second)) {
			s.Notef("The job %s goes on while the pipeline runs.", job.ID)
			return job, ctx.Err()
		}

		switch now, err := s.Worker.PipelineJob(ctx, job.Pipeline, job.ID); {
		case err == nil:
			job, answered = now, time.Now()
		case exit.CodeOf(err) == exit.NotFound || time.Since(answered) > UnreachablePatience:
			return job, err
		}
	}
	return job, nil
}

// ErrorOfJob returns nil for a job that is done. The subject says what the job was about.
func ErrorOfJob(job api.PipelineJob, subject string) error {
	code := exit.Finding
	switch job.State {
	case api.JobDone:
		return nil
	case api.JobRefused:
		code = exit.Refused
	case api.JobTimedOut:
		code = exit.TimedOut
	}
	return exit.Errorf(code, "%s: %s", subject, job.Problem)
}

// AwaitCutover returns the report of a cutover that has ended. If ctx ends, it cancels that.
func (s *Session) AwaitCutover(ctx context.Context, c api.Cutover) (api.Cutover, error) {
	const noteInterval = 15 * time.Second
	for began, noted, answered := time.Now(), time.Now(), time.Now(); c.State == api.CutoverRunning; {
		if !wait.Sleep(ctx, min(20*time.Millisecond+time.Since(began)/100, time.Second)) {
			return s.Worker.CancelCutover(context.WithoutCancel(ctx), c.Pipeline)
		}

		switch now, err := s.Worker.Cutover(ctx, c.Pipeline); {
		case err == nil:
			c, answered = now, time.Now()
		case ctx.Err() == nil && (!exit.IsWorkerAway(err) || time.Since(answered) > UnreachablePatience):
			return c, err
		}
		if time.Since(noted) > noteInterval && c.Step != "" {
			s.Notef("The cutover is at the step %q.", c.Step)
			noted = time.Now()
		}
	}
	return c, nil
}

// ExpireIfDue applies the keep of a pipeline's targets, for a server that would not run long enough to do that by itself.
func (s *Session) ExpireIfDue(ctx context.Context, file api.Pipeline) error {
	hasKeep := func(t api.PipelineTarget) bool { return t.Keep != "" }
	if !slices.ContainsFunc(slices.Collect(maps.Values(file.Targets)), hasKeep) {
		return nil
	}

	job, err := s.RunJob(ctx, time.Now().Add(DefaultWithin), func() (api.PipelineJob, error) {
		return s.Worker.ExpireRows(ctx, file.Name)
	})
	if err != nil {
		return err
	}
	return ErrorOfJob(job, "the targets have caught up, but past rows stay longer than keep allows")
}

// DefaultWithin is the default of --within.
const DefaultWithin = 10 * time.Minute
