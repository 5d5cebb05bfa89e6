package pipelineclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
)

// How long something has to be wrong until a command that waits for a pipeline gives it up. All of it is retried meanwhile.
const (
	UnreachablePatience = time.Minute
	failedTaskPatience  = 20 * time.Second
	retryPatience       = 5 * time.Minute // bounds the wait for a retry that is due, whose backoff is at most a minute

	// These are for a table whose connector does not say whether it is retried.
	failedTablePatience = 5 * time.Second
	pausePatience       = 3 * time.Second

	wantedRowsPatience = 30 * time.Second // for refused rows that are read again. One that keeps changing never arrives

	recoveryTime = 5 * time.Second // for which a connector must work until its earlier trouble is forgotten
)

// Follow shows how a pipeline gets on, until isOver returns true, or ctx ends. It returns the last status.
func (s *Session) Follow(
	ctx context.Context, name string, isOver func(api.PipelineStatus) (bool, error),
) (api.PipelineStatus, error) {
	return s.FollowWith(ctx, name, NewProgress(s.Stderr, &s.Causes), isOver)
}

// FollowWith is like Follow with the caller's display of the progress, which it closes.
func (s *Session) FollowWith(
	ctx context.Context, name string, shown *Progress, isOver func(api.PipelineStatus) (bool, error),
) (last api.PipelineStatus, _ error) {
	if s.OwnServer != nil {
		s.OwnServer.Release()
	}
	defer shown.close()

	pacer := statusPacer{began: time.Now()}
	var failingSince time.Time
	for {
		var changed <-chan struct{}
		if s.OwnServer != nil {
			changed = s.OwnServer.StatusChanged()
		}

		asked := time.Now()
		status, err := s.Worker.PipelineStatus(ctx, name)
		hasEnded := false
		if err == nil {
			last = status
			shown.warn(s.Causes.addWarnings(s.unnoted(WarningsOf(status))))
			shown.update(status, time.Now())
			hasEnded, err = isOver(status)
		}

		// On a machine that has stalled, the worker has to join its group again. That must not end the pipeline.
		// The time for which the object store with the data directory is away does not count.
		isStoreAway := s.OwnServer != nil && s.OwnServer.Store != nil && s.OwnServer.Store.IsAway()
		if failingSince.IsZero() || isStoreAway {
			failingSince = asked
		}
		switch {
		case hasEnded || exit.CodeOf(err) == exit.NotFound || err != nil && asked.Sub(failingSince) > UnreachablePatience:
			return last, err
		case err == nil:
			failingSince = time.Time{}
		}

		shortest, longest := pacer.pauses(asked, time.Now())
		if changed != nil && isLoading(status) { // the server signals the end of a load, so polling would only cost CPU
			longest = max(longest, maxStatusPause)
		} else if changed != nil { // it also signals that a target has caught up, but not each step of a start
			longest = max(longest, min(time.Since(pacer.began)/20, maxStatusPause))
		}
		if shown.IsEndless && status.State == api.TableStreaming {
			shortest = max(shortest, min(2*maxStatusPause+time.Duration(len(status.Tables))*streamingPausePerTable, maxStreamingPause))
			longest = shortest
			if changed != nil && status.LagMillis == 0 {
				longest = 3 * shortest
			}
		}
		if !wait.Sleep(ctx, shortest) {
			return last, ctx.Err()
		}
		select {
		case <-changed:
		case <-time.After(longest - shortest):
		case <-ctx.Done():
			return last, ctx.Err()
		}
	}
}

func isLoading(status api.PipelineStatus) bool {
	return slices.ContainsFunc(status.Tables, func(t api.PipelineTable) bool {
		return t.Source != nil && t.Source.State == api.TableLoading
	})
}

const maxStatusPause = 250 * time.Millisecond

// A command that waits for nothing only needs the status for its display, and each status has all tables. While they stream
// without a lag, its own server signals what happens to them, apart from what no task can report, such as a full disk.
const streamingPausePerTable, maxStreamingPause = 8 * time.Millisecond, 15 * time.Second

// statusPacer decides when a command asks for the next status. A short run should end soon after its work, and a long one with many
// tables should cost little.
type statusPacer struct {
	began    time.Time
	lastTook time.Duration
}

// pauses returns the pause after a status if a change is known, and the pause if none is.
func (p *statusPacer) pauses(asked, now time.Time) (shortest, longest time.Duration) {
	const pauseFactor, negligiblePause = 12, 20 * time.Millisecond

	// A single slow request has waited for something, such as the start of a plugin. Only slow ones in a row are costly.
	took := now.Sub(asked)
	cost := min(took, p.lastTook)
	p.lastTook = took

	shortest = min(max(pauseFactor*cost-negligiblePause, 0), 5*time.Second)
	return shortest, max(shortest, min(20*time.Millisecond+now.Sub(p.began)/200, maxStatusPause))
}

// CatchUp waits until the targets of a pipeline have all that its source has committed so far. If some can't get that,
// it waits for the others, and returns an error with Finding.
func (s *Session) CatchUp(ctx context.Context, name string) (api.PipelineStatus, error) {
	return s.Reach(ctx, name, NewCatchUpGoal())
}

