package herder

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/pipeline/control/service"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/offsets"
	"github.com/penstockio/penstock/worker/topics"
)

// offsetEditor shows and changes the offsets of connectors.
type offsetEditor struct {
	configs *topics.Config
	runtime *runtime.Runtime

	log        *slog.Logger
	writeGate  *writeGate
	catalog    *catalog
	controller *controller
	fencer     *fencer
}

// Offsets returns how far a connector has come: the source offsets of a source, or the consumer offsets of a sink.
func (e *offsetEditor) Offsets(ctx context.Context, name string) (api.OffsetsInfo, error) {
	connector, exists := e.configs.Get(name)
	if !exists {
		return api.OffsetsInfo{}, notFoundError(name)
	}

	committed, err := e.runtime.Offsets(ctx, name, connector.Config)
	info := api.OffsetsInfo{Offsets: make([]api.OffsetInfo, len(committed))}
	for i, position := range committed {
		info.Offsets[i] = api.OffsetInfo{Partition: []byte(position.Partition), Offset: offsetJSON(position.Offset)}
	}
	return info, err
}

// EditOffsets changes the offsets of a connector. Only the leader can do that, except in a dry run.
func (e *offsetEditor) EditOffsets(
	ctx context.Context, name string, request offsets.Request, options api.OffsetsOptions,
) (api.OffsetsResult, error) {
	connector, err := e.catalog.currentConnector(ctx, name)
	if err != nil {
		return api.OffsetsResult{}, err
	}

	if err := service.RefuseIfInPipeline(ctx, e.configs, name); err != nil && !options.DryRun {
		return api.OffsetsResult{}, err
	}
	if !options.DryRun && e.catalog.isSourceOfReload(name) {
		return api.OffsetsResult{}, errs.Errorf(errs.Invalid, "the reload of a sink depends on a snapshot of connector %s, which "+
			"other offsets would end: wait for that reload, or cancel it", name)
	}

	var edited runtime.EditedOffsets
	edit := runtime.OffsetsEdit{
		Connector: name,
		Config:    connector.Config,
		Request:   request,
		IsLimited: e.catalog.limitedCaller(ctx) != nil,
	}
	switch {
	case options.DryRun:
		edited, err = e.runtime.EditOffsets(ctx, edit)
	case options.Stop && !isStopped(connector):
		edited, err = e.stopAndEdit(ctx, edit, connector.Target)
	default:
		edited, err = e.editStopped(ctx, edit)
	}
	if err != nil {
		return api.OffsetsResult{}, blameRequest(err)
	}

	result := api.OffsetsResult{
		Message:  editMessage(request, edited),
		Changes:  describeChanges(edited.Changes),
		Warnings: e.rereadWarnings(ctx, name, connector.Config, edited.Changes),
	}
	switch {
	case options.DryRun:
		result.Message = "This was a dry run: nothing was changed."
	case options.Stop:
		result.Message = fmt.Sprintf("The offsets were changed. The connector's target state is %s.", connector.Target)
	case request.To == offsets.Given || request.To == offsets.Deleted:
		return onlyMessage(result), nil
	}
	return result, nil
}

// onlyMessage returns an answer for clients of Kafka Connect, which may refuse members that they do not know.
func onlyMessage(result api.OffsetsResult) api.OffsetsResult {
	message := result.Message
	for _, warning := range result.Warnings {
		message = strings.TrimSuffix(message, ".") + ". Warning: " + warning
	}
	return api.OffsetsResult{Message: message}
}

// blameRequest converts the runtime's error for a wrong request. It returns other errors unchanged.
func blameRequest(err error) error {
	if err != nil && connectapi.KindOf(err) == connectapi.Config {
		return errs.Errorf(errs.Invalid, "%v", err)
	}
	return err
}

func isStopped(connector topics.Connector) bool {
	return connector.Target == runtime.TargetStopped && len(connector.Tasks) == 0
}

// stopAndEdit stops a connector, changes its offsets, and gives it its former target state, also after a failure.
func (e *offsetEditor) stopAndEdit(
	ctx context.Context, edit runtime.OffsetsEdit, former runtime.TargetState,
) (edited runtime.EditedOffsets, err error) {
	// A dry run comes first, so that a wrong request does not disturb the connector.
	if _, err := e.runtime.EditOffsets(ctx, edit); err != nil {
		return edited, err
	}

	if err = e.controller.Stop(ctx, edit.Connector); err == nil {
		edited, err = e.editStopped(ctx, edit)
	}

	restoreErr := e.writeGate.write(context.WithoutCancel(ctx), func(ctx context.Context) error {
		if now, _ := e.configs.Get(edit.Connector); now.Target != runtime.TargetStopped {
			return nil // somebody else has decided meanwhile
		}
		return e.controller.putTargetState(ctx, edit.Connector, former, "connector has its former target state again")
	})
	if restoreErr == nil {
		return edited, err
	}

	outcome := "The offsets were changed"
	if err != nil {
		outcome = "Changing the offsets failed: " + err.Error()
	}
	return edited, errs.Errorf(errs.Failed, "%s. The connector may still be stopped, and has to be resumed: %v", outcome, restoreErr)
}

