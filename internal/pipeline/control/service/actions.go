package service

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/worker/topics"
)

// alter calls do with a pipeline that the caller may pause and signal, while nothing else changes it.
func (e *editor) alter(ctx context.Context, name string, do func(topics.Pipeline) error) error {
	unlock, err := e.lock(ctx, name)
	if err != nil {
		return err
	}
	defer unlock()

	p, err := e.find(ctx, name, access.Alter)
	if err != nil {
		return err
	}
	if p.Cutover != nil {
		return errCutOver(name)
	}
	if p.IsDeleting {
		return errs.Errorf(errs.Invalid, "Pipeline %s is being deleted", name)
	}
	return do(p)
}

// PausePipeline pauses the connectors of a pipeline.
func (e *editor) PausePipeline(ctx context.Context, name string, _ api.PipelineRequest) (api.PipelineResult, error) {
	return api.PipelineResult{Name: name, Result: "paused"}, e.alter(ctx, name, func(before topics.Pipeline) error {
		after := before
		after.IsPaused, after.IsStopped = true, false
		return e.storeAndFollow(ctx, before, after)
	})
}

// storeAndFollow stores a pipeline, and gives its connectors their target states.
func (e *editor) storeAndFollow(ctx context.Context, before, after topics.Pipeline) error {
	if err := e.store(ctx, before, after); err != nil {
		return err
	}
	return e.setTargetStates(ctx, after)
}

// ResumePipeline ends the pause of a pipeline, and those of the tables that the request names. If it names none, and the
// pipeline itself is not paused, it ends those of all tables. So nobody approves a change by only undoing a pause.
func (e *editor) ResumePipeline(ctx context.Context, name string, request api.PipelineRequest) (api.PipelineResult, error) {
	if request.Adopts {
		return e.renewClaims(ctx, name, request)
	}

	result := api.PipelineResult{Name: name, Result: "resumed"}
	err := e.alter(ctx, name, func(before topics.Pipeline) error {
		if before.AwaitsFile && !request.AcceptsRestoredRules {
			return errs.Errorf(errs.Invalid, "Pipeline %s comes from a backup, whose rules may show what you have hidden since. "+
				"Apply your present file first. If the backup's rules are the present ones, add --accept-restored-rules "+
				`("accept_restored_rules": true)`, name)
		}

		after := before
		after.IsPaused, after.IsStopped, after.AwaitsFile = false, false, false
		if before.IsPaused && len(request.Tables) == 0 && !request.AcceptsReplacedSource {
			return e.storeAndFollow(ctx, before, after)
		}

		flow := e.flows.observe(e.flows.membersOf(before))
		isIntact := func(source string) bool { return !e.hasCondition(source, streamformat.CodeSourceReplaced) }
		if replaced := slices.DeleteFunc(sourcesOf(before), isIntact); len(replaced) > 0 || request.AcceptsReplacedSource {
			if err := e.acceptSource(ctx, before, replaced, request); err != nil {
				return err
			}
			return e.storeAndFollow(ctx, before, after)
		}

		tables, targets, err := selectIn(flow, request)
		if err != nil {
			return err
		}
		var paused []string
		for _, table := range tables {
			if table.State == connectapi.TablePaused {
				paused = append(paused, table.Topic)
			}
		}
		for topics := range slices.Chunk(paused, 1000) {
			signal := streamformat.Signal{Action: streamformat.ActionResume, Topics: topics}
			if err := e.flows.signal(ctx, before, signal); err != nil {
				return err
			}
		}

		after.Connectors = maps.Clone(before.Connectors)
		hasChanged := before.IsPaused
		for _, target := range targets {
			approvals, warnings := approvalsOf(target, tables)
			result.Warnings = append(result.Warnings, warnings...)
			if len(approvals) > 0 {
				after.Connectors[target.Connector], hasChanged = withApprovals(before.Connectors[target.Connector], approvals), true
			}
		}
		if hasChanged {
			return e.storeAndFollow(ctx, before, after)
		}
		if len(paused) == 0 {
			result.Result = "unchanged"
		}
		return nil
	})
	return result, err
}

func (e *editor) hasCondition(connector, code string) bool {
	status, _ := e.herder.Status(connector)
	return slices.ContainsFunc(status.Conditions, func(c api.ConditionGroup) bool { return c.Code == code })
}

// acceptSource lets a source go on that looks restored or replaced, if the user has said so.
func (e *editor) acceptSource(ctx context.Context, p topics.Pipeline, replaced []string, request api.PipelineRequest) error {
	switch name := p.File.Name; {
	case len(replaced) == 0:
		return errs.Errorf(errs.Invalid, "The source of pipeline %s does not look restored or replaced. "+
			"To send all tables again, resync it", name)
	case !request.AcceptsReplacedSource:
		return errs.Errorf(errs.Invalid, "The source of pipeline %s looks restored or replaced, so its targets may have the last "+
			"good copy of some rows. To replace them by what the source has now, add --accept-replaced-source "+
			`("accept_replaced_source": true)`, name)
	}

	for _, source := range replaced {
		if err := e.flows.send(ctx, p.Connectors[source], streamformat.Signal{Action: streamformat.ActionResume}); err != nil {
			return err
		}
	}
	return nil
}

// approvalsOf returns the schema changes at which a target has paused some tables, and warnings about its other pauses.
func approvalsOf(target control.Side, tables []connectapi.TableStatus) (approvals, warnings []string) {
	for _, table := range tables {
		switch sink := target.Tables[table.Topic]; {
		case sink.State != connectapi.TablePaused:
		case sink.Approval != "" && !strings.Contains(sink.Approval, "${"): // it becomes part of a configuration
			approvals = append(approvals, sink.Approval)
		default:
			warnings = append(warnings, fmt.Sprintf("table %s goes on in target %s when this is fixed: %s",
				table.Table, target.Name, sink.Cause))
		}
	}
	return approvals, warnings
}

