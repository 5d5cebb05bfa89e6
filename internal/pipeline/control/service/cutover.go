package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/requests"
	cutovercalls "github.com/penstockio/penstock/internal/pipeline/requests/cutovers"
	"github.com/penstockio/penstock/internal/pipeline/requests/reads"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/worker/topics"
)

// A cutover has two halves. The first lets the targets catch up, checks that nobody writes to the source and that nothing is
// missing, and completes the targets' constraints and sequences. It stores nothing, and if it fails the pipeline goes on as before.
// Then one write to the pipeline's record ends the pipeline for good. The second half removes what the pipeline has in its source
// and its targets. It is a deletion that leaves the record, so any leader finishes it after an interruption (reconcile.go).

// cutovers runs the cutovers of pipelines, on the leader.
type cutovers struct {
	*environment
	pipelines *editor
	loads     *loader

	mu        sync.Mutex
	byName    map[string]*cutover        // the last of each pipeline
	followers map[string]*objectFollower // by the id of the pipeline
}

// cutover is one attempt.
type cutover struct {
	*cutovers
	pipeline topics.Pipeline
	request  api.CutoverRequest
	cancel   context.CancelFunc
	done     chan struct{}

	callerCtx context.Context  // has the user who has asked for it, and never ends
	wayBack   *topics.Pipeline // nil unless one is planned
	checked   *objectCopier    // has the source's objects as they were checked; nil unless a target needs them

	report api.Cutover // protected by cutovers.mu
}

// errCutOver returns the error for anything that would make a pipeline write again after its cutover.
func errCutOver(name string) error {
	return errs.Errorf(errs.Invalid, "Pipeline %s was cut over, so it never writes again: its target now belongs to the application. "+
		"To copy the source once more, use another target, and another name or data directory", name)
}

