package service

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/verify"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/worker/topics"
)

// verifier verifies the pipelines whose source's task runs on this worker, for users and by their schedules. Each pipeline has one
// verification at a time. Reports have values of rows, so they stay in memory, and only verdicts are stored.
type verifier struct {
	*environment
	pipelines *editor

	runs *verifications
}

// verifications are the last few of each pipeline.
type verifications struct {
	mu         sync.Mutex
	byPipeline map[string][]*verification // by the id of the pipeline; the latest is last
	running    sync.WaitGroup
	cascading  sync.Map // the ids of the pipelines whose cascades are followed
	pacing     sync.Map // the same for the commits of their documents
	comparing  sync.Map // a comparerRun for each target whose tables are resynced by comparison
	migrating  sync.Map // a migrationRun for each source whose migrated tables are verified

	sendingWanted sync.Map // the ids of the pipelines whose source is sending rows that a sink wants
}

type verification struct {
	report api.Verification // protected by verifications.mu
	cancel context.CancelFunc
	done   chan struct{}
}

// tableInTarget is what gets one verdict.
type tableInTarget struct {
	control.Key
	name, server string
}

func sinkOf(name, target string) string { return pipelinefile.ConnectorName(name, target) }

// StartVerification starts to verify tables of a pipeline. It takes the place of a scheduled verification that is running.
func (v *verifier) StartVerification(ctx context.Context, name string, request api.VerifyRequest) (api.Verification, error) {
	p, err := v.pipelines.find(ctx, name, access.Alter)
	if err != nil {
		return api.Verification{}, err
	}

	flow := v.pipelines.flows.observe(v.pipelines.flows.membersOf(p))
	switch {
	case request.RowsPerSecond < 0:
		return api.Verification{}, errs.Errorf(errs.Invalid, "rows_per_second must not be negative")
	case p.Cutover != nil:
		return api.Verification{}, errs.Errorf(errs.Invalid, "Pipeline %s was cut over, so it no longer reads its source", name)
	case p.IsDeleting:
		return api.Verification{}, errs.Errorf(errs.Invalid, "Pipeline %s is being deleted", name)
	case p.IsPaused:
		return api.Verification{}, errs.Errorf(errs.Invalid, "Pipeline %s is paused: resume it first", name)
	case flow.Source.Tables == nil:
		return api.Verification{}, errs.Errorf(errs.NotReady,
			"The source has not listed its tables: try again when it runs; see the pipeline's status")
	}

	tables, targets, err := selectIn(flow, api.PipelineRequest{Tables: request.Tables, Targets: request.Targets})
	if err = cmp.Or(v.checkVerifiable(p, request.Server), err); err != nil {
		return api.Verification{}, err
	}
	work := listWork(flow, tables, targets, func(_ control.Side, table connectapi.TableStatus) bool {
		return request.Server == "" || flow.ServerOf(table.Topic) == request.Server
	})
	return v.start(p, request, work, api.Verification{})
}

// listWork returns the tables of one target after those of another, since each target needs a plugin process.
func listWork(
	flow control.Flow, tables []connectapi.TableStatus, targets []control.Side, isWanted func(control.Side, connectapi.TableStatus) bool,
) (work []tableInTarget) {
	for _, target := range targets {
		for _, table := range tables {
			if flow.Keeps(target, table) && isWanted(target, table) {
				key := control.Key{Target: target.Name, Topic: table.Topic}
				work = append(work, tableInTarget{key, flow.ShownName(table), flow.ServerOf(table.Topic)})
			}
		}
	}
	return work
}

func (v *verifier) start(p topics.Pipeline, request api.VerifyRequest, work []tableInTarget, report api.Verification) (api.Verification, error) {
	const maxKept = 4
	v.runs.mu.Lock()
	defer v.runs.mu.Unlock()
	if v.workerCtx.Err() != nil {
		return report, errors.New("the worker is shutting down")
	}

	earlier, predecessor := v.runs.byPipeline[p.ID], (*verification)(nil)
	if len(earlier) > 0 {
		predecessor = earlier[len(earlier)-1]
		if other := predecessor.report; other.State == api.VerificationRunning && (report.IsScheduled || !other.IsScheduled) {
			return report, errs.Errorf(errs.AlreadyExists, "Pipeline %s is being verified already, and %d of %d tables are done: "+
				"wait for that, or end it with DELETE /pipelines/%[1]s/verify", p.File.Name, other.Done, other.Total)
		}
		predecessor.cancel()
	}

	report.ID = streamspec.PartName(control.NewID(), request.Server)
	report.Pipeline, report.State = p.File.Name, api.VerificationRunning
	report.StartedAt, report.Total = time.Now().UnixMilli(), len(work)
	ctx, cancel := context.WithCancel(v.workerCtx)
	run := &verification{report: report, cancel: cancel, done: make(chan struct{})}
	v.runs.byPipeline[p.ID] = append(slices.Clone(earlier[max(len(earlier)+1-maxKept, 0):]), run)

	v.runs.running.Go(func() {
		defer close(run.done)
		defer cancel()
		if predecessor != nil {
			<-predecessor.done
		}
		v.verify(ctx, p, request, work, run)
	})
	return report, nil
}

