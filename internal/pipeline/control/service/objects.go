package service

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/requests/plans"
	"github.com/penstockio/penstock/internal/pipeline/requests/reads"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/worker/topics"
)

// objectCopier passes the objects beside a pipeline's tables from its source to its targets. See package dbobjects.
type objectCopier struct {
	*editor
	pipeline topics.Pipeline

	wantsDefinitions bool // the targets compare their schemas with that of the source

	// These are read when they are first needed.
	plan      *plans.SourcePlan
	databases map[dbobjects.Op]*dbobjects.Database
}

func (e *editor) objectsOf(p topics.Pipeline) *objectCopier {
	return &objectCopier{editor: e, pipeline: p, databases: map[dbobjects.Op]*dbobjects.Database{}}
}

// wholeTargets returns the targets with schema: database.
func wholeTargets(p topics.Pipeline) []string {
	return control.TargetsWith(p.File, streamspec.DatabaseSchema)
}

// fullTargets returns the SQL targets with schema: full.
func (c *objectCopier) fullTargets() []string {
	return slices.DeleteFunc(control.TargetsWith(c.pipeline.File, streamspec.FullSchema), func(target string) bool {
		return !c.herder.Capabilities(c.pipeline.Connectors[sinkOf(c.pipeline.File.Name, target)]).CutsOver
	})
}

// withPlugin calls do with a session for a target or for pipelinefile.SourceName. Its errors say which of them has failed.
func (c *objectCopier) withPlugin(ctx context.Context, name string, do func(dbobjects.Handler) error) error {
	side := "target " + name
	if name == pipelinefile.SourceName {
		side = name
	}

	return c.withSession(ctx, c.pipeline, name, func(session reads.Client, hide hider) error {
		return do(func(ctx context.Context, r dbobjects.Request) (dbobjects.Response, error) {
			response, err := dbobjects.Remote(session, hide)(ctx, r)
			if err != nil {
				err = fmt.Errorf("%s: %w", side, err)
			}
			return response, err
		})
	})
}

func (c *objectCopier) ask(ctx context.Context, name string, r dbobjects.Request) (response dbobjects.Response, err error) {
	err = c.withPlugin(ctx, name, func(plugin dbobjects.Handler) (err error) {
		response, err = plugin(ctx, r)
		return err
	})
	return response, err
}

// readPlan makes a dry run of the source, which tells what the rules do to each table. It also knows renamed columns.
func (c *objectCopier) readPlan(ctx context.Context) error {
	if c.plan != nil {
		return nil
	}
	running, _ := c.configs.Pipeline(c.pipeline.File.Name)
	stored, err := c.readStored(ctx, running, "")
	if err != nil {
		return err
	}

	return c.askPlugin(ctx, c.pipeline, pipelinefile.SourceName, func(session reads.Client, _ hider) error {
		source, err := plans.OfSource.Call(ctx, session, plans.Request{Plan: stored})
		if err == nil {
			c.plan = &source.Plan
		}
		return err
	})
}

// readFor returns the source's objects for a target.
func (c *objectCopier) readFor(ctx context.Context, name string) (*dbobjects.Database, error) {
	target, op := c.pipeline.File.Targets[name], dbobjects.OpList
	if target.Schema == streamspec.DatabaseSchema {
		op = dbobjects.OpDump
	}
	if err := c.readPlan(ctx); err != nil {
		return nil, err
	}

	if c.databases[op] == nil {
		d, err := c.read(ctx, op, c.wantsDefinitions)
		if err != nil {
			return nil, err
		}
		c.databases[op] = d
	}
	return control.ObjectsFor(target, c.plan, c.databases[op]), nil
}

func (c *objectCopier) read(ctx context.Context, op dbobjects.Op, wantsDefinitions bool) (*dbobjects.Database, error) {
	response, err := c.ask(ctx, pipelinefile.SourceName, dbobjects.Request{
		Op:               op,
		Namespaces:       control.NamespacesOf(c.plan),
		SearchPath:       os.Getenv("PATH"),
		IsWayBack:        c.pipeline.File.IsWayBack,
		WantsDefinitions: wantsDefinitions,
	})
	return response.Database, err
}

// checkUnchanged returns an error if the source has created, altered or dropped an object since they were read. Its change stream
// does not show that. c may be nil.
func (c *objectCopier) checkUnchanged(ctx context.Context) error {
	if c == nil {
		return nil
	}

	for op, before := range c.databases {
		after, err := c.read(ctx, op, false)
		if err != nil {
			return err
		}
		if changed := control.FindChangedObject(before, after); changed != "" {
			return fmt.Errorf("the source is still being written: %s has changed during the cutover. Run the cutover again", changed)
		}
	}
	return nil
}

// pass sends the source's objects to a target.
func (c *objectCopier) pass(ctx context.Context, target string, op dbobjects.Op) (dbobjects.Response, error) {
	d, err := c.readFor(ctx, target)
	if err != nil {
		return dbobjects.Response{}, err
	}
	return c.ask(ctx, target, dbobjects.Request{
		Op:         op,
		Database:   d,
		SearchPath: os.Getenv("PATH"),
		IsWayBack:  c.pipeline.File.IsWayBack,
	})
}

