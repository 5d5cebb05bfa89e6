package connectors

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os/exec"
	"strings"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/installation"
	"github.com/penstockio/penstock/rest/api"
)

// lakeTable is what the Iceberg plugin prints of a table.
type lakeTable struct {
	Name        string `json:"name"`
	Rows        int64  `json:"rows"`
	DataFiles   int    `json:"data_files"`
	DeleteFiles int    `json:"delete_files"`
	Bytes       int64  `json:"bytes"`
	Snapshots   int    `json:"snapshots"`
	Metadata    string `json:"metadata"`
	Upkeep      string `json:"upkeep,omitempty"`
	Refusal     string `json:"refusal,omitempty"` // why the table was left out; then only Name is set
}

// lakeCommands has the commands for Iceberg tables. The Iceberg plugin does their work, since only it has Iceberg's libraries.
type lakeCommands struct {
	*cluster

	// These flags say how the plugin is run.
	plugin    string
	overrides map[string]string
}

func (l *lakeCommands) lakeCommand() *cobra.Command {
	return client.ParentCommand("lake", "Show, maintain and drop the tables of an Iceberg connector",
		l.onLake("tables", "List the tables that a connector has written, with their files"),
		l.onLake("upkeep", "Run table maintenance now: compact files, expire snapshots and remove orphan files"),
		l.dropLakeTableCommand(),
	)
}

// lakeNeeds is part of the help of all lake commands.
const lakeNeeds = "It runs on this machine with the connector's configuration, so it needs the plugin, " +
	"and must reach the catalog and the storage."

func (l *lakeCommands) addFlags(command *cobra.Command) {
	command.Flags().StringVar(&l.plugin, "plugin", "", "the Iceberg plugin (default: the one that is installed with this program)")
	command.Flags().StringToStringVar(&l.overrides, "set", nil, "KEY=VALUE in place of the connector's, such as a secret")
}

// lakeConfig returns the configuration with which the plugin is run for a connector.
func (l *lakeCommands) lakeConfig(ctx context.Context, name string) (map[string]string, error) {
	connector, err := l.Worker.Connector(ctx, name)
	if err != nil {
		return nil, err
	}

	maps.Copy(connector.Config, l.overrides)
	return connector.Config, checkLakeConfig(name, connector.Config)
}

// onLake returns a command that prints tables.
func (l *lakeCommands) onLake(name, short string) *cobra.Command {
	command := &cobra.Command{
		Use:               name + " CONNECTOR [TABLE...]",
		Short:             short,
		Long:              short + ".\n\n" + lakeNeeds + " The connector can keep running.",
		Args:              cobra.MinimumNArgs(1),
		ValidArgsFunction: l.completeConnectors(),
	}
	l.addFlags(command)

	return l.Remote(command, func(ctx context.Context, args []string) error {
		config, err := l.lakeConfig(ctx, args[0])
		if err != nil {
			return err
		}
		tables, err := runLakePlugin(ctx, l.plugin, config, append([]string{name}, args[1:]...))
		if err != nil {
			return err
		}
		tables = l.noteRefusedTables(tables)

		t := client.NewTable("TABLE", "ROWS", "DATA FILES", "DELETE FILES", "BYTES", "SNAPSHOTS", "METADATA")
		for _, table := range tables {
			t.Add(table.Name, table.Rows, table.DataFiles, table.DeleteFiles, table.Bytes, table.Snapshots, table.Metadata)
			if table.Upkeep != "" {
				t.Footer += "\n" + table.Name + ": " + table.Upkeep + "\n"
			}
		}
		return l.Print(tables, t)
	})
}

// noteRefusedTables prints why the plugin has left out some tables, and returns the others.
func (l *lakeCommands) noteRefusedTables(tables []lakeTable) []lakeTable {
	const maxNamed = 20

	others, refused := []lakeTable{}, 0
	for _, table := range tables {
		if table.Refusal == "" {
			others = append(others, table)
		} else if refused++; refused <= maxNamed {
			l.Notef("Table %s was left out: %s", table.Name, table.Refusal)
		}
	}

	if refused > maxNamed {
		l.Notef("%d more tables were left out. Name a table after the connector to see why.", refused-maxNamed)
	}
	return others
}

