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
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/requests"
	"github.com/penstockio/penstock/internal/pipeline/requests/comparisons"
	"github.com/penstockio/penstock/internal/pipeline/verify"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/worker/topics"
)

// maxComparisonFailures is how many attempts may fail without progress before a table is loaded instead. An outage does not count.
const maxComparisonFailures = 8

// hasComparisons reports whether the source of a pipeline runs on this worker, and asks for comparisons.
func (v *verifier) hasComparisons(p topics.Pipeline) bool {
	task, _ := v.statuses.Task(sourceOn(p.File.Name, ""), 0)
	isRequest := func(c connectapi.Condition) bool { return c.Code == comparisons.CodeComparing }
	return slices.ContainsFunc(task.TaskConditions(), isRequest) && v.runsServer(p, "")
}

// comparerRun is the work of a comparer. It begins again when the limits of loads are edited.
type comparerRun struct {
	limits  api.LoadLimits
	limiter *verify.Limiter // that the comparers of all targets share
	cancel  context.CancelFunc
}

// followComparisons starts a comparer for each target that has none, so that a target which is down holds up no other. The source
// stores its comparisons, so its next worker goes on with them.
func (v *verifier) followComparisons(ctx context.Context, p topics.Pipeline) {
	if !v.hasComparisons(p) {
		return
	}

	limiter := v.limiterOf(p)
	for _, target := range pipelinefile.TargetNames(p.File) {
		id := p.ID + "/" + target
		if run, isRunning := v.runs.comparing.Load(id); isRunning {
			if run := run.(comparerRun); run.limits != p.File.Loads {
				run.cancel()
			}
			continue
		}

		ctx, cancel := context.WithCancel(ctx)
		v.runs.comparing.Store(id, comparerRun{p.File.Loads, limiter, cancel})
		v.runs.running.Go(func() {
			defer v.runs.comparing.Delete(id)
			defer cancel()
			(&comparer{verifier: v, pipeline: p, target: target, limiter: limiter}).run(ctx)
		})
	}
}

// limiterOf returns the limiter that the running comparers of a pipeline have for its present limits, or else a new one.
func (v *verifier) limiterOf(p topics.Pipeline) *verify.Limiter {
	for _, target := range pipelinefile.TargetNames(p.File) {
		if run, isRunning := v.runs.comparing.Load(p.ID + "/" + target); isRunning && run.(comparerRun).limits == p.File.Loads {
			return run.(comparerRun).limiter
		}
	}
	return verify.NewLimiter(p.File.Loads.Readers, p.File.Loads.RowsPerSecond)
}

// comparer carries out the comparisons of one target. Those of small tables consist of round trips and barriers, so several run at
// once. One large table is compared beside them. If the pipeline limits its loads, no table counts as small.
type comparer struct {
	*verifier
	pipeline topics.Pipeline
	target   string
	limiter  *verify.Limiter
	local    verify.Pipeline

	mu   sync.Mutex
	jobs map[int64]*comparisonJob // by generation
}

// comparisonJob is what a comparer knows of a comparison.
type comparisonJob struct {
	cancel   context.CancelFunc // nil unless it runs
	isLarge  bool
	hasEnded bool

	failures int
	done     string // the finished ranges when the last attempt began, see comparisons.Progress
	pauses   wait.Backoff
	retryAt  time.Time
}

// run returns when the source has no more comparisons.
func (c *comparer) run(ctx context.Context) {
	local := c.openLocal(c.pipeline)
	defer local.close()
	c.local = local

	var small, large errgroup.Group
	small.SetLimit(verify.ConcurrentTables)
	large.SetLimit(1)
	ctx, cancel := context.WithCancel(ctx)
	defer func() { cancel(); _, _ = small.Wait(), large.Wait() }() // no job returns an error

	ended := wait.NewSignal()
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
		list, err := comparisons.List.Call(ctx, session, requests.None{})
		all = slices.DeleteFunc(list.All, func(one comparisons.Comparison) bool { return one.Target != c.target })
		return err
	})

	slices.SortStableFunc(all, func(a, b comparisons.Comparison) int { return cmp.Compare(a.ExpectedRows, b.ExpectedRows) })
	return all, err
}

