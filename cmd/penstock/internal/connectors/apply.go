package connectors

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/rest/api"
)

// applier has the commands that compare files of connectors with the cluster, and make the cluster follow them.
type applier struct {
	*cluster
	checker *Checker

	paths []string // of --file
}

func (a *applier) diffCommand() *cobra.Command {
	command := &cobra.Command{Use: "diff -f PATH", Short: "Show what apply would change; exit with 1 if there is something"}
	prune := addPruneFlags(command)

	return a.withDefinitions(command, func(ctx context.Context, definitions []Definition) error {
		p, err := a.makePlan(ctx, definitions, *prune)
		if err != nil {
			return err
		}

		a.noteUncompared(p)
		differences := p.differences()
		if err := a.printPlan(differences); err != nil || len(differences) == 0 {
			return err
		}
		return exit.Errorf(exit.Finding, "connectors that differ from the files: %d", len(differences))
	})
}

func (a *applier) createCommand() *cobra.Command {
	command := &cobra.Command{Use: "create -f PATH", Short: "Create connectors that do not exist yet"}
	limit := addWaitFlag(command)

	return a.withDefinitions(command, func(ctx context.Context, definitions []Definition) error {
		p, err := a.makePlan(ctx, definitions, noPruning)
		if err != nil {
			return err
		}
		if existing := p.only(updateConnector, keepConnector); len(existing) > 0 {
			return exit.Errorf(exit.Refused, "nothing was changed: %s exists already; use apply to change it", existing[0].Name)
		}
		if err := a.validatePlan(ctx, p); err != nil {
			return err
		}
		return a.carryOut(ctx, p, *limit, nil)
	})
}

func (a *applier) applyCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "apply -f PATH",
		Short: "Create and change connectors so that they are as files describe them",
		Long: `Shows the difference between the files and the cluster, has the worker validate all that is new or changed, and
then makes the changes. With --prune it deletes connectors last, and only if everything else has succeeded.`,
		Example: "  penstock connector apply -f orders.yaml\n" +
			"  penstock connector apply -f connectors/ --prune --prune-only 'shop-.*' --yes --wait 2m",
	}
	isDryRun := command.Flags().Bool("dry-run", false, "show the difference and validate, but change nothing")
	prune := addPruneFlags(command)
	limit := addWaitFlag(command)
	a.AddYesFlag(command)
	deleter := a.newDeleter(command)
	command.MarkFlagsMutuallyExclusive("dry-run", "wait")

	return a.withDefinitions(command, func(ctx context.Context, definitions []Definition) error {
		p, err := a.makePlan(ctx, definitions, *prune)
		if err != nil {
			return err
		}
		a.noteUncompared(p)
		if *isDryRun {
			return errors.Join(a.printPlan(p.differences()), a.validatePlan(ctx, p))
		}

		if differences := p.differences(); len(differences) > 0 {
			a.Notef("%s", differences)
		}
		if err := a.validatePlan(ctx, p); err != nil {
			return err
		}
		if names := p.only(deleteConnector).names(); len(names) > 0 {
			if err := a.Confirm(ctx, "delete "+strings.Join(names, ", ")+" at "+a.Worker.Base); err != nil {
				return err
			}
		}
		err = a.carryOut(ctx, p, *limit, deleter)
		return errors.Join(err, deleter.leftBehind())
	})
}

// validatePlan returns an error if the worker would refuse one of the new configurations.
func (a *applier) validatePlan(ctx context.Context, p plan) error {
	var problems []string
	for _, st := range p.toSend() {
		findings, err := a.checker.Validate(ctx, st.wanted)
		if err != nil {
			return fmt.Errorf("nothing was changed: %w", err)
		}
		for _, f := range GatherHarmless(st.Name, findings) {
			if f.Severity == SeverityFail {
				problems = append(problems, st.Name+": "+f.Message)
			} else {
				a.Notef("warning: %s: %s", st.Name, f.Message)
			}
		}
	}

	if len(problems) > 0 {
		return exit.Errorf(exit.Refused, "nothing was changed:\n%s", strings.Join(problems, "\n"))
	}
	return nil
}

// carryOut follows a plan up to the first failure, and prints what it has done. deleter may be nil if the plan
// deletes nothing.
func (a *applier) carryOut(ctx context.Context, p plan, waitLimit time.Duration, deleter *deleter) (err error) {
	outcomes := []client.Outcome{}
	defer func() { err = errors.Join(err, a.PrintOutcomes(outcomes...)) }()

	takeSteps := func(steps plan) error {
		for _, st := range steps {
			result, err := a.takeStep(ctx, st, deleter)
			if err != nil {
				return fmt.Errorf("trying to %s %s: %w", st.Operation, st.Name, st.secrets.hideInError(err))
			}
			outcomes = append(outcomes, client.Outcome{Name: st.Name, Result: result})
		}
		return nil
	}

	described := p.only(createConnector, updateConnector, keepConnector)
	if err := takeSteps(described); err != nil {
		return err
	}
	if err := a.await(ctx, described.names(), healthyAgain, waitLimit); err != nil {
		for _, st := range described {
			err = st.secrets.hideInError(err)
		}
		return err
	}
	return takeSteps(p.only(deleteConnector))
}

func (a *applier) takeStep(ctx context.Context, st step, deleter *deleter) (result string, err error) {
	switch st.Operation {
	case createConnector:
		request := api.CreateRequest{Name: st.Name, Config: st.wanted.Config}
		if st.wanted.initialState != "" {
			request.InitialState = &st.wanted.initialState
		}
		_, err = a.Worker.Create(ctx, request)
		return "created", err
	case updateConnector:
		_, err = a.Worker.PutConfig(ctx, st.Name, st.wanted.Config)
		return "updated", err
	case deleteConnector:
		return "deleted", deleter.delete(ctx, st.Name)
	}

	if len(st.Uncompared) > 0 {
		_, err = a.Worker.PutConfig(ctx, st.Name, st.wanted.Config)
		return "secrets sent, otherwise unchanged", err
	}
	return "unchanged", nil
}