func (v *verifier) verify(ctx context.Context, p topics.Pipeline, request api.VerifyRequest, work []tableInTarget, run *verification) {
	results := v.verifyTables(ctx, p, request, work, run)
	slices.SortStableFunc(results, func(a, b api.TableVerification) int { return cmp.Compare(a.Table, b.Table) })

	status := v.pipelines.describePipeline(p)
	isVerified := map[control.Key]bool{}
	for _, table := range work {
		isVerified[table.Key] = true
	}
	losses := status.LossesIn(func(table api.PipelineTable, target string) bool {
		return isVerified[control.Key{Target: target, Topic: table.Topic}]
	})

	v.runs.mu.Lock()
	defer v.runs.mu.Unlock()
	run.report.Losses, run.report.NotReplicated = losses, verify.NotReplicated(status.Source.Conditions)
	run.report.Tables, run.report.State = results, api.VerificationCancelled
	if len(results) == len(work) {
		isInDoubt := func(r api.TableVerification) bool { return !isRight(r) && r.Verdict != api.VerdictSkipped }
		run.report.State = api.VerificationDone
		run.report.IsEqual = slices.ContainsFunc(results, isRight) && !slices.ContainsFunc(results, isInDoubt)
	}
}

// verifyTables returns the results of the tables that were verified before ctx has ended, and stores their verdicts.
func (v *verifier) verifyTables(
	ctx context.Context, p topics.Pipeline, request api.VerifyRequest, work []tableInTarget, run *verification,
) (results []api.TableVerification) {
	local := v.openLocal(p)
	defer local.close()

	roomForRows := 4 << 20 // bytes, so that the report can be forwarded
	for _, tables := range groupByRoute(work) {
		keys := make([]control.Key, len(tables))
		for i, table := range tables {
			keys[i] = table.Key
		}

		local.members = local.members.on(tables[0].server)
		verify.RunAll(ctx, &sharedObserver{Pipeline: local}, keys, request, func(i int, result api.TableVerification) {
			result.Table = tables[i].name
			v.store(ctx, p, result)
			encoded, _ := json.Marshal(result.Rows) // texts always can be

			v.runs.mu.Lock()
			defer v.runs.mu.Unlock()
			if roomForRows -= len(encoded); roomForRows < 0 {
				result.Rows = nil
			}
			results = append(results, result)
			run.report.Done++
		})
	}
	return results
}

// groupByRoute returns a group for the tables that have the same server and the same target. The targets keep their order.
func groupByRoute(work []tableInTarget) (groups [][]tableInTarget) {
	for _, table := range work {
		i := slices.IndexFunc(groups, func(group []tableInTarget) bool {
			return group[0].server == table.server && group[0].Target == table.Target
		})
		if i < 0 {
			i, groups = len(groups), append(groups, nil)
		}
		groups[i] = append(groups[i], table)
	}
	return groups
}

// sharedObserver lets the tables that are verified at once share an observation, whose cost grows with the tables.
type sharedObserver struct {
	verify.Pipeline

	mu         sync.Mutex
	flow       control.Flow
	changed    <-chan struct{}
	observedAt time.Time
}

func (o *sharedObserver) Observe() (control.Flow, <-chan struct{}) {
	const maxAge = 200 * time.Millisecond // a new configuration does not close the channel
	o.mu.Lock()
	defer o.mu.Unlock()

	if time.Since(o.observedAt) > maxAge || wait.IsClosed(o.changed) {
		o.flow, o.changed = o.Pipeline.Observe()
		o.observedAt = time.Now()
	}
	return o.flow, o.changed
}

func isRight(r api.TableVerification) bool {
	return r.Verdict == api.VerdictEqual || r.Verdict == api.VerdictRepaired
}

// store writes a verdict into the status topic. One that decides nothing leaves what earlier ones have found.
func (v *verifier) store(ctx context.Context, p topics.Pipeline, r api.TableVerification) {
	sink := sinkOf(p.File.Name, r.Target)
	if now, _ := v.configs.Pipeline(p.File.Name); now.ID != p.ID || now.IsDeleting || now.Connectors[sink] == nil {
		return
	}

	last := v.statuses.LastVerified(sink, r.Topic)
	last.At, last.Verdict = time.Now().UnixMilli(), r.Verdict
	switch {
	case isRight(r):
		last.EqualAt, last.IsWrong = last.At, false
	case r.Verdict == api.VerdictDiffers, r.Verdict == api.VerdictAltered, r.Verdict == api.VerdictMissing:
		last.IsWrong = true
	}
	if r.Verdict != api.VerdictEqual && r.Verdict != api.VerdictSkipped {
		v.log.Info("a table was verified", "pipeline", p.File.Name, "target", r.Target, "table", r.Table, "verdict", r.Verdict,
			"missing", r.Missing, "extra", r.Extra, "changed", r.Changed)
	}

	const timeout = 10 * time.Second
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if err := v.statuses.PutVerified(ctx, sink, r.Topic, last); err != nil {
		v.log.Warn("storing the verdict about a table failed", "pipeline", p.File.Name, "table", r.Table, "error", err)
	}
}

