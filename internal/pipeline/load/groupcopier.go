package load

import (
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/wait"
)

const groupCopierIndex = -1

// groupCopier loads one group of tiny tables after another (groups.go).
type groupCopier struct {
	*copier
	sessions *copierWriter // only has the sessions in which groups are written
}

// groupedJob is a job whose rows are all in memory.
type groupedJob struct {
	*job
	whole     WholeRange
	undecided []string // the targets that have yet to decide whether they store it in a group
}

// takesGroups reports whether a worker has a groupCopier. It has none if the user limits the connections or the rate.
func (s Settings) takesGroups() bool { return s.Readers == 0 && s.RowsPerSecond == 0 }

func newGroupCopier(w *Worker) *groupCopier {
	c := newCopier(w, groupCopierIndex)
	c.room = semaphore.NewWeighted(math.MaxInt64) // the reader bounds a group
	return &groupCopier{copier: c, sessions: newCopierWriter(c)}
}

func (g *groupCopier) run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	defer close(g.jobs)
	defer g.closeSessions()
	for range copiersOfTinyTables {
		running.Go(func() { newCopierWriter(g.copier).run(ctx) })
	}

	pauses := wait.Backoff{First: 20 * time.Millisecond, Max: time.Second}
	for ctx.Err() == nil {
		switch jobs, err := g.acquireGroup(ctx); {
		case err != nil:
			wait.Sleep(ctx, pauses.Next())
		case len(jobs) == 0:
			g.closeSessions()
		default:
			pauses.Reset()
			g.writeAll(ctx, g.readAll(ctx, jobs))
		}
	}
}

func (g *groupCopier) closeSessions() {
	g.closeSource()
	g.sessions.closeTargets()
}

func (g *groupCopier) acquireGroup(ctx context.Context) (jobs []*job, _ error) {
	callCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaseTime) // see copier.acquire
	defer cancel()

	group, err := call[[]assignment](callCtx, g.Scheduler, opAcquireGroup, leaseRequest{Worker: g.ID, Copier: g.index})
	for _, a := range group {
		a.IsAlone, a.Read.MayShare = true, false
		jobs = append(jobs, g.newJob(ctx, a))
	}
	return jobs, err
}

// readAll returns the jobs that are read and cleared. It gives the others back.
func (g *groupCopier) readAll(ctx context.Context, jobs []*job) (read []*groupedJob) {
	requests, isAhead := make([]ReadRequest, len(jobs)), []bool{}
	for i, j := range jobs {
		requests[i] = j.Read
	}
	if err := g.source.request(ctx, encode(nil, opReadAhead, requests), refuseData, &isAhead); err != nil {
		g.Log.Debug("tables could not be read as a group", "error", err)
	}

	var leftOut []*job
	var clearances sync.WaitGroup
	for i, j := range jobs {
		if hasSession := g.source.scanner != nil; hasSession && i < len(isAhead) && isAhead[i] {
			read = append(read, g.readWhole(j, &clearances))
		} else {
			leftOut = append(leftOut, j)
		}
	}
	g.returnAll(ctx, leftOut, &Failure{Kind: NotInGroup})
	clearances.Wait()

	return slices.DeleteFunc(read, func(j *groupedJob) bool {
		if j.failure == nil {
			j.failure = j.refusal
		}
		if j.failure != nil {
			g.giveBack(ctx, []*job{j.job}, outcome{Failure: j.failure})
		}
		return j.failure != nil
	})
}

// readWhole reads a job into memory. Its pieces also stay in its channel, for the targets that take no groups.
func (g *groupCopier) readWhole(j *job, clearances *sync.WaitGroup) *groupedJob {
	j.offer.Obstacle = "it is in a group of small tables"
	go func() {
		defer close(j.pieces)
		j.failure = g.read(j, clearances)
	}()
	var pieces []heldPiece
	for p := range j.pieces {
		pieces = append(pieces, p)
	}

	grouped := &groupedJob{job: j, whole: WholeRange{Table: j.Table, Number: j.Read.Range.Number}}
	grouped.undecided, j.receipts = slices.Clone(j.Targets), map[string]streamformat.Receipt{}
	j.pieces = make(chan heldPiece, len(pieces))
	defer close(j.pieces)

	for _, p := range pieces {
		m, _ := decode(p.data) // the read has decoded it too
		grouped.whole.Pieces = append(grouped.whole.Pieces, Rows{Data: m.rows, HasOriginals: m.op == opRowsWithOriginals})
		j.pieces <- p
	}
	return grouped
}

