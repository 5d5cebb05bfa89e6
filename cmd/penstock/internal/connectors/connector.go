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

func (s *Session) connectorCommand() *cobra.Command {
	return client.ParentCommand("connector", "Create, change and watch connectors",
		s.Remote(&cobra.Command{Use: "list", Short: "List the connectors", Args: cobra.NoArgs}, s.listConnectors),
		s.getCommand(),
		s.createCommand(),
		s.applyCommand(),
		s.diffCommand(),
		s.validateCommand(),
		s.deleteConnectorCommand(),
		s.targetStateCommand("pause", "Pause connectors; their tasks stay open", api.Paused),
		s.targetStateCommand("resume", "Resume paused or stopped connectors", api.Running),
		s.targetStateCommand("stop", "Stop connectors; their tasks end", api.Stopped),
		s.restartCommand(),
		s.skipCommand(),
		s.statusCommand(),
		s.fixCommand(),
		s.acknowledgeCommand(),
		s.logsCommand(),
		s.offsetsCommand(),
		s.snapshotCommand(),
		s.reloadCommand(),
	)
}

// commandForConnectors returns a command whose arguments begin with the names of connectors.
func (s *Session) commandForConnectors(use, short string, args cobra.PositionalArgs) *cobra.Command {
	return &cobra.Command{Use: use, Short: short, Args: args, ValidArgsFunction: s.completeConnectors()}
}

// namesOrAll returns the names, or those of all connectors if there are none.
func (s *Session) namesOrAll(ctx context.Context, names []string) ([]string, error) {
	if len(names) > 0 {
		return names, nil
	}
	names, err := s.Worker.Connectors(ctx)
	slices.Sort(names)
	return names, err
}

// readEach calls read for the named connectors, or for all. It goes on after those that do not exist, and returns their
// names. If none of the named ones exists, that is an error.
func readEach[T any](
	ctx context.Context, s *Session, named []string, read func(context.Context, string) (T, error),
) (results []T, missing []string, err error) {
	names, err := s.namesOrAll(ctx, named)
	if err != nil {
		return nil, nil, err
	}

	results = []T{}
	for _, name := range names {
		result, err := read(ctx, name)
		switch {
		case err == nil:
			results = append(results, result)
		case exit.CodeOf(err) != exit.NotFound:
			return nil, nil, err
		case len(named) > 0: // otherwise it has just been deleted
			missing = append(missing, name)
		}
	}

	if len(results) == 0 {
		err = missingError(missing)
	}
	return results, missing, err
}

// missingError returns the error for connectors that do not exist, or nil if there are no names.
func missingError(names []string) error {
	if len(names) == 0 {
		return nil
	}
	return exit.Errorf(exit.NotFound, "not found: %s; see penstock connector list", strings.Join(names, ", "))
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

func (s *Session) listConnectors(ctx context.Context, _ []string) error {
	names, err := s.namesOrAll(ctx, nil)
	if err != nil {
		return err
	}
	expanded, err := s.Worker.ExpandedConnectors(ctx)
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
		t.Footer += listWarnings(status, client.Summary)
		shortClass := c.Class[strings.LastIndexByte(c.Class, '.')+1:]
		t.Add(name, c.Type, shortClass, c.State, fmt.Sprintf("%d/%d", c.RunningTasks, c.Tasks), client.Summary(problem))
	}

	if t.Footer != "" {
		t.Footer += "\nTo see them in full, with what to do: penstock connector status\n"
	}
	return s.Print(connectors, t)
}

func (s *Session) getCommand() *cobra.Command {
	command := s.commandForConnectors("get [CONNECTOR...]", "Print configurations; without a name, all", cobra.ArbitraryArgs)
	command.Example = "  penstock connector get orders\n  penstock connector get --show-secrets -o yaml > connectors.yaml"
	showsSecrets := command.Flags().Bool("show-secrets", false, "print passwords, if the worker shows them (rest.secrets.plain=true)")

	return s.Remote(command, func(ctx context.Context, args []string) error {
		infos, missing, err := readEach(ctx, s, args, s.Worker.Connector)
		if err != nil {
			return err
		}

		definitions := []Definition{}
		t := client.NewTable("NAME", "KEY", "VALUE")
		for _, info := range infos {
			name := info.Name
			d := Definition{Name: name, Config: info.Config}
			if !*showsSecrets {
				d.Config = s.FindSecrets(ctx, d).hideInConfig(d.Config)
			} else if strings.Contains(fmt.Sprint(d.Config), connectapi.Hidden) {
				s.Notef("%s: the worker shows secrets only with rest.secrets.plain=true", client.OneLine(name))
			}

			definitions = append(definitions, Definition{Name: name, Config: escapeEnvironment(d.Config)})
			for _, key := range slices.Sorted(maps.Keys(d.Config)) {
				t.Add(name, key, d.Config[key])
			}
		}
		return cmp.Or(s.Print(oneOrList(args, definitions), t), missingError(missing))
	})
}

// oneOrList returns the result alone if the user has named exactly one thing, and otherwise the list.
func oneOrList[T any](args []string, results []T) any {
	if len(args) == 1 {
		return results[0]
	}
	return results
}