// Verification returns one of the last verifications of a pipeline, or without an id the latest.
func (v *verifier) Verification(ctx context.Context, name, id string) (api.Verification, error) {
	run, err := v.findRun(ctx, name, id, access.Describe)
	if err != nil {
		return api.Verification{}, err
	}
	return v.shown(ctx, run), nil
}

// CancelVerification ends a verification, and returns what it has found.
func (v *verifier) CancelVerification(ctx context.Context, name, id string) (api.Verification, error) {
	run, err := v.findRun(ctx, name, id, access.Alter)
	if err != nil {
		return api.Verification{}, err
	}

	run.cancel()
	select {
	case <-run.done:
	case <-ctx.Done():
	}
	return v.shown(ctx, run), nil
}

func (v *verifier) findRun(ctx context.Context, name, id string, op access.Operation) (*verification, error) {
	p, err := v.pipelines.find(ctx, name, op)
	if err != nil {
		return nil, err
	}

	v.runs.mu.Lock()
	defer v.runs.mu.Unlock()
	for _, run := range slices.Backward(v.runs.byPipeline[p.ID]) {
		if id == "" || run.report.ID == id {
			return run, nil
		}
	}
	return nil, errs.Errorf(errs.NotFound, "Pipeline %s has no such verification. A report is lost when its worker stops, or the "+
		"source moves to another: verify again", name)
}

// shown returns a report without the values of the tables whose topics the caller may not read.
func (v *verifier) shown(ctx context.Context, run *verification) api.Verification {
	v.runs.mu.Lock()
	report := run.report
	v.runs.mu.Unlock()

	if caller := v.herder.LimitedCaller(ctx); caller != nil {
		report.Tables = slices.Clone(report.Tables)
		for i, table := range report.Tables {
			if !caller.IsAllowed(access.Read, access.Topic, table.Topic) {
				report.Tables[i] = verify.WithoutValues(table)
			}
		}
	}
	return report
}

// followSchedules starts the verifications that are due, and the repair of cascades, until ctx ends, and then waits for all that run.
func (v *verifier) followSchedules(ctx context.Context) {
	for pause := time.Second; wait.Sleep(ctx, pause); {
		began := time.Now()
		for _, name := range v.configs.PipelineNames() {
			p, _ := v.configs.Pipeline(name)
			for _, server := range pipelinefile.Servers(p.File) {
				v.startIfDue(p, server)
				v.followCascades(ctx, p, server)
				v.followMigrations(ctx, p, server)
			}
			v.followCommits(ctx, p)
			v.followComparisons(ctx, p)
			v.followWantedRows(ctx, p)
		}
		v.forgetDeleted()
		pause = time.Second + 50*time.Since(began) // with many tables, it must not keep a CPU busy
	}

	v.forgetDeleted() // once it has had the lock, no verification starts
	v.runs.running.Wait()
}

// forgetDeleted ends and forgets the verifications of the pipelines that are gone.
func (v *verifier) forgetDeleted() {
	v.runs.mu.Lock()
	defer v.runs.mu.Unlock()

	for id, runs := range v.runs.byPipeline {
		last := runs[len(runs)-1]
		if now, _ := v.configs.Pipeline(last.report.Pipeline); now.ID != id || now.IsDeleting {
			last.cancel()
			delete(v.runs.byPipeline, id)
		}
	}
}

func (v *verifier) startIfDue(p topics.Pipeline, server string) {
	schedule := p.File.Verify
	interval, err := pipelinefile.ParseInterval(schedule.Every)
	if err != nil || !v.runsServer(p, server) {
		return
	}

	flow := v.pipelines.flows.observe(v.pipelines.flows.membersOf(p).on(server))
	tables, _ := control.Select(flow, nil) // only a pattern can be wrong
	work := listWork(flow, tables, flow.Targets, func(target control.Side, table connectapi.TableStatus) bool {
		isStreaming := flow.Source.IsRunning && target.IsRunning && table.State == connectapi.TableStreaming &&
			target.Tables[table.Topic].State == connectapi.TableStreaming
		return isStreaming && isDue(v.statuses.LastVerified(target.Connector, table.Topic), interval, time.Now())
	})
	if len(work) > 0 {
		request := api.VerifyRequest{RowsPerSecond: schedule.RowsPerSecond, Repairs: schedule.Repairs}
		_, _ = v.start(p, request, work, api.Verification{IsScheduled: true}) // it fails only if another one runs
	}
}

// isDue reports whether a table is to be verified again. After an outage that is sooner than the schedule says.
func isDue(last api.LastVerified, interval time.Duration, now time.Time) bool {
	if slices.Contains([]string{api.VerdictResyncing, api.VerdictHalted, api.VerdictUnreachable, api.VerdictFailed}, last.Verdict) {
		interval = min(interval, time.Hour)
	}
	return now.Sub(time.UnixMilli(last.At)) >= interval
}