// prepare creates the objects that tables depend on in the targets, and resyncs the tables that were loaded without them.
func (c *objectCopier) prepare(ctx context.Context) error {
	for _, target := range wholeTargets(c.pipeline) {
		response, err := c.pass(ctx, target, dbobjects.OpPrepare)
		if err != nil {
			return err
		}

		loads := map[string][]string{}
		for _, topic := range response.Resyncs {
			loads[topic] = []string{target}
		}
		for _, signal := range control.LoadSignals(loads) {
			signal.Reason = "the target now has the function of a generated column"
			if err := c.flows.send(ctx, c.pipeline.Connectors[sourceOf(c.pipeline.File.Name)], signal); err != nil {
				return err
			}
		}
	}
	return nil
}

// prepareObjects is called before a pipeline is stored, and so before its first load. It returns warnings.
func (e *editor) prepareObjects(ctx context.Context, p topics.Pipeline) (warnings []string, _ error) {
	c := e.objectsOf(p)
	for _, target := range wholeTargets(p) {
		response, err := c.pass(ctx, target, dbobjects.OpPlan)
		if err != nil {
			return nil, errs.Errorf(errs.Invalid, "%v", err)
		}
		warnings = append(warnings, control.WarnOfGaps(target, response.Gaps)...)
	}

	if err := c.prepare(ctx); err != nil {
		return nil, errs.Errorf(errs.Invalid, "%v", err)
	}
	return warnings, nil
}

// copyLarge brings the large objects of a target in PostgreSQL up to date.
func (c *objectCopier) copyLarge(ctx context.Context, name string) (gaps []tablescan.SchemaGap, err error) {
	err = c.withPlugin(ctx, pipelinefile.SourceName, func(source dbobjects.Handler) error {
		return c.withPlugin(ctx, name, func(target dbobjects.Handler) (err error) {
			gaps, err = dbobjects.CopyLarge(ctx, source, target, control.MayHide(c.pipeline.File, name))
			return err
		})
	})
	return gaps, err
}

// findGaps returns the objects that a target will lack after a cutover. With schema: database, it rehearses their creation.
func (c *objectCopier) findGaps(ctx context.Context, target string) (dbobjects.Response, error) {
	if slices.Contains(c.fullTargets(), target) {
		response, err := c.pass(ctx, target, dbobjects.OpSecure)
		if err != nil && ctx.Err() == nil { // the tables are complete without these objects
			unknown := dbobjects.Object{Kind: dbobjects.Unseen, Identity: "views, routines or triggers that the source may have"}
			response.Gaps, err = []tablescan.SchemaGap{unknown.Gap("they could not be compared: " + err.Error())}, nil
		}
		return response, err
	}

	response, err := c.pass(ctx, target, dbobjects.OpRehearse)
	d := c.databases[dbobjects.OpDump]
	if err != nil || !d.CopiesAhead {
		return response, err
	}

	gaps, err := c.copyLarge(ctx, target)
	if d.HasLargeObjects() && control.MayHide(c.pipeline.File, target) {
		others := dbobjects.Object{Kind: dbobjects.Unseen, Identity: "large objects that no copied value refers to"}
		gaps = append(gaps, others.Gap("the pipeline does not copy all tables, columns and rows"))
	}
	response.Gaps = append(response.Gaps, gaps...)
	return response, err
}

// planObjects adds to a plan what its SQL targets would lack, and what keeps them from getting a whole database.
func (e *editor) planObjects(ctx context.Context, p topics.Pipeline, f control.Forecast, plan *api.PipelinePlan) {
	c := e.objectsOf(p)
	if c.plan = f.Source; len(plan.Problems) > 0 {
		return
	}

	for _, target := range c.fullTargets() {
		var response dbobjects.Response
		d, err := c.readFor(ctx, target)
		if err == nil {
			control.RemovePlanned(d, c.plan)
			response, err = c.ask(ctx, target,
				dbobjects.Request{Op: dbobjects.OpCompare, Database: d, IsWayBack: p.File.IsWayBack})
		}
		if err != nil && !errors.Is(err, dbobjects.ErrNoResponse) {
			plan.Warnings = append(plan.Warnings, api.PlanMessage{Message: err.Error()})
		}
		control.AddGaps(plan, target, response.Gaps)
	}

	for _, target := range wholeTargets(p) {
		response, err := c.pass(ctx, target, dbobjects.OpPlan)
		if err == nil && c.databases[dbobjects.OpDump].CopiesAhead {
			_, err = c.ask(ctx, pipelinefile.SourceName, dbobjects.Request{Op: dbobjects.OpListLarge})
		}
		if err != nil {
			plan.Problems = append(plan.Problems, api.PlanMessage{Message: err.Error()})
		}
		control.AddGaps(plan, target, response.Gaps)
		control.RemoveCopiedIn(f.Targets[target])
	}
	if d := c.databases[dbobjects.OpDump]; d != nil && len(c.fullTargets()) == 0 {
		control.RemoveCopied(c.plan, d)
	}
}
