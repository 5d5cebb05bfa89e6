package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/calls"
	"github.com/penstockio/penstock/internal/pipeline/calls/comparisons"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/worker/internal/pipeline/verify"
	"github.com/penstockio/penstock/worker/topics"
)

const (
	// Small tables consist of round trips and barriers, so several are compared at once. One large table is compared beside them.
	// If the pipeline limits its loads, no table counts as small.
	concurrentComparisons = 16
	maxSmallRows          = 20_000

	// After so many failed attempts without progress, a table is loaded instead. An outage does not count.
	maxComparisonFailures = 8
)

// hasComparisons reports whether the source of a pipeline runs on this worker, and asks for comparisons.
func (v *verifier) hasComparisons(p topics.Pipeline) bool {
	task, _ := v.statuses.Task(sourceOn(p.File.Name, ""), 0)
	isRequest := func(c connectapi.Condition) bool { return c.Code == comparisons.CodeComparing }
	return slices.ContainsFunc(task.TaskConditions(), isRequest) && v.runsServer(p, "")
}

// comparerRun is the work of a comparer. It begins again when the limits of loads are edited.
type comparerRun struct {
	limits api.LoadLimits
	cancel context.CancelFunc
}

// followComparisons starts a comparer for each target that has none, so that a target which is down holds up no other. The source
// stores its comparisons, so its next worker goes on with them.
func (v *verifier) followComparisons(ctx context.Context, p topics.Pipeline) {
	if !v.hasComparisons(p) {
		return
	}

	for _, target := range pipelinefile.TargetNames(p.File) {
		id := p.ID + "/" + target
		if run, isRunning := v.runs.comparing.Load(id); isRunning {
			if run := run.(comparerRun); run.limits != p.File.Loads {
				run.cancel()
			}
			continue
		}

		ctx, cancel := context.WithCancel(ctx)
		v.runs.comparing.Store(id, comparerRun{p.File.Loads, cancel})
		v.runs.running.Go(func() {
			defer v.runs.comparing.Delete(id)
			defer cancel()
			(&comparer{verifier: v, pipeline: p, target: target, jobs: map[int64]*comparisonJob{}}).run(ctx)
		})
	}
}

// comparer carries out the comparisons of one target.
type comparer struct {
	*verifier
	pipeline topics.Pipeline
	target   string
	local    *localPipeline

	mu   sync.Mutex
	jobs map[int64]*comparisonJob // by generation
}

// comparisonJob is what a comparer knows of a comparison.
type comparisonJob struct {
	cancel   context.CancelFunc // nil unless it runs
	isLarge  bool
	hasEnded bool

	lacksConnections bool // in some attempt, perhaps because a server allows fewer than it has had readers

	failures int
	done     string // see comparisons.Progress; at the last attempt
	pauses   wait.Backoff
	retryAt  time.Time
}

// run returns when the source has no more comparisons.
func (c *comparer) run(ctx context.Context) {
	c.local = c.openLocal(c.pipeline)
	defer c.local.close()

	var small, large errgroup.Group
	small.SetLimit(concurrentComparisons)
	large.SetLimit(1)
	ctx, cancel := context.WithCancel(ctx)
	defer func() { cancel(); _, _ = small.Wait(), large.Wait() }() // no job returns an error

	ended := make(chan struct{}, 1)
	for ctx.Err() == nil {
		if now, _ := c.configs.Pipeline(c.pipeline.File.Name); now.ID != c.pipeline.ID || !c.hasComparisons(now) {
			return
		}

		began := time.Now()
		if all, err := c.list(ctx); err == nil {
			c.startJobs(ctx, all, &small, &large, ended)
		}
		wait.Sleep(ctx, 4*time.Since(began)) // with many tables, it must not keep a CPU busy
		select {
		case <-ended:
		case <-time.After(500 * time.Millisecond):
		case <-ctx.Done():
		}
	}
}

// withSource calls a function with a session with the source's task.
func (c *comparer) withSource(ctx context.Context, use func(connectapi.Scanner) error) error {
	session, err := c.local.OpenSource(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = session.Close(context.WithoutCancel(ctx)) }() // it has nothing to store
	return use(session)
}

// list returns the comparisons of the target, with the smallest tables first.
func (c *comparer) list(ctx context.Context) (all []comparisons.Comparison, _ error) {
	err := c.withSource(ctx, func(session connectapi.Scanner) error {
		list, err := comparisons.List.Call(ctx, session, calls.None{})
		all = slices.DeleteFunc(list.All, func(one comparisons.Comparison) bool { return one.Target != c.target })
		return err
	})

	slices.SortStableFunc(all, func(a, b comparisons.Comparison) int { return cmp.Compare(a.ExpectedRows, b.ExpectedRows) })
	return all, err
}