func (s *Session) deleteConnectorCommand() *cobra.Command {
	command := s.commandForConnectors("delete CONNECTOR...", "Delete connectors; their offsets stay", cobra.MinimumNArgs(1))
	command.Long = `Deletes connectors. Their offsets and topics stay. A source removes what it has made in its database, such as
the replication slot of a PostgreSQL source. If it can't, it is deleted all the same, and the exit code is 1.`
	s.AddYesFlag(command)
	deleter := s.newDeleter(command)

	return s.Remote(command, func(ctx context.Context, names []string) error {
		if err := s.Confirm(ctx, "delete "+strings.Join(names, ", ")+" at "+s.Worker.Base); err != nil {
			return err
		}
		err := s.ChangeEach(names, "deleted", func(name string) error { return deleter.delete(ctx, name) })
		return errors.Join(err, deleter.leftBehind())
	})
}

// deleter deletes connectors, and collects the warnings about what they leave behind.
type deleter struct {
	session  *Session
	options  api.DeleteOptions
	warnings []string
}

// newDeleter returns a deleter whose options are flags of a command.
func (s *Session) newDeleter(command *cobra.Command) *deleter {
	d := &deleter{session: s}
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

func (s *Session) targetStateCommand(verb, short string, state api.State) *cobra.Command {
	command := s.commandForConnectors(verb+" CONNECTOR...", short, cobra.MinimumNArgs(1))
	limit := addWaitFlag(command)

	return s.Remote(command, func(ctx context.Context, names []string) error {
		err := s.ChangeEach(names, verb+" requested", func(name string) error {
			return s.Worker.Do(ctx, http.MethodPut, name, "/"+verb)
		})
		if err != nil {
			return err
		}
		return s.await(ctx, names, goal{state: state}, *limit)
	})
}

func (s *Session) restartCommand() *cobra.Command {
	command := s.commandForConnectors("restart CONNECTOR...", "Restart connectors and their tasks", cobra.MinimumNArgs(1))
	onlyFailed := command.Flags().Bool("only-failed", false, "restart only what has failed")
	task := command.Flags().Uint16("task", 0, "restart only the task with this `number`")
	command.MarkFlagsMutuallyExclusive("only-failed", "task")
	limit := addWaitFlag(command)

	return s.Remote(command, func(ctx context.Context, names []string) error {
		err := s.ChangeEach(names, "restart requested", func(name string) error {
			switch {
			case command.Flags().Changed("task"):
				return s.Worker.RestartTask(ctx, api.TaskID{Connector: name, Task: int(*task)})
			case *onlyFailed:
				return s.Worker.RestartFailed(ctx, name)
			}
			return s.Worker.Restart(ctx, name)
		})
		if err != nil {
			return err
		}
		return s.await(ctx, names, healthyAgain, *limit)
	})
}

func (s *Session) snapshotCommand() *cobra.Command {
	command := s.commandForConnectors("snapshot CONNECTOR TABLE...", "Resync tables with a new snapshot", cobra.MinimumNArgs(2))
	command.Example = "  penstock connector snapshot shop shop.orders --where 'id > 1000'"
	condition := command.Flags().String("where", "", "load only the rows that meet this SQL condition")
	isBlocking := command.Flags().Bool("blocking", false, "read no changes while the tables are loaded")
	cancels := command.Flags().Bool("cancel", false, "stop loading the tables")
	limit := command.Flags().Duration("wait", time.Minute, "wait up to this long for the connector to accept it; 0: not at all")
	command.MarkFlagsMutuallyExclusive("cancel", "where")
	command.MarkFlagsMutuallyExclusive("cancel", "blocking")

	return s.Remote(command, func(ctx context.Context, args []string) error {
		if err := s.requirePenstock(ctx, "connector snapshot"); err != nil {
			return err
		}

		name := args[0]
		signal := api.Signal{Type: "execute-snapshot", Data: api.SignalData{Tables: args[1:], Condition: *condition}}
		if *isBlocking {
			signal.Data.Type = "blocking"
		}
		if *cancels {
			signal.Type = "stop-snapshot"
		}
		info, err := s.Worker.Signal(ctx, name, signal)
		if err != nil {
			return err
		}
		if err := s.awaitSignal(ctx, name, info.ID, *limit); err != nil {
			return err
		}

		s.Notef("The signal is stored. To see its progress, or why it fails: penstock connector status %s --watch", name)
		t := client.NewTable("SIGNAL", "TYPE")
		t.Add(info.ID, signal.Type)
		return s.Print(info, t)
	})
}

// completeConnectors offers the names of connectors.
func (s *Session) completeConnectors() cobra.CompletionFunc {
	return s.CompleteRemote(func(ctx context.Context) ([]string, error) { return s.Worker.Connectors(ctx) })
}

// requirePenstock returns an error if the worker is one of Kafka Connect. feature is what the user has asked for.
func (s *Session) requirePenstock(ctx context.Context, feature string) error {
	server, err := s.Worker.Server(ctx)
	if err == nil && server.Penstock == "" {
		return exit.Errorf(exit.Refused, "%s needs Penstock, but %s is Kafka Connect %s", feature, s.Worker.Base, server.Version)
	}
	return err
}