// editStopped changes the offsets of a stopped connector.
//
// No task may commit an offset afterwards that it had before. So this waits until the tasks have ended on all members of
// the group, and fences those on workers that are out of the group. New tasks can't start while the offsets are stored,
// since their configurations have to pass the write gate too.
func (e *offsetEditor) editStopped(ctx context.Context, edit runtime.OffsetsEdit) (edited runtime.EditedOffsets, err error) {
	stopped, err := e.controller.awaitTasksEnded(ctx, edit.Connector)
	if err != nil {
		return edited, err
	}

	edit.Guard = func(store func(context.Context) error) error {
		return e.storeWhileStopped(ctx, edit.Connector, stopped.TasksOffset, store)
	}
	if edited, err = e.runtime.EditOffsets(ctx, edit); err != nil {
		return edited, err
	}

	e.log.Info("offsets changed by a user", "connector", edit.Connector,
		"partitions", len(edited.Changes), "changes", summarizeChanges(edited.Changes))
	return edited, nil
}

// storeAttempts limits the attempts to write offsets when their transaction is fenced.
const storeAttempts = 6

// storeWhileStopped calls store if this worker leads, and the connector has had no tasks since tasksOffset.
//
// The offsets of a source are written with the transactional id of its first task. Workers fence that id in the background
// when the connector has stopped (see fenceRemovedTasks), which may abort the write. The write is repeated with all checks,
// since the cause may also be a task that another leader has started.
func (e *offsetEditor) storeWhileStopped(
	ctx context.Context, name string, tasksOffset int64, store func(context.Context) error,
) error {
	checkAndStore := func(ctx context.Context, _ *topics.ConfigWriter) error {
		now, _ := e.configs.Get(name)
		if !isStopped(now) || now.TasksOffset != tasksOffset {
			return errs.Errorf(errs.Rebalancing, "connector %s was changed meanwhile", name)
		}
		if err := e.fenceFormerTasks(ctx, name, now); err != nil {
			return err
		}
		return store(ctx)
	}

	backoff := wait.Backoff{First: 25 * time.Millisecond, Max: time.Second}
	for attempt := 1; ; attempt++ {
		err := e.writeGate.writeAsLeader(ctx, checkAndStore)
		if !kafka.IsFenced(err) || attempt == storeAttempts || !wait.Sleep(ctx, backoff.Next()) {
			return err
		}
	}
}

// summarizeChanges returns the first changes for the log, so that they can be taken back. It cuts off long ones.
func summarizeChanges(changes []offsets.Change) string {
	const enoughBytes = 32 << 10

	var summary strings.Builder
	for i, change := range changes {
		if i > 0 {
			summary.WriteString("; ")
		}
		if summary.Len() >= enoughBytes {
			fmt.Fprintf(&summary, "and %d more", len(changes)-i)
			break
		}
		fmt.Fprintf(&summary, "%.2000s from %.8000s to %.8000s",
			change.Partition, cmp.Or(change.Old, "none"), cmp.Or(change.New, "none"))
	}
	return summary.String()
}

// fenceFormerTasks fences all tasks that a stopped source may have had.
func (e *offsetEditor) fenceFormerTasks(ctx context.Context, name string, connector topics.Connector) error {
	if e.catalog.typeOf(connector.Config) != "source" {
		return nil
	}

	const mostTasks = 100 // tasks.max may be far above the real number; fenceRemovedTasks knows that, and fences the rest
	for task := range max(min(maxTasksOf(connector.Config), mostTasks), connector.FencedTasks) {
		if err := e.fencer.fenceTask(ctx, name, task); err != nil {
			return err
		}
	}
	return nil
}

// editMessage returns the answer of Kafka Connect, which scripts may compare.
func editMessage(request offsets.Request, edited runtime.EditedOffsets) string {
	verb := "altered"
	if request.To == offsets.Deleted {
		verb = "reset"
	}

	if edited.IsConfirmed {
		return "The offsets for this connector have been " + verb + " successfully"
	}
	return "The Connect framework-managed offsets for this connector have been " + verb + " successfully. However, if this " +
		"connector manages offsets externally, they will need to be manually " + verb + " in the system that the connector uses."
}

func describeChanges(changes []offsets.Change) []api.OffsetChange {
	described := make([]api.OffsetChange, len(changes))
	for i, change := range changes {
		described[i] = api.OffsetChange{
			Partition: []byte(change.Partition),
			Old:       offsetJSON(change.Old),
			New:       offsetJSON(change.New),
			Effect:    change.Effect,
		}
	}
	return described
}

func offsetJSON(offset connectapi.Offset) json.RawMessage {
	if offset == "" {
		return nil
	}
	return []byte(offset)
}