// startJobs starts those comparisons that are due and have room, and stops the ones that the source no longer has.
func (c *comparer) startJobs(ctx context.Context, all []comparisons.Comparison, small, large *errgroup.Group, ended chan struct{}) {
	flow, _ := c.local.Observe()
	c.mu.Lock()
	defer c.mu.Unlock()

	earlier := c.jobs
	c.jobs = make(map[int64]*comparisonJob, len(all))
	for _, one := range all {
		job := cmp.Or(earlier[one.Generation], &comparisonJob{pauses: wait.Backoff{First: 250 * time.Millisecond, Max: 15 * time.Second}})
		c.jobs[one.Generation] = job
		delete(earlier, one.Generation)
		if job.cancel != nil || job.hasEnded || time.Now().Before(job.retryAt) {
			continue
		}

		// A large table that its sink does not compare must not wait for its turn before it gets its load.
		options, group := c.optionsFor(job, one), small
		attempt := func(ctx context.Context) (comparisons.Outcome, error) {
			return verify.Resync(ctx, c.local, one, options)
		}
		if job.isLarge && verify.IsAccepted(flow, one) {
			group = large
		} else if job.isLarge {
			attempt = func(ctx context.Context) (comparisons.Outcome, error) { return verify.AwaitAnswer(ctx, c.local, one) }
		}

		jobCtx, cancel := context.WithCancel(ctx)
		isLastAttempt := job.failures+1 >= maxComparisonFailures
		hasStarted := group.TryGo(func() error {
			c.finish(job, one, c.compare(jobCtx, one, attempt, isLastAttempt))
			select {
			case ended <- struct{}{}:
			default:
			}
			return nil
		})
		if hasStarted {
			job.cancel = cancel
		} else {
			cancel()
		}
	}

	for _, job := range earlier {
		if job.cancel != nil {
			job.cancel()
		}
	}
}

// optionsFor updates a job from the present progress of its comparison, and returns the options for its next attempt.
func (c *comparer) optionsFor(job *comparisonJob, one comparisons.Comparison) verify.ResyncOptions {
	limits := c.pipeline.File.Loads
	isLimited := limits.RowsPerSecond > 0 || limits.Readers > 0
	job.isLarge = job.isLarge || isLimited || one.ExpectedRows > maxSmallRows || one.Done != ""
	if job.done != one.Done {
		job.done, job.failures = one.Done, 0
	}

	if job.lacksConnections {
		limits.Readers = 1
	}
	return verify.ResyncOptions{Readers: limits.Readers, RowsPerSecond: limits.RowsPerSecond, IsOnlyForSmall: !job.isLarge}
}

// attemptFunc is one attempt at a comparison.
type attemptFunc = func(context.Context) (comparisons.Outcome, error)

// compare makes an attempt, and tells the source if the comparison has ended.
func (c *comparer) compare(ctx context.Context, one comparisons.Comparison, attempt attemptFunc, isLastAttempt bool) error {
	outcome, err := attempt(ctx)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		if errors.Is(err, verify.ErrLarge) || verify.IsPassing(err) || !isLastAttempt {
			return err
		}
		outcome.Result, outcome.Why = comparisons.GivenUp, fmt.Sprintf("its comparison has failed %d times", maxComparisonFailures)
		c.log.Warn("a table is loaded, since its comparison fails", "pipeline", c.pipeline.File.Name, "topic", one.Topic, "error", err)
	}

	return c.withSource(ctx, func(session connectapi.Scanner) error {
		_, err := comparisons.End.Call(ctx, session, outcome)
		return err
	})
}

// finish notes the result of an attempt.
func (c *comparer) finish(job *comparisonJob, one comparisons.Comparison, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	job.cancel()
	job.cancel, job.hasEnded = nil, err == nil
	job.lacksConnections = job.lacksConnections || connectapi.KindOf(err) == connectapi.NotConnected
	switch {
	case err == nil, errors.Is(err, context.Canceled):
		return
	case errors.Is(err, verify.ErrLarge):
		job.isLarge = true
		return
	case !verify.IsPassing(err):
		job.failures++
	}

	job.retryAt = time.Now().Add(job.pauses.Next())
	c.log.Info("the comparison of a table is tried again", "pipeline", c.pipeline.File.Name, "target", c.target,
		"topic", one.Topic, "error", err)
}
