package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/requests/plans"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/worker/topics"
)

// The way back is an ordinary pipeline that the cutover starts while nobody writes to either database. The first half of the
// cutover plans it, and the record that ends the forward pipeline has its record too. So any leader can start it in the second
// half. Its sink attaches the old tables only until the source has stored its position. Before that, a restart begins anew.

// checkMayReverse returns an error if a cutover was asked for a way back that it can't give any more.
func checkMayReverse(p topics.Pipeline, request api.CutoverRequest) error {
	if request.Reverses && p.Cutover != nil && p.Cutover.WayBack == "" {
		return errs.Errorf(errs.Invalid,
			"Pipeline %s was cut over without a way back, and the application may have written since. "+
				"To copy the new database back with a load, run penstock sync NEW OLD --adopt with another data directory",
			p.File.Name)
	}
	return nil
}

// prepareWayBack checks all that the way back needs, with the ACLs of the user who has asked for it.
func (c *cutover) prepareWayBack(ctx context.Context) (err error) {
	asCaller, cancel := context.WithCancel(c.callerCtx)
	defer cancel()
	defer context.AfterFunc(ctx, cancel)()

	if c.wayBack, err = c.planWayBack(asCaller); err != nil {
		return fmt.Errorf("there would be no way back: %w", err)
	}
	c.edit(func(r *api.Cutover) { r.WayBack = c.wayBack.File.Name })
	return nil
}

func (c *cutover) planWayBack(ctx context.Context) (*topics.Pipeline, error) {
	e := c.pipelines
	file, err := control.WithLogins(c.pipeline.File, c.request)
	if err != nil {
		return nil, err
	}
	target, _ := pipelinefile.NewDatabaseOf(file) // WithLogins has checked it

	var forward api.PipelinePlan
	stored, err := e.readStored(ctx, c.pipeline, "")
	if err != nil {
		return nil, err
	}
	targets := pipelinefile.TargetNames(c.pipeline.File)
	e.forecast(ctx, c.pipeline, map[string]plans.PlanRequest{"": stored}, targets, &forward).Complete(&forward)
	if len(forward.Problems) > 0 {
		return nil, errors.New(forward.Problems[0].Message)
	}
	if file, err = pipelinefile.Reverse(file, forward.Tables); err != nil {
		return nil, err
	}

	if _, exists := e.configs.Pipeline(file.Name); exists {
		return nil, fmt.Errorf("it needs the name of pipeline %s. Delete that pipeline", file.Name)
	}
	plan, err := e.PlanPipeline(ctx, file)
	if err = cmp.Or(err, control.CheckWayBack(forward, plan, target)); err != nil {
		return nil, err
	}

	back, err := e.compile(ctx, topics.Pipeline{}, file)
	back.Connectors = control.WithAttaching(file.Name, back.Connectors, true)
	return &back, err
}

// createWayBack stores the pipeline that leads back, unless an earlier attempt has.
func (e *editor) createWayBack(ctx context.Context, back topics.Pipeline) error {
	unlock, err := e.lock(ctx, back.File.Name)
	if err != nil {
		return err
	}
	defer unlock()

	if _, exists := e.configs.Pipeline(back.File.Name); exists {
		return nil
	}
	if err := e.sendFirstBarrier(ctx, back); err != nil {
		return err
	}
	return e.store(ctx, topics.Pipeline{}, back)
}

// attachWayBack waits until the way back will miss no write. A user gives that up by deleting its pipeline.
func (e *editor) attachWayBack(ctx context.Context, id string, report *api.Cutover) error {
	name := report.WayBack
	back, _ := e.configs.Pipeline(name)
	if back.ID != id || back.IsDeleting {
		report.WayBack = ""
		report.Warnings = append(slices.Clip(report.Warnings), "there is no way back, since pipeline "+name+" was deleted")
		return nil
	}

	const patience = 5 * time.Minute
	waitCtx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	barrier, err := e.catchUp(waitCtx, back)
	if err == nil { // with the next barrier, the source has an offset to store
		e.runtime.hurryOffsets(name)
		_, err = e.flows.requestBarrier(waitCtx, e.flows.membersOf(back))
	}
	if err == nil {
		err = e.awaitStored(waitCtx, back, barrier)
	}
	if err != nil {
		return fmt.Errorf("starting the way back: %w. Do not start the application yet. To go on without a way back, "+
			"delete pipeline %s", err, name)
	}

	return e.alter(ctx, name, func(before topics.Pipeline) error {
		after := before
		after.Connectors = control.WithAttaching(name, before.Connectors, false)
		return e.store(ctx, before, after)
	})
}

// awaitStored waits until the source of a pipeline would resume after a barrier.
func (e *editor) awaitStored(ctx context.Context, p topics.Pipeline, barrier int64) error {
	const pause = 50 * time.Millisecond
	for source := sourceOf(p.File.Name); ; {
		positions, err := e.runtime.Offsets(ctx, source, p.Connectors[source])
		if err != nil {
			return err
		}
		for _, position := range positions {
			if streamspec.BarrierIn(position.Offset) >= barrier {
				return nil
			}
		}
		if !wait.Sleep(ctx, pause) {
			return ctx.Err()
		}
	}
}