// startJobs starts those comparisons that are due and have room, and stops the ones that the source no longer has.
func (c *comparer) startJobs(ctx context.Context, all []comparisons.Comparison, small, large *errgroup.Group, ended wait.Signal) {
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
		attempt := func(ctx context.Context) (comparisons.Outcome, bool, error) {
			outcome, err := verify.Resync(ctx, c.local, one, options)
			if errors.Is(err, verify.ErrLarge) {
				return outcome, true, nil
			}
			return outcome, false, err
		}
		if job.isLarge && verify.IsAccepted(flow, one) {
			group = large
		} else if job.isLarge {
			attempt = func(ctx context.Context) (comparisons.Outcome, bool, error) {
				return verify.AwaitAnswer(ctx, c.local, one)
			}
		}

		jobCtx, cancel := context.WithCancel(ctx)
		isLastAttempt := job.failures+1 >= maxComparisonFailures
		hasStarted := group.TryGo(func() error {
			goesOn, err := c.compare(jobCtx, one, attempt, isLastAttempt)
			c.finish(job, one, goesOn, err)
			ended.Set()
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
	job.isLarge = job.isLarge || isLimited || one.ExpectedRows > verify.MaxSmallRows || one.Done != ""
	if job.done != one.Done {
		job.done, job.failures = one.Done, 0
	}

	return verify.ResyncOptions{Limiter: c.limiter, IsOnlyForSmall: !job.isLarge}
}

// attemptFunc is one attempt at a comparison. If it reports true, the comparison goes on when it has its turn as a large table.
type attemptFunc = func(context.Context) (_ comparisons.Outcome, goesOn bool, _ error)

// compare makes an attempt, and tells the source if the attempt has failed or the comparison has ended.
func (c *comparer) compare(ctx context.Context, one comparisons.Comparison, attempt attemptFunc, isLastAttempt bool) (goesOn bool, _ error) {
	outcome, goesOn, err := attempt(ctx)
	switch {
	case ctx.Err() != nil:
		return false, ctx.Err()
	case goesOn:
		return true, nil
	case errors.Is(err, verify.ErrHalted): // showing it would hide the cause that the target reports
		return false, err
	case err != nil && (verify.IsTransient(err) || !isLastAttempt):
		c.showFailure(ctx, one, err)
		return false, err
	case err != nil:
		outcome.Result, outcome.Why = comparisons.GivenUp, fmt.Sprintf("its comparison has failed %d times", maxComparisonFailures)
		c.log.Warn("a table is loaded, since its comparison fails", "pipeline", c.pipeline.File.Name, "topic", one.Topic, "error", err)
	}

	return false, c.withSource(ctx, func(session connectapi.Scanner) error {
		_, err := comparisons.End.Call(ctx, session, outcome)
		return err
	})
}

// showFailure has the source put an error into the status of a comparison. If the source is down, the status shows that instead.
func (c *comparer) showFailure(ctx context.Context, one comparisons.Comparison, failure error) {
	_ = c.withSource(ctx, func(session connectapi.Scanner) error {
		request := comparisons.Failure{Generation: one.Generation, Message: fmt.Sprintf("%.500s", failure)}
		_, err := comparisons.NoteFailure.Call(ctx, session, request)
		return err
	})
}

// finish notes the result of an attempt.
func (c *comparer) finish(job *comparisonJob, one comparisons.Comparison, goesOn bool, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	job.cancel()
	job.cancel, job.hasEnded, job.isLarge = nil, err == nil && !goesOn, job.isLarge || goesOn
	switch {
	case err == nil, errors.Is(err, context.Canceled):
		return
	case !verify.IsTransient(err):
		job.failures++
	}

	job.retryAt = time.Now().Add(job.pauses.Next())
	c.log.Info("the comparison of a table is tried again", "pipeline", c.pipeline.File.Name, "target", c.target,
		"topic", one.Topic, "error", err)
}