// Reach is like CatchUp for the part of a pipeline that a goal selects.
func (s *Session) Reach(ctx context.Context, name string, goal *CatchUpGoal) (api.PipelineStatus, error) {
	return s.Follow(ctx, name, func(status api.PipelineStatus) (bool, error) {
		if status.State == api.PipelineCutOver {
			return true, nil
		}

		// Before the source has listed its tables, a task with an earlier configuration could answer.
		if goal.Barrier == 0 && status.Source.HasListed && !status.IsPaused {
			info, err := s.Worker.SendBarrier(ctx, name)
			goal.Barrier = info.Barrier
			return hasStatus(err, http.StatusForbidden), err
		}

		status, err := goal.narrow(status)
		if err != nil {
			return true, err
		}
		isOver, problems := goal.Check(status, time.Now())
		if !isOver || len(problems) == 0 {
			return isOver, nil
		}
		for i, problem := range problems {
			problems[i] = s.Causes.without(problem)
		}
		const maxListed = 20
		if more := len(problems) - maxListed; more > 0 {
			problems = append(problems[:maxListed], fmt.Sprintf("and %d more; see penstock pipeline status", more))
		}
		return true, exit.Errorf(exit.Finding, "pipeline %s %w:\n%s", name, ErrNotCaughtUp, strings.Join(problems, "\n"))
	})
}

// ErrNotCaughtUp is wrapped by the error about a pipeline that has not caught up.
var ErrNotCaughtUp = errors.New("has not caught up")

// CatchUpGoal decides when the wait for a barrier is over.
type CatchUpGoal struct {
	Barrier int64 // 0: none was sent yet

	Targets, Tables []string // names and patterns; none: all
	HasDeadline     bool     // so it waits for a server that is unreachable

	since        map[[2]string]time.Time // when something was first seen wrong, by connector or target, and topic or code
	troubleAt    map[string]time.Time    // when a connector was last seen in trouble
	lastAttempts map[[2]string]int64     // the attempt after which a table is given up, by target and topic
}

// NewCatchUpGoal returns a goal for all tables and targets.
func NewCatchUpGoal() *CatchUpGoal {
	return &CatchUpGoal{
		since:        map[[2]string]time.Time{},
		troubleAt:    map[string]time.Time{},
		lastAttempts: map[[2]string]int64{},
	}
}

// lasted notes that something is wrong, and returns since how long.
func (g *CatchUpGoal) lasted(owner, what string, now time.Time) time.Duration {
	key := [2]string{owner, what}
	if g.since[key].IsZero() {
		g.since[key] = now
	}
	return now.Sub(g.since[key])
}

// Check reports whether there is nothing left to wait for, and returns what has not caught up then.
func (g *CatchUpGoal) Check(status api.PipelineStatus, now time.Time) (isOver bool, problems []string) {
	if status.IsPaused {
		return true, []string{"it is paused: run penstock pipeline resume " + status.Name}
	}

	if len(status.Sources) > 0 {
		return g.checkServers(status, now)
	}

	isGivenUp := map[string]bool{}
	for _, target := range status.Targets {
		if problem := g.checkConnector(target, now); problem != "" {
			isGivenUp[target.Name], problems = true, append(problems, "target "+target.Name+" "+problem)
		}
	}
	if problem := g.checkConnector(status.Source, now); problem != "" {
		return true, append([]string{status.Source.SourceTitle() + " " + problem}, problems...)
	}
	if len(isGivenUp) == len(status.Targets) {
		return true, problems
	}
	if g.Barrier == 0 || !status.Source.HasListed {
		return false, nil
	}

	hasAnswered := g.hasSourceAnswered(status, now)
	isOver, isListed := hasAnswered, false
	for _, table := range status.Tables {
		isListed = isListed || table.Source != nil
		isAnswerDue := !hasAnswered && canCarryBarrier(table.Source)
		problems = append(problems, table.DescribeWaitingColumns(status.Name)...)
		for _, target := range status.Targets {
			state, isKept := table.Targets[target.Name]
			if !isKept || isGivenUp[target.Name] {
				continue
			}

			isSettled, problem := g.checkTable(table, target, state, now)
			if isOver = isOver && isSettled; problem != "" {
				problems = append(problems, problem)
			}

			// An edit or a correction that ends a table's failure reaches the target just before the barrier. So the patience
			// with the table only begins when the source has answered.
			if key := [2]string{target.Name, table.Topic}; isAnswerDue {
				delete(g.since, key)
				delete(g.lastAttempts, key)
			}
		}
	}

	// These are mistakes in the file, which only the running pipeline can see.
	for _, connector := range append([]api.PipelineConnector{status.Source}, status.Targets...) {
		for _, c := range connector.Conditions {
			if c.Code == "pattern-unmatched" || c.Code == streamformat.CodeRuleUnmatched && (!isListed || c.Severity == "error") {
				problems = append(problems, c.Message)
			}
		}
	}
	return isOver, problems
}