// StartCutover starts the cutover of a pipeline, unless one is running. It needs the ACLs that deleting the pipeline does.
func (s *cutovers) StartCutover(ctx context.Context, name string, request api.CutoverRequest) (api.Cutover, error) {
	p, err := s.pipelines.findToDelete(ctx, name)
	if err != nil {
		return api.Cutover{}, err
	}
	if err := checkMayReverse(p, request); err != nil {
		return api.Cutover{}, err
	}
	report, err := s.firstReport(p)
	if err != nil || report.State == api.CutoverDone {
		return report, err
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if last := s.byName[name]; last != nil && last.report.State == api.CutoverRunning && !wait.IsClosed(last.done) {
		if request.Reverses && !last.request.Reverses && p.Cutover == nil {
			return report, errs.Errorf(errs.Invalid, "A cutover of pipeline %s without a way back is running: cancel it first", name)
		}
		return last.report, nil
	}

	runCtx, cancel := context.WithCancel(s.workerCtx)
	c := &cutover{cutovers: s, pipeline: p, request: request, cancel: cancel, done: make(chan struct{}), report: report}
	s.byName[name], c.callerCtx = c, context.WithoutCancel(ctx)
	go c.run(runCtx)
	return report, nil
}

// firstReport returns the report with which an attempt begins, or an error if a pipeline can't be cut over.
func (s *cutovers) firstReport(p topics.Pipeline) (api.Cutover, error) {
	name := p.File.Name
	report := api.Cutover{Pipeline: name, State: api.CutoverRunning, Steps: []api.CutoverStep{}}
	switch {
	case p.Cutover != nil:
		return *p.Cutover, nil
	case p.IsDeleting:
		return report, errs.Errorf(errs.Invalid, "Pipeline %s is being deleted", name)
	case p.IsPaused:
		return report, errs.Errorf(errs.Invalid, "Pipeline %s is paused, so its targets can't catch up: resume it first", name)
	}

	for _, target := range pipelinefile.TargetNames(p.File) {
		config := p.Connectors[sinkOf(name, target)]
		if mode := config["replica.mode"]; !s.herder.Capabilities(config).CutsOver || mode != "" && mode != "mirror" {
			report.Warnings = append(report.Warnings, fmt.Sprintf("target %s is no mirror in a SQL database, so it only stops", target))
			continue
		}

		report.Targets = append(report.Targets, target)
		if config[streamspec.SchemaKey] != streamspec.FullSchema && !pipelinefile.KindOf(p.File).IsCopy() {
			report.Missing = append(report.Missing, target+" lacks the source's sequences, defaults, indexes, constraints and "+
				"other objects, because it does not have schema: full")
		}
	}
	if len(p.File.Models) > 0 {
		report.Warnings = append(report.Warnings, "the columns with vectors stay, but nothing updates them after the cutover")
	}
	return report, nil
}

// Cutover returns the last cutover of a pipeline.
func (s *cutovers) Cutover(ctx context.Context, name string) (api.Cutover, error) {
	p, err := s.pipelines.find(ctx, name, access.Describe)
	if err != nil {
		return api.Cutover{}, err
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	switch c := s.byName[name]; {
	case p.Cutover != nil && (p.Cutover.State == api.CutoverDone || c == nil || c.pipeline.ID != p.ID):
		return *p.Cutover, nil
	case c != nil && c.pipeline.ID == p.ID:
		return c.report, nil
	}
	return api.Cutover{}, errs.Errorf(errs.NotFound, "Pipeline %s has no cutover. One that has not stopped the pipeline yet is "+
		"lost when its worker stops: run it again", name)
}

// CancelCutover ends a cutover in its first half, and waits for that.
func (s *cutovers) CancelCutover(ctx context.Context, name string) (api.Cutover, error) {
	if _, err := s.pipelines.findToDelete(ctx, name); err != nil {
		return api.Cutover{}, err
	}

	s.mu.Lock()
	c := s.byName[name]
	s.mu.Unlock()
	if c != nil {
		c.cancel()
		select {
		case <-c.done:
		case <-ctx.Done():
		}
	}
	return s.Cutover(ctx, name)
}

func (c *cutover) run(ctx context.Context) {
	defer close(c.done)
	defer c.cancel()

	var err error
	if c.pipeline.Cutover == nil {
		if err = c.prepare(ctx); err == nil {
			err = c.stopPipeline(ctx)
		}
	}
	if err == nil { // it is not given up if the user goes away
		c.edit(func(r *api.Cutover) { r.Step = "clean up" })
		err = c.pipelines.reconcile(c.workerCtx, c.pipeline.File.Name)
	}

	c.edit(func(r *api.Cutover) {
		if now, _ := c.configs.Pipeline(r.Pipeline); now.ID == c.pipeline.ID && now.Cutover != nil {
			*r = *now.Cutover
		} else if err == nil {
			err = errors.New("the pipeline was deleted")
		}
		if err != nil {
			r.State, r.Problem = api.CutoverFailed, err.Error()
		}
	})
}

// edit changes the report. Earlier copies of it share its slices, so it may only append to those.
func (c *cutover) edit(change func(*api.Cutover)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change(&c.report)
}

// onlyIf returns the work of a step, or nil if that step is not needed.
func onlyIf(isNeeded bool, run func() error) func() error {
	if !isNeeded {
		return nil
	}
	return run
}

// step runs a step unless it is nil, and notes its time.
func (c *cutover) step(name string, run func() error) error {
	if run == nil {
		return nil
	}
	c.edit(func(r *api.Cutover) { r.Step = name })
	began := time.Now()
	if err := run(); err != nil {
		return err
	}

	c.edit(func(r *api.Cutover) { r.Step, r.Steps = "", withStep(r.Steps, api.CutoverStep{Name: name}, began) })
	return nil
}

func withStep(steps []api.CutoverStep, step api.CutoverStep, began time.Time) []api.CutoverStep {
	step.Millis = time.Since(began).Milliseconds()
	return append(slices.Clone(steps), step)
}

// prepare is the first half.
func (c *cutover) prepare(ctx context.Context) error {
	c.mu.Lock()
	follower := c.followers[c.pipeline.ID]
	c.mu.Unlock()
	follower.end()

	objects := c.pipelines.objectsOf(c.pipeline)
	withObjects := slices.Concat(objects.fullTargets(), wholeTargets(c.pipeline))
	source := reads.Client{Scanner: sourceTask{loads: c.loads, pipeline: c.pipeline}}
	var first, last cutovercalls.Activity

	// A barrier also makes the source look for new tables and read their structures, so each look at it follows one.
	catchUpAndLook := func() (err error) {
		if _, err := c.pipelines.catchUp(ctx, c.pipeline); err != nil {
			return err
		}
		if last, err = cutovercalls.ReadActivity.Call(ctx, source, requests.None{}); err != nil {
			return fmt.Errorf("watching the source: %w", err)
		}
		return nil
	}
	checkQuiet := func() error {
		if err := catchUpAndLook(); err != nil {
			return err
		}
		return control.CheckQuiet(first, last)
	}

	for _, step := range []struct {
		name string
		run  func() error
	}{
		{"catch up", func() error {
			err := catchUpAndLook()
			first = last
			return err
		}},
		{"check that the source is not written", func() error {
			quietUntil := time.Now().Add(control.QuietTime)
			if err := objects.prepare(ctx); err != nil { // here it adds nothing to the application's downtime
				return err
			}
			if !wait.Sleep(ctx, time.Until(quietUntil)) {
				return ctx.Err()
			}
			return checkQuiet()
		}},
		{"check the way back", onlyIf(c.request.Reverses, func() error { return c.prepareWayBack(ctx) })},
		{"validate constraints", func() error { return c.validate(ctx) }},
		{"check the other objects", onlyIf(len(withObjects) > 0, func() error { return c.checkObjects(ctx, withObjects) })},
		{"set sequences", func() error { return c.setSequences(ctx, source) }},
		{"check the source again", func() error {
			if err := c.checked.checkUnchanged(ctx); err != nil {
				return err
			}
			return checkQuiet()
		}},
	} {
		if err := c.step(step.name, step.run); err != nil {
			return err
		}
	}
	return c.checkComplete(cmp.Or(last.WhyUnseen, first.WhyUnseen))
}

// checkComplete returns an error with all that would be missing after the cutover, and that its request does not accept. The
// command for a copy has judged its tables itself.
func (c *cutover) checkComplete(whyUnseen string) error {
	status := c.pipelines.describePipeline(c.pipeline)
	shortfall := control.ShortfallOf(status, c.report.Targets)
	shortfall.Missing, shortfall.WhyUnseen = c.report.Missing, whyUnseen
	if obstacles := shortfall.Obstacles(c.request); len(obstacles) > 0 && !pipelinefile.KindOf(c.pipeline.File).IsCopy() {
		return errors.New(strings.Join(obstacles, "\n"))
	}

	c.edit(func(r *api.Cutover) {
		r.Verified = control.CountVerified(status, r.Targets)
		if warning := control.DescribeDropped(status, r.Targets); warning != "" {
			r.Warnings = append(r.Warnings, warning)
		}
	})
	return nil
}

// catchUp waits until all targets have all that the source has committed. A barrier follows the loads and the repairs of cascades
// that are due. It returns that barrier.
func (e *editor) catchUp(ctx context.Context, p topics.Pipeline) (int64, error) {
	const patience, pause = 10 * time.Second, 50 * time.Millisecond
	barrier, err := e.flows.requestBarrier(ctx, e.flows.membersOf(p))
	if err != nil {
		return 0, err
	}

	for workedAt := time.Now(); ; {
		began := time.Now()
		status := e.describePipeline(p)
		switch hasCaughtUp, obstacle := control.HasCaughtUp(status, barrier); {
		case hasCaughtUp:
			return barrier, nil
		case obstacle == "":
			workedAt = time.Now()
		case time.Since(workedAt) > patience:
			return 0, errors.New(obstacle)
		}

		if !wait.Sleep(ctx, pause+10*time.Since(began)) {
			return 0, ctx.Err()
		}
	}
}

// validate checks the rows against the constraints, and notes what the tables will lack.
func (c *cutover) validate(ctx context.Context) error {
	for _, target := range c.report.Targets {
		gaps, err := c.pipelines.askForGaps(ctx, c.pipeline, target, cutovercalls.Validate)
		if err != nil {
			return err
		}

		gaps = slices.DeleteFunc(gaps, func(gap tablescan.SchemaGap) bool { return gap.IsOfDatabase }) // see checkObjects
		c.edit(func(r *api.Cutover) { addMissing(r, target, gaps) })
	}
	return nil
}

// checkObjects notes which views, triggers and other objects some targets will lack, and how their schemas differ.
func (c *cutover) checkObjects(ctx context.Context, targets []string) error {
	objects := c.pipelines.objectsOf(c.pipeline)
	objects.wantsDefinitions = !c.pipeline.File.IsWayBack
	for _, target := range targets {
		found, err := objects.findGaps(ctx, target)
		if err != nil {
			return err
		}
		for _, warning := range found.Warnings {
			c.edit(func(r *api.Cutover) {
				r.Warnings = append(r.Warnings, fmt.Sprintf("target %s: %.2000s", target, warning))
			})
		}
		c.edit(func(r *api.Cutover) { addMissing(r, target, found.Gaps) })
	}
	c.checked = objects

	if d := cmp.Or(objects.databases[dbobjects.OpDump], objects.databases[dbobjects.OpList]); c.request.Reverses && d.HasLargeObjects() {
		const warning = "the way back does not copy large objects, so the old database misses all changes to them from now on"
		c.edit(func(r *api.Cutover) { r.Warnings = append(r.Warnings, warning) })
	}
	return nil
}

func addMissing(report *api.Cutover, target string, gaps []tablescan.SchemaGap) {
	isListed := func(sentence string) bool { return slices.Contains(report.Missing, sentence) }
	report.Missing = slices.Concat(report.Missing, slices.DeleteFunc(control.DescribeGaps(target, gaps), isListed))
}

func (c *cutover) setSequences(ctx context.Context, source reads.Client) error {
	values, err := cutovercalls.ReadSequences.Call(ctx, source, requests.None{})
	if err != nil {
		return fmt.Errorf("reading the sequences of the source: %w", err)
	}
	return c.pipelines.inEachTarget(ctx, c.pipeline, c.report.Targets, func(t reads.Client) error {
		_, err := cutovercalls.SetSequences.Call(ctx, t, values)
		return err
	})
}

// stopPipeline ends the pipeline for good, unless it was changed during the first half.
func (c *cutover) stopPipeline(ctx context.Context) error {
	unlock, err := c.pipelines.lock(ctx, c.pipeline.File.Name)
	if err != nil {
		return err
	}
	defer unlock()

	c.mu.Lock()
	report := c.report
	c.mu.Unlock()
	report.StoppedAt = time.Now().UnixMilli()

	after := c.pipeline
	after.IsDeleting, after.Cutover, after.WayBack = true, &report, c.wayBack
	if err := c.pipelines.store(context.WithoutCancel(ctx), c.pipeline, after); err != nil {
		return err
	}
	c.edit(func(r *api.Cutover) { r.StoppedAt = report.StoppedAt })
	c.log.Info("pipeline is cut over", "pipeline", report.Pipeline)
	return nil
}

// finishCutover is the second half. Each step can be repeated, and is stored when it is done. The slot goes first, since a target
// that is down must not make the source keep its WAL.
func (e *editor) finishCutover(ctx context.Context, p topics.Pipeline) error {
	report := *p.Cutover
	for _, step := range []struct {
		key  string // it is stored, and must never change
		name string
		run  func() error
	}{
		{"stop", "stop the pipeline, and drop its slot", func() error {
			warnings, err := e.removeParts(ctx, p)
			report.Warnings = slices.Concat(report.Warnings, warnings)
			return err
		}},
		{"add_deferred", "add the last constraints", func() error { return e.addDeferred(ctx, p, &report) }},
		{"hand_over", "drop Penstock's tables and columns", func() error {
			return e.inEachTarget(ctx, p, report.Targets, func(t reads.Client) error {
				_, err := cutovercalls.HandOver.Call(ctx, t, requests.None{})
				return err
			})
		}},
		{"restore_objects", "create the other objects", onlyIf(len(wholeTargets(p)) > 0, func() error {
			return e.finishObjects(ctx, p, dbobjects.OpRestore, &report)
		})},
		{"start_way_back", "start the way back", onlyIf(p.WayBack != nil, func() error { return e.createWayBack(ctx, *p.WayBack) })},
		{"attach_way_back", "attach the old tables", onlyIf(p.WayBack != nil, func() error { return e.attachWayBack(ctx, p.WayBack.ID, &report) })},
	} {
		if step.run == nil || hasDone(report, step.key) {
			continue
		}
		began := time.Now()
		if err := step.run(); err != nil {
			return err
		}

		report.Steps = withStep(report.Steps, api.CutoverStep{Key: step.key, Name: step.name}, began)
		after := p
		after.Cutover = new(report)
		if err := e.store(ctx, p, after); err != nil {
			return err
		}
		p, _ = e.configs.Pipeline(p.File.Name)
	}

	if err := e.finishObjects(ctx, p, dbobjects.OpForget, &report); err != nil {
		return err
	}
	report.State = api.CutoverDone
	return e.store(ctx, p, topics.Pipeline{ID: p.ID, File: p.File, Cutover: &report})
}

// legacyStepKeys has the keys for the steps that earlier releases have stored only with their names.
var legacyStepKeys = map[string]string{
	"stop the pipeline, and drop its slot": "stop",
	"add the last constraints":             "add_deferred",
	"drop Penstock's tables and columns":   "hand_over",
	"create the other objects":             "restore_objects",
	"start the way back":                   "start_way_back",
	"attach the old tables":                "attach_way_back",
}

// hasDone reports whether a cutover has stored a step of its second half.
func hasDone(report api.Cutover, key string) bool {
	return slices.ContainsFunc(report.Steps, func(done api.CutoverStep) bool {
		return cmp.Or(done.Key, legacyStepKeys[done.Name]) == key
	})
}

// addDeferred has the targets create the constraints that would have been in the way of changes. The first half has tried them, so
// a refusal is only reported.
func (e *editor) addDeferred(ctx context.Context, p topics.Pipeline, report *api.Cutover) error {
	for _, target := range report.Targets {
		gaps, err := e.askForGaps(ctx, p, target, cutovercalls.AddDeferred)
		if err != nil {
			return err
		}
		addMissing(report, target, gaps)
	}
	return nil
}

// finishObjects has the targets with schema: database create the objects that they have stored, or forget them.
func (e *editor) finishObjects(ctx context.Context, p topics.Pipeline, op dbobjects.Op, report *api.Cutover) error {
	for _, target := range wholeTargets(p) {
		response, err := e.objectsOf(p).ask(ctx, target, dbobjects.Request{Op: op})
		if err != nil {
			return err
		}
		addMissing(report, target, response.Gaps)
	}
	return nil
}

type gapsRequest = requests.Method[requests.None, cutovercalls.Gaps]

func (e *editor) askForGaps(ctx context.Context, p topics.Pipeline, target string, ask gapsRequest) (gaps []tablescan.SchemaGap, _ error) {
	err := e.inEachTarget(ctx, p, []string{target}, func(t reads.Client) error {
		found, err := ask.Call(ctx, t, requests.None{})
		gaps = found.Gaps
		return err
	})
	return gaps, err
}

// inEachTarget calls do with a session for each of some targets, one after the other.
func (e *editor) inEachTarget(ctx context.Context, p topics.Pipeline, targets []string, do func(reads.Client) error) error {
	for _, target := range targets {
		if err := e.inTarget(ctx, p, target, func(c reads.Client, _ hider) error { return do(c) }); err != nil {
			return err
		}
	}
	return nil
}

// inTarget calls do with a session for a target. It adds the target's name and hints to an error.
func (e *editor) inTarget(ctx context.Context, p topics.Pipeline, target string, do func(reads.Client, hider) error) error {
	if err := e.withSession(ctx, p, target, do); err != nil {
		hints := control.HintsFor(p, target, e.runtime.Plugins().All())
		return fmt.Errorf("target %s: %s", target, hints.AddTo(err.Error()))
	}
	return nil
}

// sourceTask is a session with the task of a pipeline's source, on whichever worker that runs. Its requests get no rows.
type sourceTask struct {
	loads    *loader
	pipeline topics.Pipeline
	server   string
}

func (s sourceTask) Scan(ctx context.Context, request []byte, _ func([]byte) error) ([]byte, error) {
	return s.loads.callTask(ctx, s.pipeline, s.server, request)
}

func (sourceTask) Close(context.Context) error { return nil }
