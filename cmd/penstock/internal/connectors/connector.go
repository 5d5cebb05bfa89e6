package connectors

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/rest/api"
)

// connectorCommands has the commands that show and control connectors by their names.
type connectorCommands struct {
	*cluster
	checker *Checker
}

func (cc *connectorCommands) connectorCommand() *cobra.Command {
	files, offsets := &applier{cluster: cc.cluster, checker: cc.checker}, &offsetsEditor{cluster: cc.cluster}

	return client.ParentCommand("connector", "Create, change and watch connectors",
		cc.Remote(&cobra.Command{Use: "list", Short: "List the connectors", Args: cobra.NoArgs}, cc.listConnectors),
		cc.getCommand(),
		files.createCommand(),
		files.applyCommand(),
		files.diffCommand(),
		files.validateCommand(),
		cc.deleteConnectorCommand(),
		cc.targetStateCommand("pause", "Pause connectors; their tasks stay open", api.Paused),
		cc.targetStateCommand("resume", "Resume paused or stopped connectors", api.Running),
		cc.targetStateCommand("stop", "Stop connectors; their tasks end", api.Stopped),
		cc.restartCommand(),
		cc.skipCommand(),
		cc.statusCommand(),
		cc.fixCommand(),
		cc.acknowledgeCommand(),
		cc.logsCommand(),
		offsets.offsetsCommand(),
		cc.snapshotCommand(),
		cc.reloadCommand(),
	)
}

// listedConnector is a connector in the result of `connector list`.
type listedConnector struct {
	Name         string    `json:"name"`
	Type         string    `json:"type"`
	Class        string    `json:"class"`
	State        api.State `json:"state"`
	Tasks        int       `json:"tasks"`
	RunningTasks int       `json:"running_tasks"`
	Problem      string    `json:"problem,omitempty"`
	Warnings     []string  `json:"warnings,omitempty"` // of its tasks
}

func (cc *connectorCommands) listConnectors(ctx context.Context, _ []string) error {
	names, err := cc.namesOrAll(ctx, nil)
	if err != nil {
		return err
	}
	expanded, err := cc.Worker.ExpandedConnectors(ctx)
	if err != nil {
		return err
	}

	connectors := []listedConnector{}
	t := client.NewTable("NAME", "TYPE", "CLASS", "STATE", "TASKS", "PROBLEM")
	for _, name := range names {
		info := cmp.Or(expanded[name].Info, &api.ConnectorInfo{})
		status := *cmp.Or(expanded[name].Status, new(unassignedStatus(name)))
		c := listedConnector{
			Name:         name,
			Type:         info.Type,
			Class:        info.Config[classKey],
			State:        status.Connector.State,
			Tasks:        len(status.Tasks),
			RunningTasks: status.CountTasks(api.Running),
			Problem:      ProblemOf(status),
			Warnings:     TaskWarnings(status),
		}
		connectors = append(connectors, c)

		problem := c.Problem
		if len(c.Warnings) > 0 {
			problem = cmp.Or(problem, "see its warnings below")
		}
		t.Footer += listWarnings(status)
		shortClass := c.Class[strings.LastIndexByte(c.Class, '.')+1:]
		t.Add(name, c.Type, shortClass, c.State, fmt.Sprintf("%d/%d", c.RunningTasks, c.Tasks), client.Summary(problem))
	}

	if t.Footer != "" {
		t.Footer += "\nTo see them in full, with what to do: penstock connector status\n"
	}
	return cc.Print(connectors, t)
}

func (cc *connectorCommands) getCommand() *cobra.Command {
	command := cc.commandForConnectors("get [CONNECTOR...]", "Print configurations; without a name, all", cobra.ArbitraryArgs)
	command.Example = "  penstock connector get orders\n  penstock connector get --show-secrets -o yaml > connectors.yaml"
	showsSecrets := command.Flags().Bool("show-secrets", false, "print passwords, if the worker shows them (rest.secrets.plain=true)")

	return cc.Remote(command, func(ctx context.Context, args []string) error {
		infos, missing, err := readEach(ctx, cc.cluster, args, cc.Worker.Connector)
		if err != nil {
			return err
		}

		definitions := []Definition{}
		t := client.NewTable("NAME", "KEY", "VALUE")
		for _, info := range infos {
			name := info.Name
			d := Definition{Name: name, Config: info.Config}
			if !*showsSecrets {
				d.Config = cc.checker.FindSecrets(ctx, d).hideInConfig(d.Config)
			} else if strings.Contains(fmt.Sprint(d.Config), connectapi.Hidden) {
				cc.Notef("%s: the worker shows secrets only with rest.secrets.plain=true", client.OneLine(name))
			}

			definitions = append(definitions, Definition{Name: name, Config: escapeEnvironment(d.Config)})
			for _, key := range slices.Sorted(maps.Keys(d.Config)) {
				t.Add(name, key, d.Config[key])
			}
		}
		return cmp.Or(cc.Print(oneOrList(args, definitions), t), missingError(missing))
	})
}

// oneOrList returns the result alone if the user has named exactly one thing, and otherwise the list.
func oneOrList[T any](args []string, results []T) any {
	if len(args) == 1 {
		return results[0]
	}
	return results
}