// hasSourceAnswered reports whether the source's list of tables is as new as the barrier. One in which no table can carry a
// barrier counts when the source has run for a while without a problem.
func (g *CatchUpGoal) hasSourceAnswered(status api.PipelineStatus, now time.Time) bool {
	canAnswer := false
	for _, table := range status.Tables {
		if source := table.Source; source != nil {
			if source.Barrier >= g.Barrier {
				return true
			}
			canAnswer = canAnswer || canCarryBarrier(source)
		}
	}

	const what = "no response"
	source := status.Source
	if canAnswer || source.Problem != "" || slices.ContainsFunc(source.Conditions, isReplaced) {
		delete(g.since, [2]string{source.Connector, what})
		return false
	}
	return g.lasted(source.Connector, what, now) >= failedTablePatience
}

// canCarryBarrier reports whether a source will send barriers for a table. source is nil if the source lacks the table.
func canCarryBarrier(source *api.TableState) bool {
	return source != nil && source.State != api.TablePaused && source.State != api.TableFailed
}

func isReplaced(c api.ConditionGroup) bool { return c.Code == streamformat.CodeSourceReplaced }

func isCascadeFailure(c api.ConditionGroup) bool { return c.Code == streamformat.CodeCascadeFailed }

// checkConnector returns why a connector is given up, or "".
func (g *CatchUpGoal) checkConnector(c api.PipelineConnector, now time.Time) string {
	if at := slices.IndexFunc(c.Conditions, isReplaced); at >= 0 {
		if g.lasted(c.Connector, streamformat.CodeSourceReplaced, now) >= failedTablePatience {
			return "is paused: " + c.Conditions[at].Message
		}
		return ""
	}

	if at := slices.IndexFunc(c.Conditions, isCascadeFailure); at < 0 {
		delete(g.since, [2]string{c.Connector, streamformat.CodeCascadeFailed})
	} else if g.lasted(c.Connector, streamformat.CodeCascadeFailed, now) >= UnreachablePatience {
		return "says that " + c.Conditions[at].Message
	}

	if !c.IsDown() {
		if now.Sub(g.troubleAt[c.Connector]) >= recoveryTime {
			delete(g.since, [2]string{c.Connector, ""})
		}
		return ""
	}

	g.troubleAt[c.Connector] = now
	switch lasted := g.lasted(c.Connector, "", now); {
	case c.State == api.Failed && lasted >= failedTaskPatience:
		return "has failed: " + c.Problem
	case c.IsStalled && lasted >= failedTaskPatience:
		return "makes no progress: " + c.Problem
	case lasted >= UnreachablePatience && !g.HasDeadline:
		return fmt.Sprintf("has been unreachable for %.0f s; %s", UnreachablePatience.Seconds(), c.Problem)
	}
	return ""
}

// checkTable reports whether a table has caught up in a target or is given up, and returns the problem if it is the latter.
func (g *CatchUpGoal) checkTable(
	table api.PipelineTable, target api.PipelineConnector, state api.TableState, now time.Time,
) (isSettled bool, problem string) {
	switch {
	case target.State == api.Failed || target.IsUnreachable: // its tables may fail with it, and it gets more time
		return false, ""
	case state.State == api.TableFailed, state.State == api.TablePaused:
	case table.Source == nil: // no barrier comes for it
		return true, ""
	default:
		isCurrent := state.State == api.TableStreaming || state.State == api.TableDropped
		if isSettled = isCurrent && state.Barrier >= g.Barrier; !isSettled || state.LeftOutRows == 0 {
			return isSettled, ""
		}
		if state.AwaitsRows && g.lasted(target.Name, table.Topic, now) < wantedRowsPatience { // the user may have corrected them
			return false, ""
		}
		return true, fmt.Sprintf("table %s lacks rows in target %s (%d in all): %s", table.Name, target.Name, state.LeftOutRows, state.Cause)
	}

	if g.awaitsRetry(target.Name, table.Topic, state, now) {
		return false, ""
	}
	verb := map[string]string{api.TableFailed: "has failed", api.TablePaused: "is paused"}[state.State]
	return true, fmt.Sprintf("table %s %s in target %s: %s", table.Name, verb, target.Name, state.Cause)
}

// awaitsRetry reports whether a failed or paused table may still recover. The user may have removed the cause just before the
// command, so an attempt has to fail while the command watches. A new failure gets two retries, since it may be a deadlock.
func (g *CatchUpGoal) awaitsRetry(target, topic string, state api.TableState, now time.Time) bool {
	patience, minAttempts := pausePatience, int64(2)
	if state.State == api.TableFailed {
		patience, minAttempts = failedTablePatience, 3
	}

	switch key, lasted := [2]string{target, topic}, g.lasted(target, topic, now); state.Retry {
	case api.RetryNone:
		return false
	case api.RetryDue:
		next := max(state.FailedAttempts+1, minAttempts)
		g.lastAttempts[key] = min(cmp.Or(g.lastAttempts[key], next), next) // a new task counts from the start
		return state.FailedAttempts < g.lastAttempts[key] && lasted < retryPatience
	default:
		return lasted < patience
	}
}
