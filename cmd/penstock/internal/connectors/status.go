package connectors

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
)

func (cc *connectorCommands) statusCommand() *cobra.Command {
	command := cc.commandForConnectors("status [CONNECTOR...]",
		"Show the states of connectors and tasks; exit with 1 if one is unhealthy or has lost data, 3 if one is missing", cobra.ArbitraryArgs)
	watches := command.Flags().BoolP("watch", "w", false, "print every change until you press Ctrl-C")
	isStrict := command.Flags().Bool("strict", false, "also exit with 1 for a warning of a task, as when it keeps failing")

	return cc.Remote(command, func(ctx context.Context, args []string) error {
		if *watches {
			return cc.watchStatuses(ctx, args)
		}

		statuses, missing, err := cc.readNamedOrAllStatuses(ctx, args)
		if err != nil {
			return err
		}
		if err := cc.Print(oneOrList(args, statuses), statusTable(statuses)); err != nil {
			return err
		}

		err = checkHealth(statuses, *isStrict)
		return errors.Join(missingError(missing), err) // the first decides the exit code
	})
}

// checkHealth returns an error if a connector is not healthy, or has a condition about missing or wrong data. With isStrict, any
// warning of a task counts too.
func checkHealth(statuses []api.StateInfo, isStrict bool) error {
	var unhealthy, losses []string
	for _, status := range statuses {
		own := describeLosses(status)
		if ProblemOf(status) != "" || len(own) > 0 || isStrict && len(TaskWarnings(status)) > 0 {
			unhealthy, losses = append(unhealthy, status.Name), append(losses, own...)
		}
	}

	if len(unhealthy) == 0 {
		return nil
	}
	lines := append([]string{strings.Join(unhealthy, ", ")}, losses...)
	return exit.Errorf(exit.Finding, "not healthy: %s", strings.Join(lines, "\n"))
}

func (cc *connectorCommands) watchStatuses(ctx context.Context, args []string) error {
	var printed []api.StateInfo
	return cc.watch(ctx, func() error {
		statuses, missing, err := cc.readNamedOrAllStatuses(ctx, args)
		if err != nil || reflect.DeepEqual(statuses, printed) {
			return err
		}
		printed = statuses

		cc.Notef("\n%s", time.Now().Format(time.TimeOnly))
		if len(missing) > 0 {
			cc.Notef("%v", missingError(missing))
		}
		cc.BeginDocument()
		return cc.Print(oneOrList(args, statuses), statusTable(statuses))
	})
}

// watch calls poll again and again until the user interrupts it. Once the worker has answered, watch also waits for it
// while it restarts.
func (c *cluster) watch(ctx context.Context, poll func() error) error {
	if err := poll(); err != nil {
		return err
	}

	wasAway := false
	for wait.Sleep(ctx, client.WatchInterval) {
		err := poll()
		if err != nil && ctx.Err() == nil {
			if !exit.IsWorkerAway(err) {
				return err
			}
			if !wasAway {
				c.Notef("the worker at %s does not respond; waiting for it", c.Worker.Base)
			}
		}
		wasAway = err != nil
	}
	return nil
}

// readNamedOrAllStatuses is like readEach for states. Without names it also reads those of pipelines, so that it covers all that runs.
func (c *cluster) readNamedOrAllStatuses(ctx context.Context, named []string) (_ []api.StateInfo, missing []string, err error) {
	names := named
	if len(named) == 0 {
		if names, err = c.namesWithParts(ctx); err != nil {
			return nil, nil, err
		}
	}
	return readNamed(ctx, names, len(named) > 0, c.readStatus)
}

// readStatuses returns the states of the named connectors, or of all. It fails if one is missing.
func (c *cluster) readStatuses(ctx context.Context, names []string) ([]api.StateInfo, error) {
	statuses, missing, err := readEach(ctx, c, names, c.readStatus)
	return statuses, cmp.Or(err, missingError(missing))
}

func (c *cluster) readStatus(ctx context.Context, name string) (api.StateInfo, error) {
	status, err := c.Worker.Status(ctx, name)
	if exit.CodeOf(err) != exit.NotFound {
		return status, err
	}

	_, err = c.Worker.Connector(ctx, name) // a new connector has no state yet
	return unassignedStatus(name), err
}

func unassignedStatus(name string) api.StateInfo {
	return api.StateInfo{Name: name, Connector: api.ConnectorState{State: api.Unassigned}, Tasks: []api.TaskState{}}
}

func statusTable(statuses []api.StateInfo) *client.Table {
	t := client.NewTable("NAME", "TASK", "STATE", "WORKER", "DETAILS")
	addTrace := func(unit, trace string) {
		if trace != "" {
			t.Footer += fmt.Sprintf("\n%s has failed:\n%s\n", unit, strings.TrimSpace(trace))
		}
	}

	for _, status := range statuses {
		c := status.Connector
		t.Add(status.Name, "", c.State, c.WorkerID, describeRestart(c.NextRestart))
		addTrace("Connector "+status.Name, c.Trace)

		firstFailedAt := map[string]int{} // tasks, by record
		for _, task := range status.Tasks {
			details := cmp.Or(describeRestart(task.NextRestart), describeWait(task), task.Activity)
			t.Add(status.Name, task.ID, task.State, task.WorkerID, details)

			if first, isShared := firstFailedAt[task.FailedRecord]; isShared && task.FailedRecord != "" {
				t.Footer += fmt.Sprintf("\nTask %d of %s has failed at the same record as task %d.\n", task.ID, status.Name, first)
				continue
			}
			firstFailedAt[task.FailedRecord] = task.ID
			addTrace("Task "+strconv.Itoa(task.ID)+" of "+status.Name, task.Trace)
		}
		t.Footer += listConditions(status)
	}
	return t
}

