package cli

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
)

func hasStatus(err error, status int) bool {
	response, ok := errors.AsType[*api.Error](err)
	return ok && response.ErrorCode == status
}

// learnTablesUntil is learnTables with a deadline. The job that follows reports what has not caught up.
func (s *session) learnTablesUntil(ctx context.Context, name string, deadline time.Time) error {
	limited, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()

	if err := s.learnTables(limited, name); limited.Err() == nil {
		return err
	}
	return ctx.Err()
}

// timeUntil returns the member within of a request.
func timeUntil(deadline time.Time) string {
	return max(time.Until(deadline).Round(time.Second), time.Second).String()
}

// runJob starts a job, and returns it when it has ended. Until a deadline, it waits for the source to start and for
// other jobs to end.
func (s *session) runJob(
	ctx context.Context, deadline time.Time, start func() (api.PipelineJob, error),
) (api.PipelineJob, error) {
	job, err := start()
	for pauses := (wait.Backoff{First: 100 * time.Millisecond, Max: 5 * time.Second}); err != nil; job, err = start() {
		switch {
		case !hasStatus(err, http.StatusConflict) && !hasStatus(err, http.StatusServiceUnavailable):
			return job, err
		case time.Now().After(deadline):
			return job, exitErrorf(exitTimedOut, "the time is up: %w", err)
		case !wait.Sleep(ctx, pauses.Next()):
			return job, ctx.Err()
		}
	}
	return s.awaitJob(ctx, job)
}

// awaitJob follows a job, also across a restart of its worker.
func (s *session) awaitJob(ctx context.Context, job api.PipelineJob) (api.PipelineJob, error) {
	for began, answered := time.Now(), time.Now(); job.State == api.JobRunning && job.Problem == ""; {
		if !wait.Sleep(ctx, min(20*time.Millisecond+time.Since(began)/50, time.Second)) {
			s.notef("The job %s goes on while the pipeline runs.", job.ID)
			return job, ctx.Err()
		}

		switch now, err := s.worker.PipelineJob(ctx, job.Pipeline, job.ID); {
		case err == nil:
			job, answered = now, time.Now()
		case exitCodeOf(err) == exitNotFound || time.Since(answered) > unreachablePatience:
			return job, err
		}
	}
	return job, nil
}

// errorOfJob returns nil for a job that is done. The subject says what the job was about.
func errorOfJob(job api.PipelineJob, subject string) error {
	code := exitFinding
	switch job.State {
	case api.JobDone:
		return nil
	case api.JobRefused:
		code = exitRefused
	case api.JobTimedOut:
		code = exitTimedOut
	}
	return exitErrorf(code, "%s: %s", subject, job.Problem)
}