// writeAll passes jobs to their targets as the sinks prepare their tables. A job that some target does not store
// in a group goes on to the usual writers.
func (g *groupCopier) writeAll(ctx context.Context, jobs []*groupedJob) {
	if len(jobs) == 0 {
		return
	}

	targets := slices.Clone(jobs[0].Targets)
	pauses := wait.Backoff{First: 20 * time.Millisecond, Max: 200 * time.Millisecond}
	for advancedAt := time.Now(); len(jobs) > 0; {
		for _, target := range targets {
			g.writeInto(ctx, target, jobs)
		}
		if left := g.returnStored(ctx, jobs); len(left) < len(jobs) {
			jobs, advancedAt = left, time.Now()
		}

		isOverdue := func(target string) bool { return !g.lateSinks.mayAwait(target, advancedAt) }
		jobs = slices.DeleteFunc(jobs, func(j *groupedJob) bool {
			j.WasBehind = len(j.undecided) > 0
			if j.WasBehind && !slices.ContainsFunc(j.undecided, isOverdue) && j.ctx.Err() == nil {
				return false
			}
			g.jobs <- j.job
			advancedAt = time.Now()
			return true
		})
		if len(jobs) > 0 {
			wait.Sleep(ctx, pauses.Next())
		}
	}
}

// returnStored returns the leases of the jobs that all targets have, and returns the other jobs.
func (g *groupCopier) returnStored(ctx context.Context, jobs []*groupedJob) (left []*groupedJob) {
	var stored []*job
	for _, j := range jobs {
		if len(j.Targets) > 0 {
			left = append(left, j)
			continue
		}

		stored = append(stored, j.job)
		if g.CountRows != nil {
			g.CountRows(j.report.Rows)
		}
	}

	g.returnAll(ctx, stored, nil)
	return left
}

// returnAll returns leases in one message, so that the sinks get the marks of their tables together. failure may be nil.
func (g *groupCopier) returnAll(ctx context.Context, jobs []*job, failure *Failure) {
	var outcomes []outcome
	for _, j := range jobs {
		outcomes = append(outcomes, outcome{Reports: map[int64]Report{j.Lease: j.report}, Receipts: j.receipts, Failure: failure})
	}
	if len(jobs) > 0 {
		g.endJobs(ctx, jobs, opReturnGroup, outcomes)
	}
}

// writeInto asks a target to store those jobs together that it has not decided on.
func (g *groupCopier) writeInto(ctx context.Context, target string, jobs []*groupedJob) {
	jobs = slices.DeleteFunc(slices.Clone(jobs), func(j *groupedJob) bool {
		return j.ctx.Err() != nil || !slices.Contains(j.undecided, target)
	})
	if len(jobs) == 0 || !g.holdsLeases() {
		return
	}

	ranges, results := make([]WholeRange, len(jobs)), []GroupResult{}
	for i, j := range jobs {
		ranges[i] = j.whole
	}
	ctx, cancel := context.WithTimeout(ctx, openTimeout)
	defer cancel()
	err := g.sessions.sessionOf(target).request(ctx, encode(nil, opWriteGroup, ranges), refuseData, &results)
	if err != nil {
		g.Log.Debug("tables could not be written as a group", "target", target, "error", err)
	}

	isTarget := func(name string) bool { return name == target }
	for i, j := range jobs {
		switch {
		case err != nil || i >= len(results): // the usual writer finds out what is wrong, and what the target has
			j.hasWritten = true
		case results[i].IsBehind:
			continue
		case results[i].Receipt != nil:
			g.lateSinks.noteReady([]string{target})
			j.receipts[target], j.Targets, j.hasWritten = *results[i].Receipt, slices.DeleteFunc(j.Targets, isTarget), true
		}
		j.undecided = slices.DeleteFunc(j.undecided, isTarget)
	}
}