// listWarnings returns a paragraph with all warnings of a connector, or "" if it has none.
func listWarnings(status api.StateInfo) string {
	warnings := slices.Concat(TaskWarnings(status), status.Warnings)
	if len(warnings) == 0 {
		return ""
	}

	var text strings.Builder
	fmt.Fprintf(&text, "\nWarnings for %s:\n", status.Name)
	for _, warning := range warnings {
		fmt.Fprintf(&text, "- %s\n", client.Summary(warning))
	}
	return text.String()
}

// TaskWarnings returns what went wrong in the tasks of a connector without making them fail.
func TaskWarnings(status api.StateInfo) (warnings []string) {
	for _, task := range status.Tasks {
		for line := range strings.Lines(task.Warning) {
			warnings = append(warnings, fmt.Sprintf("task %d: %s", task.ID, strings.TrimSpace(line)))
		}
	}
	return append(warnings, status.EarlierWarnings...)
}

func describeRestart(at string) string {
	if at == "" {
		return ""
	}
	return "restarts at " + at
}

func describeWait(task api.TaskState) string {
	if task.IsOutdated {
		return "waits to be replaced by a new task"
	}
	if task.WaitingFor == "" {
		return ""
	}
	return "waits since " + task.WaitingSince + ": " + task.WaitingFor
}

// HasFailed reports whether a connector or one of its tasks has failed.
func HasFailed(status api.StateInfo) bool {
	return status.Connector.State == api.Failed || status.CountTasks(api.Failed) > 0
}

// ProblemOf returns why a connector is not healthy, or "" if it is. A paused or stopped connector is healthy.
func ProblemOf(status api.StateInfo) string {
	describe := func(unit string, state api.State, trace string) string {
		cause, _, _ := strings.Cut(trace, "\n")
		return strings.TrimSuffix(fmt.Sprintf("%s is %s: %s", unit, state, cause), ": ")
	}

	state := status.Connector.State
	if state != api.Running && state != api.Paused && state != api.Stopped {
		return describe("the connector", state, status.Connector.Trace)
	}
	if state == api.Running && len(status.Tasks) == 0 {
		return "the connector has no tasks"
	}

	for _, task := range status.Tasks {
		unit := "task " + strconv.Itoa(task.ID)
		if task.State != state {
			return describe(unit, task.State, task.Trace)
		}
		if describeWait(task) != "" {
			return unit + " " + describeWait(task)
		}
	}
	return ""
}

// goal is what --wait waits for: that connectors are healthy, and stay so for some time.
type goal struct {
	state     api.State // "": any
	steadyFor time.Duration
}

// healthyAgain is the goal after a change or a restart. At first the states are still those of the old tasks. Penstock
// marks them as outdated as soon as their workers know of the change. In Kafka Connect nothing shows it.
var healthyAgain = goal{steadyFor: 3 * time.Second}

// check returns nil if all connectors have reached the goal, and otherwise the error for a user who waits no longer.
func (g goal) check(statuses []api.StateInfo) error {
	var errs []error
	code := exit.TimedOut
	for _, status := range statuses {
		if problem := ProblemOf(status); problem != "" {
			errs = append(errs, fmt.Errorf("%s: %s", status.Name, problem))
		} else if g.state != "" && status.Connector.State != g.state {
			errs = append(errs, fmt.Errorf("%s is still %s", status.Name, status.Connector.State))
		}
		if HasFailed(status) {
			code = exit.Finding
		}
	}

	if len(errs) == 0 {
		return nil
	}
	return &exit.Error{Code: code, Cause: errors.Join(errs...)}
}

func addWaitFlag(command *cobra.Command) *time.Duration {
	return command.Flags().Duration("wait", 0, "wait up to this long, such as 2m, for the change to take effect")
}

// await waits until connectors have reached a goal. With a limit of 0 it does nothing. A failure does not end the wait:
// it may be that of an old task, and Penstock restarts tasks.
func (c *cluster) await(ctx context.Context, names []string, g goal, limit time.Duration) error {
	if limit == 0 {
		return nil
	}

	deadline, lastProblem := time.Now().Add(limit), time.Now()
	for {
		statuses, err := c.readStatuses(ctx, names)
		if err == nil {
			err = g.check(statuses)
		}

		switch {
		case err != nil && time.Now().After(deadline):
			return fmt.Errorf("after waiting for %v: %w", limit, err)
		case err != nil:
			lastProblem = time.Now()
		case time.Since(lastProblem) >= g.steadyFor:
			return nil
		}
		if !wait.Sleep(ctx, client.AwaitInterval) {
			return ctx.Err()
		}
	}
}
