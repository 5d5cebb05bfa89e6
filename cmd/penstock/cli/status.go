package cli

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

	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
)

const (
	awaitInterval = 200 * time.Millisecond // between two calls of --wait
	watchInterval = time.Second            // between two calls of --watch and --follow
)

func (s *session) statusCommand() *cobra.Command {
	command := s.commandForConnectors("status [CONNECTOR...]",
		"Show the states of connectors and tasks; exit with 1 if one is unhealthy, 3 if one is missing", cobra.ArbitraryArgs)
	watches := command.Flags().BoolP("watch", "w", false, "print every change until you press Ctrl-C")
	isStrict := command.Flags().Bool("strict", false, "also exit with 1 for a warning of a task, as when it has skipped records or keeps failing")

	return s.remote(command, func(ctx context.Context, args []string) error {
		if *watches {
			return s.watchStatuses(ctx, args)
		}

		statuses, missing, err := readEach(ctx, s, args, s.readStatus)
		if err != nil {
			return err
		}
		if err := s.print(oneOrList(args, statuses), statusTable(statuses)); err != nil {
			return err
		}

		var unhealthy []string
		for _, status := range statuses {
			if problemOf(status) != "" || *isStrict && len(taskWarnings(status)) > 0 {
				unhealthy = append(unhealthy, status.Name)
			}
		}
		if len(unhealthy) > 0 {
			err = exitErrorf(exitFinding, "not healthy: %s", strings.Join(unhealthy, ", "))
		}
		return errors.Join(missingError(missing), err) // the first decides the exit code
	})
}

func (s *session) watchStatuses(ctx context.Context, args []string) error {
	var printed []api.StateInfo
	return s.watch(ctx, func() error {
		statuses, missing, err := readEach(ctx, s, args, s.readStatus)
		if err != nil || reflect.DeepEqual(statuses, printed) {
			return err
		}
		printed = statuses

		s.notef("\n%s", time.Now().Format(time.TimeOnly))
		if len(missing) > 0 {
			s.notef("%v", missingError(missing))
		}
		s.beginDocument()
		return s.print(oneOrList(args, statuses), statusTable(statuses))
	})
}

// watch calls poll again and again until the user interrupts it. Once the worker has answered, watch also waits for it
// while it restarts.
func (s *session) watch(ctx context.Context, poll func() error) error {
	if err := poll(); err != nil {
		return err
	}

	wasAway := false
	for wait.Sleep(ctx, watchInterval) {
		err := poll()
		if err != nil && ctx.Err() == nil {
			if !isWorkerAway(err) {
				return err
			}
			if !wasAway {
				s.notef("the worker at %s does not respond; waiting for it", s.worker.Base)
			}
		}
		wasAway = err != nil
	}
	return nil
}

// readStatuses returns the states of the named connectors, or of all. It fails if one is missing.
func (s *session) readStatuses(ctx context.Context, names []string) ([]api.StateInfo, error) {
	statuses, missing, err := readEach(ctx, s, names, s.readStatus)
	return statuses, cmp.Or(err, missingError(missing))
}

func (s *session) readStatus(ctx context.Context, name string) (api.StateInfo, error) {
	status, err := s.worker.Status(ctx, name)
	if exitCodeOf(err) != exitNotFound {
		return status, err
	}

	_, err = s.worker.Connector(ctx, name) // a new connector has no state yet
	return unassignedStatus(name), err
}

func unassignedStatus(name string) api.StateInfo {
	return api.StateInfo{Name: name, Connector: api.ConnectorState{State: api.Unassigned}, Tasks: []api.TaskState{}}
}

func statusTable(statuses []api.StateInfo) *table {
	t := newTable("NAME", "TASK", "STATE", "WORKER", "DETAILS")
	addTrace := func(unit, trace string) {
		if trace != "" {
			t.footer += fmt.Sprintf("\n%s has failed:\n%s\n", unit, strings.TrimSpace(trace))
		}
	}

	for _, status := range statuses {
		c := status.Connector
		t.add(status.Name, "", c.State, c.WorkerID, describeRestart(c.NextRestart))
		addTrace("Connector "+status.Name, c.Trace)

		firstFailedAt := map[string]int{} // tasks, by record
		for _, task := range status.Tasks {
			details := cmp.Or(describeRestart(task.NextRestart), describeWait(task), task.Activity)
			t.add(status.Name, task.ID, task.State, task.WorkerID, details)

			if first, isShared := firstFailedAt[task.FailedRecord]; isShared && task.FailedRecord != "" {
				t.footer += fmt.Sprintf("\nTask %d of %s has failed at the same record as task %d.\n", task.ID, status.Name, first)
				continue
			}
			firstFailedAt[task.FailedRecord] = task.ID
			addTrace("Task "+strconv.Itoa(task.ID)+" of "+status.Name, task.Trace)
		}
		t.footer += listConditions(status)
	}
	return t
}

// listWarnings returns a paragraph with all warnings of a connector, or "" if it has none. toLine makes the line of each.
func listWarnings(status api.StateInfo, toLine func(string) string) string {
	warnings := slices.Concat(taskWarnings(status), status.Warnings)
	if len(warnings) == 0 {
		return ""
	}

	var text strings.Builder
	fmt.Fprintf(&text, "\nWarnings for %s:\n", status.Name)
	for _, warning := range warnings {
		fmt.Fprintf(&text, "- %s\n", toLine(warning))
	}
	return text.String()
}

// taskWarnings returns what went wrong in the tasks of a connector without making them fail.
func taskWarnings(status api.StateInfo) (warnings []string) {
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

func hasFailed(status api.StateInfo) bool {
	return status.Connector.State == api.Failed || status.CountTasks(api.Failed) > 0
}

// problemOf returns why a connector is not healthy, or "" if it is. A paused or stopped connector is healthy.
func problemOf(status api.StateInfo) string {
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
	code := exitTimedOut
	for _, status := range statuses {
		if problem := problemOf(status); problem != "" {
			errs = append(errs, fmt.Errorf("%s: %s", status.Name, problem))
		} else if g.state != "" && status.Connector.State != g.state {
			errs = append(errs, fmt.Errorf("%s is still %s", status.Name, status.Connector.State))
		}
		if hasFailed(status) {
			code = exitFinding
		}
	}

	if len(errs) == 0 {
		return nil
	}
	return &exitError{code: code, cause: errors.Join(errs...)}
}

func addWaitFlag(command *cobra.Command) *time.Duration {
	return command.Flags().Duration("wait", 0, "wait up to this long, such as 2m, for the change to take effect")
}

// await waits until connectors have reached a goal. With a limit of 0 it does nothing. A failure does not end the wait:
// it may be that of an old task, and Penstock restarts tasks.
func (s *session) await(ctx context.Context, names []string, g goal, limit time.Duration) error {
	if limit == 0 {
		return nil
	}

	deadline, lastProblem := time.Now().Add(limit), time.Now()
	for {
		statuses, err := s.readStatuses(ctx, names)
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
		if !wait.Sleep(ctx, awaitInterval) {
			return ctx.Err()
		}
	}
}