// withApprovals returns a configuration with further approvals. Of the earlier ones it keeps the last, which the sink may not
// have carried out yet.
func withApprovals(config map[string]string, approvals []string) map[string]string {
	const maxEarlier = 100
	isRepeated := func(approval string) bool { return slices.Contains(approvals, approval) }
	earlier := slices.DeleteFunc(kafka.SplitList(config[control.ApprovedKey]), isRepeated)

	config = maps.Clone(config)
	config[control.ApprovedKey] = strings.Join(append(earlier[max(0, len(earlier)-maxEarlier):], approvals...), ",")
	return config
}

// selectIn returns the tables and the targets that a request names.
func selectIn(flow control.Flow, request api.PipelineRequest) ([]connectapi.TableStatus, []control.Side, error) {
	if flow.Source.Tables == nil && len(request.Tables) > 0 {
		return nil, nil, errs.Errorf(errs.NotReady,
			"The source has not listed its tables: try again when it runs; see the pipeline's status")
	}
	if request.SkipsWaiting {
		flow = flow.WithFormerNames()
	}
	tables, err := control.Select(flow, request.Tables)
	if err != nil {
		return nil, nil, errs.Errorf(errs.Invalid, "%v", err)
	}

	for _, name := range request.Targets {
		if !slices.ContainsFunc(flow.Targets, func(t control.Side) bool { return t.Name == name }) {
			return nil, nil, errs.Errorf(errs.Invalid, "The pipeline has no target %.100q", name)
		}
	}
	return tables, slices.DeleteFunc(slices.Clone(flow.Targets), func(t control.Side) bool {
		return len(request.Targets) > 0 && !slices.Contains(request.Targets, t.Name)
	}), nil
}

// ResyncPipeline has tables loaded again, or compared. It does not wait for that.
func (e *editor) ResyncPipeline(ctx context.Context, name string, request api.PipelineRequest) (api.PipelineResult, error) {
	result := api.PipelineResult{Name: name, Result: "resyncing"}
	err := e.alter(ctx, name, func(p topics.Pipeline) error {
		flow := e.flows.observe(e.flows.membersOf(p))
		tables, targets, err := selectIn(flow, request)
		if err = cmp.Or(e.checkListed(p, request.Tables), err); err != nil {
			return err
		}
		if request.SkipsWaiting {
			if err := e.skipWaiting(ctx, p, flow, request); err != nil {
				return err
			}
		}

		resync := func(signals ...streamformat.Signal) error {
			began := time.Now()
			if err := e.flows.signal(ctx, p, signals...); err != nil || request.Compares || len(targets) < len(flow.Targets) {
				return err
			}
			return e.deleteFixedConditions(ctx, p, flow, tables, began)
		}
		if len(request.Tables) == 0 {
			signal := streamformat.Signal{Action: streamformat.ActionLoad, Targets: request.Targets, Reason: control.UserReason}
			signal.MayCompare = request.Compares
			return resync(signal)
		}

		loads, isRenamed := map[string][]string{}, false
		for _, table := range tables {
			if _, isListed := flow.Source.Tables[table.Topic]; !isListed {
				isRenamed = true // its target asks for a load under the new name
				continue
			}
			if table.State == connectapi.TablePaused || table.State == connectapi.TableDropped {
				result.Warnings = append(result.Warnings,
					fmt.Sprintf("table %s is %s in the source, and is left out", table.Table, table.State))
				continue
			}
			for _, target := range targets {
				if flow.Keeps(target, table) {
					loads[table.Topic] = append(loads[table.Topic], target.Name)
				}
			}
		}
		if len(loads) == 0 && !isRenamed {
			result.Result = "unchanged"
		}

		signals := control.LoadSignals(loads)
		for i := range signals {
			signals[i].MayCompare = request.Compares
		}
		return resync(signals...)
	})
	return result, err
}

// deleteFixedConditions deletes the stored conditions of a pipeline's sources that a resync of some tables fixes. It does so
// when the resync begins, since its end could not tell an old condition from one that the load has raised again. Commands wait
// for the resync anyway. A condition that a task still reports stays, since that task would not report it a second time.
func (e *editor) deleteFixedConditions(
	ctx context.Context, p topics.Pipeline, flow control.Flow, tables []connectapi.TableStatus, began time.Time,
) error {
	for _, server := range pipelinefile.Servers(p.File) {
		source := sourceOn(p.File.Name, server)
		isReported := map[connectapi.Subject]bool{}
		for _, task := range e.statuses.Tasks(source) {
			for _, c := range task.TaskConditions() {
				isReported[c.Subject] = isReported[c.Subject] || c.Severity == connectapi.SeverityDataLoss
			}
		}

		isFixed := func(c topics.StoredCondition) bool {
			return c.At < began.UnixMilli() && !isReported[c.Subject] && control.IsFixedByResync(flow, server, tables, c.Condition)
		}
		if err := e.statuses.DeleteConditions(ctx, source, isFixed); err != nil {
			return err
		}
	}
	return nil
}

// SendBarrier sends a barrier through all tables of a pipeline. The controller sends later ones until each table has one.
func (e *editor) SendBarrier(ctx context.Context, name string) (info api.BarrierInfo, err error) {
	err = e.alter(ctx, name, func(p topics.Pipeline) (err error) {
		// The barrier must follow those resyncs, or a command could report success before they begin.
		if err := e.flows.resyncReplacedValues(ctx, p); err != nil {
			return err
		}
		info.Barrier, err = e.flows.requestBarrier(ctx, e.flows.membersOf(p))
		return err
	})
	return info, err
}