func (cc *connectorCommands) deleteConnectorCommand() *cobra.Command {
	command := cc.commandForConnectors("delete CONNECTOR...", "Delete connectors; their offsets stay", cobra.MinimumNArgs(1))
	command.Long = `Deletes connectors. Their offsets and topics stay. A source removes what it has made in its database, such as
the replication slot of a PostgreSQL source. If it can't, it is deleted all the same, and the exit code is 1.
A connector of the class pipeline loses its offsets and topics. The next one with its name takes its tables back.`
	cc.AddYesFlag(command)
	deleter := cc.newDeleter(command)

	return cc.Remote(command, func(ctx context.Context, names []string) error {
		if err := cc.Confirm(ctx, "delete "+strings.Join(names, ", ")+" at "+cc.Worker.Base); err != nil {
			return err
		}
		err := cc.ChangeEach(names, "deleted", func(name string) error { return deleter.delete(ctx, name) })
		return errors.Join(err, deleter.leftBehind())
	})
}

// deleter deletes connectors, and collects the warnings about what they leave behind.
type deleter struct {
	session  *cluster
	options  api.DeleteOptions
	warnings []string
}

// newDeleter returns a deleter whose options are flags of a command.
func (c *cluster) newDeleter(command *cobra.Command) *deleter {
	d := &deleter{session: c}
	command.Flags().BoolVar(&d.options.KeepResources, "keep-resources", false,
		"leave what a deleted source has made in its database, such as a replication slot")
	return d
}

func (d *deleter) delete(ctx context.Context, name string) error {
	result, err := d.session.Worker.Delete(ctx, name, d.options)
	d.warnings = append(d.warnings, result.Warnings...)
	return err
}

// leftBehind returns the warnings as an error, so that a script notices them too.
func (d *deleter) leftBehind() error {
	if len(d.warnings) == 0 {
		return nil
	}
	return exit.Errorf(exit.Finding, "%s", strings.Join(d.warnings, "\n"))
}

func (cc *connectorCommands) targetStateCommand(verb, short string, state api.State) *cobra.Command {
	command := cc.commandForConnectors(verb+" CONNECTOR...", short, cobra.MinimumNArgs(1))
	limit := addWaitFlag(command)

	return cc.Remote(command, func(ctx context.Context, names []string) error {
		err := cc.ChangeEach(names, verb+" requested", func(name string) error {
			return cc.Worker.Do(ctx, http.MethodPut, name, "/"+verb)
		})
		if err != nil {
			return err
		}
		return cc.await(ctx, names, goal{state: state}, *limit)
	})
}

func (cc *connectorCommands) restartCommand() *cobra.Command {
	command := cc.commandForConnectors("restart CONNECTOR...", "Restart connectors and their tasks", cobra.MinimumNArgs(1))
	onlyFailed := command.Flags().Bool("only-failed", false, "restart only what has failed")
	task := command.Flags().Uint16("task", 0, "restart only the task with this `number`")
	command.MarkFlagsMutuallyExclusive("only-failed", "task")
	limit := addWaitFlag(command)

	return cc.Remote(command, func(ctx context.Context, names []string) error {
		err := cc.ChangeEach(names, "restart requested", func(name string) error {
			switch {
			case command.Flags().Changed("task"):
				return cc.Worker.RestartTask(ctx, api.TaskID{Connector: name, Task: int(*task)})
			case *onlyFailed:
				return cc.Worker.RestartFailed(ctx, name)
			}
			return cc.Worker.Restart(ctx, name)
		})
		if err != nil {
			return err
		}
		return cc.await(ctx, names, healthyAgain, *limit)
	})
}

func (cc *connectorCommands) snapshotCommand() *cobra.Command {
	command := cc.commandForConnectors("snapshot CONNECTOR TABLE...", "Resync tables with a new snapshot", cobra.MinimumNArgs(2))
	command.Example = "  penstock connector snapshot shop shop.orders --where 'id > 1000'"
	condition := command.Flags().String("where", "", "load only the rows that meet this SQL condition")
	isBlocking := command.Flags().Bool("blocking", false, "read no changes while the tables are loaded")
	replaces := command.Flags().Bool("replace", false, "truncate the tables in all sinks first, which removes rows that are gone")
	cancels := command.Flags().Bool("cancel", false, "stop loading the tables")
	limit := command.Flags().Duration("wait", time.Minute, "wait up to this long for the connector to accept it; 0: not at all")
	command.MarkFlagsMutuallyExclusive("cancel", "where", "replace")
	command.MarkFlagsMutuallyExclusive("cancel", "blocking")

	return cc.Remote(command, func(ctx context.Context, args []string) error {
		if err := cc.requirePenstock(ctx, "connector snapshot"); err != nil {
			return err
		}

		name := args[0]
		signal := api.Signal{Type: "execute-snapshot", Data: api.SignalData{Tables: args[1:], Condition: *condition}}
		if *isBlocking {
			signal.Data.Type = "blocking"
		}
		if *replaces {
			signal.Data.Type = "replace"
		}
		if *cancels {
			signal.Type = "stop-snapshot"
		}
		info, err := cc.Worker.Signal(ctx, name, signal)
		if err != nil {
			return err
		}
		if err := cc.awaitSignal(ctx, name, info.ID, *limit); err != nil {
			return err
		}

		cc.Notef("The signal is stored. To see its progress, or why it fails: penstock connector status %s --watch", name)
		t := client.NewTable("SIGNAL", "TYPE")
		t.Add(info.ID, signal.Type)
		return cc.Print(info, t)
	})
}