func (l *lakeCommands) dropLakeTableCommand() *cobra.Command {
	const short = "Drop a table of a stopped connector, with all its files"
	command := &cobra.Command{
		Use:   "drop CONNECTOR TABLE",
		Short: short,
		Long:  short + ".\n\n" + lakeNeeds + " The offsets of the connector stay as they are.\n\n" + fillAgain,
		Example: "  penstock connector stop lake --wait 1m\n" +
			"  penstock lake drop lake shop_inventory.customers\n" +
			"  penstock connector offsets set lake --to latest --topic shop.inventory.customers\n" +
			"  penstock connector resume lake\n" +
			"  penstock connector snapshot shop inventory.customers",
		Args:              cobra.ExactArgs(2),
		ValidArgsFunction: l.completeConnectors(),
	}
	l.addFlags(command)
	l.AddYesFlag(command)

	return l.Remote(command, func(ctx context.Context, args []string) error {
		return l.dropLakeTable(ctx, args[0], args[1])
	})
}

func (l *lakeCommands) dropLakeTable(ctx context.Context, connector, table string) error {
	config, err := l.lakeConfig(ctx, connector)
	if err != nil {
		return err
	}

	if err := l.checkIsStopped(ctx, connector); err != nil {
		return err
	}
	if err := l.Confirm(ctx, "drop table "+table+" of connector "+connector+" with all its rows and files"); err != nil {
		return err
	}
	if err := l.checkIsStopped(ctx, connector); err != nil { // the answer may have taken long
		return err
	}

	if _, err := runLakePlugin(ctx, l.plugin, config, []string{"drop", table}); err != nil {
		return err
	}
	l.Notef("Table %s was dropped. %s", table, fillAgain)
	return nil
}

// checkIsStopped returns an error unless a connector is stopped and its tasks have ended. Paused tasks may still commit.
func (l *lakeCommands) checkIsStopped(ctx context.Context, connector string) error {
	status, err := l.Worker.Status(ctx, connector)
	if err != nil {
		return err
	}

	if status.Connector.State != api.Stopped || len(status.Tasks) > 0 {
		return exit.Errorf(exit.Refused, "nothing was changed: connector %s is %s and has %d tasks. "+
			"Stop it first: penstock connector stop %[1]s --wait 1m", connector, status.Connector.State, len(status.Tasks))
	}
	return nil
}

func checkLakeConfig(connector string, config map[string]string) error {
	if class := config["connector.class"]; !strings.Contains(strings.ToLower(class), installation.Iceberg.Scheme()) {
		return exit.UsageErrorf("connector %s has the class %s, and writes no Iceberg tables", connector, class)
	}

	for key, value := range config {
		if strings.HasPrefix(key, "iceberg.") && strings.Contains(value, "${") {
			return exit.UsageErrorf("%s is a reference, which only workers can resolve: give its value with --set %[1]s=VALUE", key)
		}
		if strings.HasPrefix(key, "iceberg.") && strings.Contains(value, connectapi.Hidden) {
			return exit.UsageErrorf("%s is a secret, which the worker does not show: give its value with --set %[1]s=VALUE", key)
		}
	}
	return nil
}

func runLakePlugin(ctx context.Context, plugin string, config map[string]string, args []string) ([]lakeTable, error) {
	plugin = cmp.Or(plugin, installation.PathOf(installation.Iceberg.Target))
	input, err := json.Marshal(config)
	if err != nil {
		return nil, err
	}

	var problem bytes.Buffer
	command := exec.CommandContext(ctx, plugin, args...)
	command.Stdin, command.Stderr = bytes.NewReader(input), &problem
	output, err := command.Output()
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, exit.UsageErrorf("the plugin %s does not exist: run `%s`, or name it with --plugin",
			plugin, installation.Command(installation.Iceberg.Target))
	case err != nil && problem.Len() > 0:
		return nil, errors.New(strings.TrimSpace(problem.String()))
	case err != nil:
		return nil, fmt.Errorf("running %s: %w", plugin, err)
	}

	var tables []lakeTable
	if err := json.Unmarshal(output, &tables); err != nil {
		return nil, fmt.Errorf("reading the response of %s: %w", plugin, err)
	}
	return tables, nil
}

const fillAgain = "To fill the table with the rows that its source has now, set the offsets of its topics to the end " +
	"(penstock connector offsets set --to latest --topic; without --topic, the other tables lose what they have not got yet), " +
	"resume the connector, and run penstock connector snapshot. Resetting the offsets instead fills it from the " +
	"topic, which also brings back rows that the source has lost without events, as by TRUNCATE."
